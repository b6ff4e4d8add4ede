request alter_share_group_offsets_request versions 0-0 flexible 0- key 91
  group_id string 0-
  topics []topic 0-
    topic_name string 0-
    partitions []partition 0-
      partition_index int32 0-
      start_offset int64 0-
    mirrored_partitions []partition 0- tag 10920 0-  # Instead of `partitions`. See common/wire/mirror.h.
response alter_share_group_offsets_response versions 0-0 flexible 0- key 91
  throttle_time_ms int32 0-
  error_code int16 0-
  error_message string 0- null 0- default null
  responses []topic 0-
    topic_name string 0-
    topic_id uuid 0-
    partitions []partition 0-
      partition_index int32 0-
      error_code int16 0-
      error_message string 0- null 0- default null
