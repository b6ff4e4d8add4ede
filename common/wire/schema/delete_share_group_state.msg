request delete_share_group_state_request versions 0-0 flexible 0- key 86
  group_id string 0-
  topics []topic 0-
    topic_id uuid 0-
    partitions []partition 0-
      partition int32 0-
response delete_share_group_state_response versions 0-0 flexible 0- key 86
  results []result 0-
    topic_id uuid 0-
    partitions []partition 0-
      partition int32 0-
      error_code int16 0-
      error_message string 0- null 0- default null
