# A private API: makes this cluster the owner of its key prefix in the object store, and of the lease there.
# With `forks`, the cluster instead continues under a new prefix. Any broker with a store answers it, and the
# others notice within remote.backup.interval.ms. It needs ALTER on the cluster.
# Errors: INVALID_REQUEST without a store or if the controller refuses, KAFKA_STORAGE_ERROR,
# THROTTLING_QUOTA_EXCEEDED, and REQUEST_TIMED_OUT if the controller has not confirmed the change.
request claim_prefix_request versions 0-1 flexible 0- key 20009
  forks bool 1-
response claim_prefix_response versions 0-1 flexible 0- key 20009
  throttle_time_ms int32 0-
  error_code int16 0-
  error_message string 0- null 0- default null
  previous_cluster_id string 0-  # Empty if the prefix had no intact marker, or with `forks`.
  generation int64 0-
  key_prefix string 1- ignorable  # Under which the cluster writes from now on.
