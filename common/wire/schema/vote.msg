request vote_request versions 0-2 flexible 0- key 52
  cluster_id string 0- null 0- default null
  voter_id int32 1- default -1 ignorable
  topics []topic 0-
    topic_name string 0-
    partitions []partition 0-
      partition_index int32 0-
      replica_epoch int32 0-
      replica_id int32 0-
      replica_directory_id uuid 1- ignorable
      voter_directory_id uuid 1- ignorable
      last_offset_epoch int32 0-
      last_offset int64 0-
      pre_vote bool 2-
  commit_mark bytes 0- null 0- tag 10000 0- default null ignorable  # quorum_commit_mark.msg
response vote_response versions 0-2 flexible 0- key 52
  error_code int16 0-
  topics []topic 0-
    topic_name string 0-
    partitions []partition 0-
      partition_index int32 0-
      error_code int16 0-
      leader_id int32 0-
      leader_epoch int32 0-
      vote_granted bool 0-
  node_endpoints []node_endpoint 1- tag 0 1-
    node_id int32 1-
    host string 1-
    port uint16 1-
  commit_mark bytes 0- null 0- tag 10000 0- default null ignorable  # quorum_commit_mark.msg
