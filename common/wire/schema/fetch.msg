request fetch_request versions 4-18 flexible 12- key 1
  cluster_id string 12- null 12- tag 0 12- default null ignorable
  replica_id int32 0-14 default -1
  replica_state replica_state 15- tag 1 15-
    replica_id int32 15- default -1
    replica_epoch int64 15- default -1
  max_wait_ms int32 0-
  min_bytes int32 0-
  max_bytes int32 3- default 0x7fffffff ignorable
  isolation_level int8 4- default 0 ignorable
  session_id int32 7- default 0 ignorable
  session_epoch int32 7- default -1 ignorable
  topics []topic 0-
    topic string 0-12 ignorable
    topic_id uuid 13- ignorable
    partitions []partition 0-
      partition int32 0-
      current_leader_epoch int32 9- default -1 ignorable
      fetch_offset int64 0-
      last_fetched_epoch int32 12- default -1
      log_start_offset int64 5- default -1 ignorable
      partition_max_bytes int32 0-
      replica_directory_id uuid 17- tag 0 17- ignorable
      high_watermark int64 18- tag 1 18- default 9223372036854775807 ignorable
      clean_offset int64 15- tag 10010 15- ignorable
      needs_copy bool 15- tag 10011 15- ignorable  # the follower asks to leave the ISR and copy the log again
      is_damaged bool 15- tag 10045 15- ignorable  # the follower has damaged ranges
      is_replicating bool 15- tag 10400 15- ignorable  # fetch_offset is only the durable offset; the leader continues after what it has sent
  forgotten_topics_data []forgotten_topic 7-
    topic string 7-12 ignorable
    topic_id uuid 13- ignorable
    partitions []int32 7-
  rack_id string 11- ignorable
  repair bool 12- tag 10000 12- ignorable  # a replica asks for batches that are damaged in its log
  contact_timeout_ms int32 15- tag 10001 15- ignorable  # positive in a probe; the sender is never silent for this long
  commit_mark bytes 15- null 15- tag 10002 15- default null ignorable  # quorum_commit_mark.msg
  is_pipelined bool 15- tag 10400 15- ignorable  # the follower asks for a pipelined session, or continues one
  partition_max_responses int32 15- tag 10401 15- ignorable  # how many small responses of one partition may be in flight; 0 for no limit
response fetch_response versions 4-18 flexible 12- key 1
  throttle_time_ms int32 1- ignorable
  error_code int16 7- ignorable
  session_id int32 7- default 0
  responses []response 0-
    topic string 0-12 ignorable
    topic_id uuid 13- ignorable
    partitions []partition 0-
      partition_index int32 0-
      error_code int16 0-
      high_watermark int64 0-
      last_stable_offset int64 4- default -1 ignorable
      log_start_offset int64 5- default -1 ignorable
      diverging_epoch diverging_epoch 12- tag 0 12-
        epoch int32 12- default -1
        end_offset int64 12- default -1
      current_leader current_leader 12- tag 1 12-
        leader_id int32 12- default -1
        leader_epoch int32 12- default -1
      snapshot_id snapshot_id 12- tag 2 12-
        end_offset int64 0- default -1
        epoch int32 0- default -1
      aborted_transactions []aborted_transaction 4- null 4- ignorable
        producer_id int64 4-
        first_offset int64 4-
      preferred_read_replica int32 11- default -1
      records records 0- null 0-
      damage_end_offset int64 12- tag 10000 12- default -1 ignorable  # where a repair can continue after an error; for a follower, the end of the first damaged range
      clean_offset int64 12- tag 10010 12- ignorable
      removed_offset int64 12- tag 10011 12- ignorable
      lowest_clean_offset int64 12- tag 10012 12- ignorable
      lowest_in_sync_clean_offset int64 12- tag 10013 12- ignorable
      remaining_bytes int64 12- tag 10210 12- ignorable  # for a follower that is behind, the size of the local log after these records
      expired_producers_offset int64 12- tag 10211 12- ignorable  # for a follower; the producers without later records or an open transaction have expired
      append_ages []append_age 12- tag 10212 12- ignorable  # for a follower that is behind or begins to fetch; the records below each offset are at least this old
        end_offset int64 12-
        age_ms int64 12-
        time_ms int64 12-  # the Unix time of their commit while the leader has not checked its clock, otherwise 0
      start_offset int64 15- tag 10400 15- ignorable  # in a pipelined session, the offset at which the records were read
      previous_epoch int32 15- tag 10401 15- ignorable  # likewise, the leader epoch of the offset before that one
  node_endpoints []node_endpoint 16- tag 0 16-
    node_id int32 16-
    host string 16-
    port int32 16-
    rack string 16- null 16- default null
  accepts_probes bool 15- tag 10000 15- ignorable  # set in the response to a probe
  commit_mark bytes 15- null 15- tag 10001 15- default null ignorable  # quorum_commit_mark.msg
  later_requests int32 15- tag 10400 15- default -1 ignorable  # how many later requests the leader has applied; -1 unless the session is pipelined
  waited_ms int32 15- tag 10401 15- ignorable  # in a pipelined session, the time from the arrival of the request to this response
