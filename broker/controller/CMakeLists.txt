module(controller FOLDERS . brokers healing partitions security shared topics
  USES memory metrics metadata config env placement acl regex sasl wire base)
