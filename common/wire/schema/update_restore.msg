# A private API from a broker to the active controller: creates a restored topic, or reports progress.
# It needs CLUSTER_ACTION. The rows are those of broker/metadata/restores.h.
request update_restore_request versions 0 flexible 0- key 20012
  topic_id uuid 0-  # Zero creates the topic.
  partition int32 0-  # The partition that the sender leads.
  leader_epoch int32 0-
  topic_row string 0-  # For a creation, or a report on the committed offsets. Otherwise empty.
  partition_row string 0-
  next_producer_id int64 0-  # Above every restored one.
  # The other fields describe a creation.
  replication_factor int16 0-
  may_lower_replication_factor bool 0-
  validate_only bool 0-
  configs []config 0-
    name string 0-
    value string 0-
  partition_bytes []int64 0- tag 10210 0-  # What each partition will download. Empty if unknown.
response update_restore_response versions 0 flexible 0- key 20012
  error_code int16 0-
  error_message string 0- null 0- default null
  topic_id uuid 0-
  replication_factor int16 0-
  is_repeated bool 0-
