coordinator-key share_group_metadata_key versions 0-0 flexible none key 11
  group_id string 0
