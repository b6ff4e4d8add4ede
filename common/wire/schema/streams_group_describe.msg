request streams_group_describe_request versions 0-1 flexible 0- key 89
  group_ids []string 0-
  include_authorized_operations bool 0-
  include_topology_description bool 1- default false
response streams_group_describe_response versions 0-1 flexible 0- key 89
  throttle_time_ms int32 0-
  groups []group 0-
    error_code int16 0-
    error_message string 0- null 0- default null
    group_id string 0-
    group_state string 0-
    group_epoch int32 0-
    assignment_epoch int32 0-
    topology topology 0- null 0- default null
      epoch int32 0-
      subtopologies []subtopology 0- null 0- default null
        subtopology_id string 0-
        source_topics []string 0-
        repartition_sink_topics []string 0-
        state_changelog_topics []topic_info 0-
          name string 0-
          partitions int32 0-
          replication_factor int16 0-
          topic_configs []key_value 0-
            key string 0-
            value string 0-
        repartition_source_topics []topic_info 0-
    members []member 0-
      member_id string 0-
      member_epoch int32 0-
      instance_id string 0- null 0- default null
      rack_id string 0- null 0- default null
      client_id string 0-
      client_host string 0-
      topology_epoch int32 0-
      process_id string 0-
      user_endpoint endpoint 0- null 0- default null
        host string 0-
        port uint16 0-
      client_tags []key_value 0-
      task_offsets []task_offset 0-
        subtopology_id string 0-
        partition int32 0-
        offset int64 0-
      task_end_offsets []task_offset 0-
      assignment assignment 0-
        active_tasks []task_ids 0-
          subtopology_id string 0-
          partitions []int32 0-
        standby_tasks []task_ids 0-
        warmup_tasks []task_ids 0-
      target_assignment assignment 0-
      is_classic bool 0-
    authorized_operations int32 0- default -2147483648
    topology_description topology_description 1- null 1- default null
      subtopologies []described_subtopology 1-
        subtopology_id string 1-
        nodes []described_node 1-
          name string 1-
          node_type int8 1-
          source_topics []string 1-
          sink_topic string 1- null 1- default null
          stores []string 1-
          successors []string 1-
      global_stores []described_global_store 1-
        source described_node 1-
        processor described_node 1-
    topology_description_status int8 1- default 0
    assignor_name string 1- null 1- default null ignorable
