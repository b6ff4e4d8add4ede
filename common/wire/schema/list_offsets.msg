request list_offsets_request versions 1-11 flexible 6- key 2
  replica_id int32 0-
  isolation_level int8 2-
  topics []topic 0-
    name string 0-
    partitions []partition 0-
      partition_index int32 0-
      current_leader_epoch int32 4- default -1 ignorable
      timestamp int64 0-
  timeout_ms int32 10- ignorable
  include_exposure bool 6- tag 10000 6- ignorable
  include_idle_time bool 7- tag 10001 7- ignorable
response list_offsets_response versions 1-11 flexible 6- key 2
  throttle_time_ms int32 2- ignorable
  topics []topic 0-
    name string 0-
    partitions []partition 0-
      partition_index int32 0-
      error_code int16 0-
      timestamp int64 1- default -1
      offset int64 1- default -1
      leader_epoch int32 4- default -1
      exposure_ms int64 6- tag 10000 6- default -1 ignorable  # of the backup, with the latest offset
      min_idle_ms int64 7- tag 10001 7- default -1 ignorable  # without a write, with a lookup by time
