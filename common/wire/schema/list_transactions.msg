request list_transactions_request versions 0-2 flexible 0- key 66
  state_filters []string 0-
  producer_id_filters []int64 0-
  duration_filter int64 1- default -1
  transactional_id_pattern string 2- null 2- default null
response list_transactions_response versions 0-2 flexible 0- key 66
  throttle_time_ms int32 0-
  error_code int16 0-
  unknown_state_filters []string 0-
  transaction_states []transaction_state 0-
    transactional_id string 0-
    producer_id int64 0-
    transaction_state string 0-
