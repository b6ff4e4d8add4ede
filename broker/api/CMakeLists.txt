room(api
  SOURCES table.c common.c request.c api_versions.c metadata.c describe_cluster.c describe_topic_partitions.c controller_calls.c group_calls.c not_served.c
          find_coordinator.c produce.c validation_job.c fetch.c fetch_set.c fetch_session.c fetch_consumer.c fetch_follower.c leader_hint.c list_offsets.c delete_records.c offset_for_leader_epoch.c
          init_producer_id.c refused.c describe_configs.c alter_loggers.c list_config_resources.c describe_log_dirs.c describe_producers.c alter_replica_log_dirs.c describe_quorum.c envelope.c
  USES group replica log metadata settings env wire base)
