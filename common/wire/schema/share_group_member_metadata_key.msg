coordinator-key share_group_member_metadata_key versions 0-0 flexible none key 10
  group_id string 0
  member_id string 0
