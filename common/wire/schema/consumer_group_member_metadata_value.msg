coordinator-value consumer_group_member_metadata_value versions 0-0 flexible 0- key 5
  instance_id string 0- null 0-
  rack_id string 0- null 0-
  client_id string 0-
  client_host string 0-
  subscribed_topic_names []string 0-
  subscribed_topic_regex string 0- null 0-
  rebalance_timeout_ms int32 0- default -1
  server_assignor string 0- null 0-
  classic_member_metadata classic_member_metadata 0- null 0- tag 0 0-
    session_timeout_ms int32 0-
    supported_protocols []supported_protocol 0-
      name string 0-
      metadata bytes 0-
