module(acl USES wire base)
