request describe_user_scram_credentials_request versions 0-0 flexible 0- key 50
  users []user 0- null 0-
    name string 0-
response describe_user_scram_credentials_response versions 0-0 flexible 0- key 50
  throttle_time_ms int32 0-
  error_code int16 0-
  error_message string 0- null 0-
  results []result 0-
    user string 0-
    error_code int16 0-
    error_message string 0- null 0-
    credential_infos []credential_info 0-
      mechanism int8 0- enum 0-2
      iterations int32 0-
