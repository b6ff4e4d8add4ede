module(metadata USES acl wire base)
