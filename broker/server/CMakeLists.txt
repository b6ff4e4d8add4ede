module(server USES sasl_client client api transaction_coordinator group_coordinator coordinator_runtime replica controller quorum log security metrics metadata config env acl wire base)
