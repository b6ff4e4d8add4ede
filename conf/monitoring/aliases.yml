# Optional Prometheus recording rules that add the metric names of other popular Kafka dashboards.
# Keep only the groups that your dashboards need.
groups:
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
      - record: kafka_server_socketservermetrics_connection_count
        expr: sum without (networkProcessor) (label_replace(kafka_server_socket_server_metrics_connection_count, "network_processor", "0", "", ""))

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

  - name: barnabas-kafka-exporter-names
    rules:
      - record: kafka_topic_partitions
        expr: count without (partition) (kafka_topic_partition_current_offset)
      - record: kafka_topic_partition_oldest_offset
        expr: kafka_log_log_logstartoffset and kafka_topic_partition_current_offset
      - record: kafka_topic_partition_replicas
        expr: kafka_cluster_partition_replicascount
      - record: kafka_topic_partition_in_sync_replica
        expr: kafka_cluster_partition_insyncreplicascount
      - record: kafka_topic_partition_under_replicated_partition
        expr: kafka_cluster_partition_underreplicated
