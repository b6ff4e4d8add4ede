# A private API: one page of the record batches of an item that DescribeSetAside lists, as they are on disk.
# It needs ALTER on the cluster and READ on the topic, because the topic's name may now belong to another tenant.
# Errors: RESOURCE_NOT_FOUND; INVALID_REQUEST for a journal; KAFKA_STORAGE_ERROR; THROTTLING_QUOTA_EXCEEDED beyond 8 reads of a directory.
request read_set_aside_request versions 0 flexible 0- key 20020
  topic string 0-  # Must be the item's.
  log_dir string 0-
  name string 0-
  segment int64 0-  # These two are 0, or next_segment and next_position of the previous page.
  position int64 0-
response read_set_aside_response versions 0 flexible 0- key 20020
  throttle_time_ms int32 0-
  error_code int16 0-
  error_message string 0- null 0- default null
  batches bytes 0-  # Whole batches with valid checksums: at most 1 MiB, or a single batch. May be empty on any page.
  damaged_bytes int64 0-  # The bytes after these batches that this page has skipped.
  next_segment int64 0-  # A segment's base offset, or -1 on the last page.
  next_position int64 0-
