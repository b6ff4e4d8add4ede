request produce_request versions 3-13 flexible 9- key 0
  transactional_id string 3- null 3- default null
  acks int16 0-
  timeout_ms int32 0-
  topic_data []topic 0-
    name string 0-12 ignorable
    topic_id uuid 13- ignorable
    partition_data []partition 0-
      index int32 0-
      records records 0- null 0-
      mirror mirror 13- null 13- tag 10920 13- default null  # See common/wire/mirror.h.
        source_start_offset int64 13-  # The log start offset of the source's partition.
  is_forwarded bool 9- tag 10960 9- ignorable  # See broker/api/produce_forwarding.h.
response produce_response versions 3-13 flexible 9- key 0
  responses []response 0-
    name string 0-12 ignorable
    topic_id uuid 13- ignorable
    partition_responses []partition_response 0-
      index int32 0-
      error_code int16 0-
      base_offset int64 0-
      log_append_time_ms int64 2- default -1 ignorable
      log_start_offset int64 5- default -1 ignorable
      record_errors []record_error 8- ignorable
        batch_index int32 8-
        batch_index_error_message string 8- null 8- default null
      error_message string 8- null 8- default null ignorable
      current_leader current_leader 10- tag 0 10-
        leader_id int32 10- default -1
        leader_epoch int32 10- default -1
  throttle_time_ms int32 1- default 0 ignorable
  node_endpoints []node_endpoint 10- tag 0 10-
    node_id int32 10-
    host string 10-
    port int32 10-
    rack string 10- null 10- default null
