# A private API: starts to restore one topic from the object store (see describe_backup.msg). Any broker
# with a store answers it. It needs ALTER on the cluster.
#
# The broker checks every partition's description and objects, and the controller then creates the topic
# under a new id. Clients get retriable errors until DescribeRestores reports RESTORE_DONE. Deleting the
# topic cancels the restore. A request with the same source and name can be repeated: it succeeds with
# the same id. A refused request changes nothing, and has a message fit to show:
#   RESOURCE_NOT_FOUND         the source has no such topic
#   CORRUPT_MESSAGE            an object is missing, damaged or foreign, and on_gap is RESTORE_GAP_FAIL
#   KAFKA_STORAGE_ERROR        the store failed
#   POLICY_VIOLATION           a broker lacks the disk space
#   THROTTLING_QUOTA_EXCEEDED  the broker is busy with other such requests; try again
#   UNSUPPORTED_VERSION        the cluster has a node of Apache Kafka
#   TOPIC_ALREADY_EXISTS, and the other errors of CreateTopics
# Version 1 equals version 0.
request restore_topic_request versions 0-1 flexible 0- key 20006
  key_prefix string 0- null 0- default null  # Null selects this cluster's.
  cluster_id string 0-
  topic_id uuid 0-  # In the source.
  name string 0- null 0- default null  # Null keeps the source's name.
  replication_factor int16 0- default -1  # -1 is the source's, but at most the number of brokers.
  configs []config 0-  # Replace the source's own and inherited ones. A null value selects this cluster's default.
    name string 0-
    value string 0- null 0-
  on_gap int8 0-  # enum restore_gap_policy
  skip_groups bool 0-  # Restores no committed offsets.
  validate_only bool 0-
  borrow bool 0- tag 10000 0-  # Starts no take-over.
  with_defaults bool 0- tag 10001 0-  # The sender has set the source's dynamic defaults that this cluster lacked.
  at_ms int64 0- tag 10010 0-  # Selects the newest restore points at or before this Unix time. 0 selects the newest of all.
  # The group offsets to restore, from DescribeBackup's BACKUP_CHECKPOINT for all topics of the applications.
  # With 0, the broker chooses them for this topic alone.
  checkpoint_id int64 0- tag 10050 0-
response restore_topic_response versions 0-1 flexible 0- key 20006
  throttle_time_ms int32 0-
  error_code int16 0-
  error_message string 0- null 0- default null
  topic_id uuid 0-  # Of the new topic.
  replication_factor int16 0-
  is_repeated bool 0-  # An earlier request has created the topic.
