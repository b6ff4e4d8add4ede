request alter_partition_request versions 2-3 flexible 0- key 56
  broker_id int32 0-
  broker_epoch int64 0- default -1
  topics []topic 0-
    topic_id uuid 2- ignorable
    partitions []partition 0-
      partition_index int32 0-
      leader_epoch int32 0-
      new_isr []int32 0-2
      new_isr_with_epochs []new_isr_with_epoch 3-
        broker_id int32 3-
        broker_epoch int64 3- default -1
      leader_recovery_state int8 1- default 0
      partition_epoch int32 0-
      is_leader_unreachable bool 3- tag 10020 3- ignorable  # the leader asks for a successor that the followers can reach
      discarding_replica int32 3- default -1 tag 10021 3- ignorable  # leaves the ISR to copy its log again, so it must not enter the ELR
      handover_outcome int8 3- tag 10022 3- ignorable  # an enum handover_outcome
      slow_follower int32 3- default -1 tag 10023 3- ignorable  # the follower that the outcome concerns
      successor_count int32 3- tag 10024 3- ignorable  # if the leader leaves the ISR, this many of the first members may succeed it
response alter_partition_response versions 2-3 flexible 0- key 56
  throttle_time_ms int32 0-
  error_code int16 0-
  topics []topic 0-
    topic_id uuid 2- ignorable
    partitions []partition 0-
      partition_index int32 0-
      error_code int16 0-
      leader_id int32 0-
      leader_epoch int32 0-
      isr []int32 0-
      leader_recovery_state int8 1- default 0 ignorable
      partition_epoch int32 0-
