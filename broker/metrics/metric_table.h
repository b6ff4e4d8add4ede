/* The definitions of all metrics. The endpoint, the numbers of the statistics API and
 * `barnabasd --help=metrics` are generated from this table.
 *
 * A name that begins with kafka_ must be one that Kafka's exporters produce; see
 * tests/integration/kafka_metric_names.txt. Our own names follow the Prometheus conventions. */
#pragma once

/* The last, optional field of a row. By default, only a scrape has a metric. The statistics API
 * needs only DESCRIBE on the cluster, so the labels of its metrics must not name topics or users.
 */
enum metric_readers { METRIC_FOR_SCRAPE, METRIC_FOR_BOTH, METRIC_FOR_API };
#define ALSO_API .readers = METRIC_FOR_BOTH
#define API_ONLY .readers = METRIC_FOR_API /* The metric is not a stable interface. */

/* Each row has the ID of a metric and the fields of its metric_def.
 * The order matters: counters.h and the scrape take ranges of adjacent metrics. */
#define METRIC_TABLE(X)                                                                            \
    X(METRIC_BUILD_INFO, "barnabas_build_info", "gauge", "version, node_id, cluster_id",           \
      "Always 1. The labels identify the node.", "Node")                                           \
    X(METRIC_BROKER_INFO, "kafka_broker_info", "gauge", "id, address",                             \
      "Always 1. The address is that of the broker's first client listener.")                      \
    X(METRIC_READY, "barnabas_ready", "gauge", "",                                                 \
      "1 if the node is ready, as /readyz reports it, and otherwise 0.")                           \
    X(METRIC_CLOCK_IN_DOUBT, "barnabas_clock_in_doubt", "gauge", "",                               \
      "1 if the wall clock has jumped or disagrees with other nodes, so that expiry ignores it.")  \
    X(METRIC_CLOCK_UNCONFIRMED, "barnabas_clock_unconfirmed", "gauge", "",                         \
      "1 if the time has leapt so far that it must be checked before data expires by it.")         \
    X(METRIC_CONFIGURATION_PROBLEM, "barnabas_configuration_problem", "gauge", "problem",          \
      "1 while the node has the health condition that the label names.")                           \
    X(METRIC_UNACKNOWLEDGED_LOSSES, "barnabas_unacknowledged_losses", "gauge", "",                 \
      "Reports of lost records in this broker's history that no operator has acknowledged.")       \
    X(METRIC_LOST_AUDIT_LINES, "barnabas_audit_lost_lines_total", "counter", "",                   \
      "Audit lines that are missing from the log, because writing failed or its reader was slow.") \
    X(METRIC_CRL_NUMBER, "barnabas_revocation_list_number", "gauge", "",                           \
      "The CRL number of the controller listener's revocation list, or 0.", API_ONLY)              \
    X(METRIC_CREDENTIALS_VERSION, "barnabas_credentials_version", "gauge", "",                     \
      "The value of credentials.version that is in effect.", API_ONLY)                             \
    X(METRIC_CREDENTIALS_SUMMARY, "barnabas_credentials_summary", "gauge", "item",                 \
      "Always 1, for each item of the summary in the revocation list of cluster init.", API_ONLY)  \
    X(METRIC_REGISTERED_BROKER, "barnabas_registered_broker", "gauge", "id",                       \
      "Always 1, for each registered broker, on a ready node of cluster init.", API_ONLY)          \
    X(METRIC_BROKER_STATE, "kafka_server_kafkaserver_brokerstate", "gauge", "",                    \
      "1: starting, 2: recovering, 3: running, 6: in controlled shutdown, 7: stopping.")           \
    X(METRIC_LOOP_DELAY, "barnabas_event_loop_delay_seconds", "histogram", "",                     \
      "How late the event loop runs a timer that is due every 100 ms. Up to 2 ms is normal.")      \
    X(METRIC_LOOP_FULL, "barnabas_event_loop_full", "gauge", "",                                   \
      "1 while the event loop stays nearly full. `barnabas cluster check` names what fills it.")   \
    X(METRIC_TURN_CPU, "barnabas_event_loop_turn_cpu_seconds", "histogram", "",                    \
      "The CPU time of the event loop's turns that took 2 ms or more.")                            \
    X(METRIC_LONGEST_TURN, "barnabas_event_loop_longest_turn_cpu_seconds", "gauge", "",            \
      "The CPU time of the longest turn since the start, or 0 if none took 2 ms.")                 \
    X(METRIC_LONG_TURNS, "barnabas_event_loop_long_turns_total", "counter", "",                    \
      "Turns that took over 100 ms of CPU time. The log names the API and the principal.")         \
    X(METRIC_OFFLOADED_CONNECTIONS, "barnabas_network_thread_connections", "gauge", "",            \
      "Connections on network threads. They move there while the event loop is busy.")             \
    X(METRIC_THREAD_IDLE, "barnabas_thread_idle_seconds_total", "counter", "thread",               \
      "The time since the start in which the event loop or a network thread has used no CPU.")     \
    X(METRIC_SCRAPE_SLICE, "barnabas_scrape_longest_slice_seconds", "gauge", "clock",              \
      "The longest time for which this scrape held the event loop, as elapsed time and as CPU "    \
      "time.")                                                                                     \
    X(METRIC_SCRAPE_OMITTED, "barnabas_scrape_omitted_objects", "gauge", "",                       \
      "Objects whose series did not fit in this scrape (metrics.detail).")                         \
    X(METRIC_CPU, "process_cpu_seconds_total", "counter", "", "User and system CPU time.")         \
    X(METRIC_RESIDENT_MEMORY, "process_resident_memory_bytes", "gauge", "",                        \
      "Resident memory, without the page cache.")                                                  \
    X(METRIC_OPEN_FDS, "process_open_fds", "gauge", "", "Open file descriptors.")                  \
    X(METRIC_MAX_FDS, "process_max_fds", "gauge", "", "The limit on open file descriptors.")       \
    X(METRIC_START_TIME, "process_start_time_seconds", "gauge", "",                                \
      "The Unix time at which the node started.")                                                  \
    X(METRIC_REQUESTS, "kafka_network_requestmetrics_requests_total", "counter",                   \
      "request, version",                                                                          \
      "Completed requests. Each Fetch also counts as FetchConsumer or FetchFollower.",             \
      "Requests and connections")                                                                  \
    X(METRIC_ERRORS, "kafka_network_requestmetrics_errors_total", "counter", "request, error",     \
      "Error codes in responses, including NONE.")                                                 \
    X(METRIC_REQUEST_QUANTILES, "kafka_network_requestmetrics_totaltimems", "gauge",               \
      "request, quantile", "Request time in milliseconds, over the last one to two minutes.")      \
    X(METRIC_REQUEST_QUEUE_TIME, "kafka_network_requestmetrics_requestqueuetimems", "gauge",       \
      "request, quantile",                                                                         \
      "The part of it in which a request waits only for its turn on the event loop.")              \
    X(METRIC_REQUEST_LOCAL_TIME, "kafka_network_requestmetrics_localtimems", "gauge",              \
      "request, quantile", "The part until the request's handler responds or first waits.")        \
    X(METRIC_REQUEST_REMOTE_TIME, "kafka_network_requestmetrics_remotetimems", "gauge",            \
      "request, quantile",                                                                         \
      "The rest: waiting for replicas, new records, worker threads and the disk.")                 \
    X(METRIC_RESPONSE_QUEUE_TIME, "kafka_network_requestmetrics_responsequeuetimems", "gauge",     \
      "request, quantile",                                                                         \
      "The further time for which a response waits for earlier ones on its connection.")           \
    X(METRIC_REQUEST_MEAN, "barnabas_request_recent_mean_seconds", "gauge", "request, phase",      \
      "The mean of those times for Produce, FetchConsumer and FetchFollower, by phase: queue, "    \
      "local, remote, total or response_queue.")                                                   \
    X(METRIC_REQUEST_MAX, "barnabas_request_recent_max_seconds", "gauge", "request, phase",        \
      "Their maximum.")                                                                            \
    X(METRIC_REQUEST_COUNT, "kafka_network_requestmetrics_totaltimems_count_total", "counter",     \
      "request", "Completed requests of all versions.")                                            \
    X(METRIC_REQUEST_DURATION, "barnabas_request_duration_seconds", "histogram", "request",        \
      "The time from a request's arrival on the event loop until its response is encoded. It "     \
      "includes waiting for replicas or for new records.")                                         \
    X(METRIC_REQUEST_QUEUE_SIZE, "kafka_network_requestchannel_requestqueuesize", "gauge", "",     \
      "Requests that wait only for their turn on the event loop.")                                 \
    X(METRIC_RESPONSE_QUEUE_SIZE, "kafka_network_requestchannel_responsequeuesize", "gauge", "",   \
      "Responses that wait for earlier ones on their connections.")                                \
    X(METRIC_THROTTLED, "barnabas_throttled_seconds_total", "counter", "quota",                    \
      "The sum of the delays that quotas have imposed on requests.")                               \
    X(METRIC_FETCH_SESSIONS, "kafka_server_fetchsessioncache_numincrementalfetchsessions",         \
      "gauge", "", "Open fetch sessions.")                                                         \
    X(METRIC_FETCH_SESSION_EVICTIONS,                                                              \
      "kafka_server_fetchsessioncache_incrementalfetchsessionevictions_total", "counter", "",      \
      "Fetch sessions that were evicted to admit a new session.")                                  \
    X(METRIC_CONNECTIONS, "kafka_server_socket_server_metrics_connection_count", "gauge",          \
      "listener, networkProcessor", "Open inbound connections. The processor is always 0.")        \
    X(METRIC_CONNECTIONS_OPENED, "kafka_server_socket_server_metrics_connection_creation_total",   \
      "counter", "listener, networkProcessor", "Accepted connections.")                            \
    X(METRIC_CONNECTIONS_CLOSED, "kafka_server_socket_server_metrics_connection_close_total",      \
      "counter", "listener, networkProcessor", "Those that have been closed.")                     \
    X(METRIC_CONNECTIONS_BY_SOFTWARE, "kafka_server_socket_server_metrics_connections_software",   \
      "gauge", "listener, networkProcessor, clientSoftwareName, clientSoftwareVersion",            \
      "Open connections by client library. Beyond 32 versions on a listener, they count as "       \
      "unknown.")                                                                                  \
    X(METRIC_FAILED_AUTHENTICATIONS,                                                               \
      "kafka_server_socket_server_metrics_failed_authentication_total", "counter",                 \
      "listener, networkProcessor", "Failed TLS handshakes and SASL authentications.")             \
    X(METRIC_CERTIFICATE_EXPIRY, "barnabas_certificate_expiry_timestamp_seconds", "gauge",         \
      "listener", "The earliest expiry in the listener's certificate chain, as Unix time.")        \
    X(METRIC_CERTIFICATE_LIFETIME, "barnabas_certificate_lifetime_seconds", "gauge", "listener",   \
      "The validity period of the certificate with that expiry.")                                  \
    X(METRIC_QUOTA_LIMIT, "barnabas_quota_limit", "gauge", "quota, user, client_id",               \
      "The quota's value when it was last used. For each kind, up to 256 of its heaviest users "   \
      "and client ids are reported, until they have been idle for an hour.",                       \
      "Each client that has a quota")                                                              \
    X(METRIC_QUOTA_USED, "barnabas_quota_used_total", "counter", "quota, user, client_id",         \
      "Its use: bytes, partitions, or hundredths of a second. The rate is comparable to the "      \
      "limit.")                                                                                    \
    X(METRIC_QUOTA_THROTTLED_REQUESTS, "barnabas_quota_throttled_requests_total", "counter",       \
      "quota, user, client_id", "Requests that the quota has delayed.")                            \
    X(METRIC_QUOTA_THROTTLED, "barnabas_quota_throttled_seconds_total", "counter",                 \
      "quota, user, client_id", "The sum of their delays.")                                        \
    X(METRIC_SHARE_SESSIONS, "barnabas_share_sessions", "gauge", "", "Open share sessions.",       \
      "Share consumers")                                                                           \
    X(METRIC_SHARE_PARTITIONS, "barnabas_share_partitions", "gauge", "",                           \
      "Pairs of a share group and a partition that the broker serves.")                            \
    X(METRIC_SHARE_ACKNOWLEDGEMENTS, "barnabas_share_acknowledged_records_total", "counter",       \
      "type", "Acknowledged offsets, by type: gap, accept, release, reject or renew.")             \
    X(METRIC_SHARE_EXPIRED_LOCKS, "barnabas_share_expired_locks_total", "counter", "",             \
      "Records whose acquisition lock expired before they were acknowledged.")                     \
    X(METRIC_DEAD_LETTERS_WRITTEN, "barnabas_share_dead_letters_written_total", "counter", "",     \
      "Records that were written to a dead-letter topic.")                                         \
    X(METRIC_DEAD_LETTERS_DROPPED, "barnabas_share_dead_letters_dropped_total", "counter", "",     \
      "Records that were archived without the dead letter that their group asks for.")             \
    X(METRIC_SHARE_GROUP_RECORDS, "barnabas_share_group_records_total", "counter", "group, event", \
      "A share group's records on this broker, by [event](share-groups.md#failing-workers): "      \
      "delivered, redelivered, accepted, rejected, released, expired, abandoned or discarded.")    \
    X(METRIC_SHARE_GROUP_OLDEST, "barnabas_share_group_oldest_unfinished_seconds", "gauge",        \
      "group", "The time since its oldest unfinished record was first delivered, or 0.")           \
    X(METRIC_MIRROR_TOPICS, "barnabas_mirror_topics", "gauge", "state",                            \
      "Mirror topics by [state](monitoring.md#mirrors). Only the coordinator of the group "        \
      "barnabas-mirror has these metrics, and only while a mirror topic exists.",                  \
      "Mirrors")                                                                                   \
    X(METRIC_MIRROR_MAX_LAG, "barnabas_mirror_max_lag_seconds", "gauge", "",                       \
      "The largest known lag of any mirror topic, at every level of detail.")                      \
    X(METRIC_MIRROR_LAG_RECORDS, "barnabas_mirror_lag_records", "gauge", "topic",                  \
      "The offsets that the mirror last saw on the source and has not copied. Absent if unknown.") \
    X(METRIC_MIRROR_LAG, "barnabas_mirror_lag_seconds", "gauge", "topic",                          \
      "The topic has all that its source had this long ago. Absent if unknown.")                   \
    X(METRIC_MIRROR_REPORT_AGE, "barnabas_mirror_report_age_seconds", "gauge", "topic",            \
      "The longest time for which a partition has had no report. Mirrors report every 5 s.")       \
    X(METRIC_MIRROR_STOPPED, "barnabas_mirror_stopped_partitions", "gauge", "topic",               \
      "Partitions that the mirror no longer copies, according to their last report.")              \
    X(METRIC_MEMORY_BUDGET, "barnabas_client_memory_budget_bytes", "gauge", "",                    \
      "The value of client.memory.max.bytes that is in effect.", "Client memory")                  \
    X(METRIC_TOPIC_MEMORY, "barnabas_topic_memory_bytes", "gauge", "",                             \
      "The estimated memory of all topics' metadata and of this node's replicas.")                 \
    X(METRIC_TOPIC_MEMORY_LIMIT, "barnabas_topic_memory_limit_bytes", "gauge", "",                 \
      "The value beyond which the controller gives this node no new partitions.")                  \
    X(METRIC_MEMORY_USED, "barnabas_client_memory_bytes", "gauge", "pool, use",                    \
      "The memory that clients make the node keep.")                                               \
    X(METRIC_MEMORY_LIMIT, "barnabas_client_memory_limit_bytes", "gauge", "pool",                  \
      "The pool's part of the budget. Its last eighth is reserved for principals that use "        \
      "little.")                                                                                   \
    X(METRIC_MEMORY_SHARE, "barnabas_client_memory_share_bytes", "gauge", "pool",                  \
      "The part of the pool that one principal may use.")                                          \
    X(METRIC_MEMORY_REFUSALS, "barnabas_client_memory_refusals_total", "counter", "pool, use",     \
      "How often a request failed or waited, or a connection was closed, for lack of memory.")     \
    X(METRIC_PRINCIPAL_MEMORY, "barnabas_principal_memory_bytes", "gauge", "principal",            \
      "The memory of the ten largest principals. The label is empty for data without a known "     \
      "owner.")                                                                                    \
    X(METRIC_LIMIT_REACHED, "barnabas_shared_limit_reached_total", "counter", "limit",             \
      "How often a limit that all principals share refused or delayed a principal.")               \
    X(METRIC_CLIENT_FAILURES, "barnabas_continuous_client_failures", "gauge", "kind",              \
      "The rows of `barnabas client list --failures` that have lasted for 15 seconds.")            \
    X(METRIC_MESSAGES_IN, "kafka_server_brokertopicmetrics_messagesin_total", "counter", "topic",  \
      "Records appended as leader.", "Traffic")                                                    \
    X(METRIC_BYTES_IN, "kafka_server_brokertopicmetrics_bytesin_total", "counter", "topic",        \
      "Bytes appended as leader.", ALSO_API)                                                       \
    X(METRIC_BYTES_OUT, "kafka_server_brokertopicmetrics_bytesout_total", "counter", "topic",      \
      "Bytes of records sent to consumers.", ALSO_API)                                             \
    X(METRIC_PRODUCE_REQUESTS, "kafka_server_brokertopicmetrics_totalproducerequests_total",       \
      "counter", "topic", "Partitions in Produce requests.")                                       \
    X(METRIC_FAILED_PRODUCE_REQUESTS,                                                              \
      "kafka_server_brokertopicmetrics_failedproducerequests_total", "counter", "topic",           \
      "Partitions in Produce requests that failed, except through outdated metadata.")             \
    X(METRIC_FETCH_REQUESTS, "kafka_server_brokertopicmetrics_totalfetchrequests_total",           \
      "counter", "topic", "Partitions in Fetch responses.")                                        \
    X(METRIC_FAILED_FETCH_REQUESTS, "kafka_server_brokertopicmetrics_failedfetchrequests_total",   \
      "counter", "topic",                                                                          \
      "Partitions in Fetch responses that failed, except through outdated metadata or offsets.")   \
    X(METRIC_REMOTE_COPY_BYTES, "kafka_server_brokertopicmetrics_remotecopybytes_total",           \
      "counter", "topic", "Bytes of segments that were copied to remote storage.",                 \
      "Tiered storage, if it is enabled")                                                          \
    X(METRIC_REMOTE_COPY_REQUESTS, "kafka_server_brokertopicmetrics_remotecopyrequests_total",     \
      "counter", "topic", "Attempts to copy a segment.")                                           \
    X(METRIC_REMOTE_COPY_ERRORS, "kafka_server_brokertopicmetrics_remotecopyerrors_total",         \
      "counter", "topic", "Failed attempts to copy a segment.")                                    \
    X(METRIC_REMOTE_DELETE_REQUESTS, "kafka_server_brokertopicmetrics_remotedeleterequests_total", \
      "counter", "topic", "Attempts to delete a remote segment.")                                  \
    X(METRIC_REMOTE_DELETE_ERRORS, "kafka_server_brokertopicmetrics_remotedeleteerrors_total",     \
      "counter", "topic", "Failed attempts to delete a remote segment.")                           \
    X(METRIC_REMOTE_FETCH_BYTES, "kafka_server_brokertopicmetrics_remotefetchbytes_total",         \
      "counter", "topic", "Bytes that were read from remote storage.")                             \
    X(METRIC_REMOTE_FETCH_REQUESTS, "kafka_server_brokertopicmetrics_remotefetchrequests_total",   \
      "counter", "topic", "Reads from remote storage.")                                            \
    X(METRIC_REMOTE_FETCH_ERRORS, "kafka_server_brokertopicmetrics_remotefetcherrors_total",       \
      "counter", "topic", "Failed reads from remote storage.")                                     \
    X(METRIC_REMOTE_BUILD_STATE_REQUESTS,                                                          \
      "kafka_server_brokertopicmetrics_buildremotelogauxstaterequests_total", "counter", "topic",  \
      "Attempts by new followers to load leader epochs and producers from remote storage.")        \
    X(METRIC_REMOTE_BUILD_STATE_ERRORS,                                                            \
      "kafka_server_brokertopicmetrics_buildremotelogauxstateerrors_total", "counter", "topic",    \
      "Failures of those attempts.")                                                               \
    X(METRIC_REMOTE_SIZE, "kafka_server_brokertopicmetrics_remotelogsizebytes", "gauge", "topic",  \
      "The size of the remote segments of led partitions.")                                        \
    X(METRIC_REMOTE_SEGMENTS, "kafka_server_brokertopicmetrics_remotelogmetadatacount", "gauge",   \
      "topic", "The number of those segments.")                                                    \
    X(METRIC_REMOTE_COPY_LAG_BYTES, "kafka_server_brokertopicmetrics_remotecopylagbytes", "gauge", \
      "topic", "The size of the closed segments of led partitions that have not been copied.")     \
    X(METRIC_REMOTE_COPY_LAG_SEGMENTS, "kafka_server_brokertopicmetrics_remotecopylagsegments",    \
      "gauge", "topic", "The number of those segments.")                                           \
    X(METRIC_REMOTE_DELETE_LAG_BYTES, "kafka_server_brokertopicmetrics_remotedeletelagbytes",      \
      "gauge", "topic",                                                                            \
      "The size of the expired remote segments of led partitions that have not been deleted.")     \
    X(METRIC_REMOTE_DELETE_LAG_SEGMENTS,                                                           \
      "kafka_server_brokertopicmetrics_remotedeletelagsegments", "gauge", "topic",                 \
      "The number of those segments.")                                                             \
    X(METRIC_REMOTE_FAILING_PARTITIONS, "barnabas_tiering_failing_partitions", "gauge", "topic",   \
      "Led partitions whose last copy or deletion failed, or whose copies are overdue.")           \
    X(METRIC_REMOTE_FAILING, "barnabas_remote_storage_failing_seconds", "gauge", "component",      \
      "The time for which the object_store, the metadata topic or the cluster_description has "    \
      "been failing, or 0.")                                                                       \
    X(METRIC_BACKUP_EXPOSURE, "barnabas_backup_exposure_seconds", "gauge", "topic",                \
      "The age of the oldest record of the led partitions that a restore would lack, or 0.")       \
    X(METRIC_BACKUP_UNVERIFIED, "barnabas_backup_unverified_partitions", "gauge", "topic",         \
      "Led partitions whose backup is damaged, or has a target but no recent check. Absent if "    \
      "there are none.")                                                                           \
    X(METRIC_BACKUP_LOSS, "barnabas_backup_loss_partitions", "gauge", "topic",                     \
      "Led partitions whose backup keeps records that the log has lost. Absent if there are "      \
      "none.")                                                                                     \
    X(METRIC_BACKUP_OVERDUE, "barnabas_backup_overdue_partitions", "gauge", "topic",               \
      "Led partitions whose exposure exceeds remote.backup.target.ms. Absent if there are none.")  \
    X(METRIC_REMOTE_CACHE_BYTES, "barnabas_remote_cache_bytes", "gauge", "cache",                  \
      "The memory that holds remote batches and indexes.")                                         \
    X(METRIC_REMOTE_CACHE_HITS, "barnabas_remote_cache_hits_total", "counter", "",                 \
      "Remote reads whose batches had been downloaded ahead.")                                     \
    X(METRIC_REMOTE_CACHE_MISSES, "barnabas_remote_cache_misses_total", "counter", "",             \
      "Remote reads that waited for a download.")                                                  \
    X(METRIC_REMOTE_CACHE_WASTED, "barnabas_remote_cache_unread_bytes_total", "counter", "",       \
      "Bytes that were downloaded and dropped unread. If they keep growing, raise "                \
      "remote.log.reader.cache.bytes.")                                                            \
    X(METRIC_REMOTE_QUEUED_READS, "barnabas_remote_queued_reads", "gauge", "",                     \
      "Downloads that wait for memory, a thread or the quota.")                                    \
    X(METRIC_REPLICAS, "kafka_server_replicamanager_partitioncount", "gauge", "",                  \
      "Replicas on this broker.", "Replication")                                                   \
    X(METRIC_OFFLINE_REPLICAS, "kafka_server_replicamanager_offlinereplicacount", "gauge", "",     \
      "Replicas on this broker that are offline because of a storage error.")                      \
    X(METRIC_CONFLICTING_REPLICAS, "barnabas_conflicting_replicas", "gauge", "",                   \
      "Followers on this broker that keep committed records which their leader lacks.")            \
    X(METRIC_RECOVERING_LEADERS, "barnabas_recovering_leaders", "gauge", "",                       \
      "Partitions that are unavailable while this broker compares its log with the other "         \
      "replicas or the object store.")                                                             \
    X(METRIC_LEADERS, "kafka_server_replicamanager_leadercount", "gauge", "",                      \
      "Partitions that this broker leads.")                                                        \
    X(METRIC_UNDER_REPLICATED, "kafka_server_replicamanager_underreplicatedpartitions", "gauge",   \
      "", "Led partitions whose ISR is smaller than the replication factor.")                      \
    X(METRIC_AT_MIN_ISR, "kafka_server_replicamanager_atminisrpartitioncount", "gauge", "",        \
      "Led partitions whose ISR has exactly min.insync.replicas members.")                         \
    X(METRIC_UNDER_MIN_ISR, "kafka_server_replicamanager_underminisrpartitioncount", "gauge", "",  \
      "Led partitions whose ISR is smaller than min.insync.replicas.")                             \
    X(METRIC_COMPACTION_WAITING, "barnabas_compaction_waiting_partitions", "gauge", "",            \
      "Led partitions that keep expired tombstones or transaction markers for a follower.")        \
    X(METRIC_REASSIGNING, "kafka_server_replicamanager_reassigningpartitions", "gauge", "",        \
      "Led partitions that are being reassigned.")                                                 \
    X(METRIC_REPLICATION_BYTES_IN, "kafka_server_brokertopicmetrics_replicationbytesin_total",     \
      "counter", "", "Bytes of records fetched from leaders.", ALSO_API)                           \
    X(METRIC_REPLICATION_BYTES_OUT, "kafka_server_brokertopicmetrics_replicationbytesout_total",   \
      "counter", "", "Bytes of records sent to followers.", ALSO_API)                              \
    X(METRIC_ISR_SHRINKS, "kafka_server_replicamanager_isrshrinks_total", "counter", "",           \
      "Times that the ISR of a led partition shrank.")                                             \
    X(METRIC_ISR_EXPANDS, "kafka_server_replicamanager_isrexpands_total", "counter", "",           \
      "Times that the ISR of a led partition grew.")                                               \
    X(METRIC_HANDOVERS, "barnabas_handovers_total", "counter", "",                                 \
      "Leaderships that this broker has handed over without losing or duplicating a record.")      \
    X(METRIC_HANDOVER_ABORTS, "barnabas_handover_aborts_total", "counter", "",                     \
      "Handovers that this broker has aborted.")                                                   \
    X(METRIC_HANDOVER_ELECTIONS, "barnabas_handover_elections_total", "counter", "",               \
      "Handovers that an ordinary election has overtaken, or that were committed too late.")       \
    X(METRIC_FORWARDED_BATCHES, "barnabas_forwarded_batches_total", "counter", "",                 \
      "Batches with acks=0 that this broker has forwarded to a partition's new leader.")           \
    X(METRIC_FORWARDED_BATCHES_DROPPED, "barnabas_forwarded_batches_dropped_total", "counter", "", \
      "Batches with acks=0 that the new leader has rejected, or has not confirmed.")               \
    X(METRIC_LINK_DOWN, "barnabas_replication_link_down", "gauge", "peer, direction",              \
      "1 if the peer does not respond to this broker (outbound), or if its requests no longer "    \
      "arrive (inbound).")                                                                         \
    X(METRIC_NODE_LINK_DOWN, "barnabas_link_down", "gauge", "peer, role",                          \
      "1 if this node cannot open a connection to the peer's broker or controller listener, "      \
      "although the peer is not fenced.")                                                          \
    X(METRIC_OVERDUE_FETCHES, "barnabas_replication_overdue_fetches_total", "counter", "",         \
      "Fetch connections that were replaced because the leader responded only on other "           \
      "connections.")                                                                              \
    X(METRIC_MAX_FETCHER_LAG, "kafka_server_replicafetchermanager_maxlag", "gauge", "clientId",    \
      "The largest lag of a follower replica on this broker, in offsets.")                         \
    X(METRIC_LOG_SIZE, "kafka_log_log_size", "gauge", "topic, partition",                          \
      "The size of the log's segments in bytes.", "Each replica")                                  \
    X(METRIC_LOG_START, "kafka_log_log_logstartoffset", "gauge", "topic, partition",               \
      "The log start offset.")                                                                     \
    X(METRIC_LOG_END, "kafka_log_log_logendoffset", "gauge", "topic, partition",                   \
      "The log end offset.")                                                                       \
    X(METRIC_FETCHER_LAG, "kafka_server_fetcherlagmetrics_consumerlag", "gauge",                   \
      "clientId, topic, partition",                                                                \
      "On a follower, the offsets by which it trails the last high watermark that it received.")   \
    X(METRIC_HIGH_WATERMARK, "kafka_topic_partition_current_offset", "gauge", "topic, partition",  \
      "The high watermark.", "Each partition that the broker leads")                               \
    X(METRIC_PREFERRED_LEADER, "kafka_topic_partition_leader_is_preferred", "gauge",               \
      "topic, partition", "1 if this broker is the first replica.")                                \
    X(METRIC_TOPIC_PARTITIONS, "kafka_topic_partitions", "gauge", "topic",                         \
      "The topic's partitions. Only the leader of its first online partition reports them.")       \
    X(METRIC_PARTITION_REPLICAS, "kafka_cluster_partition_replicascount", "gauge",                 \
      "topic, partition", "The replication factor.")                                               \
    X(METRIC_PARTITION_ISR, "kafka_cluster_partition_insyncreplicascount", "gauge",                \
      "topic, partition", "The size of the ISR.")                                                  \
    X(METRIC_PARTITION_UNDER_REPLICATED, "kafka_cluster_partition_underreplicated", "gauge",       \
      "topic, partition", "1 if the ISR is smaller than the replication factor.")                  \
    X(METRIC_PARTITION_AT_MIN_ISR, "kafka_cluster_partition_atminisr", "gauge",                    \
      "topic, partition", "1 if the ISR has exactly min.insync.replicas members.")                 \
    X(METRIC_PARTITION_UNDER_MIN_ISR, "kafka_cluster_partition_underminisr", "gauge",              \
      "topic, partition", "1 if the ISR is smaller than min.insync.replicas.")                     \
    X(METRIC_STABLE_OFFSET_LAG, "kafka_cluster_partition_laststableoffsetlag", "gauge",            \
      "topic, partition",                                                                          \
      "The offsets that open transactions withhold from read_committed consumers.")                \
    X(METRIC_HANGING_TRANSACTION, "barnabas_partition_hanging_transaction", "gauge",               \
      "topic, partition",                                                                          \
      "1 if a transaction has been open for 20 minutes. Absent at full detail.")                   \
    X(METRIC_FOLLOWER_LAG, "barnabas_partition_follower_lag", "gauge", "topic, partition",         \
      "The offsets by which the slowest follower trails the log end, even if it is down. A "       \
      "follower that has not fetched counts from the start of the leader epoch.")                  \
    X(METRIC_OFFLINE_DIRS, "kafka_log_logmanager_offlinelogdirectorycount", "gauge", "",           \
      "Log directories that are offline.", "Storage")                                              \
    X(METRIC_DIR_FREE, "barnabas_log_dir_free_bytes", "gauge", "path",                             \
      "Free space on the volume of an online log directory, or 0 while it is full.")               \
    X(METRIC_DIR_SIZE, "barnabas_log_dir_size_bytes", "gauge", "path",                             \
      "The size of the volume of an online log directory.")                                        \
    X(METRIC_DIR_USED, "barnabas_log_dir_used_bytes", "gauge", "path, use",                        \
      "Space on the volume that is neither free nor reclaimable: live, overhead, set_aside, "      \
      "unusable (for lack of inodes or quota) or other.",                                          \
      ALSO_API)                                                                                    \
    X(METRIC_DIR_RECLAIMABLE, "barnabas_log_dir_reclaimable_bytes", "gauge", "path",               \
      "Data on the volume that the broker erases before it refuses a write.", ALSO_API)            \
    X(METRIC_DIR_PROMISED, "barnabas_log_dir_promised_bytes", "gauge", "path",                     \
      "What running moves and restores have yet to write to the volume.", ALSO_API)                \
    X(METRIC_DIR_WAITING, "barnabas_log_dir_waiting_bytes", "gauge", "path",                       \
      "What the moves and restores that wait for space on the volume have yet to write.",          \
      ALSO_API)                                                                                    \
    X(METRIC_DIR_STALL, "barnabas_log_dir_stall_seconds", "gauge", "path",                         \
      "The age of the oldest unfinished file operation in a log directory.")                       \
    X(METRIC_DIR_HUNG, "barnabas_log_dir_hung", "gauge", "path",                                   \
      "1 while a log directory exceeds log.dir.hang.timeout.ms.")                                  \
    X(METRIC_DIR_AT_LIMIT, "barnabas_log_dir_at_limit", "gauge", "path",                           \
      "1 while requests queue at the device of a log directory. Absent if that is unknown.")       \
    X(METRIC_DIR_RESERVED, "barnabas_log_dir_reserved_bytes", "gauge", "path",                     \
      "Free space that only the metadata log may use.", API_ONLY)                                  \
    X(METRIC_DIR_REASSIGNED, "barnabas_log_dir_reassigned_bytes", "gauge", "path",                 \
      "The part of the promised space that is for reassignments.", API_ONLY)                       \
    X(METRIC_DIR_GROWTH, "barnabas_log_dir_growth_bytes_per_hour", "gauge", "path",                \
      "The recent loss of available space, or 0.", API_ONLY)                                       \
    X(METRIC_DIR_VOLUME, "barnabas_log_dir_volume", "gauge", "path",                               \
      "Equal for the directories that share a volume, or 0 if that is unknown.", API_ONLY)         \
    X(METRIC_DIR_VERDICT, "barnabas_log_dir_load_verdict", "gauge", "path",                        \
      "An enum disk_verdict. This row and the next three are absent without block statistics.",    \
      API_ONLY)                                                                                    \
    X(METRIC_DIR_REQUEST_RATE, "barnabas_log_dir_requests_per_second", "gauge", "path",            \
      "Recent reads and writes of all processes on the device.", API_ONLY)                         \
    X(METRIC_DIR_BYTE_RATE, "barnabas_log_dir_bytes_per_second", "gauge", "path",                  \
      "The size of those reads and writes.", API_ONLY)                                             \
    X(METRIC_DIR_REQUEST_TIME, "barnabas_log_dir_request_seconds", "gauge", "path",                \
      "The mean time of those reads and writes, including the queue.", API_ONLY)                   \
    X(METRIC_JOURNAL_COMMITS, "barnabas_journal_commits_total", "counter", "path",                 \
      "Group commits that went through the write-ahead journal.")                                  \
    X(METRIC_JOURNAL_BYTES, "barnabas_journal_written_bytes_total", "counter", "path",             \
      "The size of those commits, including padding.")                                             \
    X(METRIC_JOURNAL_CHECKPOINTS, "barnabas_journal_checkpoints_total", "counter", "path",         \
      "Times that the segments were synced to free the journal.")                                  \
    X(METRIC_FSYNC_DURATION, "barnabas_fsync_duration_seconds", "histogram", "",                   \
      "The duration of fsync, fdatasync and syncfs calls, and of writes to a journal.")            \
    X(METRIC_FSYNC_QUANTILES, "kafka_log_logflushstats_logflushrateandtimems", "gauge",            \
      "quantile", "Sync time in milliseconds, over the last one to two minutes.")                  \
    X(METRIC_FSYNC_MAX, "barnabas_fsync_recent_max_seconds", "gauge", "",                          \
      "The longest sync in that period.")                                                          \
    X(METRIC_CACHE_HITS, "barnabas_batch_cache_hits_total", "counter", "",                         \
      "Reads that the cache of recent batches served.")                                            \
    X(METRIC_CACHE_MISSES, "barnabas_batch_cache_misses_total", "counter", "",                     \
      "Small reads of recent batches that missed the cache (see log.batch.cache.bytes).")          \
    X(METRIC_DISK_READ, "kafka_server_kafkaserver_linux_disk_read_bytes", "gauge", "",             \
      "Bytes that the process has read from storage, if the kernel counts them.")                  \
    X(METRIC_DISK_WRITTEN, "kafka_server_kafkaserver_linux_disk_write_bytes", "gauge", "",         \
      "Bytes that the process has written to storage, if the kernel counts them.")                 \
    X(METRIC_DAMAGED_RANGES, "barnabas_damaged_ranges", "gauge", "state",                          \
      "Ranges of offsets that this broker cannot read, by state: repairing, source_unavailable "   \
      "or no_copy.",                                                                               \
      "Damage and scrubbing")                                                                      \
    X(METRIC_DAMAGED_RANGE_BYTES, "barnabas_damaged_range_bytes", "gauge",                         \
      "topic, partition, state, first_offset, last_offset",                                        \
      "The size of a damaged range. At most 100 ranges of each state are reported.")               \
    X(METRIC_SET_ASIDE_ITEMS, "barnabas_set_aside_items", "gauge", "path, kind",                   \
      "Items that are set aside, such as held and stray replicas.")                                \
    X(METRIC_SET_ASIDE_BYTES, "barnabas_set_aside_bytes", "gauge", "path, kind",                   \
      "The size of those items.")                                                                  \
    X(METRIC_SET_ASIDE_UNEXPLAINED, "barnabas_set_aside_unexplained_items", "gauge", "path",       \
      "Items that the metadata cannot explain, which may be the last copy.")                       \
    X(METRIC_SET_ASIDE_UNEXPLAINED_BYTES, "barnabas_set_aside_unexplained_bytes", "gauge", "path", \
      "The size of the unexplained items.")                                                        \
    X(METRIC_SET_ASIDE_ERASED, "barnabas_set_aside_erased_items_total", "counter", "path",         \
      "Items that have expired, or were reclaimed or purged.")                                     \
    X(METRIC_SET_ASIDE_ERASED_BYTES, "barnabas_set_aside_erased_bytes_total", "counter", "path",   \
      "The size of the erased items.")                                                             \
    X(METRIC_DAMAGE_FOUND, "barnabas_damage_found_total", "counter", "path",                       \
      "Damaged ranges that were found in a log directory.", ALSO_API)                              \
    X(METRIC_DAMAGE_REPAIRED, "barnabas_damage_repaired_total", "counter", "path",                 \
      "Damaged ranges that were repaired.", ALSO_API)                                              \
    X(METRIC_DAMAGE_REPAIRED_BYTES, "barnabas_damage_repaired_bytes_total", "counter", "path",     \
      "Bytes of batches that repairs have put in place.", ALSO_API)                                \
    X(METRIC_DAMAGE_SKIPPED, "barnabas_damage_skipped_total", "counter", "path",                   \
      "Damaged ranges whose records an operator has given up.", ALSO_API)                          \
    X(METRIC_REBUILT_FILES, "barnabas_damage_rebuilt_files_total", "counter", "path",              \
      "Indexes and other derived files that were rebuilt from the segments.", ALSO_API)            \
    X(METRIC_SCRUB_RUNNING, "barnabas_scrub_running", "gauge", "path",                             \
      "1 during a pass of the scrubber, and 0 between passes. The scrub metrics are absent while " \
      "it is disabled.")                                                                           \
    X(METRIC_SCRUB_CHECKED, "barnabas_scrub_checked_bytes", "gauge", "path",                       \
      "Bytes that the current or last pass has checked.")                                          \
    X(METRIC_SCRUB_PASS_SIZE, "barnabas_scrub_pass_bytes", "gauge", "path",                        \
      "The estimated size of that pass.")                                                          \
    X(METRIC_SCRUB_PASSES, "barnabas_scrub_passes_total", "counter", "path",                       \
      "Completed passes, including those before a restart.")                                       \
    X(METRIC_SCRUB_COMPLETED, "barnabas_scrub_last_completed_timestamp_seconds", "gauge", "path",  \
      "The Unix time at which the last pass ended, or 0 if none has.")                             \
    X(METRIC_CLEANER_DIRTY_PERCENT, "kafka_log_logcleanermanager_max_dirty_percent", "gauge", "",  \
      "The largest percentage of a compacted log's closed segments that is uncompacted.",          \
      "Compaction and the loading of coordinators")                                                \
    X(METRIC_CLEANER_IDLE, "kafka_log_logcleanermanager_time_since_last_run_ms", "gauge", "",      \
      "The time since the log cleaner last looked for work. It grows if the cleaner is disabled.") \
    X(METRIC_COMPACTION_DIRTY, "barnabas_compaction_dirty_bytes", "gauge", "path",                 \
      "Uncompacted bytes in closed segments that are older than min.compaction.lag.ms.")           \
    X(METRIC_COMPACTION_COMPLETED, "barnabas_compaction_last_completed_timestamp_seconds",         \
      "gauge", "path",                                                                             \
      "The Unix time at which the last compaction ended, or 0 if none has since the start.")       \
    X(METRIC_COMPACTION_STALLED, "barnabas_compaction_stalled_partitions", "gauge", "path",        \
      "Replicas with at least 1 MiB that has been due for compaction for two hours, or is due "    \
      "while the cleaner is disabled.")                                                            \
    X(METRIC_GROUP_LOAD_TIME, "kafka_server_group_coordinator_metrics_partition_load_time_max",    \
      "gauge", "",                                                                                 \
      "The longest load of a partition of __consumer_offsets, in milliseconds. Unlike Kafka's, "   \
      "it covers the time since the start.")                                                       \
    X(METRIC_TRANSACTION_LOAD_TIME,                                                                \
      "kafka_server_transaction_coordinator_metrics_partition_load_time_max", "gauge", "",         \
      "The same for __transaction_state.")                                                         \
    X(METRIC_SHARE_LOAD_TIME, "kafka_server_share_coordinator_metrics_partition_load_time_max",    \
      "gauge", "", "The same for __share_group_state.")                                            \
    X(METRIC_ACTIVE_CONTROLLER, "kafka_controller_kafkacontroller_activecontrollercount", "gauge", \
      "", "1 on the active controller, and 0 on the others.", "Each controller, active or not")    \
    X(METRIC_LONGEST_PING_GAP, "barnabas_controller_longest_ping_gap_seconds", "gauge", "",        \
      "The longest time between two pings of a broker while this controller was active. Compare "  \
      "it with broker.unresponsive.timeout.ms.")                                                   \
    X(METRIC_ACTIVE_BROKERS, "kafka_controller_kafkacontroller_activebrokercount", "gauge", "",    \
      "Registered brokers that are not fenced.")                                                   \
    X(METRIC_FENCED_BROKERS, "kafka_controller_kafkacontroller_fencedbrokercount", "gauge", "",    \
      "Registered brokers that are fenced.")                                                       \
    X(METRIC_UNREADABLE_ROWS, "barnabas_controller_unreadable_rows", "gauge", "",                  \
      "Rows of the stored tables that are malformed or that a later release wrote. They are "      \
      "kept.")                                                                                     \
    X(METRIC_DELEGATION_TOKENS, "barnabas_controller_delegation_tokens", "gauge", "",              \
      "Delegation tokens, including expired ones that have not been removed yet.")                 \
    X(METRIC_TOPICS, "kafka_controller_kafkacontroller_globaltopiccount", "gauge", "",             \
      "Topics in the cluster.")                                                                    \
    X(METRIC_PARTITIONS, "kafka_controller_kafkacontroller_globalpartitioncount", "gauge", "",     \
      "Partitions in the cluster.")                                                                \
    X(METRIC_OFFLINE_PARTITIONS, "kafka_controller_kafkacontroller_offlinepartitionscount",        \
      "gauge", "", "Partitions without a leader.")                                                 \
    X(METRIC_IMBALANCED_PARTITIONS,                                                                \
      "kafka_controller_kafkacontroller_preferredreplicaimbalancecount", "gauge", "",              \
      "Partitions that their preferred replica does not lead, unless it is evacuated.")            \
    X(METRIC_UNCLEAN_ELECTIONS, "kafka_controller_controllerstats_uncleanleaderelections_total",   \
      "counter", "", "Elections by this controller that may have lost records.")                   \
    X(METRIC_METADATA_ERRORS, "kafka_controller_kafkacontroller_metadataerrorcount", "gauge", "",  \
      "Invalid records that this controller has generated and discarded. A committed record that " \
      "cannot be applied stops the node instead.")                                                 \
    X(METRIC_APPLIED_RECORD_LAG, "kafka_controller_kafkacontroller_lastappliedrecordlagms",        \
      "gauge", "",                                                                                 \
      "The age of the last applied metadata record in milliseconds, or 0 while the node is up to " \
      "date with the leader.")                                                                     \
    X(METRIC_CONTROLLER_QUEUE_TIME, "kafka_controller_controllereventmanager_eventqueuetimems",    \
      "gauge", "quantile",                                                                         \
      "The milliseconds for which requests wait for the active controller, over the last one to "  \
      "two minutes.")                                                                              \
    X(METRIC_CONTROLLER_PROCESSING_TIME,                                                           \
      "kafka_controller_controllereventmanager_eventqueueprocessingtimems", "gauge", "quantile",   \
      "The milliseconds from then until their records are appended.")                              \
    X(METRIC_HEALING_STATE, "barnabas_self_healing_state", "gauge", "state",                       \
      "1 for the current state: active, paused, halted or unsupported. Only the active "           \
      "controller reports the metrics of this section.",                                           \
      "Self-healing")                                                                              \
    X(METRIC_HEALING_GOALS, "barnabas_self_healing_goals", "gauge", "trigger, state",              \
      "Goals by trigger (rebuild, drain, rack, disk, fill, rebalance or grow) and state "          \
      "(waiting, "                                                                                 \
      "planning, proposed, running, blocked or done).")                                            \
    X(METRIC_HEALING_RUNNING, "barnabas_self_healing_running_moves", "gauge", "trigger",           \
      "Reassignments of self-healing that are in progress.")                                       \
    X(METRIC_HEALING_WAITING, "barnabas_self_healing_waiting_moves", "gauge", "trigger",           \
      "Moves of running goals that have not started.")                                             \
    X(METRIC_HEALING_BYTES_LEFT, "barnabas_self_healing_remaining_bytes", "gauge", "trigger",      \
      "Bytes that the running and waiting moves have yet to copy.")                                \
    X(METRIC_HEALING_COMPLETED, "barnabas_self_healing_completed_moves_total", "counter",          \
      "trigger", "Moves that have completed.")                                                     \
    X(METRIC_HEALING_CANCELLED, "barnabas_self_healing_cancelled_moves_total", "counter",          \
      "trigger", "Moves that the controller or an operator has cancelled.")                        \
    X(METRIC_HEALING_BYTES_MOVED, "barnabas_self_healing_moved_bytes_total", "counter", "trigger", \
      "The size of the replicas whose moves have completed.")                                      \
    X(METRIC_QUORUM_STATE, "kafka_server_raft_metrics_current_state", "gauge", "state",            \
      "Always 1. The label gives the node's role in the quorum.", "Metadata quorum")               \
    X(METRIC_QUORUM_LEADER, "kafka_server_raft_metrics_current_leader", "gauge", "",               \
      "The leader's node id, or -1 if it is unknown.")                                             \
    X(METRIC_QUORUM_VOTE, "kafka_server_raft_metrics_current_vote", "gauge", "",                   \
      "The node for which this one has voted in the current epoch, or -1.")                        \
    X(METRIC_QUORUM_EPOCH, "kafka_server_raft_metrics_current_epoch", "gauge", "",                 \
      "The quorum's epoch, which rises with each election.")                                       \
    X(METRIC_QUORUM_VOTERS, "kafka_server_raft_metrics_number_of_voters", "gauge", "",             \
      "The size of the voter set.")                                                                \
    X(METRIC_QUORUM_HIGH_WATERMARK, "kafka_server_raft_metrics_high_watermark", "gauge", "",       \
      "The high watermark of the metadata log, or -1 if it is unknown.")                           \
    X(METRIC_QUORUM_LOG_END, "kafka_server_raft_metrics_log_end_offset", "gauge", "",              \
      "The end offset of this node's metadata log.")                                               \
    X(METRIC_QUORUM_COMMIT_LATENCY, "kafka_server_raft_metrics_commit_latency_avg", "gauge", "",   \
      "On the leader, the mean milliseconds from append to commit over the last one to two "       \
      "minutes, or else those of the latest commit.")                                              \
    X(METRIC_QUORUM_ELECTION_LATENCY, "kafka_server_raft_metrics_election_latency_max", "gauge",   \
      "",                                                                                          \
      "The longest deciding round of this node's candidacies in that period, or else the latest, " \
      "in milliseconds.")                                                                          \
    X(METRIC_QUORUM_APPENDED, "barnabas_quorum_appended_records_total", "counter", "",             \
      "Metadata records appended as leader.")                                                      \
    X(METRIC_QUORUM_FETCHED, "barnabas_quorum_fetched_records_total", "counter", "",               \
      "Metadata records fetched from the leader.")                                                 \
    X(METRIC_QUORUM_REQUESTS, "barnabas_quorum_requests_total", "counter", "",                     \
      "Raft requests that this node has tried to send.")                                           \
    X(METRIC_QUORUM_BYTES_OUT, "barnabas_quorum_request_bytes_total", "counter", "",               \
      "Their size, without headers.")                                                              \
    X(METRIC_QUORUM_RESPONSES, "barnabas_quorum_responses_total", "counter", "",                   \
      "Responses to those requests.")                                                              \
    X(METRIC_QUORUM_BYTES_IN, "barnabas_quorum_response_bytes_total", "counter", "",               \
      "Their size.")                                                                               \
    X(METRIC_METADATA_OFFSET, "kafka_server_broker_metadata_metrics_last_applied_record_offset",   \
      "gauge", "", "The offset of the last metadata record that this node has applied.")           \
    X(METRIC_GROUP_OFFSET, "kafka_consumergroup_current_offset", "gauge",                          \
      "consumergroup, topic, partition", "The committed offset.",                                  \
      "Groups that the broker coordinates")                                                        \
    X(METRIC_GROUP_LAG, "kafka_consumergroup_lag", "gauge", "consumergroup, topic, partition",     \
      "The leader's high watermark minus the committed offset. Absent if the leader is "           \
      "unavailable.")                                                                              \
    X(METRIC_GROUP_LAG_SUM, "kafka_consumergroup_lag_sum", "gauge", "consumergroup, topic",        \
      "The group's lag on a topic. Absent if the lag of any partition is unknown.")                \
    X(METRIC_GROUP_STALLED, "barnabas_consumergroup_stalled_partitions", "gauge",                  \
      "consumergroup, topic",                                                                      \
      "Partitions with new records but no progress in 10 minutes. Absent at full detail.")         \
    X(METRIC_GROUP_MEMBERS, "kafka_consumergroup_members", "gauge", "consumergroup",               \
      "The group's members.")                                                                      \
    X(METRIC_GROUP_REBALANCES, "barnabas_consumergroup_rebalances_total", "counter",               \
      "consumergroup",                                                                             \
      "The group's rebalances since this broker loaded it. Absent before the first.")              \
    X(METRIC_GROUP_UNCONFIRMED, "barnabas_consumergroup_offsets_unconfirmed", "gauge",             \
      "consumergroup",                                                                             \
      "1 if the followers have not [confirmed](monitoring.md#unconfirmed-offsets) this "           \
      "coordinator, so that the group's offsets and lag may be outdated. Otherwise absent.")       \
    X(METRIC_GROUP_REFUSED_WRITES, "barnabas_consumergroup_refused_writes_total", "counter", "",   \
      "Offset commits and group metadata that were too large, or lacked replicas or a disk.")      \
    X(METRIC_UNKNOWN_LAGS, "barnabas_consumergroup_unknown_lags", "gauge", "",                     \
      "Committed offsets whose lag this scrape could not determine.")                              \
    X(METRIC_UNCONFIRMED_GROUPS, "barnabas_consumergroup_unconfirmed_groups", "gauge", "",         \
      "Groups whose offsets are unconfirmed in this scrape.")                                      \
    X(METRIC_CONSUMER_GROUPS,                                                                      \
      "kafka_server_group_coordinator_metrics_protocol_consumer_group_count", "gauge", "",         \
      "Groups that use the consumer protocol (KIP-848).")                                          \
    X(METRIC_STREAMS_GROUPS,                                                                       \
      "kafka_server_group_coordinator_metrics_protocol_streams_group_count", "gauge", "",          \
      "Streams groups (KIP-1071).")                                                                \
    X(METRIC_STREAMS_GROUPS_NOT_READY,                                                             \
      "kafka_server_group_coordinator_metrics_state_notready_streams_group_count", "gauge", "",    \
      "Streams groups whose members get no tasks, because topics are missing or have the wrong "   \
      "number of partitions.")                                                                     \
    X(METRIC_CLASSIC_GROUPS, "kafka_coordinator_group_groupmetadatamanager_numgroups", "gauge",    \
      "", "Classic groups.")                                                                       \
    X(METRIC_GROUPS_EMPTY, "kafka_coordinator_group_groupmetadatamanager_numgroupsempty", "gauge", \
      "", "Classic groups without members.")                                                       \
    X(METRIC_GROUPS_PREPARING,                                                                     \
      "kafka_coordinator_group_groupmetadatamanager_numgroupspreparingrebalance", "gauge", "",     \
      "Classic groups that are waiting for members to join.")                                      \
    X(METRIC_GROUPS_COMPLETING,                                                                    \
      "kafka_coordinator_group_groupmetadatamanager_numgroupscompletingrebalance", "gauge", "",    \
      "Classic groups that are waiting for an assignment.")                                        \
    X(METRIC_GROUPS_STABLE, "kafka_coordinator_group_groupmetadatamanager_numgroupsstable",        \
      "gauge", "", "Classic groups that are stable.")                                              \
    X(METRIC_SHARE_GROUPS, "kafka_server_group_coordinator_metrics_protocol_share_group_count",    \
      "gauge", "", "Share groups (KIP-932).")                                                      \
    X(METRIC_OFFSETS, "kafka_coordinator_group_groupmetadatamanager_numoffsets", "gauge", "",      \
      "Committed offsets.")                                                                        \
    X(METRIC_TELEMETRY_GAUGE, "barnabas_client_reported", "gauge",                                 \
      "user, host, client_id, client_instance_id, name, topic, partition, node_id, attributes",    \
      "The latest value of a client's own metric. Empty labels after the name are omitted.",       \
      "Client telemetry")                                                                          \
    X(METRIC_TELEMETRY_COUNTER, "barnabas_client_reported_total", "counter",                       \
      "user, host, client_id, client_instance_id, name, topic, partition, node_id, attributes",    \
      "A client's own counter, since the client began to send its metrics to this broker.")        \
    X(METRIC_TELEMETRY_INSTANCES, "barnabas_telemetry_instances", "gauge", "",                     \
      "Client instances that have recently asked for their subscription or sent metrics.")         \
    X(METRIC_TELEMETRY_PUSHES, "barnabas_telemetry_pushes_total", "counter", "",                   \
      "Accepted PushTelemetry requests.")                                                          \
    X(METRIC_TELEMETRY_REJECTED, "barnabas_telemetry_rejected_pushes_total", "counter", "",        \
      "PushTelemetry requests that were early, outdated, too large or malformed.")                 \
    X(METRIC_TELEMETRY_DROPPED, "barnabas_telemetry_dropped_points_total", "counter", "",          \
      "Values that were not kept, because of a limit or an unsupported type or name.")             \
    X(METRIC_TRANSACTIONAL_IDS, "barnabas_transactional_ids", "gauge", "",                         \
      "Transactional ids that have not expired.", "Transactions that the broker coordinates")      \
    X(METRIC_OPEN_TRANSACTIONS, "barnabas_open_transactions", "gauge", "",                         \
      "Transactions that are ongoing or whose markers are being written.")                         \
    X(METRIC_OLDEST_TRANSACTION, "barnabas_oldest_transaction_age_seconds", "gauge", "",           \
      "The age of the oldest open transaction, or 0 if there is none.")                            \
    X(METRIC_TRANSACTION_TIMEOUTS, "barnabas_transaction_timeouts_total", "counter", "",           \
      "Transactions that were aborted for exceeding their timeout.")                               \
    X(METRIC_SHARE_STATES, "barnabas_share_state_partitions", "gauge", "",                         \
      "Share partitions whose state the broker stores as coordinator.",                            \
      "The stored state of share groups")                                                          \
    X(METRIC_SHARE_GROUP_LAG, "barnabas_share_group_lag", "gauge", "group, topic, partition",      \
      "The records of such a partition that are neither acknowledged nor archived. Absent until "  \
      "a start offset is stored, and if the leader is unavailable.")                               \
    X(METRIC_SHARE_STATE_UPDATES, "barnabas_share_state_updates_total", "counter", "",             \
      "ShareUpdate records that the coordinator has written.")                                     \
    X(METRIC_SHARE_STATE_SNAPSHOTS, "barnabas_share_state_snapshots_total", "counter", "",         \
      "ShareSnapshot records that the coordinator has written.")                                   \
    X(METRIC_SHARE_STATE_PRUNED, "barnabas_share_state_pruned_records_total", "counter", "",       \
      "Obsolete records that the coordinator has deleted.")                                        \
    X(METRIC_SHARE_STATE_TIMEOUTS, "barnabas_share_state_timeouts_total", "counter", "",           \
      "Reads and writes by this broker that found no share coordinator in time.")                  \
    X(METRIC_CONSOLE_BYTES_OUT, "barnabas_console_bytes_out_total", "counter", "",                 \
      "The part of the bytes sent to consumers that consoles have fetched.", API_ONLY)

#define METRIC_ID(id, ...) id,
enum metric { METRIC_TABLE(METRIC_ID) METRICS };

struct metric_def {
    const char *name;
    const char *type;
    const char *labels;
    const char *help;
    const char *section; /* The heading that precedes this metric on the reference page, or NULL. */
    enum metric_readers readers;
};

extern const struct metric_def metric_table[METRICS];
