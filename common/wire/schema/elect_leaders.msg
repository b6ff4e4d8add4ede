request elect_leaders_request versions 0-2 flexible 2- key 43
  election_type int8 1-
  topic_partitions []topic_partition 0- null 0-
    topic string 0-
    partitions []int32 0-
  timeout_ms int32 0- default 60000
  skips_handover bool 2- tag 10020 2- ignorable  # a preferred election does not wait for the current leader
response elect_leaders_response versions 0-2 flexible 2- key 43
  throttle_time_ms int32 0-
  error_code int16 1-
  replica_election_results []replica_election_result 0-
    topic string 0-
    partition_result []partition_result 0-
      partition_id int32 0-
      error_code int16 0-
      error_message string 0- null 0-
