coordinator-value share_group_target_assignment_member_value versions 0-0 flexible 0- key 13
  topic_partitions []topic_partition 0-
    topic_id uuid 0-
    partitions []int32 0-
