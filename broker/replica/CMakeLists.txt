module(replica USES log metrics metadata memory env wire base)
