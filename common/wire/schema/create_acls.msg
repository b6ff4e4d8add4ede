request create_acls_request versions 1-3 flexible 2- key 30
  creations []creation 0-
    resource_type int8 0-
    resource_name string 0-
    resource_pattern_type int8 1- default 3
    principal string 0-
    host string 0-
    operation int8 0-
    permission_type int8 0-
response create_acls_response versions 1-3 flexible 2- key 30
  throttle_time_ms int32 0-
  results []result 0-
    error_code int16 0-
    error_message string 0- null 0-
