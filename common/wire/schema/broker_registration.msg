request broker_registration_request versions 0-4 flexible 0- key 62
  broker_id int32 0-
  cluster_id string 0-
  incarnation_id uuid 0-
  listeners []listener 0-
    name string 0-
    host string 0-
    port uint16 0-
    security_protocol int16 0-
  features []feature 0-
    name string 0-
    min_supported_version int16 0-
    max_supported_version int16 0-
  rack string 0- null 0-
  is_migrating_zk_broker bool 1-
  log_dirs []uuid 2- ignorable
  previous_broker_epoch int64 3- default -1 ignorable
  intact_broker_epoch int64 3- tag 10480 3- default -1 ignorable  # like previous_broker_epoch, but only for some replicas:
  intact_log_dirs []uuid 3- tag 10481 3- ignorable  # those in these directories,
  unsynced_topics []uuid 3- tag 10482 3- ignorable  # unless they belong to one of these topics
response broker_registration_response versions 0-4 flexible 0- key 62
  throttle_time_ms int32 0-
  error_code int16 0-
  broker_epoch int64 0- default -1
