remote-metadata remote_log_segment_metadata_record versions 0-0 flexible 0- key 0
  remote_log_segment_id segment_id 0-
    topic_id_partition partition 0-
      name string 0-
      id uuid 0-
      partition int32 0-
    id uuid 0-
  start_offset int64 0-
  end_offset int64 0-
  broker_id int32 0-
  max_timestamp_ms int64 0-
  event_timestamp_ms int64 0-
  segment_leader_epochs []epoch 0-
    leader_epoch int32 0-
    offset int64 0-
  segment_size_in_bytes int32 0-
  custom_metadata bytes 0- null 0- default null
  remote_log_segment_state int8 0-
  txn_index_empty bool 0- tag 0 0-
