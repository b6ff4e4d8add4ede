# A private API: the receiving broker's strays whose topic ids the metadata does not know (common/docs/runbooks.md).
# It needs ALTER on the cluster. Unlike DescribeSetAside it omits no topic, because a hidden transaction log would abort committed transactions.
request list_adoptable_request versions 0 flexible 0- key 20023
response list_adoptable_response versions 0 flexible 0- key 20023
  throttle_time_ms int32 0-
  error_code int16 0-
  error_message string 0- null 0- default null
  is_measured bool 0-  # If false, the broker is still looking for strays.
  has_offline_dir bool 0-
  awaits_adoption bool 0-  # The cluster creates no topics automatically.
  may_reuse_producer_ids bool 0-  # The cluster has handed out producer ids that an earlier one may have used.
  strays []stray 0-  # For each partition, the one that would become this broker's replica.
    topic string 0-
    topic_id uuid 0-
    partition int32 0-
    size_bytes int64 0-
    is_name_taken bool 0-
    configured_partitions int32 0-  # The broker's partition count for this internal topic, or 0.
