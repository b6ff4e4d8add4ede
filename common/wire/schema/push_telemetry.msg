request push_telemetry_request versions 0-0 flexible 0- key 72
  client_instance_id uuid 0-
  subscription_id int32 0-
  terminating bool 0-
  compression_type int8 0-
  metrics bytes 0-
response push_telemetry_response versions 0-0 flexible 0- key 72
  throttle_time_ms int32 0-
  error_code int16 0-
