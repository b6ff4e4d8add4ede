# A private API: the existing topics that were restored or are being restored. Any broker answers it from
# its metadata, so a new restore can appear a moment late. It needs DESCRIBE on the cluster.
# Without ALTER on the cluster, it omits a topic unless the client may describe it and its source.
# The enums are in common/wire/restore.h.
request describe_restores_request versions 0 flexible 0- key 20007
  topic_id uuid 0-  # Zero selects all topics.
response describe_restores_response versions 0 flexible 0- key 20007
  throttle_time_ms int32 0-
  error_code int16 0-
  topics []topic 0-
    name string 0-
    topic_id uuid 0-
    key_prefix string 0-  # This field and the next three identify the source.
    cluster_id string 0-
    source_name string 0-
    source_topic_id uuid 0-
    started_ms int64 0-  # Unix time.
    state int8 0-  # enum restore_state
    on_gap int8 0-  # enum restore_gap_policy
    skip_groups bool 0-
    is_taking_over bool 0-  # It was requested. It is complete when no partition borrows a segment.
    partition_count int32 0-  # Those that are restored.
    first_leader_epoch int32 0-  # Every restored record has a lower one.
    offset_count int32 0-  # The committed offsets that were restored,
    clamped_offset_count int32 0-  # those of them that were lowered to the partition's end,
    kept_offset_count int32 0-  # and those that were not restored because the group has another one.
    error_message string 0-  # Why restoring the offsets is failing, or empty. It is retried.
    at_ms int64 0- tag 10010 0-  # As in the RestoreTopic request.
    partitions []partition 0-  # One for each. Leaders report every few seconds.
      partition int32 0-
      is_done bool 0-
      start_offset int64 0-
      end_offset int64 0-  # Exclusive, and without the markers that the restore wrote.
      total_bytes int64 0-
      restored_bytes int64 0-  # Downloaded or borrowed.
      borrowed_segment_count int32 0-  # Falls with retention and a take-over.
      aborted_count int32 0-  # Transactions without an outcome.
      aborted []transaction 0-  # The first RESTORE_LISTED_TRANSACTIONS of them.
        producer_id int64 0-
        first_offset int64 0-
      omission string 0-  # What on_gap has left out and why, or empty.
      error_message string 0-  # Why the restore or the take-over is failing, or empty. It is retried.
