request add_offsets_to_txn_request versions 0-4 flexible 3- key 25
  transactional_id string 0-
  producer_id int64 0-
  producer_epoch int16 0-
  group_id string 0-
response add_offsets_to_txn_response versions 0-4 flexible 3- key 25
  throttle_time_ms int32 0-
  error_code int16 0-
