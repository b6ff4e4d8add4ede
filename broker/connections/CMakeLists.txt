module(connections USES api share security metrics metadata config memory env acl sasl wire base)
