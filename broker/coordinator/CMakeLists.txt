module(coordinator_runtime FOLDERS runtime USES replica log env wire base)
module(group_coordinator FOLDERS group USES coordinator_runtime replica metadata env wire base)
