remote-metadata remote_partition_delete_metadata_record versions 0-0 flexible 0- key 2
  topic_id_partition partition 0-
    name string 0-
    id uuid 0-
    partition int32 0-
  broker_id int32 0-
  event_timestamp_ms int64 0-
  remote_partition_delete_state int8 0-
