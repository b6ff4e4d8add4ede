coordinator-value share_group_member_metadata_value versions 0-0 flexible 0- key 10
  rack_id string 0- null 0-
  client_id string 0-
  client_host string 0-
  subscribed_topic_names []string 0-
