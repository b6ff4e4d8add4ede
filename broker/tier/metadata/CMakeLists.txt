module(tier_metadata USES rpc log_format metadata config memory env wire base)
