request write_txn_markers_request versions 1-2 flexible 1- key 27
  markers []marker 0-
    producer_id int64 0-
    producer_epoch int16 0-
    transaction_result bool 0-
    topics []topic 0-
      name string 0-
      partition_indexes []int32 0-
      topic_id uuid 1- tag 10140 1- ignorable  # no other topic of this name may get the marker
    coordinator_epoch int32 0-
    transaction_version int8 2- default 0 ignorable
response write_txn_markers_response versions 1-2 flexible 1- key 27
  markers []marker 0-
    producer_id int64 0-
    topics []topic 0-
      name string 0-
      partitions []partition 0-
        partition_index int32 0-
        error_code int16 0-
