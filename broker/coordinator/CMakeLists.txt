module(coordinator_runtime FOLDERS runtime USES replica log env wire base)
module(group_coordinator FOLDERS group USES coordinator_runtime replica metadata env wire base)
module(transaction_coordinator FOLDERS transaction USES coordinator_runtime replica log metadata regex env wire base)
