request create_topics_request versions 2-7 flexible 5- key 19
  topics []topic 0-
    name string 0-
    num_partitions int32 0-
    replication_factor int16 0-
    assignments []assignment 0-
      partition_index int32 0-
      broker_ids []int32 0-
    configs []config 0-
      name string 0-
      value string 0- null 0-
    # A broker sets these two for an internal topic. A controller that does not know them takes the values as they are.
    has_default_factor bool 5- tag 10950 5- ignorable  # Nobody chose replication_factor, so fewer brokers may do for now.
    has_default_min_isr bool 5- tag 10951 5- ignorable  # Nobody chose the min.insync.replicas in configs.
  timeout_ms int32 0- default 60000
  validate_only bool 1-
response create_topics_response versions 2-7 flexible 5- key 19
  throttle_time_ms int32 2- ignorable
  topics []topic 0-
    name string 0-
    topic_id uuid 7- ignorable
    error_code int16 0-
    error_message string 1- null 0- ignorable
    topic_config_error_code int16 5- tag 0 5- ignorable
    num_partitions int32 5- default -1 ignorable
    replication_factor int16 5- default -1 ignorable
    configs []config 5- null 5- ignorable
      name string 5-
      value string 5- null 5-
      read_only bool 5-
      config_source int8 5- default -1 ignorable
      is_sensitive bool 5-
