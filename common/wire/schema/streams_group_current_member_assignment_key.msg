coordinator-key streams_group_current_member_assignment_key versions 0-0 flexible none key 22
  group_id string 0
  member_id string 0
