request share_acknowledge_request versions 1-2 flexible 0- key 79
  group_id string 0- null 0- default null
  member_id string 0- null 0-
  share_session_epoch int32 0-
  is_renew_ack bool 2- default false
  topics []topic 0-
    topic_id uuid 0-
    partitions []partition 0-
      partition_index int32 0-
      acknowledgement_batches []acknowledgement_batch 0-
        first_offset int64 0-
        last_offset int64 0-
        acknowledge_types []int8 0-
response share_acknowledge_response versions 1-2 flexible 0- key 79
  throttle_time_ms int32 0-
  error_code int16 0-
  error_message string 0- null 0- default null
  acquisition_lock_timeout_ms int32 2- ignorable
  responses []topic 0-
    topic_id uuid 0-
    partitions []partition 0-
      partition_index int32 0-
      error_code int16 0-
      error_message string 0- null 0- default null
      current_leader leader_id_and_epoch 0-
        leader_id int32 0-
        leader_epoch int32 0-
  node_endpoints []node_endpoint 0-
    node_id int32 0-
    host string 0-
    port int32 0-
    rack string 0- null 0- default null
