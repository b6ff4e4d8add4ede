coordinator-value consumer_group_current_member_assignment_value versions 0-0 flexible 0- key 8
  member_epoch int32 0-
  previous_member_epoch int32 0-
  state int8 0-
  assigned_partitions []topic 0-
    topic_id uuid 0-
    partitions []int32 0-
    assignment_epochs []int32 0- null 0- tag 0 0-
  partitions_pending_revocation []topic 0-
