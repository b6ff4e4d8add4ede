request renew_delegation_token_request versions 1-2 flexible 2- key 39
  hmac bytes 0-
  renew_period_ms int64 0-
response renew_delegation_token_response versions 1-2 flexible 2- key 39
  error_code int16 0-
  expiry_timestamp_ms int64 0-
  throttle_time_ms int32 0-
