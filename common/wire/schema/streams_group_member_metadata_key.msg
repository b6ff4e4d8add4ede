coordinator-key streams_group_member_metadata_key versions 0-0 flexible none key 19
  group_id string 0
  member_id string 0
