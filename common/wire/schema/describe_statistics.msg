# A private API: the receiving broker's statistics, and the partitions and groups that changed since
# the caller's cursor. Counters are cumulative. broker/api/statistics has the handler.
#
# Sections, as bits: 1 broker, 2 partitions, 4 groups, 8 clients, 16 deliveries, 32 mirrors.
# A pass is a series of calls that ends with has_more = false. It reports, once each, all objects that
# changed before it began. An object that it omits still has its last reported values.
request describe_statistics_request versions 0 flexible 0- key 20001
  sections int32 0-
  cursor bytes 0-  # Opaque: the last cursor that this broker returned, or empty.
  max_entries int32 0-  # Partitions, groups, offsets and deliveries in one response. 0 selects the broker's limit.
  clients_since_ms int64 0-  # The last clients.uptime_ms of this incarnation, or 0 for all clients.
  # For section 512, which lists the topics and groups of the last eight days. Without ids, it lists the topics
  # that were written in the last day, and the groups that have stalls.
  past past 0- null 0- tag 11270 0- default null
    series int32 0-  # One bit for each enum activity_series that the records should have.
    topic_ids []uuid 0-  # At most ACTIVITY_NAMES_MAX of each.
    group_ids []string 0-
    first_slot int32 0-  # next_slot of the previous page, or 0.
  # If positive, the response also has the fields that are marked "Recent", as far back as this and the broker's memory
  # reach. Their `samples` are encoded as in common/wire/value_samples.h, and their times are values of uptime_ms.
  recent_ms int32 0- tag 12720 0-
  # Unless it is empty, limits section 2 to this topic. Release 0.13.0 ignores it. The cursor still passes the
  # changes of other topics, so start with an empty cursor after changing this field.
  only_topic string 0- tag 12800 0-
response describe_statistics_response versions 0 flexible 0- key 20001
  struct client_counters  # The bytes are those of whole requests and responses.
    requests int64 0-
    bytes_in int64 0-
    bytes_out int64 0-
    records_in int64 0-
    records_out int64 0-
    errors int64 0-  # Responses with at least one error code.
    throttle_ms int64 0-
    connections_opened int64 0-
  struct histogram  # Cumulative. Subtract an earlier state to get recent percentiles.
    count int64 0-
    sum_us int64 0-
    buckets []int64 0-  # One more than bucket_bounds_us, but trailing zeroes are omitted.
  throttle_time_ms int32 0-
  error_code int16 0-
  error_message string 0- null 0- default null
  cursor bytes 0-
  has_more bool 0-
  # The sections that this response starts to list in full. When the pass ends, the objects that it
  # has not listed are gone from this broker, or may no longer be described.
  reset_sections int32 0-
  denied_sections int32 0-
  incarnation int64 0-  # Differs after a restart, when all counters start at zero.
  now_ms int64 0-  # Unix time on the broker.
  uptime_ms int64 0-  # Monotonic. Use it for rates; now_ms - uptime_ms is the start time.
  # Each of these changes when this broker's answer to the named requests may have changed.
  topics_version int64 0-  # Metadata, ListPartitionReassignments
  brokers_version int64 0-  # DescribeCluster, and the brokers in Metadata
  configs_version int64 0-  # DescribeConfigs
  security_version int64 0-  # DescribeAcls, DescribeClientQuotas, DescribeUserScramCredentials
  has_recent bool 0- tag 12720 0-  # The request has recent_ms, and the broker knows it. Release 0.13.0 does not.

  # Section 1. Null unless it is requested and the caller has DESCRIBE on the cluster.
  broker broker 0- null 0- default null
    version string 0-  # With the build's commit, if that is known.
    # Changed in the configuration file as of the last reload. Null without DESCRIBE_CONFIGS.
    restart_settings []string 0- null 0-
    # The unused fields are always 0. They have no tags, so removing them needs a new version.
    unused_1 int64 0-
    unused_2 int64 0-
    unused_3 int64 0-
    unused_4 int64 0-
    unused_5 int64 0-
    unused_6 int64 0-
    unused_7 int64 0-
    bucket_bounds_us []int32 0-  # Inclusive upper bounds.
    produce_latency histogram 0-  # Includes the wait for the sync and for the followers.
    request_latency histogram 0-  # Requests that wait for nothing, such as Metadata and Heartbeat.
    loop_latency histogram 0-  # How late a 100 ms timer ran.
    unused_8 int64 0-
    log_dirs []log_dir 0-
      path string 0-
      error_code int16 0-  # KAFKA_STORAGE_ERROR if the directory is offline.
      total_bytes int64 0-  # -1 if unknown.
      usable_bytes int64 0-
      is_full bool 0-  # Writes are rejected or wait for space.
      is_cordoned bool 0-
      sync_latency histogram 0-
      pending_io_ms int64 0-  # The age of the oldest unfinished write or sync, or 0.
      damage_events int64 0-  # Damaged ranges found, repaired or skipped. See DescribeLogDirs.
      is_hung bool 0- tag 0 0-  # Writes have not completed for log.dir.hang.timeout.ms.
      # Tags 10210 and 10460 are retired.
      numbers bytes 0- tag 10470 0-  # Like the broker's, without the label `path`. Empty if the directory is offline.
    remote_storage remote_storage 0- null 0- tag 0 0- default null  # Null without tiered storage.
      # The uptime_ms since which the object store, or __remote_log_metadata, has failed, or -1.
      failing_since_ms int64 0-
      error_message string 0- null 0-  # The cause of that failure.
      # A new replica on this broker copies only local_only_bytes, and not the leader's local log.
      skips_tiered_segments bool 0-
      # The cluster whose ownership marker stops this broker's writes and deletions, or null.
      foreign_owner string 0- null 0- tag 0 0- default null
      # Why this broker cannot write the cluster's description, if it is the writer.
      description_error string 0- null 0- tag 1 0- default null
    # The loop's pauses of 100 ms or more that ended in the last 30 s, oldest first.
    pauses []pause 0- tag 1 0-
      ended_ms int64 0-  # A value of uptime_ms.
      length_ms int64 0-
    reports_pauses bool 0- tag 2 0-  # If false, the list may lack pauses.
    # Up to 8 brokers and controllers whose wall clocks are in doubt, as far as this broker knows.
    doubted_clocks []int32 0- tag 3 0-
    # The node has recently refused a controller, or a node's request, because their metadata logs have diverged.
    sees_diverged_metadata bool 0- tag 4 0-
    conditions []condition 0- tag 10320 0-  # Those of common/wire/node_conditions.h that hold.
      key string 0-
      detail string 0-  # Fit to show.
      last_age_ms int64 0-  # The time since the node last observed the cause.
      expires_ms int64 0-  # The Unix time at which a certificate expires, or 0.
      # For event_loop_full: the large parts of the loop's busy time in the last 5 s, the largest first. Topics
      # divide the same time as the other kinds do. Those that the caller may not DESCRIBE are omitted.
      shares []loop_share 0- tag 0 0-
        kind int8 0-  # enum loop_share_kind. Ignore a share of an unknown kind.
        percent int8 0-
        name string 0-  # The topic or the client id.
        # The rest describes clients, and is otherwise empty. The names are those of the heaviest one.
        user string 0-
        host string 0-
        client_count int32 0-  # Of different pairs of a host and a client id.
        is_node bool 0-
        api_key int16 0-
        per_second int64 0-  # Batches for Produce, and otherwise requests.
        mean_bytes int64 0-  # Of requests and responses, for each of those.
    # The failures of clients in the last ten minutes. An unknown string is empty.
    client_failures []client_failure 0- tag 10330 0-
      kind int8 0-  # enum client_failure_kind
      state int8 0-  # enum client_failure_state
      user string 0-
      host string 0-
      client_id string 0-
      object string 0-  # Empty for a topic, group or transactional id that the caller may not DESCRIBE.
      error string 0-  # Kafka's name of the error, or the setting of a limit or quota.
      detail string 0-
      is_shared bool 0-  # The strings describe only the latest of several different failures.
      count int64 0-
      first_age_ms int64 0-
      last_age_ms int64 0-
    reports_client_failures bool 0- tag 10331 0-  # Always true.
    # The losses of records that no operator has acknowledged on this broker, or null. DescribeHistory lists them.
    losses losses 0- null 0- tag 10340 0- default null
      count int64 0-  # Of events. Several brokers can report the same unclean election.
      time_ms int64 0-  # The Unix time of the newest one, or 0 if its event is gone.
      text string 0-  # Describes the newest one, with a topic if the caller may DESCRIBE it.
    history_sequence int64 0- tag 10341 0-  # last_sequence of DescribeHistory, or 0 without a history.
    voter_ids []int32 0- tag 10350 0-  # The voters that this node knows, also without a quorum.
    numbers bytes 0- tag 10470 0-  # The rows that broker/metrics/metric_table.h marks, as lines of the Prometheus text format.
    # The topics that this broker has received acks=1 writes for in the last hour, and whose minimum ISR equals
    # their replicas, of which they have several. Only those that the caller may DESCRIBE.
    acks_one_topics []string 0- tag 11220 0-
    # As a leader, this broker answers acks=1 after the commit, except in a topic with acks.one.early.response.
    commits_acks_one bool 0- tag 11221 0-
    # Recent: the counters about ten seconds ago, or at the start.
    baseline baseline 0- null 0- tag 12720 0- default null
      uptime_ms int64 0-
      bytes_in int64 0-
      bytes_out int64 0-  # Without the console's own fetches.
      replication_bytes_in int64 0-
      replication_bytes_out int64 0-
      produce_latency histogram 0-
      request_latency histogram 0-
      loop_latency histogram 0-
      sync_latency histogram 0-  # Of all log directories.
    earlier_syncs []sync_reading 0- tag 12721 0-  # Recent: one for each second since then, oldest first.
      uptime_ms int64 0-
      log_dirs []dir_syncs 0-
        count int64 0-  # These two are those of sync_latency.
        sum_us int64 0-
        pending_io_ms int64 0-
    # In the first minute: the node neither crashed nor started in the five minutes before this start.
    has_started_calmly bool 0- tag 12722 0-

  # Section 2: this broker's replicas of the topics that the caller may DESCRIBE. A topic may appear
  # several times. Removed replicas are not reported; topics_version changes instead.
  topics []topic 0-
    name string 0-
    topic_id uuid 0-
    partitions []partition 0-
      partition int32 0-
      error_code int16 0-  # Not 0 while the log is opening or offline; the offsets are then -1.
      is_leader bool 0-
      leader_epoch int32 0-
      log_start_offset int64 0-
      high_watermark int64 0-
      last_stable_offset int64 0-  # -1 if unknown.
      log_end_offset int64 0-
      # Without DESCRIBE on the cluster, the next three are -1, -1 and false.
      size_bytes int64 0-
      log_dir int16 0-  # An index into broker.log_dirs.
      has_damage bool 0-  # DescribeLogDirs lists a damaged range or a conflict for this replica.
      # Client traffic at this replica since it was created or the broker started.
      bytes_in int64 0-
      records_in int64 0-
      bytes_out int64 0-
      records_out int64 0-  # Counts offsets, so it includes markers and the gaps of compaction.
      followers []follower 0-  # Empty unless is_leader.
        broker_id int32 0-
        is_in_sync bool 0-
        log_end_offset int64 0-  # -1 until the follower has fetched in this leader epoch.
        lag int64 0-  # In offsets. If log_end_offset is -1, those appended in this leader epoch.
        # The uptime_ms since which the follower has lagged, or -1. The time lag is the latest
        # uptime_ms minus this, so it keeps growing while the partition is not reported again.
        behind_since_ms int64 0-
        # Recent: bit N is set if the follower was in the ISR, and a second or more behind, N seconds ago.
        slow_seconds int16 0- tag 12720 0-
        slow_lag_ms int32 0- tag 12721 0-  # Recent: its largest time lag since it was last free of that.
      # Recent, since this broker became the leader. The bytes are kept for only 20 seconds.
      watermark_samples bytes 0- tag 12720 0-
      bytes_in_samples bytes 0- tag 12721 0-
      bytes_out_samples bytes 0- tag 12722 0-
      # Null unless is_leader, and the topic has remote.storage.enable. Values are -1 until the
      # broker has read the remote log metadata. Sizes are also -1 without DESCRIBE on the cluster.
      remote_log remote_log 0- null 0- tag 0 0- default null
        local_log_start_offset int64 0-
        remote_end_offset int64 0-  # The offset after the last one in remote storage.
        remote_bytes int64 0-
        local_only_bytes int64 0-  # Of the local segments that are not copied, with the active one.
        copy_lag_bytes int64 0-  # The same without the active segment.
        # The uptime_ms since which copies or deletions of this partition have failed, or -1.
        failing_since_ms int64 0-
        error_message string 0- null 0-  # The cause. Null without DESCRIBE on the cluster.
      # Null unless is_leader, and the topic is tiered or has remote.backup.target.ms.
      backup backup 0- null 0- tag 1 0- default null
        target_ms int64 0-  # -1 without a target.
        end_offset int64 0-  # A restore reaches this offset. -1 until this leader has confirmed one.
        is_exposed bool 0-  # A restore would lack acknowledged records.
        # If so, the oldest of them arrived at or after this uptime_ms, which may be negative. The
        # exposure is the latest uptime_ms minus this.
        exposed_since_ms int64 0-
        error_message string 0- null 0-  # Why the backup fails. Null without DESCRIBE on the cluster.
        check_state int8 0- tag 0 0- default 1  # enum backup_check_state
        checked_ms int64 0- tag 1 0- default -1  # The uptime_ms at the start of the last complete check.
        check_message string 0- null 0- tag 2 0- default null  # What is wrong. Null without DESCRIBE on the cluster.
        purge_before_ms int64 0- tag 3 0-  # The damage affects only the points before this Unix time, unless it is 0.
        unknown_objects int32 0- tag 4 0-  # In the folder of the segments.
        # The newest point that is kept because the log has lost its records: its Unix time or 0, and its offsets.
        loss_point_ms int64 0- tag 5 0-
        loss_start_offset int64 0- tag 6 0-
        loss_end_offset int64 0- tag 7 0-
        is_history_at_risk bool 0- tag 8 0-  # A broker of Apache Kafka is registered.

  # Section 4: the groups of the __consumer_offsets partitions that this broker has loaded. The
  # section is reset when that list changes, so a group that moves is not reported as deleted.
  loaded_offsets_partitions []int32 0-  # Complete in the response that ends the pass.
  # Those of them for which the followers have confirmed this coordinator. Null except in the first response of
  # a pass. Release 0.13.0 always sends null.
  confirmed_offsets_partitions []int32 0- null 0- tag 11220 0- default null
  groups []group 0-
    group_id string 0-
    # GROUP_ID_NOT_FOUND: deleted. GROUP_AUTHORIZATION_FAILED: the caller may only list the group, by
    # DESCRIBE on the cluster, and gets no member count, membership version or offsets.
    error_code int16 0-
    offsets_partition int32 0-
    group_type string 0-  # These three are as in ListGroups.
    protocol_type string 0-
    state string 0-
    member_count int32 0-
    membership_version int64 0-  # Changes with DescribeGroups and ConsumerGroupDescribe.
    has_all_offsets bool 0-  # Otherwise the offsets that are not listed are unchanged.
    topics []group_topic 0-  # Sorted by name; only those that the caller may DESCRIBE.
      name string 0-
      offsets []offset 0-  # Sorted by partition.
        partition int32 0-
        committed_offset int64 0-
        commit_time_ms int64 0-  # Unix time.
        commit_interval_ms int32 0-  # Since the partition's commit before that one, or -1.
        # For how long before that commit the offset had this value.
        unchanged_ms int32 0- tag 0 0-
        is_mirrored bool 0- tag 1 0-  # A mirror has committed it, and the topic is still a mirror topic.
        samples bytes 0- tag 12720 0-  # Recent: the commits that changed the offset.
    # Null if it is unchanged. An age is -1 if the event is unknown.
    activity activity 0- null 0- tag 10830 0- default null
      rebalance_count int64 0-  # Since this broker loaded the group.
      empty_age_ms int64 0-  # Since the last member left.
      wait_age_ms int64 0-  # The longest wait for a member that holds up the rebalance.
      awaited_members []string 0-  # Their ids, up to AWAITED_MEMBERS_MAX.
      triggers []trigger 0-  # Oldest first. Long strings are truncated.
        kind int8 0-  # See common/wire/rebalance_trigger.h.
        age_ms int64 0-
        member_id string 0-
        client_id string 0-
        host string 0-
        reason string 0-  # The client's own (KIP-800).
        join_age_ms int64 0-  # These three are for departures.
        return_age_ms int64 0-  # Since a join with the same member id, or on the same connection.
        rebalance_timeout_ms int32 0-
      refusal_age_ms int64 0-  # Since the log refused a write, unless one of its kind has succeeded.
      refused_commit bool 0-  # Otherwise the write was of the membership.
      refused_error int16 0-
      refused_bytes int64 0-
      # In a streams group: since a member last reported other changelog offsets for its active tasks.
      restore_age_ms int64 0- tag 0 0- default -1
      load_age_ms int64 0- tag 1 0- default -1  # Since this coordinator loaded the group's partition.

  # Section 8. Null unless it is requested and the caller has DESCRIBE on the cluster. It comes from
  # two bounded tables, so it is not paged and ignores the cursor. An entry replaces any earlier one
  # with the same slot, and its counters start at zero at created_ms. Times are values of uptime_ms.
  clients client_section 0- null 0- default null
    uptime_ms int64 0-  # When the section was filled.
    total client_counters 0-  # All traffic, including that of clients without an entry.
    # Recent: the time of the fields earlier_*, a few seconds ago, and the total at that time.
    earlier_ms int64 0- tag 12720 0-
    earlier_total client_counters 0- null 0- tag 12721 0- default null
    clients []client 0-  # Those that changed at or after clients_since_ms.
      slot int32 0-
      entry_id int64 0-  # Unique in this incarnation.
      created_ms int64 0-
      active_ms int64 0-
      user string 0-
      host string 0-
      client_id string 0- null 0-  # Null: the clients of this user and host that have no entry.
      is_truncated bool 0-  # The user or the client id is incomplete.
      is_node bool 0-  # Another broker or controller, as proven by CLUSTER_ACTION.
      software_name string 0-  # As the client has stated in ApiVersions, or empty.
      software_version string 0-
      connections int32 0-
      counters client_counters 0-
      last_error int16 0-  # 0 if there was none.
      last_error_api_key int16 0-
      last_error_ms int64 0-
      # What the client has measured itself (KIP-714), by enum client_reported. Negative if unknown.
      reported []float64 0- tag 0 0-
      reported_ms int64 0- tag 1 0-
      report_expires_ms int64 0- tag 2 0-
      user_groups string 0- tag 3 0-  # From the latest OAuth token, as in "billing, sre". May be abbreviated.
      earlier_counters client_counters 0- null 0- tag 12720 0- default null
    partitions []client_partition 0-  # Likewise; only of topics that the caller may DESCRIBE.
      slot int32 0-
      entry_id int64 0-
      created_ms int64 0-
      active_ms int64 0-
      client_slot int32 0-
      client_entry_id int64 0-
      topic string 0-
      partition int32 0-
      bytes_in int64 0-  # Of record batches.
      bytes_out int64 0-
      records_in int64 0-
      records_out int64 0-
      next_offset int64 0- tag 0 0-  # The offset after those that the latest Fetch returned, or 0.
      # The latest Fetch that asked for records which the client had already received, or null.
      jump fetch_jump 0- null 0- tag 1 0- default null
        to_offset int64 0-
        first_ms int64 0-  # Of the first of several such requests in close succession.
        last_ms int64 0-
        is_new_connection bool 0-  # The Fetch before it came on another connection.
      earlier_bytes_in int64 0- tag 12720 0-
      earlier_bytes_out int64 0- tag 12721 0-
      earlier_records_in int64 0- tag 12722 0-
      earlier_records_out int64 0- tag 12723 0-

  # Section 16: what became of the records that this broker has delivered to share groups, if the caller may
  # DESCRIBE the group and the topic. An entry replaces any earlier one with the same slot. It is kept for an
  # hour after the last member or the leadership has left, and its removal is not reported. A node that lacks the
  # section never sets its bit in reset_sections.
  deliveries []delivery 0- tag 10910 0-
    slot int32 0-
    group_id string 0-
    topic string 0-
    topic_id uuid 0-
    partition int32 0-
    events []delivery_count 0-  # By enum delivery_event (common/wire/delivery_events.h), in records.
      total int64 0-
      recent int64 0-
      last_age_ms int64 0-  # -1 if the total is 0.
    recent_age_ms int64 0-  # The time since the recent counts began. They change only with an event.
    discarded_offset int64 0-  # The last one, or -1.
    delivery_count_limit int32 0-  # These three are the group's settings at the last event.
    lock_duration_ms int32 0-
    has_dead_letters bool 0-
    acquired_count int64 0-  # The records that members hold now.
    oldest_offset int64 0-  # The oldest record that was delivered and is not finished, or -1.
    oldest_age_ms int64 0-  # Since this leader first delivered it, or -1.
    oldest_delivery_count int16 0-
    oldest_lock int8 0-  # enum delivery_lock

  # Section 32: the mirror topics that the caller may DESCRIBE. It is not paged. It is null unless this broker
  # coordinates the group barnabas-mirror, or __consumer_offsets does not exist, and unless has_more is false.
  mirrors mirror_section 0- null 0- tag 10950 0- default null
    omitted_count int32 0-  # Beyond the limit of a response, which prefers topics with a problem.
    topics []mirror_topic 0-  # Sorted by name.
      name string 0-
      topic_id uuid 0-
      source string 0-  # The value of mirror.source.
      status int8 0-  # enum mirror_status (common/wire/mirror_status.h): the worst of its partitions.
      status_partitions int32 0-  # Those that have this status.
      unknown_partitions int32 0-  # Those whose lag is unknown. The next two fields are then lower bounds.
      lag_records int64 0-  # The sum, in offsets.
      lag_ms int64 0-  # The maximum. It grows while reports are overdue.
      report_age_ms int64 0-  # The longest time for which a partition has had no report.
      first_copy_records int64 0-  # The offsets that the first copy has yet to copy.
      text string 0-  # Of the most severe report that has one, or empty. The mirror has written it.
      text_partition int32 0-

  # Section 256: the node's metrics, in the Prometheus text format. Empty unless only this section is requested.
  metrics bytes 0- tag 10351 0-

  # Section 512: what this broker has seen as a leader and a coordinator (activity.msg). Null unless only this section
  # is requested, and the broker records. It has the objects that the caller may DESCRIBE; a group also needs that on
  # all of its topics. Writers need DESCRIBE on the cluster.
  past past 0- null 0- tag 11270 0- default null
    coverage bytes 0-  # An activity_coverage.
    records bytes 0-  # A sequence of activity_record.
    hidden_groups []string 0-  # The requested groups that have a record, but a topic that the caller may not DESCRIBE.
    next_slot int32 0-  # 0 in the last page.
