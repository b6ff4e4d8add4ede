data snapshot_header_record versions 0-0 flexible 0-
  version int16 0-
  last_contained_log_timestamp int64 0-
  epoch_starts []epoch_start 0- tag 10000 0-  # broker/quorum/state/epoch_table.h
    epoch int32 0-
    previous_epoch int32 0-
    offset int64 0-
    crc uint32 0-
    second_offset int64 0-
    second_crc uint32 0-
