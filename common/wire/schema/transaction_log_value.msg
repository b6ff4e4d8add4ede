coordinator-value transaction_log_value versions 0-1 flexible 1- key 0
  producer_id int64 0-
  previous_producer_id int64 1- tag 0 1- default -1
  next_producer_id int64 1- tag 1 1- default -1
  producer_epoch int16 0-
  next_producer_epoch int16 1- tag 3 1- default -1
  transaction_timeout_ms int32 0-
  transaction_status int8 0-
  transaction_partitions []topic 0- null 0-
    topic string 0-
    partition_ids []int32 0-
  transaction_last_update_timestamp_ms int64 0-
  transaction_start_timestamp_ms int64 0-
  client_transaction_version int16 1- tag 2 1- default 0
  # See broker/coordinator/transaction/held_markers.c for the following fields.
  known_deletion_offset int64 1- tag 10140 1-  # the newest deleted_offset of a held topic when the transaction began
  held_markers []held_marker 1- tag 10141 1-
    topic_id uuid 1-
    partitions bytes 1-  # bit N % 8 of byte N / 8 stands for partition N
    producer_id int64 1-
    producer_epoch int16 1-
    commits bool 1-
    transaction_version int8 1-
