# Prometheus alert rules for Barnabas, generated from console/core/health/health_conditions.c.
# Give each cluster its own job, with a name that begins with "barnabas".
groups:
  - name: barnabas
    rules:
      - alert: BarnabasClusterDown
        expr: |
          max by (job) (up{job=~"barnabas.*"}) == 0
        for: 1m
        labels: {severity: critical, condition: cluster_unreachable}
        annotations:
          summary: >-
            No node of {{ $labels.job }} responds to scrapes.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasclusterdown

      - alert: BarnabasOfflinePartitions
        expr: |
          max by (job) (kafka_controller_kafkacontroller_offlinepartitionscount) > 0
        for: 1m
        labels: {severity: critical, condition: partitions_offline}
        annotations:
          summary: >-
            {{ $labels.job }} has {{ $value }} partition(s) without a leader.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasofflinepartitions

      - alert: BarnabasLeaderCannotWrite
        expr: |
          kafka_server_replicamanager_leadercount > 0 and on (job, instance) (barnabas_log_dir_hung > 0 or
          barnabas_log_dir_stall_seconds > 60 or barnabas_log_dir_free_bytes == 0)
        for: 2m
        labels: {severity: critical, condition: partitions_offline}
        annotations:
          summary: >-
            {{ $labels.instance }} has a hung or full disk, and still leads partitions.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasleadercannotwrite

      - alert: BarnabasUnderMinIsr
        expr: |
          kafka_server_replicamanager_underminisrpartitioncount > 0
        for: 1m
        labels: {severity: critical, condition: under_min_isr}
        annotations:
          summary: >-
            {{ $labels.instance }} rejects writes to {{ $value }} partition(s).
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasunderminisr

      - alert: BarnabasNoActiveController
        expr: |
          sum by (job) (kafka_controller_kafkacontroller_activecontrollercount) == 0 or max by (job)
          (kafka_server_raft_metrics_current_leader) < 0
        for: 1m
        labels: {severity: critical, condition: no_quorum}
        annotations:
          summary: >-
            {{ $labels.job }} has no active controller.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasnoactivecontroller

      - alert: BarnabasReplicaConflict
        expr: |
          barnabas_conflicting_replicas > 0
        labels: {severity: critical, condition: replica_conflict}
        annotations:
          summary: >-
            {{ $labels.instance }} has committed records that a partition's leader lacks.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasreplicaconflict

      - alert: BarnabasUnrepairableDamage
        expr: |
          barnabas_damaged_range_bytes{state!="repairing"}
        for: 1m
        labels: {severity: critical, condition: damage_unrepairable}
        annotations:
          summary: >-
            {{ $labels.instance }} cannot read or repair offsets {{ $labels.first_offset }} to {{ $labels.last_offset }} of
            {{ $labels.topic }}-{{ $labels.partition }} ({{ $labels.state }}).
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasunrepairabledamage

      - alert: BarnabasLeaderRecoveryStalled
        expr: |
          barnabas_recovering_leaders > 0
        for: 2m
        labels: {severity: critical, condition: leader_recovery_stalled}
        annotations:
          summary: >-
            {{ $labels.instance }} does not serve {{ $value }} partition(s) until it has read the other replicas or the object
            store.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasleaderrecoverystalled

      - alert: BarnabasStorageOffline
        expr: |
          kafka_log_logmanager_offlinelogdirectorycount > 0 or kafka_server_replicamanager_offlinereplicacount > 0
        for: 1m
        labels: {severity: warning, condition: log_dir_failed}
        annotations:
          summary: >-
            {{ $labels.instance }} has an offline log directory or replica.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasstorageoffline

      - alert: BarnabasBrokerFenced
        expr: |
          max by (job) (kafka_controller_kafkacontroller_fencedbrokercount) > 0
        for: 5m
        labels: {severity: warning, condition: broker_fenced}
        annotations:
          summary: >-
            {{ $labels.job }} has {{ $value }} fenced broker(s).
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasbrokerfenced

      - alert: BarnabasNodeNotReady
        expr: |
          barnabas_ready == 0
        for: 10m
        labels: {severity: warning, condition: broker_fenced}
        annotations:
          summary: >-
            {{ $labels.instance }} is running but not ready.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasnodenotready

      - alert: BarnabasNodeDown
        expr: |
          up{job=~"barnabas.*"} == 0
        for: 1m
        labels: {severity: warning, condition: broker_unresponsive}
        annotations:
          summary: >-
            {{ $labels.instance }} does not respond to scrapes.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasnodedown

      - alert: BarnabasMetadataLagging
        expr: |
          kafka_server_broker_metadata_metrics_last_applied_record_offset + 1 < on (job) group_left max by (job)
          (kafka_server_raft_metrics_high_watermark offset 2m)
        for: 3m
        labels: {severity: warning, condition: metadata_lagging}
        annotations:
          summary: >-
            {{ $labels.instance }} is more than two minutes behind the metadata log.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasmetadatalagging

      - alert: BarnabasDiskFull
        expr: |
          barnabas_log_dir_free_bytes == 0
        for: 1m
        labels: {severity: warning, condition: disk_full}
        annotations:
          summary: >-
            {{ $labels.path }} on {{ $labels.instance }} is full.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasdiskfull

      - alert: BarnabasEventLoopDelayed
        expr: |
          histogram_quantile(0.99, rate(barnabas_event_loop_delay_seconds_bucket[5m])) > 250 / 1000
        for: 10m
        labels: {severity: warning, condition: broker_slow}
        annotations:
          summary: >-
            The event loop of {{ $labels.instance }} is delayed by {{ $value | humanizeDuration }}.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabaseventloopdelayed

      - alert: BarnabasDiskHung
        expr: |
          max_over_time(barnabas_log_dir_hung[5m]) > 0 or barnabas_log_dir_stall_seconds > 60
        labels: {severity: warning, condition: disk_slow}
        annotations:
          summary: >-
            The disk of {{ $labels.path }} on {{ $labels.instance }} has stopped responding.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasdiskhung

      - alert: BarnabasSlowFsync
        expr: |
          histogram_quantile(0.99, rate(barnabas_fsync_duration_seconds_bucket[5m])) > 500 / 1000
        for: 10m
        labels: {severity: warning, condition: disk_slow}
        annotations:
          summary: >-
            1% of the syncs on {{ $labels.instance }} take over {{ $value | humanizeDuration }}.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasslowfsync

      - alert: BarnabasReplicationLinkDown
        expr: |
          barnabas_replication_link_down{direction="inbound"} > 0
        for: 1m
        labels: {severity: warning, condition: link_down}
        annotations:
          summary: >-
            Broker {{ $labels.peer }} is running, but cannot fetch from {{ $labels.instance }}.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasreplicationlinkdown

      - alert: BarnabasLinkDown
        expr: |
          sum without (instance) (barnabas_link_down) > 0
        for: 2m
        labels: {severity: warning, condition: link_down}
        annotations:
          summary: >-
            {{ $value }} nodes cannot connect to {{ $labels.role }} {{ $labels.peer }}.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabaslinkdown

      - alert: BarnabasUnderReplicated
        expr: |
          kafka_server_replicamanager_underreplicatedpartitions > 0
        for: 5m
        labels: {severity: warning, condition: under_replicated}
        annotations:
          summary: >-
            {{ $labels.instance }} leads {{ $value }} under-replicated partition(s).
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasunderreplicated

      - alert: BarnabasDamageRepairing
        expr: |
          barnabas_damaged_ranges{state="repairing"} > 0
        labels: {severity: warning, condition: damage_repairing}
        annotations:
          summary: >-
            {{ $labels.instance }} is repairing {{ $value }} damaged range(s).
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasdamagerepairing

      - alert: BarnabasVoterLagging
        expr: |
          kafka_server_raft_metrics_log_end_offset < on (job) group_left max by (job) (kafka_server_raft_metrics_high_watermark
          offset 1m) unless on (job, instance) kafka_server_raft_metrics_current_state{state="observer"}
        for: 3m
        labels: {severity: warning, condition: voter_lagging}
        annotations:
          summary: >-
            The metadata log of voter {{ $labels.instance }} is over a minute behind.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasvoterlagging

      - alert: BarnabasCertificateExpiring
        expr: |
          barnabas_certificate_expiry_timestamp_seconds - time() < 30 * 86400 unless barnabas_certificate_expiry_timestamp_seconds
          - time() > barnabas_certificate_lifetime_seconds / 4
        for: 5m
        labels: {severity: warning, condition: certificate_expiring}
        annotations:
          summary: >-
            A certificate of listener {{ $labels.listener }} on {{ $labels.instance }} is near its expiry.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabascertificateexpiring

      - alert: BarnabasDiskSpaceLow
        expr: |
          (barnabas_log_dir_free_bytes + barnabas_log_dir_reclaimable_bytes) / barnabas_log_dir_size_bytes < 1 - 90 / 100
        for: 5m
        labels: {severity: warning, condition: disk_space_low}
        annotations:
          summary: >-
            {{ $labels.path }} on {{ $labels.instance }} has {{ $value | humanizePercentage }} free or reclaimable space.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasdiskspacelow

      - alert: BarnabasRemoteStorageFailing
        expr: |
          barnabas_remote_storage_failing_seconds > 60
        for: 1m
        labels: {severity: warning, condition: remote_storage_failing}
        annotations:
          summary: >-
            {{ $labels.instance }} cannot use tiered storage (component: {{ $labels.component }}).
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasremotestoragefailing

      - alert: BarnabasTieringFailing
        expr: |
          barnabas_tiering_failing_partitions{topic!=""} > 0 unless on (job, instance) barnabas_remote_storage_failing_seconds > 0
        for: 15m
        labels: {severity: warning, condition: tiering_failing}
        annotations:
          summary: >-
            {{ $labels.instance }} cannot copy or delete the segments of {{ $value }} partition(s) of {{ $labels.topic }}.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabastieringfailing

      - alert: BarnabasBackupOverdue
        expr: |
          barnabas_backup_overdue_partitions > 0
        for: 2m
        labels: {severity: warning, condition: backup_problem}
        annotations:
          summary: >-
            {{ $value }} partition(s) of {{ $labels.topic }} on {{ $labels.instance }} miss their backup target.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasbackupoverdue

      - alert: BarnabasBackupUnverified
        expr: |
          barnabas_backup_unverified_partitions > 0
        for: 5m
        labels: {severity: warning, condition: backup_problem}
        annotations:
          summary: >-
            The backup of {{ $value }} partition(s) of {{ $labels.topic }} is damaged, or {{ $labels.instance }} cannot check it.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasbackupunverified

      - alert: BarnabasBackupHasLostRecords
        expr: |
          barnabas_backup_loss_partitions > 0
        for: 2m
        labels: {severity: warning, condition: backup_problem}
        annotations:
          summary: >-
            {{ $value }} partition(s) of {{ $labels.topic }} on {{ $labels.instance }} have lost records that their backup still
            has.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasbackuphaslostrecords

      - alert: BarnabasHangingTransaction
        expr: |
          kafka_topic_partition_current_offset - kafka_cluster_partition_laststableoffsetlag <
          kafka_topic_partition_current_offset offset 20m and kafka_cluster_partition_laststableoffsetlag > 0 and
          kafka_cluster_partition_laststableoffsetlag offset 20m > 0 or barnabas_partition_hanging_transaction
        for: 1m
        labels: {severity: warning, condition: transaction_hanging}
        annotations:
          summary: >-
            A transaction has blocked {{ $labels.topic }}-{{ $labels.partition }} for 20 minutes.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabashangingtransaction

      - alert: BarnabasUncleanElection
        expr: |
          increase(kafka_controller_controllerstats_uncleanleaderelections_total[15m]) > 0
        labels: {severity: critical, condition: records_lost}
        annotations:
          summary: >-
            {{ $labels.instance }} elected a leader that may lack acknowledged records.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasuncleanelection

      - alert: BarnabasRecordsLost
        expr: |
          barnabas_unacknowledged_losses > 0
        labels: {severity: critical, condition: records_lost}
        annotations:
          summary: >-
            {{ $labels.instance }} reports lost records.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasrecordslost

      - alert: BarnabasSecondCluster
        expr: |
          barnabas_configuration_problem{problem="second_cluster"} > 0
        for: 15m
        labels: {severity: warning, condition: second_cluster}
        annotations:
          summary: >-
            {{ $labels.instance }} may lead a second cluster.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabassecondcluster

      - alert: BarnabasAddressShared
        expr: |
          barnabas_configuration_problem{problem="address_shared"} > 0
        for: 5m
        labels: {severity: warning, condition: address_shared}
        annotations:
          summary: >-
            {{ $labels.instance }} advertises the same address as another broker.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasaddressshared

      - alert: BarnabasRestartWouldFail
        expr: |
          barnabas_configuration_problem{problem="restart_would_fail"} > 0
        for: 5m
        labels: {severity: warning, condition: restart_would_fail}
        annotations:
          summary: >-
            {{ $labels.instance }} would fail after a restart.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasrestartwouldfail

      - alert: BarnabasCertificateNotLoaded
        expr: |
          barnabas_configuration_problem{problem="certificate_not_loaded"} > 0
        for: 15m
        labels: {severity: warning, condition: certificate_not_loaded}
        annotations:
          summary: >-
            {{ $labels.instance }} has refused its new TLS files.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabascertificatenotloaded

      - alert: BarnabasTwoVoters
        expr: |
          max by (job) (kafka_server_raft_metrics_number_of_voters) == 2 and count by (job)
          (kafka_server_raft_metrics_number_of_voters) > 2
        for: 15m
        labels: {severity: warning, condition: two_voters}
        annotations:
          summary: >-
            {{ $labels.job }} has only two voters, which tolerate no failure.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabastwovoters

      - alert: BarnabasWaitingForDiskSpace
        expr: |
          barnabas_log_dir_waiting_bytes > 0
        for: 5m
        labels: {severity: warning, condition: waiting_for_disk_space}
        annotations:
          summary: >-
            A move or a restore waits for space in {{ $labels.path }} on {{ $labels.instance }}.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabaswaitingfordiskspace

      - alert: BarnabasClockInDoubt
        expr: |
          barnabas_clock_in_doubt > 0
        for: 5m
        labels: {severity: warning, condition: clock_in_doubt}
        annotations:
          summary: >-
            The clock of {{ $labels.instance }} has jumped or disagrees with the other nodes.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasclockindoubt

      - alert: BarnabasClockUnconfirmed
        expr: |
          barnabas_clock_unconfirmed > 0
        for: 5m
        labels: {severity: warning, condition: clock_unconfirmed}
        annotations:
          summary: >-
            The time of {{ $labels.instance }} has leapt, and data will expire by it.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasclockunconfirmed

      - alert: BarnabasClientMemoryExhausted
        expr: |
          sum by (job, instance)
          (increase(barnabas_client_memory_refusals_total{pool=~"state.*|backlog|connections", use!="fetch_sessions"}[10m])) > 0
        for: 1m
        labels: {severity: warning, condition: shared_limit_exhausted}
        annotations:
          summary: >-
            {{ $labels.instance }} rejects or disconnects clients that use too much memory.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasclientmemoryexhausted

      - alert: BarnabasSharedLimitExhausted
        expr: |
          barnabas_continuous_client_failures{kind="exhausted limit"} > 0
        for: 5m
        labels: {severity: warning, condition: shared_limit_exhausted}
        annotations:
          summary: >-
            {{ $labels.instance }} keeps refusing clients because of a shared limit.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabassharedlimitexhausted

      - alert: BarnabasWritesFailing
        expr: |
          barnabas_continuous_client_failures{kind="failed write"} > 0
        for: 2m
        labels: {severity: warning, condition: writes_failing}
        annotations:
          summary: >-
            {{ $labels.instance }} cannot store the records of some producers.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabaswritesfailing

      - alert: BarnabasUnexplainedData
        expr: |
          barnabas_set_aside_unexplained_items > 0
        for: 5m
        labels: {severity: warning, condition: unexplained_data}
        annotations:
          summary: >-
            {{ $labels.instance }} has data in {{ $labels.path }} that the metadata cannot explain.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasunexplaineddata

      - alert: BarnabasEventLoopFull
        expr: |
          avg_over_time(barnabas_event_loop_full[5m]) > 0.5
        for: 10m
        labels: {severity: warning, condition: event_loop_full}
        annotations:
          summary: >-
            The event loop of {{ $labels.instance }} stays nearly full.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabaseventloopfull

      - alert: BarnabasDiskAtLimit
        expr: |
          avg_over_time(barnabas_log_dir_at_limit[5m]) > 0.5
        for: 10m
        labels: {severity: warning, condition: disk_at_limit}
        annotations:
          summary: >-
            The disk of {{ $labels.path }} on {{ $labels.instance }} is at its limit.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasdiskatlimit

      - alert: BarnabasFileDescriptorsLow
        expr: |
          process_open_fds / process_max_fds > 60 / 100 and barnabas_ready
        for: 10m
        labels: {severity: warning, condition: file_descriptors_low}
        annotations:
          summary: >-
            {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasfiledescriptorslow

      - alert: BarnabasTopicMemoryLow
        expr: |
          barnabas_topic_memory_bytes / (barnabas_topic_memory_limit_bytes > 0) > 80 / 100
        for: 10m
        labels: {severity: warning, condition: topic_memory_low}
        annotations:
          summary: >-
            {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory for topics.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabastopicmemorylow

      - alert: BarnabasRemoteReadsFailing
        expr: |
          increase(kafka_server_brokertopicmetrics_remotefetcherrors_total{topic=""}[10m]) > 0 unless on (job, instance)
          max_over_time(barnabas_remote_storage_failing_seconds[15m]) > 0
        for: 10m
        labels: {severity: warning, condition: remote_reads_failing}
        annotations:
          summary: >-
            {{ $labels.instance }} cannot read some remote segments.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasremotereadsfailing

      - alert: BarnabasDeadLettersDropped
        expr: |
          increase(barnabas_share_dead_letters_dropped_total[10m]) > 0
        for: 1m
        labels: {severity: warning, condition: dead_letters_dropped}
        annotations:
          summary: >-
            {{ $labels.instance }} archives a share group's records without writing their dead letters.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasdeadlettersdropped

      - alert: BarnabasAuditLinesLost
        expr: |
          increase(barnabas_audit_lost_lines_total[10m]) > 0
        labels: {severity: warning, condition: audit_lines_lost}
        annotations:
          summary: >-
            The log of {{ $labels.instance }} lacks audit lines.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasauditlineslost

      - alert: BarnabasScrubStalled
        expr: |
          barnabas_scrub_running == 1 and changes(barnabas_scrub_checked_bytes[60m]) == 0
        for: 15m
        labels: {severity: warning, condition: scrub_stalled}
        annotations:
          summary: >-
            The scrubber of {{ $labels.path }} on {{ $labels.instance }} makes no progress.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasscrubstalled

      - alert: BarnabasCompactionWaiting
        expr: |
          barnabas_compaction_waiting_partitions > 0
        for: 25m
        labels: {severity: warning, condition: compaction_waiting}
        annotations:
          summary: >-
            {{ $labels.instance }} keeps expired tombstones in {{ $value }} partition(s) for a replica that is behind.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabascompactionwaiting

      - alert: BarnabasCompactionStalled
        expr: |
          barnabas_compaction_stalled_partitions > 0
        for: 5m
        labels: {severity: warning, condition: compaction_stalled}
        annotations:
          summary: >-
            {{ $labels.instance }} does not compact {{ $value }} partition(s) in {{ $labels.path }}.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabascompactionstalled

      - alert: BarnabasMirrorSilent
        expr: |
          max by (job) (barnabas_mirror_topics{state="silent"}) > 0
        for: 1m
        labels: {severity: warning, condition: mirror_silent}
        annotations:
          summary: >-
            No mirror reports on {{ $value }} mirror topic(s).
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasmirrorsilent

      - alert: BarnabasMirrorStopped
        expr: |
          max by (job) (barnabas_mirror_topics{state="stopped"}) > 0
        for: 1m
        labels: {severity: warning, condition: mirror_stopped}
        annotations:
          summary: >-
            The mirror has stopped partitions of {{ $value }} topic(s).
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasmirrorstopped

      - alert: BarnabasMirrorRetrying
        expr: |
          max by (job) (barnabas_mirror_topics{state="retrying"}) > 0
        for: 2m
        labels: {severity: warning, condition: mirror_retrying}
        annotations:
          summary: >-
            The mirror of {{ $value }} topic(s) keeps failing.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasmirrorretrying

      - alert: BarnabasMirrorIncomplete
        expr: |
          max by (job) (barnabas_mirror_topics{state="incomplete"}) > 0
        for: 1m
        labels: {severity: warning, condition: mirror_incomplete}
        annotations:
          summary: >-
            {{ $value }} mirror topic(s) lack something that their source has.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasmirrorincomplete

      - alert: BarnabasMirrorBehind
        expr: |
          max by (job) (barnabas_mirror_topics{state="behind"}) > 0
        for: 5m
        labels: {severity: warning, condition: mirror_behind}
        annotations:
          summary: >-
            {{ $value }} mirror topic(s) are more than 5 minutes behind their source.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasmirrorbehind

      - alert: BarnabasSelfHealingBlocked
        expr: |
          barnabas_self_healing_goals{state="blocked"} > 0
        for: 10m
        labels: {severity: info, condition: self_healing}
        annotations:
          summary: >-
            Self-healing cannot continue ({{ $labels.trigger }}).
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasselfhealingblocked

      - alert: BarnabasRebuildProposed
        expr: |
          barnabas_self_healing_goals{trigger="rebuild", state="proposed"} > 0
        for: 1m
        labels: {severity: info, condition: self_healing}
        annotations:
          summary: >-
            The rebuild of lost replicas waits for an operator.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasrebuildproposed

      - alert: BarnabasGroupStalled
        expr: |
          count by (job, consumergroup, topic) (kafka_consumergroup_lag > 0 and kafka_consumergroup_lag offset 10m > 0 and
          changes(kafka_consumergroup_current_offset[10m]) == 0 and delta(kafka_consumergroup_lag[10m]) > 0) or sum by (job,
          consumergroup, topic) (barnabas_consumergroup_stalled_partitions)
        for: 5m
        labels: {severity: info, condition: group_behind}
        annotations:
          summary: >-
            Group {{ $labels.consumergroup }} has stopped consuming {{ $labels.topic }}.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasgroupstalled

      - alert: BarnabasShareGroupDiscards
        expr: |
          sum by (job, group) ((barnabas_share_group_records_total{event="discarded"} unless
          barnabas_share_group_records_total{event="discarded"} offset 5m) and on (job, instance) barnabas_ready offset 5m or
          increase(barnabas_share_group_records_total{event="discarded"}[5m])) >= 3
        for: 1m
        labels: {severity: info, condition: group_behind}
        annotations:
          summary: >-
            Share group {{ $labels.group }} discards records at its delivery limit.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabassharegroupdiscards

      - alert: BarnabasShareGroupRejects
        expr: |
          sum by (job, group) (increase(barnabas_share_group_records_total{event="rejected"}[5m])) >= 10 and sum by (job, group)
          (increase(barnabas_share_group_records_total{event="rejected"}[5m])) >= sum by (job, group)
          (increase(barnabas_share_group_records_total{event="accepted"}[5m]))
        for: 5m
        labels: {severity: info, condition: group_behind}
        annotations:
          summary: >-
            Share group {{ $labels.group }} rejects most of its records.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabassharegrouprejects

      - alert: BarnabasShareLocksExpire
        expr: |
          sum by (job, group) (increase(barnabas_share_group_records_total{event="expired"}[5m])) >= 3 and sum by (job, group)
          (increase(barnabas_share_group_records_total{event="expired"}[5m])) * 10 >= sum by (job, group)
          (increase(barnabas_share_group_records_total{event="delivered"}[5m]))
        for: 10m
        labels: {severity: info, condition: group_behind}
        annotations:
          summary: >-
            The workers of share group {{ $labels.group }} are slower than their locks.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabassharelocksexpire

      - alert: BarnabasAuthenticationFailures
        expr: |
          rate(kafka_server_socket_server_metrics_failed_authentication_total[5m]) > 0.5
        for: 10m
        labels: {severity: info, condition: logins_failing}
        annotations:
          summary: >-
            Clients keep failing to authenticate on listener {{ $labels.listener }} of {{ $labels.instance }}.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasauthenticationfailures

      - alert: BarnabasLeadersNotPreferred
        expr: |
          kafka_controller_kafkacontroller_preferredreplicaimbalancecount > 0
        for: 20m
        labels: {severity: info, condition: leader_not_preferred}
        annotations:
          summary: >-
            {{ $value }} partition(s) of {{ $labels.job }} lack their preferred leader.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasleadersnotpreferred

      - alert: BarnabasReassignmentRunning
        expr: |
          kafka_server_replicamanager_reassigningpartitions > 0
        for: 20m
        labels: {severity: info, condition: reassignment_running}
        annotations:
          summary: >-
            {{ $labels.instance }} leads {{ $value }} partition(s) that are moving.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasreassignmentrunning

      - alert: BarnabasDamageFound
        expr: |
          increase(barnabas_damage_found_total[60m]) > 0 or increase(barnabas_damage_rebuilt_files_total[60m]) > 0
        labels: {severity: info, condition: damage_found}
        annotations:
          summary: >-
            {{ $labels.instance }} has found damaged data on its disk.
          runbook: /usr/share/doc/barnabasd/alerts.md#barnabasdamagefound
