# A private API: makes a restored topic copy its borrowed segments to this cluster's keys, in the background.
# Any broker forwards it to the active controller. It needs ALTER on the cluster, and can be repeated.
# Errors: UNKNOWN_TOPIC_OR_PARTITION; INVALID_REQUEST if the topic was not restored.
request take_over_topic_request versions 0 flexible 0- key 20008
  name string 0-
response take_over_topic_response versions 0 flexible 0- key 20008
  throttle_time_ms int32 0-
  error_code int16 0-
  error_message string 0- null 0- default null
