request share_group_heartbeat_request versions 1-1 flexible 0- key 76
  group_id string 0-
  member_id string 0-
  member_epoch int32 0-
  rack_id string 0- null 0- default null
  subscribed_topic_names []string 0- null 0- default null
response share_group_heartbeat_response versions 1-1 flexible 0- key 76
  throttle_time_ms int32 0-
  error_code int16 0-
  error_message string 0- null 0- default null
  member_id string 0- null 0- default null
  member_epoch int32 0-
  heartbeat_interval_ms int32 0-
  assignment assignment 0- null 0- default null
    topic_partitions []topic_partitions 0-
      topic_id uuid 0-
      partitions []int32 0-
