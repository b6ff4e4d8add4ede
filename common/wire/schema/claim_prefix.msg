# A private API: makes this cluster the owner of its key prefix in the object store. Any broker with a
# store answers it, and the others notice within remote.backup.interval.ms. It needs ALTER on the cluster.
# Errors: INVALID_REQUEST without a store, KAFKA_STORAGE_ERROR, THROTTLING_QUOTA_EXCEEDED.
request claim_prefix_request versions 0 flexible 0- key 20009
response claim_prefix_response versions 0 flexible 0- key 20009
  throttle_time_ms int32 0-
  error_code int16 0-
  error_message string 0- null 0- default null
  previous_cluster_id string 0-  # Empty if the prefix had no intact marker.
  generation int64 0-
