coordinator-value streams_group_target_assignment_member_value versions 0-0 flexible 0- key 21
  active_tasks []task_ids 0-
    subtopology_id string 0-
    partitions []int32 0-
  standby_tasks []task_ids 0-
  warmup_tasks []task_ids 0-
