coordinator-value streams_group_current_member_assignment_value versions 0-0 flexible 0- key 22
  member_epoch int32 0-
  previous_member_epoch int32 0-
  state int8 0-
  active_tasks []task_ids 0-
    subtopology_id string 0-
    partitions []int32 0-
    assignment_epochs []int32 0- null 0- tag 0 0-
  standby_tasks []task_ids 0-
  warmup_tasks []task_ids 0-
  active_tasks_pending_revocation []task_ids 0-
  standby_tasks_pending_revocation []task_ids 0-
  warmup_tasks_pending_revocation []task_ids 0-
