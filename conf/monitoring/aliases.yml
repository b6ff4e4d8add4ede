# Optional Prometheus recording rules that add the metric names of other popular Kafka dashboards and tools.
# Keep the first group and those that you need. The rates need a scrape interval of at most a minute.
groups:
  - name: barnabas-shared
    rules:
      - record: barnabas:event_loop_idle:ratio
        expr: clamp_max(sum without (thread) (irate(barnabas_thread_idle_seconds_total{thread="event-loop"}[2m])), 1)
      - record: barnabas:network_idle:ratio
        expr: clamp_max(avg without (thread) (irate(barnabas_thread_idle_seconds_total{thread=~"network-.*"}[2m])), 1) and barnabas_network_thread_connections > 0 or barnabas:event_loop_idle:ratio
      - record: kafka_network_socketserver_networkprocessoravgidlepercent
        expr: barnabas:network_idle:ratio
      - record: kafka_server_raft_metrics_append_records_rate
        expr: rate(barnabas_quorum_appended_records_total[2m])
      - record: kafka_server_raft_metrics_fetch_records_rate
        expr: rate(barnabas_quorum_fetched_records_total[2m])

  - name: barnabas-confluent-names
    rules:
      - record: kafka_server_brokertopicmetrics_messagesinpersec
        expr: kafka_server_brokertopicmetrics_messagesin_total
      - record: kafka_server_brokertopicmetrics_bytesinpersec
        expr: kafka_server_brokertopicmetrics_bytesin_total
      - record: kafka_server_brokertopicmetrics_bytesoutpersec
        expr: kafka_server_brokertopicmetrics_bytesout_total
      - record: kafka_server_brokertopicmetrics_totalproducerequestspersec
        expr: kafka_server_brokertopicmetrics_totalproducerequests_total
      - record: kafka_server_brokertopicmetrics_totalfetchrequestspersec
        expr: kafka_server_brokertopicmetrics_totalfetchrequests_total
      - record: kafka_server_replicamanager_isrshrinkspersec
        expr: kafka_server_replicamanager_isrshrinks_total
      - record: kafka_server_replicamanager_isrexpandspersec
        expr: kafka_server_replicamanager_isrexpands_total
      - record: kafka_network_requestmetrics_requestspersec
        expr: kafka_network_requestmetrics_requests_total
      - record: kafka_network_requestmetrics_errorspersec
        expr: kafka_network_requestmetrics_errors_total
      - record: kafka_controller_controllerstats_uncleanleaderelectionspersec
        expr: kafka_controller_controllerstats_uncleanleaderelections_total
      - record: kafka_server_fetchsessioncache_incrementalfetchsessionevictionspersec
        expr: kafka_server_fetchsessioncache_incrementalfetchsessionevictions_total
      - record: kafka_server_replicafetchermanager_maxlag
        expr: sum without (clientId) (label_replace(kafka_server_replicafetchermanager_maxlag{clientId="Replica"}, "clientid", "$1", "clientId", "(.*)"))
      - record: kafka_server_socketservermetrics_connection_count
        expr: sum without (networkProcessor) (label_replace(kafka_server_socket_server_metrics_connection_count, "network_processor", "$1", "networkProcessor", "(.*)"))
      - record: kafka_server_socketservermetrics_connection_creation_rate
        expr: sum without (networkProcessor) (label_replace(rate(kafka_server_socket_server_metrics_connection_creation_total[2m]), "network_processor", "$1", "networkProcessor", "(.*)"))
      - record: kafka_server_socketservermetrics_connection_close_rate
        expr: sum without (networkProcessor) (label_replace(rate(kafka_server_socket_server_metrics_connection_close_total[2m]), "network_processor", "$1", "networkProcessor", "(.*)"))
      - record: kafka_server_socketservermetrics_connections
        expr: sum without (networkProcessor, clientSoftwareName, clientSoftwareVersion) (label_replace(label_replace(label_replace(kafka_server_socket_server_metrics_connections_software, "network_processor", "$1", "networkProcessor", "(.*)"), "client_software_name", "$1", "clientSoftwareName", "(.*)"), "client_software_version", "$1", "clientSoftwareVersion", "(.*)"))
      - record: kafka_server_kafkarequesthandlerpool_requesthandleravgidlepercent_oneminuterate
        expr: barnabas:event_loop_idle:ratio
      - record: kafka_server_produce_byte_rate
        expr: sum without (quota) (rate(barnabas_quota_used_total{quota="producer_byte_rate"}[2m]))
      - record: kafka_server_produce_throttle_time
        expr: 1000 * sum without (quota) (rate(barnabas_quota_throttled_seconds_total{quota="producer_byte_rate"}[2m]) / (rate(barnabas_quota_throttled_requests_total{quota="producer_byte_rate"}[2m]) > 0))
      - record: kafka_server_fetch_byte_rate
        expr: sum without (quota) (rate(barnabas_quota_used_total{quota="consumer_byte_rate"}[2m]))
      - record: kafka_server_fetch_throttle_time
        expr: 1000 * sum without (quota) (rate(barnabas_quota_throttled_seconds_total{quota="consumer_byte_rate"}[2m]) / (rate(barnabas_quota_throttled_requests_total{quota="consumer_byte_rate"}[2m]) > 0))
      - record: kafka_server_request_request_time
        expr: sum without (quota) (rate(barnabas_quota_used_total{quota="request_percentage"}[2m]))
      - record: kafka_server_request_throttle_time
        expr: 1000 * sum without (quota) (rate(barnabas_quota_throttled_seconds_total{quota="request_percentage"}[2m]) / (rate(barnabas_quota_throttled_requests_total{quota="request_percentage"}[2m]) > 0))
      - record: kafka_server_transaction_coordinator_metrics_transactional_id_count
        expr: barnabas_transactional_ids
      - record: kafka_server_transaction_coordinator_metrics_active_transaction_total_time_max
        expr: 1000 * barnabas_oldest_transaction_age_seconds
      - record: kafka_server_transaction_coordinator_metrics_transaction_timeout_count
        expr: barnabas_transaction_timeouts_total
      - record: kafka_server_transaction_coordinator_metrics_transaction_timeout_rate
        expr: rate(barnabas_transaction_timeouts_total[2m])
      - record: kafka_log_log_tiersize
        expr: kafka_server_brokertopicmetrics_remotelogsizebytes{topic!=""}
      - record: kafka_tier_tasks_archive_tierarchiver_bytespersec
        expr: rate(kafka_server_brokertopicmetrics_remotecopybytes_total{topic=""}[2m])
      - record: kafka_tier_tasks_archive_tierarchiver_retriespersec
        expr: kafka_server_brokertopicmetrics_remotecopyerrors_total{topic=""}
      - record: kafka_tier_tasks_archive_tierarchiver_totallag
        expr: kafka_server_brokertopicmetrics_remotecopylagbytes{topic=""}
      - record: kafka_tier_tasks_tiertasks_numpartitionsinerror
        expr: barnabas_tiering_failing_partitions{topic=""}

  # For the JMX exporter's dashboards.
  - name: barnabas-strimzi-names
    rules:
      - record: kafka_server_raftmetrics_current_epoch
        expr: kafka_server_raft_metrics_current_epoch
      - record: kafka_server_raftmetrics_current_leader
        expr: kafka_server_raft_metrics_current_leader
      - record: kafka_server_raftmetrics_high_watermark
        expr: kafka_server_raft_metrics_high_watermark
      - record: kafka_server_raftmetrics_log_end_offset
        expr: kafka_server_raft_metrics_log_end_offset
      - record: kafka_server_raftmetrics_current_state
        expr: sum without (state) (label_replace(kafka_server_raft_metrics_current_state, "current_state", "$1", "state", "(.*)"))
      - record: kafka_server_raftmetrics_current_vote
        expr: kafka_server_raft_metrics_current_vote
      - record: kafka_server_raftmetrics_commit_latency_avg
        expr: kafka_server_raft_metrics_commit_latency_avg
      - record: kafka_server_raftmetrics_append_records_rate
        expr: kafka_server_raft_metrics_append_records_rate
      - record: kafka_server_raftmetrics_fetch_records_rate
        expr: kafka_server_raft_metrics_fetch_records_rate
      - record: kafka_server_raftchannelmetrics_request_total
        expr: barnabas_quorum_requests_total
      - record: kafka_server_raftchannelmetrics_response_total
        expr: barnabas_quorum_responses_total
      - record: kafka_server_raftchannelmetrics_outgoing_byte_total
        expr: barnabas_quorum_request_bytes_total
      - record: kafka_server_raftchannelmetrics_incoming_byte_total
        expr: barnabas_quorum_response_bytes_total
      - record: kafka_network_socketserver_networkprocessoravgidle_percent
        expr: barnabas:network_idle:ratio
      - record: kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent
        expr: barnabas:event_loop_idle:ratio

  # For the dashboards of Strimzi's metrics reporter.
  - name: barnabas-strimzi-reporter-names
    rules:
      - record: kafka_server_brokertopicmetrics_messagesinpersec_total
        expr: kafka_server_brokertopicmetrics_messagesin_total
      - record: kafka_server_brokertopicmetrics_bytesinpersec_total
        expr: kafka_server_brokertopicmetrics_bytesin_total
      - record: kafka_server_brokertopicmetrics_bytesoutpersec_total
        expr: kafka_server_brokertopicmetrics_bytesout_total
      - record: kafka_server_brokertopicmetrics_totalproducerequestspersec_total
        expr: kafka_server_brokertopicmetrics_totalproducerequests_total
      - record: kafka_server_brokertopicmetrics_failedproducerequestspersec_total
        expr: kafka_server_brokertopicmetrics_failedproducerequests_total
      - record: kafka_server_brokertopicmetrics_totalfetchrequestspersec_total
        expr: kafka_server_brokertopicmetrics_totalfetchrequests_total
      - record: kafka_server_brokertopicmetrics_failedfetchrequestspersec_total
        expr: kafka_server_brokertopicmetrics_failedfetchrequests_total
      - record: kafka_controller_controllerstats_uncleanleaderelectionspersec_total
        expr: kafka_controller_controllerstats_uncleanleaderelections_total
      - record: kafka_server_kafkarequesthandlerpool_requesthandleravgidlepercent_total
        expr: 1e9 * sum without (thread) (barnabas_thread_idle_seconds_total{thread="event-loop"})
      - record: kafka_server_raft_metrics_current_state_info
        expr: sum without (state) (label_replace(kafka_server_raft_metrics_current_state, "current_state", "$1", "state", "(.*)"))
      - record: kafka_server_raft_channel_metrics_request
        expr: barnabas_quorum_requests_total
      - record: kafka_server_raft_channel_metrics_response
        expr: barnabas_quorum_responses_total
      - record: kafka_server_raft_channel_metrics_outgoing_byte
        expr: barnabas_quorum_request_bytes_total
      - record: kafka_server_raft_channel_metrics_incoming_byte
        expr: barnabas_quorum_response_bytes_total

  - name: barnabas-kafka-exporter-names
    rules:
      - record: kafka_topic_partition_oldest_offset
        expr: kafka_log_log_logstartoffset and kafka_topic_partition_current_offset
      - record: kafka_topic_partition_replicas
        expr: kafka_cluster_partition_replicascount
      - record: kafka_topic_partition_in_sync_replica
        expr: kafka_cluster_partition_insyncreplicascount
      - record: kafka_topic_partition_under_replicated_partition
        expr: kafka_cluster_partition_underreplicated

  - name: barnabas-cruise-control-names
    rules:
      - record: kafka_server_BrokerTopicMetrics_OneMinuteRate
        expr: rate(kafka_server_brokertopicmetrics_messagesin_total[2m])
        labels: {name: MessagesInPerSec}
      - record: kafka_server_BrokerTopicMetrics_OneMinuteRate
        expr: rate(kafka_server_brokertopicmetrics_bytesin_total[2m])
        labels: {name: BytesInPerSec}
      - record: kafka_server_BrokerTopicMetrics_OneMinuteRate
        expr: rate(kafka_server_brokertopicmetrics_bytesout_total[2m])
        labels: {name: BytesOutPerSec}
      - record: kafka_server_BrokerTopicMetrics_OneMinuteRate
        expr: rate(kafka_server_brokertopicmetrics_replicationbytesin_total[2m])
        labels: {name: ReplicationBytesInPerSec}
      - record: kafka_server_BrokerTopicMetrics_OneMinuteRate
        expr: rate(kafka_server_brokertopicmetrics_replicationbytesout_total[2m])
        labels: {name: ReplicationBytesOutPerSec}
      - record: kafka_server_BrokerTopicMetrics_OneMinuteRate
        expr: rate(kafka_server_brokertopicmetrics_totalproducerequests_total[2m])
        labels: {name: TotalProduceRequestsPerSec}
      - record: kafka_server_BrokerTopicMetrics_OneMinuteRate
        expr: rate(kafka_server_brokertopicmetrics_totalfetchrequests_total[2m])
        labels: {name: TotalFetchRequestsPerSec}
      - record: kafka_network_RequestMetrics_OneMinuteRate
        expr: rate(kafka_network_requestmetrics_requests_total{request=~"Produce|FetchConsumer|FetchFollower"}[2m])
        labels: {name: RequestsPerSec}
      - record: kafka_network_RequestMetrics_Mean
        expr: 1000 * sum without (phase) (barnabas_request_recent_mean_seconds{phase="queue"})
        labels: {name: RequestQueueTimeMs}
      - record: kafka_network_RequestMetrics_Max
        expr: 1000 * sum without (phase) (barnabas_request_recent_max_seconds{phase="queue"})
        labels: {name: RequestQueueTimeMs}
      - record: kafka_network_RequestMetrics_50thPercentile
        expr: sum without (quantile) (kafka_network_requestmetrics_requestqueuetimems{quantile="0.50", request=~"Produce|FetchConsumer|FetchFollower"})
        labels: {name: RequestQueueTimeMs}
      - record: kafka_network_RequestMetrics_999thPercentile
        expr: sum without (quantile) (kafka_network_requestmetrics_requestqueuetimems{quantile="0.999", request=~"Produce|FetchConsumer|FetchFollower"})
        labels: {name: RequestQueueTimeMs}
      - record: kafka_network_RequestMetrics_Mean
        expr: 1000 * sum without (phase) (barnabas_request_recent_mean_seconds{phase="local"})
        labels: {name: LocalTimeMs}
      - record: kafka_network_RequestMetrics_Max
        expr: 1000 * sum without (phase) (barnabas_request_recent_max_seconds{phase="local"})
        labels: {name: LocalTimeMs}
      - record: kafka_network_RequestMetrics_50thPercentile
        expr: sum without (quantile) (kafka_network_requestmetrics_localtimems{quantile="0.50", request=~"Produce|FetchConsumer|FetchFollower"})
        labels: {name: LocalTimeMs}
      - record: kafka_network_RequestMetrics_999thPercentile
        expr: sum without (quantile) (kafka_network_requestmetrics_localtimems{quantile="0.999", request=~"Produce|FetchConsumer|FetchFollower"})
        labels: {name: LocalTimeMs}
      - record: kafka_network_RequestMetrics_Mean
        expr: 1000 * sum without (phase) (barnabas_request_recent_mean_seconds{phase="total"})
        labels: {name: TotalTimeMs}
      - record: kafka_network_RequestMetrics_Max
        expr: 1000 * sum without (phase) (barnabas_request_recent_max_seconds{phase="total"})
        labels: {name: TotalTimeMs}
      - record: kafka_network_RequestMetrics_50thPercentile
        expr: sum without (quantile) (kafka_network_requestmetrics_totaltimems{quantile="0.50", request=~"Produce|FetchConsumer|FetchFollower"})
        labels: {name: TotalTimeMs}
      - record: kafka_network_RequestMetrics_999thPercentile
        expr: sum without (quantile) (kafka_network_requestmetrics_totaltimems{quantile="0.999", request=~"Produce|FetchConsumer|FetchFollower"})
        labels: {name: TotalTimeMs}
      - record: kafka_network_RequestChannel_Value
        expr: kafka_network_requestchannel_requestqueuesize
        labels: {name: RequestQueueSize}
      - record: kafka_network_RequestChannel_Value
        expr: kafka_network_requestchannel_responsequeuesize
        labels: {name: ResponseQueueSize}
      - record: kafka_server_KafkaRequestHandlerPool_OneMinuteRate
        expr: barnabas:event_loop_idle:ratio
        labels: {name: RequestHandlerAvgIdlePercent}
      - record: kafka_log_LogFlushStats_OneMinuteRate
        expr: rate(barnabas_fsync_duration_seconds_count[2m])
        labels: {name: LogFlushRateAndTimeMs}
      - record: kafka_log_LogFlushStats_Mean
        expr: 1000 * rate(barnabas_fsync_duration_seconds_sum[2m]) / (rate(barnabas_fsync_duration_seconds_count[2m]) > 0)
        labels: {name: LogFlushRateAndTimeMs}
      - record: kafka_log_LogFlushStats_Max
        expr: 1000 * barnabas_fsync_recent_max_seconds
        labels: {name: LogFlushRateAndTimeMs}
      - record: kafka_log_LogFlushStats_50thPercentile
        expr: sum without (quantile) (kafka_log_logflushstats_logflushrateandtimems{quantile="0.50"})
        labels: {name: LogFlushRateAndTimeMs}
      - record: kafka_log_LogFlushStats_999thPercentile
        expr: sum without (quantile) (kafka_log_logflushstats_logflushrateandtimems{quantile="0.999"})
        labels: {name: LogFlushRateAndTimeMs}
      - record: kafka_log_Log_Value
        expr: kafka_log_log_size
        labels: {name: Size}
