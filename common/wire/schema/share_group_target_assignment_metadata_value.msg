coordinator-value share_group_target_assignment_metadata_value versions 0-0 flexible 0- key 12
  assignment_epoch int32 0-
  assignment_timestamp int64 0- tag 0 0- default 0 ignorable
