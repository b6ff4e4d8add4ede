# What a broker has seen of topics and groups in the last eight days (broker/history/activity_store.h). DescribeStatistics
# and the broker's files carry the same two messages. The enums are in common/wire/activity.h.
#
# Times are on the store's clock. It starts as Unix time, and then follows the elapsed time, whatever the wall clock does.
# A reader converts them by the difference between now_ms and its own clock.
data activity_coverage versions 0 flexible 0- key 20060
  now_ms int64 0-
  begins_ms int64 0-  # Nothing is known of earlier times.
  dropped_until_ms int64 0-  # An object without a record may have been active until then, or 0.
  gaps []gap 0-  # Oldest first.
    from_ms int64 0-
    until_ms int64 0-
    is_stop bool 0-  # The broker was stopped, so it has missed nothing. Otherwise what it saw is lost.
  # The rest is only in files.
  clock_skew_ms int64 0-  # Unix time minus now_ms.
  saved_until_ms int64 0-  # The files together have all that the broker saw until then.
  is_stopped bool 0-  # This was the last write of a clean stop.
  broker_epoch int64 0-  # If it is positive, that stop's. A clean shutdown file with another one is from a later run.
  file_count int32 0-
data activity_record versions 0 flexible 0- key 20061
  topic_id uuid 0-  # Zero for a group.
  group_id string 0-
  owner int64 0-  # Only in files: identifies the principal whose share of the budget the record uses.
  complete_from_ms int64 0-  # An earlier record of the object may have been dropped until then, or 0.
  first_ms int64 0-  # The first and the last write, or sample in which the group advanced or was stalled.
  active_ms int64 0-
  steady_since_ms int64 0-  # The first write after the last pause of over ACTIVITY_STEADY_PAUSE_MS.
  week_ago_records int64 0-  # Those of the hour that contains the time seven days ago.
  series []series 0-
    id int8 0-  # enum activity_series. A later release may add some.
    newest int64 0-  # The last point's start, divided by the interval.
    points bytes 0-  # Two bytes each, oldest first (activity_point_value). Those before and after them are blank.
  writers []writer 0-
    user string 0-
    host string 0-
    client_id string 0-
    first_ms int64 0-
    last_ms int64 0-
    records int64 0-
  stalls []stall 0-  # Oldest first.
    kind int8 0-  # enum activity_stall_kind
    from_ms int64 0-
    until_ms int64 0-
    is_ongoing bool 0-
    is_inherited bool 0-  # It counts only if it continues another coordinator's stall at the same offset.
    topic_id uuid 0-  # The partition that has waited longest, and the group's position in it.
    partition int32 0-
    offset int64 0-
    peak_lag int64 0-  # Of that partition.
    rebalance_count int32 0-
  # Only in files: the topics that a group's series include. They have names, so that ACLs still apply after a deletion.
  read_topics []read_topic 0-
    name string 0- null 0-  # Null stands for all beyond ACTIVITY_NAMES_MAX.
    sampled_ms int64 0-  # The last sample that had the topic.
