module(metadata USES old_formats acl wire base)
