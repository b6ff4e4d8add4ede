# A private API: the receiving broker passes a read-only request to one voter. See broker/forwarding/relay.h.
request relay_request versions 0 flexible 0- key 20029
  node_id int32 0-
  timeout_ms int32 0-  # The broker waits for at most five seconds.
  request_data bytes 0-  # The request's header and body.
response relay_response versions 0 flexible 0- key 20029
  throttle_time_ms int32 0-
  error_code int16 0-
  error_message string 0- null 0- default null
  response_data bytes 0-  # The response's header and body.
