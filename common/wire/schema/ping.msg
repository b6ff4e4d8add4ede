# A private API: a node and the quorum leader show each other that their event loops run.
# The response never waits for a disk or a commit. See broker/server/failure_detector.c.
request ping_request versions 0 flexible 0- key 20002
  cluster_id string 0-
  node_id int32 0-
  leader_epoch int32 0-
  broker_epoch int64 0- default -1
  timeout_ms int32 0-  # The silence after which the sender's broker may be replaced; 0 for a whole session.
  is_waiting_for_disk bool 0-  # The sender cannot fetch metadata until its own write is synced.
  # These serve broker/controller/security/blocked_principals.c.
  blocks_offset int64 0- tag 0 0- default -1  # Identifies the list of blocked principals that the sender enforces.
  principals []string 0- tag 1 0-  # The sender's own, on the controller and inter-broker listeners; "" if unknown.
  # Serves broker/server/clock_check.c.
  clock clock 0- null 0- tag 2 0- default null
    state int8 0-  # enum clock_state
    wall_ms int64 0-
    echo_ms int64 0-  # steady_ms of this leader's last response, or -1.
    proven_ms int64 0- tag 0 0- default -1  # The Unix time by which the sender's data expires.
response ping_response versions 0 flexible 0- key 20002
  error_code int16 0-
  session_timeout_ms int32 0-  # The silence that the controller now allows the sender's broker; 0 for a whole session.
  broker_epoch int64 0- default -1  # This and the next field describe the leader's own broker, for its successor.
  timeout_ms int32 0-
  clock clock 0- null 0- tag 0 0- default null  # Null unless the request has a clock.
    steady_ms int64 0-  # The leader's monotonic time.
    vote int8 0-  # enum clock_vote
    majority_ms int64 0-  # The majority's Unix time, if there is a majority.
    doubted_ids []int32 0-  # Some of the nodes whose clocks are in doubt.
    proven_ms int64 0- tag 0 0- default -1  # The latest proven_ms of any node.
