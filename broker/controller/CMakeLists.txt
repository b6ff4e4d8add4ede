module(controller FOLDERS . healing USES memory metrics metadata config env placement acl regex sasl wire base)
