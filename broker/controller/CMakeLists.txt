module(controller FOLDERS . healing USES metrics metadata config env placement acl sasl wire base)
