# A private API: reads the history of the receiving node, newest event first (common/docs/monitoring.md).
# Broker and controller listeners serve it, without a quorum. It needs DESCRIBE on the cluster; the response omits the
# events, names and texts for which the caller lacks further rights. The enums are in common/base/history_kinds.h.
request describe_history_request versions 0 flexible 0- key 20027
  from_ms int64 0-  # Unix time, inclusive.
  until_ms int64 0-  # Unix time, exclusive. 0 means no limit.
  after_sequence int64 0-  # For polling: last_sequence of the first page of the previous read in this incarnation, or 0.
  cursor int64 0-  # next_cursor of the previous page, or 0 for the first page.
  max_events int32 0-  # 0 selects the node's limit, which is 1000.
  object_type int8 0-  # enum history_object. HISTORY_OBJECT_NONE selects all events.
  object_name string 0-  # The topic or the group.
  object_node_id int32 0-  # For HISTORY_OBJECT_NODE, which selects the events with this node_id.
  only_unacknowledged bool 0-  # Selects the events with is_unacknowledged.
  include_series bool 0- tag 0 0-
  # Selects the events of a principal, such as "User:alice", or with "*" of any. Only then does the response have logins,
  # denials, reads and writes. It needs DESCRIBE_CONFIGS on the cluster.
  principal string 0- tag 1 0-
response describe_history_response versions 0 flexible 0- key 20027
  throttle_time_ms int32 0-
  error_code int16 0-
  error_message string 0- null 0- default null
  node_id int32 0-
  incarnation int64 0-  # Differs after a restart. A crash can lose the last events, whose sequences are then used again.
  now_ms int64 0-  # Unix time on the node.
  begins_ms int64 0-  # When the node began to keep a history.
  dropped_until_ms int64 0-  # The time of the newest event that was dropped for space, or 0. Older events may remain.
  store_error string 0- null 0- default null  # Why new events are only in memory.
  last_sequence int64 0-
  last_loss int64 0-  # The node numbers its losses from 1. Pass the first page's value to AcknowledgeLosses.
  unacknowledged_losses int64 0-  # Includes those whose events were dropped.
  next_cursor int64 0-  # 0 after the last page. Any page may be empty.
  events []event 0-  # By descending sequence. The times need not descend.
    sequence int64 0-
    time_ms int64 0-  # Unix time on this node; for an event from the metadata log, on the active controller.
    kind int16 0-  # enum history_kind. A later release may add kinds, whose text is enough to show them.
    severity int8 0-  # enum history_severity
    # -1 if only this node has the event. Otherwise the events of all nodes with the same kind, node_id and key are copies.
    # It is the offset of a metadata batch, or the quorum's epoch.
    key int64 0-
    node_id int32 0-  # The node concerned (see the kinds), or -1.
    object_type int8 0-  # HISTORY_OBJECT_NONE, _TOPIC or _GROUP.
    names []string 0-  # Up to 8 of the objects. If the request selects a topic or a group, only that one.
    name_count int32 0-  # The number of all objects.
    partition int32 0-  # -1 unless the event is about exactly one partition.
    count int64 0-  # The unit depends on the kind. Counts of one kind can be added.
    principal string 0-  # Such as "User:alice at 10.0.0.7", or empty.
    # One line, to be shown after the principal. The texts of events from the metadata log name no topic; append `names`.
    text string 0-
    is_unacknowledged bool 0-  # A loss that this node reports until AcknowledgeLosses.
  series []series 0- tag 0 0-  # With include_series: the measurements since the node's start (common/base/series.h).
    kind int8 0-  # enum series_kind. A later release may add kinds.
    interval_ms int32 0-
    newest_age_ms int64 0-  # The time since the newest interval began.
    values []int64 0-  # Newest first; -1 if unknown.
  # The node has all of the principal's changes, logins and denials, or all of its reads and writes, from these Unix times on.
  # Failed logins may be missing. They are -1 if the node does not record them,
  # and 0 if the request has no principal.
  logins_from_ms int64 0- tag 1 0-
  topic_uses_from_ms int64 0- tag 2 0-
