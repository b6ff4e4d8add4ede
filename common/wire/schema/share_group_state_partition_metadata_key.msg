coordinator-key share_group_state_partition_metadata_key versions 0-0 flexible none key 15
  group_id string 0
