coordinator-key consumer_group_partition_metadata_key versions 0-0 flexible none key 4
  group_id string 0
