request initialize_share_group_state_request versions 0-0 flexible 0- key 83
  group_id string 0-
  topics []topic 0-
    topic_id uuid 0-
    partitions []partition 0-
      partition int32 0-
      state_epoch int32 0-
      start_offset int64 0-
      is_reset bool 0- tag 10000 0-  # an administrator has asked for this offset
response initialize_share_group_state_response versions 0-0 flexible 0- key 83
  results []result 0-
    topic_id uuid 0-
    partitions []partition 0-
      partition int32 0-
      error_code int16 0-
      error_message string 0- null 0- default null
