# A private API: ends the receiving broker's report of the losses that an operator has seen (common/docs/monitoring.md).
# Only brokers report losses. Send it to each one that does, with the values of the DescribeHistory response that was shown,
# so that it covers no later loss. It needs ALTER on the cluster and no quorum, is idempotent, and cannot be undone.
# Errors: INVALID_REQUEST if the broker has restarted since that response, or has no such loss.
request acknowledge_losses_request versions 0 flexible 0- key 20028
  incarnation int64 0-
  last_loss int64 0-
response acknowledge_losses_response versions 0 flexible 0- key 20028
  throttle_time_ms int32 0-
  error_code int16 0-
  error_message string 0- null 0- default null
  unacknowledged_losses int64 0-  # Those that remain.
