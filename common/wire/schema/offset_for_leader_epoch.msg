request offset_for_leader_epoch_request versions 2-4 flexible 4- key 23
  replica_id int32 3- default -2 ignorable
  topics []topic 0-
    topic string 0-
    partitions []partition 0-
      partition int32 0-
      current_leader_epoch int32 2- default -1 ignorable
      leader_epoch int32 0-
    # Set by a recovering leader, which asks a follower for its log position.
    recovering_topic_id uuid 4- tag 10020 4-
response offset_for_leader_epoch_response versions 2-4 flexible 4- key 23
  throttle_time_ms int32 2- ignorable
  topics []topic 0-
    topic string 0-
    partitions []partition 0-
      error_code int16 0-
      partition int32 0-
      leader_epoch int32 1- default -1 ignorable
      end_offset int64 0- default -1
      last_record_epoch int32 4- tag 10020 4-
      log_end_offset int64 4- tag 10021 4-
      high_watermark int64 4- tag 10022 4-
