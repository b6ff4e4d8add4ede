add_subdirectory(format)
add_subdirectory(metadata)
module(tier USES tier_metadata tier_format rpc log log_format metrics metadata config memory env wire base)
