coordinator-value consumer_group_target_assignment_member_value versions 0-0 flexible 0- key 7
  topic_partitions []topic 0-
    topic_id uuid 0-
    partitions []int32 0-
