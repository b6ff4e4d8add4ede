# A private API: lists the deleted topics whose data is held (deleted.topic.retention.ms), newest
# first. Any broker forwards it to the active controller. It needs DESCRIBE on the cluster.
# Without ALTER on the cluster, it omits the topics that the client may not describe.
# A topic is listed as soon as DeleteTopics has succeeded, or never. At most 8192 topics are held.
request list_deleted_topics_request versions 0 flexible 0- key 20010
  name string 0- null 0- default null  # Null lists all. Several held topics may have one name.
  includes_backups bool 0- tag 10000 0-  # Then also lists the topics of which only the restore points are left.
  includes_purges bool 0- tag 10220 0-  # Then also lists the unfinished purges, with a deleted_ms of 0.
  # With includes_purges: a name or the text of an id, whose last finished purge is then the last entry.
  # A name does not select a purge that is older than the live topic of that name.
  # The deleted topics of that name or id that have left only borrowed segments are listed too, with a deleted_ms of 0.
  finished_purge_of string 0- tag 10221 0-
  leaving_broker_id int32 0- default -1 tag 10230 0-  # See stranded_partition_count.
response list_deleted_topics_response versions 0 flexible 0- key 20010
  throttle_time_ms int32 0-
  error_code int16 0-
  error_message string 0- null 0- default null
  # How long a deletion would be held now: that of the live topic `name`, or else the cluster's
  # default. It is 0 in a mixed cluster.
  retention_ms int64 0-
  topics []topic 0-
    name string 0-
    topic_id uuid 0-
    partition_count int32 0-
    # The partitions of which no complete replica is left, because the disk space was needed or the
    # disk was lost. If this is not 0, an undelete needs allow_lost.
    lost_partition_count int32 0-
    deleted_by string 0-  # a principal
    deleted_ms int64 0-  # Unix time
    expires_ms int64 0-  # Unix time, or 0 if the topic is no longer held
    backup_expires_ms int64 0- tag 10000 0-  # Its restore points are kept until this Unix time. It is 0 without any, and if only a purge ends them.
    borrowers string 0- tag 10001 0-  # The restored topics that borrow its segments, with commas.
    source string 0- tag 10220 0-  # With includes_purges: the topic from which it was restored, if any.
    purge_status string 0- tag 10221 0-  # What its purge waits for, fit to show; empty without a purge.
    is_purged bool 0- tag 10222 0-  # See finished_purge_of.
    borrows bool 0- tag 10223 0-  # Some of its records are in objects of `source`, which its purge does not erase.
    # The further partitions that would be lost if leaving_broker_id and all drained brokers were
    # removed, and of which that broker has a complete replica.
    stranded_partition_count int32 0- default -1 tag 10230 0-
    # With includes_backups: the partitions whose final upload was not confirmed before the deletion.
    incomplete_partition_count int32 0- tag 10240 0-
  backup_history_ms int64 0- tag 10000 0-  # How long the restore points of the live topic `name` would be kept.
  # Tag 10220 is retired.
  renamed_tiered_count int32 0- tag 10230 0-  # The live tiered topics whose remote segments have another name.
