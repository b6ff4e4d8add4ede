request delete_groups_request versions 0-3 flexible 2- key 42
  groups_names []string 0-
response delete_groups_response versions 0-3 flexible 2- key 42
  throttle_time_ms int32 0-
  results []result 0-
    group_id string 0-
    error_code int16 0-
    error_message string 3- null 3- default null ignorable
