# The values of the stored tables. common/wire/stored_rows.h says which table has which, and
# broker/log/FORMAT.md how to change one. Times are Unix times.

data stored_number versions 0 flexible 0- key 20006
  number int64 0-

data stored_text versions 0 flexible 0- key 20007
  text string 0-

data stored_fact versions 0 flexible 0- key 20008
  number int64 0-
  id uuid 0-

data stored_move versions 0 flexible 0- key 20009
  trigger int8 0-  # enum healing_trigger
  broker_id int32 0-  # The broker that the trigger concerns, or -1.
  bytes_per_second int64 0-  # 0 selects self.healing.max.bytes.per.second.
  started_ms int64 0-
  target []int32 0-

data stored_goal versions 0 flexible 0- key 20010
  status int8 0-  # enum goal_status
  cause int8 0-  # enum cause
  since_ms int64 0-
  updated_ms int64 0-  # The last request or the completion, or 0.
  bytes_per_second int64 0-  # 0 selects the setting.
  absent_ms int64 0-  # The broker's absence, at the last request or periodic save.
  moves_done int64 0-
  bytes_done int64 0-

# The goal for which the move was started.
data stored_cancelled_move versions 0 flexible 0- key 20011
  trigger int8 0-
  broker_id int32 0-
  earlier []goal 0- tag 10000 0-  # The partition's earlier cancellations, one for each other trigger.
    trigger int8 0-
    broker_id int32 0-

# See broker/metadata/replication_defaults.h.
data stored_replication_defaults versions 0 flexible 0- key 20040
  replication_factor int16 0-
  min_insync_replicas int32 0-

# The mark of a node that a console is about to stop. See `outage` in alter_self_healing.msg.
data stored_planned_outage versions 0 flexible 0- key 20045
  since_ms int64 0-
  run_id string 0-
  owner string 0-
  is_retirement bool 0-
  keeps_evacuation bool 0-
  next_node_ids []int32 0-

# A change, a mute or a note. See list_shared_entries.msg and broker/metadata/shared_rows.h.
data stored_shared_entry versions 0 flexible 0- key 20050
  size_bytes int32 0-  # What this row and its parts count against SHARED_STORE_MAX_BYTES.
  kind int8 0-
  version int64 0-  # The metadata offset of its last write.
  lease int8 0-
  run_id int64 0-  # Of the last write.
  sequence int32 0-
  author writer 0-
    principal string 0-
    host string 0-
    login string 0-
    time_ms int64 0-
  editor writer 0-
  expires_ms int64 0-
  summary string 0-
  object_count int32 0-
  object_part_count int32 0-  # The first parts have the objects, and the others the body.
  part_count int32 0-

data stored_shared_part versions 0 flexible 0- key 20051
  objects []object 0-
    resource_type int8 0-
    name string 0-
    operations int32 0-
  body bytes 0-

data stored_block versions 0 flexible 0- key 20012
  blocked_ms int64 0-
  blocked_by string 0-

# A piece of an encoded held_topic_state.
data stored_part versions 0 flexible 0- key 20013
  data bytes 0-

data stored_deleted_backup versions 0 flexible 0- key 20020
  expires_ms int64 0-  # BACKUP_LOST_EXPIRY_MS if the topic was not deleted, but lost with metadata.
  deleted_ms int64 0-
  name string 0-
  partition_count int32 0-
  deleted_by string 0- tag 10230 0-  # a principal
  incomplete_partition_count int32 0- tag 10240 0-  # See list_deleted_topics.msg.

# See purge_backup.msg.
data stored_purge versions 0 flexible 0- key 20021
  metadata_offset int64 0-
  before_ms int64 0-
  earlier []request 0- tag 10000 0-  # The purges with later times, which an offline partition has yet to apply.
    metadata_offset int64 0-
    before_ms int64 0-
  # If remote.backup.history.ms was lowered: until when a deletion of the topic keeps its points. A row without a purge has offset 0.
  kept_until_ms int64 0- tag 10600 0-

# See controller/topics/topic_purges.c.
data stored_topic_purge versions 0 flexible 0- key 20022
  finished_offset int64 0-  # A metadata offset, or 0 while any broker is pending.
  request_offset int64 0-  # The metadata offset of the last request.
  name string 0-
  first_name string 0-  # The name in its object keys, if an undelete has renamed it.
  partition_count int32 0-  # 0 if the cluster no longer knew the topic.
  covers_name bool 0-  # See purged_name in alter_deleted_topic.msg.
  source string 0-  # See list_deleted_topics.msg.
  pending []broker 0-
    id int32 0-
    remains string 0-  # From its last report, or empty.
  borrows bool 0- tag 10220 0-  # See list_deleted_topics.msg.
  live_topic_id uuid 0- tag 10221 0-  # The topic that had the name at the last request by name, or zero.

# A deleted topic that borrowed segments, and has neither a hold nor restore points.
data stored_deleted_borrower versions 0 flexible 0- key 20026
  metadata_offset int64 0-  # When the row was added.
  name string 0-
  source string 0-  # See list_deleted_topics.msg.

# describe_restores.msg explains the fields of the last two.
data stored_restore versions 0 flexible 0- key 20014
  state int8 0-
  name string 0-
  topic_id uuid 0-
  key_prefix string 0-
  cluster_id string 0-
  source_name string 0-
  source_topic_id uuid 0-
  started_ms int64 0-
  on_gap int8 0-
  skip_groups bool 0-
  is_taking_over bool 0-
  partition_count int32 0-
  first_leader_epoch int32 0-
  offset_count int32 0-
  clamped_offset_count int32 0-
  kept_offset_count int32 0-
  error_message string 0-
  at_ms int64 0- tag 10010 0-
  checkpoint_id int64 0- tag 10050 0-  # Has the group offsets. 0 selects the newest description.
  extends_points bool 0- tag 10051 0-  # Groups need records from before the start of a restore point.
  is_replicated bool 0- tag 10052 0-  # All replicas have been in sync at or after the end of the restore.

data stored_restore_progress versions 0 flexible 0- key 20015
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
  # One entry, if the log is loaded and the topic has a backup checkpoint. See `cuts` in describe_backup.msg.
  cuts []cut 0- tag 10050 0-
    time_ms int64 0-
    stable_offset int64 0-
    leader_epoch int32 0-
    epochs []epoch 0-
      leader_epoch int32 0-
      offset int64 0-
  leader_epoch int32 0- tag 10051 0-  # Of the last report before RESTORE_DONE, or 0 if unknown.

data stored_adopted_transaction versions 0 flexible 0- key 20025
  partition int32 0-
  producer_id int64 0-
  first_offset int64 0-
  commits bool 0-

# The cluster's lease on its objects. The store has the same message. See broker/metadata/store_lease.h.
data stored_lease versions 0 flexible 0- key 20027
  sequence int64 0-  # Rises with each token.
  token uuid 0-  # Random.
  status int8 0-  # enum store_lease_status
  is_stored bool 0-  # A read has found both copies, so their absence is an error from now on.
  period_ms int32 0-  # The time between two renewals.
  fork_folder string 0-  # Follows rsm.config.key.prefix in this cluster's keys. Empty unless the cluster was forked.
  addresses []string 0-  # HOST:PORT of the owner's brokers.
  claim_id uuid 0-  # Random for each `backup claim` or `backup claim --fork`, and zero before the first.
