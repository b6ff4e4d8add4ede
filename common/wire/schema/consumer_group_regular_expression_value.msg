coordinator-value consumer_group_regular_expression_value versions 0-0 flexible 0- key 16
  topics []string 0-
  version int64 0-
  timestamp int64 0-
