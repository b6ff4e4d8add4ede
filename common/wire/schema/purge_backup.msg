# A private API: gives up the restore points of an existing topic, also those from before a loss. Each partition's
# leader writes a current point, which stays, and then deletes the objects that only the others needed.
# Any broker forwards it to the active controller. It needs ALTER on the cluster, and can be repeated.
# Errors: UNKNOWN_TOPIC_ID; UNSUPPORTED_VERSION in a mixed cluster; INVALID_REQUEST during a restore from the topic.
request purge_backup_request versions 0 flexible 0- key 20018
  topic_id uuid 0-
  before_ms int64 0-  # Only the points before this Unix time are given up. The highest value selects all.
  validate_only bool 0-
response purge_backup_response versions 0 flexible 0- key 20018
  throttle_time_ms int32 0-
  error_code int16 0-
  error_message string 0- null 0- default null
  metadata_offset int64 0-  # A partition has applied the purge once DescribeBackup shows this offset or a higher one.
  borrowers string 0-  # The restored topics whose borrowed segments are spared, with commas.
  is_forked bool 0- tag 10000 0-  # What the cluster has inherited is spared, also of this topic.
