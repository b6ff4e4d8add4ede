module(api FOLDERS . statistics USES transaction_coordinator group_coordinator coordinator_runtime replica rpc controller quorum log security metrics metadata config memory env acl wire base)
