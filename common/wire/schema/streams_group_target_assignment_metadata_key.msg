coordinator-key streams_group_target_assignment_metadata_key versions 0-0 flexible none key 20
  group_id string 0
