request alter_client_quotas_request versions 0-1 flexible 1- key 49
  entries []entry 0-
    entity []entity 0-
      entity_type string 0-
      entity_name string 0- null 0-
    ops []op 0-
      key string 0-
      value float64 0-
      remove bool 0-
  validate_only bool 0-
response alter_client_quotas_response versions 0-1 flexible 1- key 49
  throttle_time_ms int32 0-
  entries []entry 0-
    error_code int16 0-
    error_message string 0- null 0-
    entity []entity 0-
      entity_type string 0-
      entity_name string 0- null 0-
