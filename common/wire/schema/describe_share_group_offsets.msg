request describe_share_group_offsets_request versions 0-1 flexible 0- key 90
  groups []group 0-
    group_id string 0-
    topics []topic 0- null 0-
      topic_name string 0-
      partitions []int32 0-
response describe_share_group_offsets_response versions 0-1 flexible 0- key 90
  throttle_time_ms int32 0-
  groups []group 0-
    group_id string 0-
    topics []topic 0-
      topic_name string 0-
      topic_id uuid 0-
      partitions []partition 0-
        partition_index int32 0-
        start_offset int64 0-
        leader_epoch int32 0-
        lag int64 1- default -1 ignorable
        error_code int16 0-
        error_message string 0- null 0- default null
    error_code int16 0-
    error_message string 0- null 0- default null
