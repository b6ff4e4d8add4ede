# A private API: starts to erase items of the receiving broker. DescribeSetAside lists each until its removal is durable.
# It needs ALTER on the cluster, and can be repeated: an item that is not listed counts as erased.
# Errors: INVALID_REQUEST if an item is in use or violates only_reclaimable. The other items are still erased.
request purge_set_aside_request versions 0 flexible 0- key 20021
  only_reclaimable bool 0-  # Refuse an item that may hold the last copy of a record.
  items []item 0-
    log_dir string 0-
    name string 0-
response purge_set_aside_response versions 0 flexible 0- key 20021
  throttle_time_ms int32 0-
  error_code int16 0-
  error_message string 0- null 0- default null
