request end_txn_request versions 0-5 flexible 3- key 26
  transactional_id string 0-
  producer_id int64 0-
  producer_epoch int16 0-
  committed bool 0-
response end_txn_response versions 0-5 flexible 3- key 26
  throttle_time_ms int32 0-
  error_code int16 0-
  producer_id int64 5- default -1 ignorable
  producer_epoch int16 5- default -1 ignorable
