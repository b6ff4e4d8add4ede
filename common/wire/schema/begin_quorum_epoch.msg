request begin_quorum_epoch_request versions 0-1 flexible 1- key 53
  cluster_id string 0- null 0- default null
  voter_id int32 1- default -1 ignorable
  topics []topic 0-
    topic_name string 0-
    partitions []partition 0-
      partition_index int32 0-
      voter_directory_id uuid 1- ignorable
      leader_id int32 0-
      leader_epoch int32 0-
  leader_endpoints []leader_endpoint 1- ignorable
    name string 1-
    host string 1-
    port uint16 1-
  commit_mark bytes 1- null 1- tag 10000 1- default null ignorable  # quorum_commit_mark.msg
response begin_quorum_epoch_response versions 0-1 flexible 1- key 53
  error_code int16 0-
  topics []topic 0-
    topic_name string 0-
    partitions []partition 0-
      partition_index int32 0-
      error_code int16 0-
      leader_id int32 0-
      leader_epoch int32 0-
  node_endpoints []node_endpoint 1- tag 0 1-
    node_id int32 1-
    host string 1-
    port uint16 1-
  commit_mark bytes 1- null 1- tag 10000 1- default null ignorable  # quorum_commit_mark.msg
