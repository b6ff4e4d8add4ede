coordinator-key streams_group_topology_key versions 0-0 flexible none key 23
  group_id string 0
