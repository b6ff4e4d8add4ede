coordinator-value share_group_current_member_assignment_value versions 0-0 flexible 0- key 14
  member_epoch int32 0-
  previous_member_epoch int32 0-
  state int8 0-
  assigned_partitions []topic_partitions 0-
    topic_id uuid 0-
    partitions []int32 0-
