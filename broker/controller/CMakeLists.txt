module(controller FOLDERS . brokers healing partitions security topics
  USES memory metrics metadata config env placement acl regex sasl wire base)
