coordinator-value share_update_value versions 0-0 flexible 0- key 1
  snapshot_epoch int32 0-
  leader_epoch int32 0-
  start_offset int64 0-
  delivery_complete_count int32 0- tag 0 0- default -1
  state_batches []state_batch 0-
    first_offset int64 0-
    last_offset int64 0-
    delivery_state int8 0-
    delivery_count int16 0-
