module(controller USES metrics metadata env acl sasl wire base)
