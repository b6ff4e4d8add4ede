data leader_change_message versions 0-1 flexible 0-
  struct voter
    voter_id int32 0-
    voter_directory_id uuid 1-
  version int16 0-
  leader_id int32 0-
  voters []voter 0-
  granting_voters []voter 0-
  nonce int64 0- tag 10000 0-  # Random, so that the batch identifies its epoch; see broker/quorum/state/epoch_table.h.
