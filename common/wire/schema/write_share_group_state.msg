request write_share_group_state_request versions 0-1 flexible 0- key 85
  group_id string 0-
  topics []topic 0-
    topic_id uuid 0-
    partitions []partition 0-
      partition int32 0-
      state_epoch int32 0-
      leader_epoch int32 0-
      start_offset int64 0-
      delivery_complete_count int32 1- default -1 ignorable
      state_batches []state_batch 0-
        first_offset int64 0-
        last_offset int64 0-
        delivery_state int8 0-
        delivery_count int16 0-
      owner_id int64 0- tag 10000 0-  # the principal whose memory pays for the batches
response write_share_group_state_response versions 0-1 flexible 0- key 85
  results []result 0-
    topic_id uuid 0-
    partitions []partition 0-
      partition int32 0-
      error_code int16 0-
      error_message string 0- null 0- default null
