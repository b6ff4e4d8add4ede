coordinator-key consumer_group_target_assignment_metadata_key versions 0-0 flexible none key 6
  group_id string 0
