metadata partition_change_record versions 0-2 flexible 0- key 5
  partition_id int32 0- default -1
  topic_id uuid 0-
  isr []int32 0- null 0- tag 0 0- default null
  leader int32 0- tag 1 0- default -2
  replicas []int32 0- null 0- tag 2 0- default null
  removing_replicas []int32 0- null 0- tag 3 0- default null
  adding_replicas []int32 0- null 0- tag 4 0- default null
  leader_recovery_state int8 0- tag 5 0- default -1
  directories []uuid 1- null 1- tag 8 1- default null
  eligible_leader_replicas []int32 2- null 2- tag 6 2- default null
  last_known_elr []int32 2- null 2- tag 7 2- default null
  # The leader was elected automatically as the last known leader, as this record empties the ELR.
  elects_last_known_leader bool 0- tag 10020 0-
  # An enum handover_cause. Unlike other fields, it is cleared by a record that omits it.
  handover int8 0- tag 10021 0-
