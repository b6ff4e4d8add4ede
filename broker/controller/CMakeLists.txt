module(controller USES metadata env acl sasl wire base)
