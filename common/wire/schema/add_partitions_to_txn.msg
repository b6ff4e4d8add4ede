request add_partitions_to_txn_request versions 0-5 flexible 3- key 24
  transactions []transaction 4-
    transactional_id string 4-
    producer_id int64 4-
    producer_epoch int16 4-
    verify_only bool 4- default false
    topics []topic 4-
      name string 0-
      partitions []int32 0-
      topic_id uuid 4- tag 10140 4- ignorable  # the topic to which the leader would append
  v3_and_below_transactional_id string 0-3
  v3_and_below_producer_id int64 0-3
  v3_and_below_producer_epoch int16 0-3
  v3_and_below_topics []topic 0-3
response add_partitions_to_txn_response versions 0-5 flexible 3- key 24
  throttle_time_ms int32 0-
  error_code int16 4- ignorable
  results_by_transaction []transaction 4-
    transactional_id string 4-
    topic_results []topic 4-
      name string 0-
      results_by_partition []partition 0-
        partition_index int32 0-
        partition_error_code int16 0-
  results_by_topic_v3_and_below []topic 0-3
