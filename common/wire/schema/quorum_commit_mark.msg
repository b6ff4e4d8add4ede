# Private. The `commit_mark` field of the quorum's requests and responses; see broker/quorum/state/divergence_check.h.
data quorum_commit_mark versions 0-0 flexible 0- key 20018
  epoch int32 0-  # The epoch of the sender's last committed record, or 0 if it knows of none.
  offset int64 0-
  epoch_offset int64 0-  # The first offset of that epoch, or -1 if unknown.
  epoch_crc uint32 0-
  unlisted_epoch int32 0-  # A batch of an epoch whose first batch the sender lacks, or 0.
  unlisted_offset int64 0-
  unlisted_crc uint32 0-
  is_refusal bool 0-  # The request came from a node with diverged metadata.
  replicated_end int64 0- tag 10000 0-  # The logs of all voters have reached this offset (broker/quorum/state/old_copy.h).
  is_old_copy bool 0- tag 10001 0-  # The sender has lost records that it had acknowledged.
  log_end int64 0- tag 10002 0- default -1
  voter_ids []int32 0- tag 10003 0-  # The voters to which replicated_end applies.
