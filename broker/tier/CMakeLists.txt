add_subdirectory(format)
add_subdirectory(metadata)
add_subdirectory(reader)
module(tier FOLDERS . plan USES tier_reader tier_metadata tier_format rpc log log_format metrics metadata config memory env wire base)
