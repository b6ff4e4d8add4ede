coordinator-key streams_group_target_assignment_member_key versions 0-0 flexible none key 21
  group_id string 0
  member_id string 0
