coordinator-key share_snapshot_key versions 0-0 flexible none key 0
  group_id string 0
  topic_id uuid 0
  partition int32 0
