# A private API: what a key prefix of the object store can restore. Any broker with a store answers it.
# It needs ALTER on the cluster, as a restore does, because it reveals other clusters' topics and ACLs.
# The enums are in common/wire/backup.h. Times are Unix times, and end offsets are exclusive.
# Errors: INVALID_REQUEST, RESOURCE_NOT_FOUND, KAFKA_STORAGE_ERROR, and THROTTLING_QUOTA_EXCEEDED while
# the broker is busy with other such requests.
request describe_backup_request versions 0 flexible 0- key 20005
  key_prefix string 0- null 0- default null  # Null selects this cluster's.
  section int8 0-  # enum backup_section: the array of the response to fill.
  cluster_id string 0-  # Required, except for BACKUP_CLUSTERS.
  topic_id uuid 0-  # Required for BACKUP_PARTITIONS.
  verify bool 0-  # BACKUP_PARTITIONS: also check each segment's manifest and sizes, with one request.
  cursor int32 0-  # 0, or the previous next_cursor. Pages can shift while the source cluster is running.
  # As in the RestoreTopic request that the response should preview.
  configs []config 0- tag 10000 0-
    name string 0-
    value string 0- null 0-
  with_defaults bool 0- tag 10001 0-
  at_ms int64 0- tag 10010 0-  # Selects the newest restore points at or before this Unix time. 0 selects the newest of all.
  lists_points bool 0- tag 10011 0-  # BACKUP_PARTITIONS: also read the archives, and fill `points`.
  skips_objects bool 0- tag 10012 0-  # BACKUP_PARTITIONS: do not look for the segments' objects.
  cuts []cut 0- tag 10050 0-  # BACKUP_CHECKPOINT: the partitions to restore, as BACKUP_PARTITIONS gave them.
    topic_id uuid 0-
    partition int32 0-
    time_ms int64 0-
    stable_offset int64 0-
    leader_epoch int32 0-
    epochs []epoch 0-
      leader_epoch int32 0-
      offset int64 0-
response describe_backup_response versions 0 flexible 0- key 20005
  throttle_time_ms int32 0-
  error_code int16 0-
  error_message string 0- null 0- default null
  key_prefix string 0-
  next_cursor int32 0- default -1  # -1 on the last page. Any page can be empty.
  problems []problem 0-  # Of this page. At most BACKUP_MAX_PROBLEMS for each entry.
    kind int8 0-  # enum backup_problem_kind
    partition int32 0-  # -1 if it is not about a partition.
    start_offset int64 0-  # The offsets that cannot be restored. Both are -1 for a description.
    end_offset int64 0-
    key string 0-  # The object. For a gap, the folder of the description.
    message string 0-  # Complete: it names the object.

  clusters []cluster 0-  # All that have written under the prefix, possibly including this one.
    cluster_id string 0-  # With a random suffix, unless Apache Kafka created the cluster.
    time_ms int64 0-  # Of its description, or -1 if none is intact. The counts are then 0.
    is_owner bool 0-
    is_own bool 0-  # It is the cluster that answers.
    topic_count int32 0-
    group_count int32 0-
    acl_count int32 0-
    quota_count int32 0-
    default_access int8 0- tag 10000 0- enum 0-3  # enum backup_access. If it is unknown, so are the rows and defaults.
  # Includes the topics that are newer than the cluster's description. A name can occur with several ids.
  topics []topic 0-
    name string 0-
    topic_id uuid 0-
    time_ms int64 0-  # Of the description that this entry comes from.
    partition_count int32 0-  # BACKUP_PARTITIONS has more if some were added after that time.
    replication_factor int16 0-
    is_tiered bool 0-
    is_backed_up bool 0-  # If false, a restore creates an empty topic.
    deleted_ms int64 0-  # 0 unless the topic is deleted and its data is held.
    configs []config 0-
      name string 0-
      value string 0-
      origin int8 0- tag 10000 0- enum 0-2  # enum backup_config_origin
  partitions []partition 0-
    partition int32 0-
    time_ms int64 0-  # Of its description, or -1 if none is intact. The other fields are then 0.
    log_start_offset int64 0-
    end_offset int64 0-
    max_timestamp_ms int64 0-
    size_bytes int64 0-
    segment_count int32 0-
    borrowed_segment_count int32 0-  # Those that the source itself borrows from another topic.
    open_transaction_count int32 0-  # Those without an outcome, which a restore aborts.
    problem_count int32 0-  # Including those that are not listed.
    expired_offset_count int64 0- tag 10000 0-  # What retention would remove straight after a restore.
    expired_bytes int64 0- tag 10001 0-
    leader_epoch int32 0- tag 20 0- default -1  # In which the description was written.
    last_epoch int32 0- tag 21 0- default -1  # The leader epoch of the last record.
    # These describe the whole backup history, whichever point is selected.
    point_count int64 0- tag 10010 0-
    oldest_point_ms int64 0- tag 10011 0-
    stored_bytes int64 0- tag 10012 0-  # The segments that any point needs, each counted once.
    loss_point_ms int64 0- tag 10013 0-  # The time of the last point before the latest loss, or 0.
    metadata_offset int64 0- tag 10014 0-  # The partition has applied the purges up to this offset.
    points []point 0- tag 10015 0-  # Oldest first, and at most 100,000.
      time_ms int64 0-
      log_start_offset int64 0-
      end_offset int64 0-
      size_bytes int64 0-
      precedes_loss bool 0-
      purged_after_ms int64 0-  # A purge with a later time gives it up. The points of an archive go together.
    stable_offset int64 0- tag 10050 0-  # The end, or the start of a transaction without an outcome.
    epochs []epoch 0- tag 10052 0-  # Where the last leader epochs begin.
      leader_epoch int32 0-
      offset int64 0-
  groups []group 0-
    group_id string 0-
    offsets []offset 0-
      topic_id uuid 0-
      partition int32 0-
      offset int64 0-  # As committed. It can be beyond the backed-up end.
      metadata string 0-
  acls []acl 0-
    resource_type int8 0- enum 0-7
    resource_name string 0-
    pattern_type int8 0- enum 0-4
    principal string 0-
    host string 0-
    operation int8 0- enum 0-15
    permission_type int8 0- enum 0-3
  quotas []quota 0-
    entity []entity 0-
      entity_type string 0-
      entity_name string 0- null 0-
    key string 0-
    value float64 0-
  rows []row 0- tag 10000 0-  # Policies and blocks; see common/wire/stored_rows.h.
    table string 0-
    key string 0-
    text string 0-
  dynamic_defaults []dynamic_default 0- tag 10001 0-
    name string 0-
    value string 0-
  default_access int8 0- tag 10002 0- enum 0-3  # enum backup_access, of the cluster that answers.
  # The inherited settings that a restore would turn into overrides. For BACKUP_TOPICS, those of a topic
  # without configs.
  overrides []override 0- tag 10003 0-
    name string 0-
    value string 0-
    default_value string 0- null 0-  # In the cluster that answers.
  transfer int8 0- tag 10004 0-  # BACKUP_PARTITIONS: enum backup_transfer
  lease int8 0- tag 10005 0-  # enum store_lease_view, of the cluster that answers.
  # Tag 10010 is retired.
  # One entry: the newest group offsets with which no application skips a record of the cuts.
  checkpoints []checkpoint 0- tag 10050 0-
    checkpoint_id int64 0-  # For RestoreTopic. BACKUP_NO_CHECKPOINT, or 0 for the offsets of 0.10.0.
    time_ms int64 0-  # When they were saved, or -1.
    group_count int32 0-
    limiting_cut int32 0-  # The index of the cut that rules out newer offsets, or -1.
    omission string 0-  # Why groups are missing, or empty.
