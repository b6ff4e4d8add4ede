module(replica USES log metadata env wire base)
