module(replica USES log metrics metadata env wire base)
