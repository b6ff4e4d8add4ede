# A private API: starts to erase items of the receiving broker. DescribeSetAside lists each until its removal is durable.
# It needs ALTER on the cluster, and can be repeated: an item that is not listed counts as erased.
# Errors: INVALID_REQUEST for over 1,000 items, or at the first item that is in use, is offline or violates only_reclaimable.
request purge_set_aside_request versions 0 flexible 0- key 20021
  only_reclaimable bool 0-  # Refuse an item whose state is not reclaimable.
  items []item 0-
    log_dir string 0-
    name string 0-
response purge_set_aside_response versions 0 flexible 0- key 20021
  throttle_time_ms int32 0-
  error_code int16 0-
  error_message string 0- null 0- default null
  accepted_count int32 0-  # The number of leading items that are being erased or are gone.
