request api_versions_request versions 0-5 flexible 3- key 18
  client_software_name string 3- ignorable
  client_software_version string 3- ignorable
  cluster_id string 5- null 5- default null ignorable
  node_id int32 5- default -1 ignorable
response api_versions_response versions 0-5 flexible 3- key 18
  error_code int16 0-
  api_keys []api_key 0-
    api_key int16 0-
    min_version int16 0-
    max_version int16 0-
  throttle_time_ms int32 1- ignorable
  supported_features []supported_feature 3- tag 0 3- ignorable
    name string 3-
    min_version int16 3-
    max_version int16 3-
  finalized_features_epoch int64 3- tag 1 3- default -1 ignorable
  finalized_features []finalized_feature 3- tag 2 3- ignorable
    name string 3-
    max_version_level int16 3-
    min_version_level int16 3-
  zk_migration_ready bool 3- tag 3 3- ignorable
