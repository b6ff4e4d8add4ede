coordinator-key share_update_key versions 0-0 flexible none key 1
  group_id string 0
  topic_id uuid 0
  partition int32 0
