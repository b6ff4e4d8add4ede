module(controller USES metadata env acl wire base)
