request describe_delegation_token_request versions 1-3 flexible 2- key 41
  owners []owner 0- null 0-
    principal_type string 0-
    principal_name string 0-
response describe_delegation_token_response versions 1-3 flexible 2- key 41
  error_code int16 0-
  tokens []token 0-
    principal_type string 0-
    principal_name string 0-
    token_requester_principal_type string 3-
    token_requester_principal_name string 3-
    issue_timestamp int64 0-
    expiry_timestamp int64 0-
    max_timestamp int64 0-
    token_id string 0-
    hmac bytes 0-
    renewers []renewer 0-
      principal_type string 0-
      principal_name string 0-
  throttle_time_ms int32 0-
