# The rows of a deleted topic whose data is held. See broker/metadata/held_topics.h.
data held_topic versions 0 flexible 0- key 20004
  name string 0-
  topic_id uuid 0-
  partition_count int32 0-
  lost_partition_count int32 0-
  deleted_by string 0-
  deleted_ms int64 0-
  deleted_offset int64 0-  # The deletion is at or after this offset of the metadata log.
  retention_ms int64 0-
  has_remote_data bool 0-
  part_count int32 0-  # the number of rows that hold the held_topic_state
data held_topic_state versions 0 flexible 0- key 20005
  next_epoch int32 0-  # above all leader epochs
  configs []config 0-
    name string 0-
    value string 0-
  partitions []partition 0-
    partition_epoch int32 0-
    clean_since_epoch int32 0-
    replicas []int32 0-
    complete []int32 0-  # the replicas that have every committed record
    adding []int32 0-
    removing []int32 0-
