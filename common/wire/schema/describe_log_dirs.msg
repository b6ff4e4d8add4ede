request describe_log_dirs_request versions 1-5 flexible 2- key 35
  topics []topic 0- null 0-
    topic string 0-
    partitions []int32 0-
  include_integrity bool 2- tag 10030 2- ignorable
response describe_log_dirs_response versions 1-5 flexible 2- key 35
  throttle_time_ms int32 0-
  error_code int16 3- ignorable
  results []result 0-
    error_code int16 0-
    log_dir string 0-
    topics []topic 0-
      name string 0-
      partitions []partition 0-
        partition_index int32 0-
        partition_size int64 0-
        offset_lag int64 0-
        is_future_key bool 0-
    total_bytes int64 4- default -1 ignorable
    usable_bytes int64 4- default -1 ignorable
    is_cordoned bool 5- ignorable
    # Present if the request asks for it and the directory is online.
    integrity integrity 2- null 2- tag 10030 2- default null ignorable
      damaged_ranges []damaged_range 2-  # Of the requested partitions; those that are being repaired come last.
        topic string 2-
        partition int32 2-
        state int8 2-  # 0: being repaired, 1: a possible source is unavailable, 2: no intact copy
        first_offset int64 2-
        next_offset int64 2-
        segment_offset int64 2-
        size_bytes int64 2-
        found_ms int64 2-
      unlisted_count int64 2-  # The ranges beyond the broker's limit for one response.
      # The unused fields are always -1. They have no tags, so removing them needs a new tag for this struct.
      unused_1 int64 2- default -1
      unused_2 int64 2- default -1
      unused_3 int64 2- default -1
      unused_4 int64 2- default -1
      unused_5 int64 2- default -1
      scrub_enabled bool 2-
      scrub_checked_bytes int64 2-  # In the current pass.
      scrub_total_bytes int64 2-
      scrub_completed_ms int64 2-  # When the last pass ended, or -1.
      # The followers that keep committed records which their leader lacks, and the first of them.
      conflict_count int32 2-
      conflict_topic string 2-
      conflict_partition int32 2-
      conflict_first_offset int64 2-
      conflict_next_offset int64 2-
    # Tags 10210 and 10460 are retired.
    numbers bytes 2- tag 10470 2- ignorable  # As in DescribeStatistics. Present with `integrity`.
