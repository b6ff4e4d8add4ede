request describe_client_quotas_request versions 0-1 flexible 1- key 48
  components []component 0-
    entity_type string 0-
    match_type int8 0-
    match string 0- null 0-
  strict bool 0-
response describe_client_quotas_response versions 0-1 flexible 1- key 48
  throttle_time_ms int32 0-
  error_code int16 0-
  error_message string 0- null 0-
  entries []entry 0- null 0-
    entity []entity 0-
      entity_type string 0-
      entity_name string 0- null 0-
    values []value 0-
      key string 0-
      value float64 0-
