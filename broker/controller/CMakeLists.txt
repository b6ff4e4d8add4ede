module(controller FOLDERS . healing USES memory metrics metadata config env placement acl sasl wire base)
