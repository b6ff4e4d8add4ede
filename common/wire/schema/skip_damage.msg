# A private API: replaces a damaged range of the receiving broker's replica with an empty batch.
# The offsets must be exactly those that DescribeLogDirs reports.
request skip_damage_request versions 0 flexible 0- key 20000
  topic string 0-
  topic_id uuid 0-
  partition int32 0-
  first_offset int64 0-
  next_offset int64 0-
  accept_unavailable_source bool 0-  # Skip even if an unreachable replica may have an intact copy.
response skip_damage_response versions 0 flexible 0- key 20000
  throttle_time_ms int32 0-
  error_code int16 0-
  error_message string 0- null 0- default null
