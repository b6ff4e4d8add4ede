coordinator-value consumer_group_metadata_value versions 0-0 flexible 0- key 3
  epoch int32 0-
  metadata_hash int64 0- tag 0 0- default 0
