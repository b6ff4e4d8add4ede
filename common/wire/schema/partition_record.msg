metadata partition_record versions 0-2 flexible 0- key 3
  partition_id int32 0- default -1
  topic_id uuid 0-
  replicas []int32 0-
  isr []int32 0-
  removing_replicas []int32 0-
  adding_replicas []int32 0-
  leader int32 0- default -1
  leader_recovery_state int8 0- tag 0 0- default 0
  leader_epoch int32 0- default -1
  partition_epoch int32 0- default -1
  directories []uuid 1-
  eligible_leader_replicas []int32 2- null 2- tag 1 2- default null
  last_known_elr []int32 2- null 2- tag 2 2- default null
  # See image_partition.clean_since_epoch. The default stands for the value of leader_epoch.
  clean_since_epoch int32 0- tag 10020 0- default -1
  handover int8 0- tag 10021 0-  # an enum handover_cause
  creation_epoch int32 0- tag 10022 0-  # See image_partition.creation_epoch.
  birth_ms int64 0- tag 10023 0-  # See image_partition.birth_ms.
