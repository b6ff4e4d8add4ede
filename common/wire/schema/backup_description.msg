# The objects from which a cluster can be restored. See broker/backup/format/backup_objects.h.
# Times are Unix times. An offset named "end" is exclusive unless its comment says otherwise.

# Precedes each of the other messages, and repeats the object's key.
data backup_header versions 0 flexible 0- key 20000
  cluster_id string 0-
  topic_id uuid 0-
  partition int32 0-
  epoch int64 0-
  slot int32 0-
  sequence int64 0-
  writer_id int64 0- tag 10600 0-  # See struct backup_cursor.

# The untagged fields are the newest restore point.
data backup_partition versions 0 flexible 0- key 20001
  time_ms int64 0-
  topic string 0-  # As in the keys of the segments.
  new_name string 0- tag 10230 0-  # The name of the topic, if an undelete has changed it.
  partition_count int32 0-
  replication_factor int16 0-
  # The topic's own, and what it inherits of backup_cluster's topic_defaults. None is sensitive.
  configs []config 0-
    name string 0-
    value string 0-
    origin int8 0- tag 10000 0-  # enum backup_config_origin
  is_tiered bool 0-  # Otherwise the segments are copies, which a restore downloads.
  leader_epoch int32 0-
  log_start_offset int64 0-
  end_offset int64 0-  # The backed-up end.
  # For the next leader of a compacted log. The segments may lack records that others below
  # mapped_offset have replaced. The log had this clean offset when they were last all current.
  mapped_offset int64 0-
  clean_offset int64 0-
  max_producer_id int64 0- default -1
  open_transactions []transaction 0-  # At end_offset.
    producer_id int64 0-
    producer_epoch int16 0-
    first_offset int64 0-
    outcome int8 0-  # enum backup_outcome
  # The valid chain, by ascending valid_end. A segment supplies the offsets from the previous valid_end
  # (or the log start offset) to its own. If it starts later than that, the chain has a gap.
  # Earlier points may need segments that end at or below the log start offset.
  segments []segment 0-
    id uuid 0-
    start_offset int64 0-
    end_offset int64 0-  # Inclusive, as in the segment's metadata.
    valid_end int64 0-  # At most end_offset + 1.
    max_timestamp_ms int64 0-
    size_bytes int32 0-
    txn_index_is_empty bool 0-
    custom_metadata bytes 0- null 0- default null  # Has the key if the segment is borrowed.
    epochs []epoch 0-  # At least one, ascending.
      leader_epoch int32 0-
      offset int64 0-
    first_generation int32 0- tag 10000 0-  # The archives from this generation on name the segment too.
  metadata_offset int64 0- tag 10000 0-  # Of the writer's image. It orders a point and a purge.
  has_target bool 0- tag 10001 0-  # Otherwise the newest point is not kept once it is replaced.
  generation int32 0- tag 10002 0-  # Rises whenever the earlier points move to an archive.
  points []point 0- tag 10003 0-  # The earlier points of this generation, oldest first. Each is a part of the chain.
    time_ms int64 0-
    replaced_ms int64 0-  # The backup history counts from this time.
    metadata_offset int64 0-
    log_start_offset int64 0-
    end_offset int64 0-
    is_tiered bool 0-
    open_transactions []transaction 0-
    configs []config 0- null 0-  # Null if they equal the next point's.
  # By ascending generation. An archive is a former description in an object that is never changed.
  archives []archive 0- tag 10004 0-
    object string 0-  # Its name in this description's folder.
    generation int32 0-
    cause int8 0-  # enum backup_archive_cause
    precedes_loss bool 0-  # The next leader lacked its last records, so only a purge removes it.
    point_count int32 0-
    first_ms int64 0-  # The time of its oldest point,
    time_ms int64 0-  # and of its newest.
    replaced_ms int64 0-
    serves_until_ms int64 0-  # Later than replaced_ms if the next archives were thinned out. The backup history counts from here.
    metadata_offset int64 0-
    log_start_offset int64 0-  # The lowest of its points.
    end_offset int64 0-
  archived_segments []reference 0- tag 10005 0-  # Those that have left the chain, but which archives name.
    id uuid 0-
    size_bytes int32 0-
    first_generation int32 0-
    last_generation int32 0-
  # The leader of this epoch found no description, so the backup history knows nothing of earlier leaders' objects.
  first_epoch int32 0- tag 10006 0-
  unread_since_ms int64 0- tag 10007 0-  # When that was, as long as their segments are kept. Otherwise 0.
  unread_records int8 0- tag 10008 0-  # enum backup_unread_records
  file_history_ms int64 0- tag 10009 0-  # The static remote.backup.history.ms of the last leader that had one.
  # The epoch of the record at metadata_offset, and its quorum_epoch_checksum().
  metadata_epoch int32 0- tag 10490 0-
  epoch_checksum int64 0- tag 10491 0-
  branch int32 0- tag 10492 0-  # See backup_branch_epoch(). Readers take it from the names of the versions.
  # See struct backup_history_setting.
  history_ms int64 0- tag 10600 0-
  former_history_ms int64 0- tag 10601 0-
  former_until_ms int64 0- tag 10602 0-
  # See struct retention_limits.
  retention_ms int64 0- tag 10603 0-
  retention_bytes int64 0- tag 10604 0-
  is_uncompacted bool 0- tag 10605 0-
  reverted_cleanup int8 0- tag 10606 0-  # enum stricter_cleanup, compared with settings that the cluster has lost.

data backup_cluster versions 0 flexible 0- key 20002
  time_ms int64 0-
  next_producer_id int64 0-
  metadata_offset int64 0-  # Of the writer's image.
  metadata_topic_id uuid 0-  # That of __remote_log_metadata, which tells clusters with one id apart.
  topics []topic 0-
    name string 0-
    topic_id uuid 0-
    partition_count int32 0-
    replication_factor int16 0-
    is_tiered bool 0-
    is_backed_up bool 0-  # Tiered, or with a backup target. Otherwise the store has none of its records.
    max_leader_epoch int32 0-
    deleted_ms int64 0-  # 0 unless the topic is deleted and its data is held.
    configs []config 0-
      name string 0-
      value string 0-
  groups []group 0-
    group_id string 0-
    offsets []offset 0-
      topic_id uuid 0-
      partition int32 0-
      offset int64 0-
      metadata string 0-
    owner_id int64 0- tag 10010 0-  # See broker/backup/saved_groups.h.
    is_outdated bool 0- tag 10011 0-  # The offsets are older than the ranges' start offsets.
    # A share group has these instead of `offsets`, so that release 0.13.0 does not restore it as a consumer group.
    start_offsets []offset 0- tag 10012 0-
  acls []acl 0-
    resource_type int8 0-
    resource_name string 0-
    pattern_type int8 0-
    principal string 0-
    host string 0-
    operation int8 0-
    permission_type int8 0-
  quotas []quota 0-
    entity []entity 0-
      entity_type string 0-
      entity_name string 0- null 0-
    key string 0-
    value float64 0-
  rows []row 0- tag 10000 0-  # Of the stored tables that are backed up.
    table string 0-
    key string 0-
    text string 0-
  # What topics inherit from the writer: retention.ms, and the other values that are not built in.
  topic_defaults []topic_default 0- tag 10001 0-
    name string 0-
    value string 0-
  dynamic_defaults []dynamic_default 0- tag 10002 0-  # The cluster-wide broker configs, without sensitive ones.
    name string 0-
    value string 0-
  default_access int8 0- tag 10003 0-  # enum backup_access
  deleted_topics []deleted_topic 0- tag 10010 0-  # Those whose restore points are kept.
    topic_id uuid 0-
    partition_count int32 0-
    deleted_ms int64 0-
  # See broker/backup/format/backup_checkpoints.h. The id rises when the content changes. It is 0 in 0.10.0.
  checkpoint_id int64 0- tag 10050 0-
  changed_ms int64 0- tag 10051 0-  # The time of the first description with this id.
  ranges []range 0- tag 10052 0-  # Of the backed-up partitions, by topic id and partition.
    topic_id uuid 0-
    partition int32 0-
    start_offset int64 0-  # The log's, before the groups' offsets were read.
    end_offset int64 0-  # The log's, after they were read, or -1 if the leader did not answer.
    leader_epoch int32 0-  # Of that leader.
  omission string 0- tag 10053 0-  # Why groups are missing, or empty.
  metadata_epoch int32 0- tag 10490 0-  # As in backup_partition.
  epoch_checksum int64 0- tag 10491 0-
  history_ms int64 0- tag 10600 0-  # Likewise, for the backup checkpoints.
  former_history_ms int64 0- tag 10601 0-
  former_until_ms int64 0- tag 10602 0-

data backup_owner versions 0 flexible 0- key 20003
  cluster_id string 0-
  generation int64 0-
  time_ms int64 0-

# An encrypted description. See broker/backup/format/backup_envelope.h.
data backup_envelope versions 0 flexible 0- key 20030
  key_pair_id string 0-
  wrapped_key bytes 0-  # The data key, under that key pair.
  block bytes 0-  # The IV, the encrypted form of the whole plain object, and the tag.
