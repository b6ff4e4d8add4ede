coordinator-key streams_group_metadata_key versions 0-0 flexible none key 17
  group_id string 0
