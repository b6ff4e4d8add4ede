coordinator-value share_group_metadata_value versions 0-0 flexible 0- key 11
  epoch int32 0-
  metadata_hash int64 0-
