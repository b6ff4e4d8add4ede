module(tier USES rpc log log_format metrics metadata config memory env wire base)
