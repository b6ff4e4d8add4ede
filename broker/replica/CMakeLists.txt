module(replica USES tier rpc log metrics metadata memory env wire base)
