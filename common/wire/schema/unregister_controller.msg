request unregister_controller_request versions 0-0 flexible 0- key 94
  controller_id int32 0-
response unregister_controller_response versions 0-0 flexible 0- key 94
  throttle_time_ms int32 0-
  error_code int16 0-
  error_message string 0- null 0-
