coordinator-value streams_group_metadata_value versions 0-0 flexible 0- key 17
  epoch int32 0-
  metadata_hash int64 0-
  validated_topology_epoch int32 0- tag 0 0- default -1
  last_assignment_configs []last_assignment_config 0- null 0- tag 1 0-
    key string 0-
    value string 0-
  stored_description_topology_epoch int32 0- tag 2 0- default -1
  failed_description_topology_epoch int32 0- tag 3 0- default -1
