# A private API: lists the blocked principals by name. Any broker forwards it to the active
# controller. It needs DESCRIBE on the cluster. At most 4096 principals are blocked.
request list_blocked_principals_request versions 0 flexible 0- key 20017
response list_blocked_principals_response versions 0 flexible 0- key 20017
  throttle_time_ms int32 0-
  error_code int16 0-
  error_message string 0- null 0- default null
  # The registered brokers and the voters that have not recently reported that they enforce this list.
  unconfirmed_nodes []int32 0-
  principals []principal 0-
    name string 0-  # User:NAME
    blocked_by string 0-  # a principal
    blocked_ms int64 0-  # Unix time
