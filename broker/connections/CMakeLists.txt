module(connections USES api security metrics metadata config memory env acl sasl wire base)
