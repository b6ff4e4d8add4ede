module(replica FOLDERS . manager partition follower leader state
  USES tier tier_reader tier_metadata rpc log log_format metrics metadata memory env wire base)
