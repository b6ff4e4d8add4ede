coordinator-value share_group_state_partition_metadata_value versions 0-0 flexible 0- key 15
  initializing_topics []topic_partitions_info 0-
    topic_id uuid 0-
    topic_name string 0-
    partitions []int32 0-
  initialized_topics []topic_partitions_info 0-
  deleting_topics []topic_info 0-
    topic_id uuid 0-
    topic_name string 0-
