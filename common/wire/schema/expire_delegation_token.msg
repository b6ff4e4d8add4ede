request expire_delegation_token_request versions 1-2 flexible 2- key 40
  hmac bytes 0-
  expiry_time_period_ms int64 0-
response expire_delegation_token_response versions 1-2 flexible 2- key 40
  error_code int16 0-
  expiry_timestamp_ms int64 0-
  throttle_time_ms int32 0-
