# A private API: creates a topic whose replicas are the brokers' strays (common/docs/runbooks.md). It needs ALTER on the cluster, and can be repeated.
# Errors: TOPIC_ALREADY_EXISTS; UNSUPPORTED_VERSION in a mixed cluster; POLICY_VIOLATION; INVALID_REQUEST and those of CreateTopics.
request adopt_topic_request versions 0 flexible 0- key 20025
  name string 0-  # Empty adopts nothing, but lets the cluster create topics automatically again.
  topic_id uuid 0-
  validate_only bool 0-
  replication_factor int16 0-  # A partition with fewer strays also gets empty replicas.
  last_epoch int32 0-  # The highest in any stray, or -1.
  next_producer_id int64 0-
  partitions []partition 0-
    brokers []int32 0-  # Those that have a stray, with the leader first. None creates an empty partition.
  transactions []transaction 0-  # Those that are open in the leaders' strays.
    partition int32 0-
    producer_id int64 0-
    first_offset int64 0-
    commits bool 0-
response adopt_topic_response versions 0 flexible 0- key 20025
  throttle_time_ms int32 0-
  error_code int16 0-
  error_message string 0- null 0- default null
