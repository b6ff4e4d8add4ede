coordinator-value streams_group_member_metadata_value versions 0-0 flexible 0- key 19
  instance_id string 0- null 0-
  rack_id string 0- null 0-
  client_id string 0-
  client_host string 0-
  rebalance_timeout_ms int32 0- default -1
  topology_epoch int32 0-
  process_id string 0-
  user_endpoint endpoint 0- null 0- default null
    host string 0-
    port uint16 0-
  client_tags []key_value 0-
    key string 0-
    value string 0-
