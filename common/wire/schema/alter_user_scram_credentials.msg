request alter_user_scram_credentials_request versions 0-0 flexible 0- key 51
  deletions []deletion 0-
    name string 0-
    mechanism int8 0-
  upsertions []upsertion 0-
    name string 0-
    mechanism int8 0-
    iterations int32 0-
    salt bytes 0-
    salted_password bytes 0-
response alter_user_scram_credentials_response versions 0-0 flexible 0- key 51
  throttle_time_ms int32 0-
  results []result 0-
    user string 0-
    error_code int16 0-
    error_message string 0- null 0-
