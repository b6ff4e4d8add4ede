# An unversioned row of a restore or its progress, which is a copy of the DescribeRestores response of release 0.10.0.
# Only common/old_formats/old_rows.c uses this file. Never change it.
data restores_v010 versions 0 flexible 0- key 20016
  throttle_time_ms int32 0-
  error_code int16 0-
  topics []topic 0-
    name string 0-
    topic_id uuid 0-
    key_prefix string 0-
    cluster_id string 0-
    source_name string 0-
    source_topic_id uuid 0-
    started_ms int64 0-
    state int8 0-
    on_gap int8 0-
    skip_groups bool 0-
    is_taking_over bool 0-
    partition_count int32 0-
    first_leader_epoch int32 0-
    offset_count int32 0-
    clamped_offset_count int32 0-
    kept_offset_count int32 0-
    error_message string 0-
    partitions []partition 0-
      partition int32 0-
      is_done bool 0-
      start_offset int64 0-
      end_offset int64 0-
      total_bytes int64 0-
      restored_bytes int64 0-
      borrowed_segment_count int32 0-
      aborted_count int32 0-
      aborted []transaction 0-
        producer_id int64 0-
        first_offset int64 0-
      omission string 0-
      error_message string 0-
