request list_groups_request versions 0-5 flexible 3- key 16
  states_filter []string 4-
  types_filter []string 5-
  include_owners bool 3- tag 10000 3- ignorable  # for a backup; needs DESCRIBE on the cluster
response list_groups_response versions 0-5 flexible 3- key 16
  throttle_time_ms int32 1- ignorable
  error_code int16 0-
  groups []group 0-
    group_id string 0-
    protocol_type string 0-
    group_state string 4- ignorable
    group_type string 5- ignorable
    owner_id int64 3- tag 10000 3- ignorable  # the principal whose memory pays for the offsets
