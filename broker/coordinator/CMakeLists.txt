module(coordinator_runtime FOLDERS runtime USES replica log metrics metadata regex memory env wire base)
module(share_coordinator FOLDERS share USES coordinator_runtime replica log rpc metadata memory env wire base)
module(group_coordinator FOLDERS group group/consumer group/modern group/share group/streams USES share_coordinator rpc coordinator_runtime replica metrics metadata config memory env wire base LINKS PkgConfig::XXHASH)
module(transaction_coordinator FOLDERS transaction USES coordinator_runtime replica rpc log metrics metadata memory env wire base)
