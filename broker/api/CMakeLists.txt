module(api USES group_coordinator coordinator_runtime replica quorum log security metadata config env wire base)
