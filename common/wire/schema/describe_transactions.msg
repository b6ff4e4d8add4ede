request describe_transactions_request versions 0-0 flexible 0- key 65
  transactional_ids []string 0-
response describe_transactions_response versions 0-0 flexible 0- key 65
  throttle_time_ms int32 0-
  transaction_states []transaction_state 0-
    error_code int16 0-
    transactional_id string 0-
    transaction_state string 0-
    transaction_timeout_ms int32 0-
    transaction_start_time_ms int64 0-
    producer_id int64 0-
    producer_epoch int16 0-
    topics []topic 0-
      topic string 0-
      partitions []int32 0-
