request streams_group_topology_description_update_request versions 0-0 flexible 0- key 93
  group_id string 0-
  member_id string 0-
  topology_epoch int32 0-
  topology_description topology_description 0-
    subtopologies []described_subtopology 0-
      subtopology_id string 0-
      nodes []described_node 0-
        name string 0-
        node_type int8 0-
        source_topics []string 0-
        sink_topic string 0- null 0- default null
        stores []string 0-
        successors []string 0-
    global_stores []described_global_store 0-
      source described_node 0-
      processor described_node 0-
response streams_group_topology_description_update_response versions 0-0 flexible 0- key 93
  throttle_time_ms int32 0-
  error_code int16 0-
  error_message string 0- null 0- default null
