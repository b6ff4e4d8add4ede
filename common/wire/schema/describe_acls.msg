request describe_acls_request versions 1-3 flexible 2- key 29
  resource_type_filter int8 0-
  resource_name_filter string 0- null 0-
  pattern_type_filter int8 1- default 3
  principal_filter string 0- null 0-
  host_filter string 0- null 0-
  operation int8 0-
  permission_type int8 0-
response describe_acls_response versions 1-3 flexible 2- key 29
  throttle_time_ms int32 0-
  error_code int16 0-
  error_message string 0- null 0-
  resources []resource 0-
    resource_type int8 0- enum 0-7
    resource_name string 0-
    pattern_type int8 1- default 3 enum 0-4
    acls []acl 0-
      principal string 0-
      host string 0-
      operation int8 0- enum 0-15
      permission_type int8 0- enum 0-3
