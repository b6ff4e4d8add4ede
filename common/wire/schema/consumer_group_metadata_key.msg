coordinator-key consumer_group_metadata_key versions 0-0 flexible none key 3
  group_id string 0
