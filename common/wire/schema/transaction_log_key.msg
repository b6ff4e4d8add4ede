coordinator-key transaction_log_key versions 0-0 flexible none key 0
  transactional_id string 0
