add_subdirectory(format)
module(tier USES tier_format rpc log log_format metrics metadata config memory env wire base)
