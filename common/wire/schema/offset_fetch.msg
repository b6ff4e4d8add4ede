request offset_fetch_request versions 1-10 flexible 6- key 9
  group_id string 0-7
  topics []topic 0-7 null 2-7
    name string 0-7
    partition_indexes []int32 0-7
  groups []group 8-
    group_id string 8-
    member_id string 9- null 9- default null ignorable
    member_epoch int32 9- default -1 ignorable
    topics []group_topic 8- null 8-
      name string 8-9 ignorable
      topic_id uuid 10- ignorable
      partition_indexes []int32 8-
  require_stable bool 7-
  confirmation int8 6- tag 10000 6- ignorable  # enum offset_confirmation (common/wire/statistics.h)
response offset_fetch_response versions 1-10 flexible 6- key 9
  throttle_time_ms int32 3- ignorable
  topics []topic 0-7
    name string 0-7
    partitions []partition 0-7
      partition_index int32 0-7
      committed_offset int64 0-7
      committed_leader_epoch int32 5-7 default -1 ignorable
      metadata string 0-7 null 0-7
      error_code int16 0-7
  error_code int16 2-7 default 0 ignorable
  groups []group 8-
    group_id string 8-
    topics []group_topic 8-
      name string 8-9 ignorable
      topic_id uuid 10- ignorable
      partitions []group_partition 8-
        partition_index int32 8-
        committed_offset int64 8-
        committed_leader_epoch int32 8- default -1 ignorable
        metadata string 8- null 8-
        error_code int16 8-
    error_code int16 8- default 0
    is_unconfirmed bool 8- tag 10000 8- ignorable  # Another coordinator may have newer offsets.
