coordinator-key consumer_group_regular_expression_key versions 0-0 flexible none key 16
  group_id string 0
  regular_expression string 0
