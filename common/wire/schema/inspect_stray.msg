# A private API: reads a stray that ListAdoptable lists, without changing it. It needs ALTER on the cluster.
# Errors: UNKNOWN_TOPIC_OR_PARTITION; KAFKA_STORAGE_ERROR; INVALID_REQUEST if the transactions are too many or not sorted.
request inspect_stray_request versions 0 flexible 0- key 20024
  topic_id uuid 0-
  partition int32 0-
  transactions []transaction 0-  # If there are any, the stray is a transaction log, and only outcomes is filled. Sorted by producer_id.
    producer_id int64 0-
    producer_epoch int16 0-
    topic string 0-
    partition int32 0-
    last_timestamp_ms int64 0-
response inspect_stray_response versions 0 flexible 0- key 20024
  throttle_time_ms int32 0-
  error_code int16 0-
  error_message string 0- null 0- default null
  last_epoch int32 0-  # The leader epoch of the last batch, or -1.
  end_offset int64 0-
  is_damaged bool 0-  # Damaged batches may hide a transaction or an outcome.
  next_producer_id int64 0-  # Above the ids in the log's producer state.
  open_transactions []transaction 0-
    producer_id int64 0-
    producer_epoch int16 0-
    first_offset int64 0-
    last_timestamp_ms int64 0-  # That of the producer's last batch.
  outcomes []outcome 0-  # One for each transaction of the request.
    outcome int8 0- enum 0-2  # enum adoption_outcome
    transactional_id string 0-  # Empty if the log does not name the producer.
