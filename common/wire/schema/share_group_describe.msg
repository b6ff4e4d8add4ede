request share_group_describe_request versions 1-1 flexible 0- key 77
  group_ids []string 0-
  include_authorized_operations bool 0-
response share_group_describe_response versions 1-1 flexible 0- key 77
  throttle_time_ms int32 0-
  groups []group 0-
    error_code int16 0-
    error_message string 0- null 0- default null
    group_id string 0-
    group_state string 0-
    group_epoch int32 0-
    assignment_epoch int32 0-
    assignor_name string 0-
    members []member 0-
      member_id string 0-
      rack_id string 0- null 0- default null
      member_epoch int32 0-
      client_id string 0-
      client_host string 0-
      subscribed_topic_names []string 0-
      assignment assignment 0-
        topic_partitions []topic 0-
          topic_id uuid 0-
          topic_name string 0-
          partitions []int32 0-
    authorized_operations int32 0- default -2147483648
