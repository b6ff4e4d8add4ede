module(replica USES rpc log metrics metadata memory env wire base)
