request streams_group_heartbeat_request versions 0-1 flexible 0- key 88
  group_id string 0-
  member_id string 0-
  member_epoch int32 0-
  endpoint_information_epoch int32 0-
  instance_id string 0- null 0- default null
  rack_id string 0- null 0- default null
  rebalance_timeout_ms int32 0- default -1
  topology topology 0- null 0- default null
    epoch int32 0-
    subtopologies []subtopology 0-
      subtopology_id string 0-
      source_topics []string 0-
      source_topic_regex []string 0-
      state_changelog_topics []topic_info 0-
        name string 0-
        partitions int32 0-
        replication_factor int16 0-
        topic_configs []key_value 0-
          key string 0-
          value string 0-
      repartition_sink_topics []string 0-
      repartition_source_topics []topic_info 0-
      copartition_groups []copartition_group 0-
        source_topics []int16 0-
        source_topic_regex []int16 0-
        repartition_source_topics []int16 0-
  active_tasks []task_ids 0- null 0- default null
    subtopology_id string 0-
    partitions []int32 0-
  standby_tasks []task_ids 0- null 0- default null
  warmup_tasks []task_ids 0- null 0- default null
  process_id string 0- null 0- default null
  user_endpoint endpoint 0- null 0- default null
    host string 0-
    port uint16 0-
  client_tags []key_value 0- null 0- default null
  task_offsets []task_offset 0- null 0- default null
    subtopology_id string 0-
    partition int32 0-
    offset int64 0-
  task_end_offsets []task_offset 0- null 0- default null
  shutdown_application bool 0- default false
response streams_group_heartbeat_response versions 0-1 flexible 0- key 88
  throttle_time_ms int32 0-
  error_code int16 0-
  error_message string 0- null 0- default null
  member_id string 0-
  member_epoch int32 0-
  heartbeat_interval_ms int32 0-
  acceptable_recovery_lag_legacy int32 0
  task_offset_interval_ms int32 0-
  acceptable_recovery_lag int64 1- default -1 ignorable
  status []status 0- null 0-
    status_code int8 0-
    status_detail string 0-
  active_tasks []task_ids 0- null 0- default null
    subtopology_id string 0-
    partitions []int32 0-
  standby_tasks []task_ids 0- null 0- default null
  warmup_tasks []task_ids 0- null 0- default null
  topology_description_required bool 1- default false
  endpoint_information_epoch int32 0-
  partitions_by_user_endpoint []endpoint_to_partitions 0- null 0- default null
    user_endpoint endpoint 0-
      host string 0-
      port uint16 0-
    active_partitions []topic_partition 0-
      topic string 0-
      partitions []int32 0-
    standby_partitions []topic_partition 0-
