# A private API: the set-aside items of the receiving broker (common/docs/repair.md), or their totals.
# It needs DESCRIBE on the cluster, and omits the topics that the caller may not DESCRIBE.
request describe_set_aside_request versions 0 flexible 0- key 20019
  topic string 0-  # Only the items of this name. Empty selects all.
  totals_only bool 0-  # Fill totals instead of items.
  cursor string 0-  # Opaque: the next_cursor of the previous page, or empty.
  max_entries int32 0-  # Items or totals in one response. 0 selects the broker's limit, which is 10,000.
response describe_set_aside_response versions 0 flexible 0- key 20019
  throttle_time_ms int32 0-
  error_code int16 0-
  error_message string 0- null 0- default null
  next_cursor string 0-  # Empty on the last page. An item that exists throughout is on exactly one page.
  is_measured bool 0-  # If false, the broker is still looking for items, or for their topic ids and sizes.
  offline_dirs int32 0-  # The number of log directories whose items are unknown.
  items []item 0-
    log_dir string 0-
    name string 0-  # The path below log_dir. The two identify the item on this broker.
    kind int8 0-  # enum set_aside_kind
    state int8 0-  # enum set_aside_state
    topic string 0-  # Empty for a journal.
    topic_id uuid 0-  # Zero if unknown.
    partition int32 0-
    owner string 0-
    reason string 0-
    size_bytes int64 0-
    since_ms int64 0-  # Unix time, or -1 if unknown.
    expires_ms int64 0-  # Unix time, or -1 for never.
    last_epoch int32 0-  # The last leader epoch of a stray, or -1.
  totals []total 0-  # One for each topic name, kind and state that has items, sorted in that order.
    topic string 0-
    kind int8 0-
    state int8 0-
    item_count int32 0-
    size_bytes int64 0-
  # Files that wait for a file.delete.delay.ms above the default. They share the pages of the items.
  deleted_files []deleted_file 0- tag 10210 0-
    topic string 0-
    topic_id uuid 0-
    partition int32 0-
    size_bytes int64 0-
