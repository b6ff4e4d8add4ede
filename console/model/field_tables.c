/* One row for each field of a snapshot: tag, member, kind and initial value (see fields.h).
 * A sample time must follow the rows that name its broker or partition, and groups the topics. */
#include "console/model/broker_status.h"
#include "console/model/clients.h"
#include "console/model/damage.h"
#include "console/model/fields.h"
#include "console/model/group_obstacle.h"
#include "console/model/group_progress.h"
#include "console/model/security.h"
#include "console/model/topology.h"
#include "console/model/transactions.h"

/* clang-format off */
#define SIZE(member) sizeof(((OWNER *)NULL)->member)
#define AT(member) .offset = offsetof(OWNER, member), SIZE(member), 1
#define ARRAY(member) \
    .offset = offsetof(OWNER, member), SIZE(member[0]), SIZE(member) / SIZE(member[0])
#define LIST(member, count) AT(member), FIELD_LIST, .count_offset = offsetof(OWNER, count)
#define PUBLIC .redaction = REDACT_NOTHING
#define TOPIC .redaction = REDACT_TOPIC
#define HASHED(word) .redaction = REDACT_NAME, .prefix = word
#define TABLE(...) \
    {sizeof(OWNER), &(OWNER){0}, .rows = (const struct field[]){__VA_ARGS__ {.kind = FIELD_END}}}
/* For a struct that has no pointers and is not recorded. */
#define OPAQUE(type) {sizeof(type), &(type){0}, .rows = &(const struct field){.kind = FIELD_END}}

static struct field_table counter_fields = OPAQUE(struct broker_counters);
static struct field_table history_fields = OPAQUE(struct commit_history);
static struct field_table impact_fields = OPAQUE(struct model_impact);

#define OWNER struct model_dir_replica
static struct field_table dir_replica_fields = TABLE(
    {0, AT(topic), FIELD_NAME, TOPIC},
    {0, AT(partition), FIELD_NUMBER},
    {0, AT(is_future), FIELD_FLAG},
    {0, AT(size_bytes), FIELD_NUMBER},
    {0, AT(offset_lag), FIELD_NUMBER},
);
#undef OWNER

#define OWNER struct damaged_range
struct field_table damaged_range_fields = TABLE(
    {1, AT(topic), FIELD_NAME, TOPIC},
    {2, AT(partition), FIELD_NUMBER},
    {3, AT(broker), FIELD_NUMBER},
    {4, AT(state), FIELD_BOUNDED, .max = DAMAGE_STATES - 1},
    {5, AT(first_offset), FIELD_BOUNDED, .max = INT64_MAX},
    {6, AT(next_offset), FIELD_NUMBER},
    {7, AT(segment_offset), FIELD_NUMBER},
    {8, AT(size_bytes), FIELD_NUMBER},
    {9, AT(found_ms), FIELD_TIME_OR_SENTINEL},
);
#undef OWNER

#define OWNER struct log_conflicts
struct field_table conflict_fields = TABLE(
    {1, AT(count), FIELD_BOUNDED, .max = INT32_MAX},
    {2, AT(topic), FIELD_NAME, TOPIC},
    {3, AT(partition), FIELD_NUMBER},
    {4, AT(first_offset), FIELD_BOUNDED, .max = INT64_MAX},
    {5, AT(next_offset), FIELD_NUMBER},
);
#undef OWNER

#define OWNER struct dir_integrity
struct field_table integrity_fields = TABLE(
    {1, LIST(ranges, range_count), .of = &damaged_range_fields},
    {2, AT(unlisted_count), FIELD_NUMBER, MODEL_UNKNOWN},
    {3, AT(found_count), FIELD_NUMBER, MODEL_UNKNOWN},
    {4, AT(repaired_count), FIELD_NUMBER, MODEL_UNKNOWN},
    {5, AT(skipped_count), FIELD_NUMBER, MODEL_UNKNOWN},
    {6, AT(repaired_bytes), FIELD_NUMBER, MODEL_UNKNOWN},
    {7, AT(rebuilt_files), FIELD_NUMBER, MODEL_UNKNOWN},
    {8, AT(scrub_enabled), FIELD_FLAG},
    {9, AT(scrub_checked_bytes), FIELD_NUMBER, MODEL_UNKNOWN},
    {10, AT(scrub_total_bytes), FIELD_NUMBER, MODEL_UNKNOWN},
    {11, AT(scrub_completed_ms), FIELD_TIME_OR_SENTINEL},
    {12, AT(conflicts), FIELD_STRUCT, .of = &conflict_fields},
);
#undef OWNER

#define OWNER struct model_dir
static struct field_table dir_fields = TABLE(
    {1, AT(path), FIELD_NAME, HASHED("dir")},
    {2, AT(error), FIELD_TEXT, PUBLIC},
    {3, AT(size_bytes), FIELD_NUMBER},
    {4, AT(total_bytes), FIELD_NUMBER},
    {5, AT(usable_bytes), FIELD_NUMBER},
    {6, AT(replicas), FIELD_NUMBER},
    {7, AT(future), FIELD_NUMBER},
    {8, AT(cordoned), FIELD_FLAG},
    {9, AT(integrity), FIELD_OPTIONAL, .of = &integrity_fields},
    {0, LIST(contents, content_count), .of = &dir_replica_fields},
);
#undef OWNER

#define OWNER struct slowness
static struct field_table slowness_fields = TABLE(
    {1, AT(is_reported), FIELD_FLAG},
    {2, AT(worst_ms), FIELD_BOUNDED, .max = INT32_MAX},
    {0, AT(worst_at_ms), FIELD_TIME},
    {0, AT(level_ms), FIELD_NUMBER},
    {0, AT(measured_ms), FIELD_TIME},
);
#undef OWNER

#define OWNER struct tiering_failure
static struct field_table failure_fields = TABLE(
    {1, AT(since_ms), FIELD_TIME},
    {2, AT(message), FIELD_TEXT},
);
#undef OWNER

#define OWNER struct broker_status
struct field_table broker_status_fields = TABLE(
    {1, AT(response_us), FIELD_QUANTITY, MODEL_UNKNOWN},
    {2, AT(waiting_ms), FIELD_QUANTITY},
    {3, AT(read_ms), FIELD_TIME},
    {4, AT(version), FIELD_TEXT, PUBLIC},
    {5, AT(started_ms), FIELD_TIME},
    {6, AT(restart_settings), FIELD_TEXT, PUBLIC},
    {7, AT(restart_count), FIELD_QUANTITY, MODEL_UNKNOWN},
    {8, AT(window_ms), FIELD_QUANTITY, MODEL_UNKNOWN},
    {9, ARRAY(bytes_per_s), FIELD_QUANTITY, MODEL_UNKNOWN},
    {10, ARRAY(mean_us), FIELD_QUANTITY, MODEL_UNKNOWN},
    {11, ARRAY(p99_us), FIELD_QUANTITY, MODEL_UNKNOWN},
    {12, AT(full_dir), FIELD_TEXT, HASHED("dir")},
    {13, ARRAY(slowness), FIELD_STRUCT, .of = &slowness_fields},
    {14, AT(slow_dir), FIELD_TEXT, HASHED("dir")},
    {15, AT(slow_topic), FIELD_TEXT, TOPIC},
    {16, AT(slow_partition), FIELD_NUMBER},
    {17, AT(hung_dir), FIELD_TEXT, HASHED("dir")},
    {18, AT(remote_storage_failure), FIELD_STRUCT, .of = &failure_fields},
    {19, AT(tiering_skip), FIELD_BOUNDED, .max = TIERING_SKIP_ALWAYS},
    {0, AT(fastest_us), FIELD_NUMBER, INT64_MAX},
    {0, AT(behind_ms), FIELD_TIME},
    {0, AT(counters), FIELD_OPTIONAL, .of = &counter_fields},
);
#undef OWNER

#define OWNER struct model_broker
struct field_table broker_fields = TABLE(
    {1, AT(id), FIELD_NUMBER},
    {2, AT(host), FIELD_TEXT, HASHED("host")},
    {3, AT(port), FIELD_NUMBER},
    {4, AT(rack), FIELD_TEXT, HASHED("rack")},
    {5, AT(alive), FIELD_FLAG},
    {6, AT(fenced), FIELD_FLAG},
    {7, AT(reports_statistics), FIELD_FLAG},
    {8, AT(unresponsive_since_ms), FIELD_TIME},
    {9, AT(size_bytes), FIELD_NUMBER, MODEL_UNKNOWN},
    {10, AT(total_bytes), FIELD_NUMBER, MODEL_UNKNOWN},
    {11, AT(usable_bytes), FIELD_NUMBER, MODEL_UNKNOWN},
    {12, LIST(dirs, dir_count), .of = &dir_fields},
    {13, AT(dirs_read_ms), FIELD_TIME},
    {14, AT(status), FIELD_OPTIONAL, .of = &broker_status_fields},
    {0, AT(leaders), FIELD_NUMBER},
    {0, AT(replicas), FIELD_NUMBER},
    {0, AT(out_of_sync), FIELD_NUMBER},
    {0, AT(leader_roles), FIELD_NUMBER},
    {0, AT(idle), FIELD_FLAG},
    {0, AT(stop), FIELD_STRUCT, .of = &impact_fields},
);
#undef OWNER

#define OWNER struct model_setting
static struct field_table setting_fields = TABLE(
    {0, AT(name), FIELD_TEXT},
    {0, AT(value), FIELD_TEXT},
    {0, AT(fallback), FIELD_TEXT},
    {0, AT(cluster_value), FIELD_TEXT},
    {0, AT(source), FIELD_TEXT},
    {0, AT(set), FIELD_FLAG},
    {0, AT(sensitive), FIELD_FLAG},
    {0, AT(read_only), FIELD_FLAG},
);
#undef OWNER

#define OWNER struct model_settings
static struct field_table setting_list_fields = TABLE(
    {0, AT(topic), FIELD_TEXT},
    {0, AT(group), FIELD_TEXT},
    {0, AT(loggers), FIELD_FLAG},
    {0, AT(subscription), FIELD_FLAG},
    {0, AT(broker), FIELD_NUMBER},
    {0, AT(error), FIELD_TEXT},
    {0, AT(read_ms), FIELD_TIME},
    {0, LIST(settings, count), .of = &setting_fields},
);
#undef OWNER

#define OWNER struct model_feature
static struct field_table feature_fields = TABLE(
    {0, AT(name), FIELD_NAME},
    {0, AT(level), FIELD_NUMBER},
    {0, AT(min_level), FIELD_NUMBER},
    {0, AT(max_level), FIELD_NUMBER},
);
#undef OWNER

#define OWNER struct model_replica_progress
struct field_table progress_fields = TABLE(
    {1, AT(lag_ms), FIELD_NUMBER, MODEL_UNKNOWN},
    {2, AT(caught_up_ms), FIELD_TIME},
    {3, AT(lag_trend), FIELD_BOUNDED, .max = MODEL_SHRINKING},
    {4, AT(size_ms), FIELD_TIME},
    {5, AT(size_rate), FIELD_NUMBER, MODEL_UNKNOWN},
);
#undef OWNER

#define OWNER struct model_replica
struct field_table replica_fields = TABLE(
    {1, AT(broker), FIELD_NUMBER, MODEL_NO_BROKER},
    {2, AT(in_sync), FIELD_FLAG},
    {3, AT(offline), FIELD_FLAG},
    {4, AT(adding), FIELD_FLAG},
    {5, AT(added), FIELD_BOUNDED, .max = UINT8_MAX},
    {6, AT(removing), FIELD_FLAG},
    {7, AT(eligible), FIELD_FLAG},
    {8, AT(end_is_lower_bound), FIELD_FLAG},
    {9, AT(caught_up), FIELD_FLAG},
    {10, AT(end_offset), FIELD_NUMBER, MODEL_UNKNOWN},
    {11, AT(sampled_ms), FIELD_SAMPLE_TIME},
    {12, AT(size_bytes), FIELD_NUMBER, MODEL_UNKNOWN},
    {13, AT(progress), FIELD_OPTIONAL, .of = &progress_fields},
    {0, AT(reported), FIELD_FLAG},
);
#undef OWNER

#define OWNER struct partition_tiering
struct field_table tiering_fields = TABLE(
    {1, AT(local_start_offset), FIELD_NUMBER, MODEL_UNKNOWN},
    {2, AT(remote_end_offset), FIELD_NUMBER, MODEL_UNKNOWN},
    {3, AT(high_watermark), FIELD_NUMBER, MODEL_UNKNOWN},
    {4, AT(remote_bytes), FIELD_NUMBER, MODEL_UNKNOWN},
    {5, AT(local_only_bytes), FIELD_NUMBER, MODEL_UNKNOWN},
    {6, AT(copy_lag_bytes), FIELD_NUMBER, MODEL_UNKNOWN},
    {7, AT(failure), FIELD_STRUCT, .of = &failure_fields},
);
#undef OWNER

#define OWNER struct model_partition
struct field_table partition_fields = TABLE(
    {1, AT(partition), FIELD_NUMBER},
    {2, AT(leader), FIELD_NUMBER, MODEL_NO_BROKER},
    {3, AT(leader_epoch), FIELD_NUMBER, MODEL_UNKNOWN},
    {4, AT(log_start_offset), FIELD_NUMBER, MODEL_UNKNOWN},
    {5, AT(high_watermark), FIELD_NUMBER, MODEL_UNKNOWN},
    {6, AT(stable_offset), FIELD_NUMBER, MODEL_UNKNOWN},
    {7, AT(sampled_ms), FIELD_SAMPLE_TIME},
    {8, AT(rate_milli), FIELD_NUMBER, MODEL_UNKNOWN},
    {9, AT(bytes_in_per_s), FIELD_NUMBER, MODEL_UNKNOWN},
    {10, AT(bytes_out_per_s), FIELD_NUMBER, MODEL_UNKNOWN},
    {11, AT(record_bytes), FIELD_BOUNDED, .max = INT32_MAX},
    {12, LIST(replicas, replica_count), .of = &replica_fields},
    {13, AT(tiering), FIELD_OPTIONAL, .of = &tiering_fields},
    {0, AT(topic), FIELD_BYTES},
    {0, AT(bytes_in), FIELD_NUMBER, MODEL_UNKNOWN},
    {0, AT(bytes_out), FIELD_NUMBER, MODEL_UNKNOWN},
    {0, AT(reporter), FIELD_NUMBER, MODEL_NO_BROKER},
    {0, AT(found_for_ms), FIELD_TIME},
    {0, AT(found_offset), FIELD_NUMBER},
);
#undef OWNER

#define OWNER struct model_topic
struct field_table topic_fields = TABLE(
    {1, AT(name), FIELD_NAME, TOPIC},
    {2, AT(id), FIELD_BYTES},
    {3, AT(internal), FIELD_FLAG},
    {4, AT(error), FIELD_TEXT, PUBLIC},
    {5, AT(denied), FIELD_FLAG},
    {6, AT(min_insync), FIELD_NUMBER, MODEL_UNKNOWN},
    {7, AT(throttled), FIELD_FLAG},
    {8, LIST(partitions, partition_count), .of = &partition_fields},
    {9, AT(unclean_election), FIELD_FLAG},
    {10, AT(is_tiered), FIELD_FLAG},
    {0, ARRAY(throttled_replicas), FIELD_TEXT},
    {0, AT(overrides), FIELD_OPTIONAL, .of = &setting_list_fields},
    {0, AT(advised_replicas), FIELD_NUMBER},
);
#undef OWNER

#define OWNER struct model_assigned
static struct field_table assigned_fields = TABLE(
    {1, AT(topic), FIELD_NAME, TOPIC},
    {2, AT(partition), FIELD_NUMBER},
);
#undef OWNER

#define OWNER struct model_member
static struct field_table member_fields = TABLE(
    {1, AT(member_id), FIELD_NAME, HASHED("member")},
    {2, AT(client_id), FIELD_NAME, HASHED("client")},
    {3, AT(host), FIELD_NAME, HASHED("host")},
    {4, LIST(partitions, partition_count), .of = &assigned_fields},
    {5, AT(epoch), FIELD_NUMBER},
    {6, AT(reconciling), FIELD_FLAG},
    {7, AT(process_id), FIELD_TEXT, HASHED("process")},
    {8, AT(endpoint), FIELD_TEXT, HASHED("host")},
    {0, AT(instance_id), FIELD_TEXT},
);
#undef OWNER

#define OWNER struct model_subscription
static struct field_table subscription_fields = TABLE(
    {1, AT(topic), FIELD_NAME, TOPIC},
);
#undef OWNER

#define OWNER struct topology_topic
static struct field_table topology_topic_fields = TABLE(
    {1, AT(name), FIELD_NAME, TOPIC},
    {2, AT(role), FIELD_BOUNDED, .max = TOPIC_CHANGELOG},
    {3, AT(declared), FIELD_BOUNDED, .max = INT32_MAX},
    {4, AT(required), FIELD_BOUNDED, .max = INT32_MAX},
);
#undef OWNER

#define OWNER struct subtopology
static struct field_table subtopology_fields = TABLE(
    {1, AT(id), FIELD_NAME, HASHED("subtopology")},
    {2, LIST(topics, topic_count), .of = &topology_topic_fields},
);
#undef OWNER

#define OWNER struct model_task
static struct field_table task_fields = TABLE(
    {1, AT(subtopology), FIELD_BOUNDED, .max = INT32_MAX},
    {2, AT(partition), FIELD_NUMBER},
    {3, AT(role), FIELD_BOUNDED, .max = TASK_WARMUP},
    {4, AT(member), FIELD_BOUNDED, .max = INT32_MAX},
    {5, AT(changelog_offset), FIELD_NUMBER, MODEL_UNKNOWN},
    {6, AT(changelog_end_offset), FIELD_NUMBER, MODEL_UNKNOWN},
);
#undef OWNER

#define OWNER struct model_topology
static struct field_table topology_fields = TABLE(
    {1, AT(epoch), FIELD_NUMBER},
    {2, AT(process_count), FIELD_BOUNDED, .max = INT32_MAX},
    {3, LIST(subtopologies, subtopology_count), .of = &subtopology_fields},
    {4, LIST(tasks, task_count), .of = &task_fields},
);
#undef OWNER

#define OWNER struct group_obstacle
static struct field_table obstacle_fields = TABLE(
    {1, AT(kind), FIELD_BOUNDED, .max = OBSTACLE_KIND_COUNT - 1},
    {2, AT(topic), FIELD_NAME, TOPIC},
    {3, AT(topic_count), FIELD_BOUNDED, .max = INT32_MAX},
    {4, AT(partitions), FIELD_BOUNDED, .max = INT32_MAX},
    {5, AT(required), FIELD_BOUNDED, .max = INT32_MAX},
    {0, AT(since_ms), FIELD_TIME},
);
#undef OWNER

#define OWNER struct model_backlog
struct field_table backlog_fields = TABLE(
    {1, AT(next_offset), FIELD_NUMBER, MODEL_UNKNOWN},
    {2, AT(record_ms), FIELD_NUMBER, MODEL_UNKNOWN},
    {3, AT(producer_id), FIELD_NUMBER, MODEL_UNKNOWN},
    {4, AT(transactional_id), FIELD_TEXT, HASHED("txn")},
    {5, AT(hanging), FIELD_FLAG},
);
#undef OWNER

#define OWNER struct model_offset
struct field_table offset_fields = TABLE(
    {1, AT(topic), FIELD_NAME, TOPIC},
    {2, AT(partition), FIELD_NUMBER},
    {3, AT(committed), FIELD_NUMBER, MODEL_UNKNOWN},
    {4, AT(commit_ms), FIELD_QUANTITY, MODEL_UNKNOWN},
    {5, AT(commit_interval_ms), FIELD_NUMBER},
    {6, AT(end_offset), FIELD_NUMBER, MODEL_UNKNOWN},
    {7, AT(log_start_offset), FIELD_NUMBER, MODEL_UNKNOWN},
    {8, AT(stable_offset), FIELD_NUMBER, MODEL_UNKNOWN},
    {9, AT(ends_read_ms), FIELD_SAMPLE_TIME},
    {10, AT(lag), FIELD_NUMBER, MODEL_UNKNOWN},
    {11, AT(member), FIELD_NUMBER, -1},
    {12, AT(rate_milli), FIELD_NUMBER, MODEL_UNKNOWN},
    {13, AT(lag_ms), FIELD_NUMBER, MODEL_UNKNOWN},
    {14, AT(lag_read), FIELD_FLAG},
    {15, AT(backlog), FIELD_OPTIONAL, .of = &backlog_fields},
    {16, AT(progress), FIELD_BOUNDED, .max = MODEL_BEYOND_END},
    {0, AT(history), FIELD_OPTIONAL, .of = &history_fields},
);
#undef OWNER

#define OWNER struct model_group
struct field_table group_fields = TABLE(
    {1, AT(group), FIELD_NAME, HASHED("group")},
    {2, AT(state), FIELD_TEXT, PUBLIC},
    {3, AT(type), FIELD_TEXT, PUBLIC},
    {4, AT(protocol), FIELD_TEXT, PUBLIC},
    {5, AT(epoch), FIELD_NUMBER},
    {6, AT(assigned_epoch), FIELD_NUMBER},
    {7, AT(members_behind), FIELD_BOUNDED, .max = INT32_MAX},
    {8, AT(coordinator), FIELD_NUMBER, MODEL_NO_BROKER},
    {9, AT(members_state), FIELD_BOUNDED, .max = MODEL_UNAUTHORIZED},
    {10, AT(offsets_state), FIELD_BOUNDED, .max = MODEL_UNAUTHORIZED},
    {11, AT(members_read_ms), FIELD_TIME},
    {12, AT(offsets_read_ms), FIELD_TIME},
    {13, AT(error), FIELD_TEXT},
    {14, LIST(members, member_count), .of = &member_fields},
    {15, LIST(offsets, offset_count), .of = &offset_fields},
    {16, AT(rate_milli), FIELD_NUMBER, MODEL_UNKNOWN},
    {17, AT(lag_ms), FIELD_NUMBER, MODEL_UNKNOWN},
    {18, AT(eta_ms), FIELD_NUMBER, MODEL_UNKNOWN},
    {19, AT(lag_trend), FIELD_BOUNDED, .max = MODEL_SHRINKING},
    {20, AT(progress), FIELD_BOUNDED, .max = MODEL_NOT_READY},
    {21, AT(commit_interval_ms), FIELD_QUANTITY},
    {22, AT(waiting_ms), FIELD_QUANTITY},
    {23, AT(may_be_stalled), FIELD_FLAG},
    {24, AT(muted), FIELD_FLAG},
    {25, LIST(subscriptions, subscription_count), .of = &subscription_fields},
    {26, AT(topology), FIELD_OPTIONAL, .of = &topology_fields},
    {27, AT(obstacle), FIELD_OPTIONAL, .of = &obstacle_fields},
    {0, AT(reporter), FIELD_NUMBER, MODEL_NO_BROKER},
    {0, AT(membership_version), FIELD_NUMBER},
    {0, AT(members_changed), FIELD_FLAG},
    {0, AT(in_outage), FIELD_FLAG},
    {0, AT(outage_ms), FIELD_TIME},
);
#undef OWNER

#define OWNER struct model_voter
static struct field_table voter_fields = TABLE(
    {1, AT(node), FIELD_NUMBER},
    {2, AT(voter), FIELD_FLAG},
    {3, AT(end_offset), FIELD_NUMBER},
    {4, AT(last_fetch_ms), FIELD_TIME_OR_SENTINEL},
    {5, AT(last_caught_ms), FIELD_TIME_OR_SENTINEL},
    {0, AT(directory_id), FIELD_BYTES},
    {0, AT(endpoints), FIELD_TEXT},
    {0, AT(lag), FIELD_NUMBER},
    {0, AT(host), FIELD_TEXT},
    {0, AT(port), FIELD_NUMBER},
);
#undef OWNER

#define OWNER struct model_quorum
static struct field_table quorum_fields = TABLE(
    {1, AT(leader), FIELD_NUMBER, MODEL_NO_BROKER},
    {2, AT(leader_epoch), FIELD_NUMBER, MODEL_UNKNOWN},
    {3, AT(high_watermark), FIELD_NUMBER, MODEL_UNKNOWN},
    {4, LIST(nodes, node_count), .of = &voter_fields},
    {5, AT(unanswered_ms), FIELD_TIME},
    {6, AT(lost), FIELD_FLAG},
);
#undef OWNER

#define OWNER struct transaction_partition
static struct field_table transaction_partition_fields = TABLE(
    {1, AT(topic), FIELD_NAME, TOPIC},
    {2, AT(partition), FIELD_NUMBER},
    {3, AT(status), FIELD_BOUNDED, .max = TRANSACTION_HANGING},
    {4, AT(first_offset), FIELD_NUMBER},
    {5, AT(last_record_ms), FIELD_NUMBER},
    {6, AT(producer_epoch), FIELD_NUMBER},
    {0, AT(coordinator_epoch), FIELD_NUMBER},
    {0, AT(suspect_ms), FIELD_TIME},
);
#undef OWNER

#define OWNER struct model_transaction
static struct field_table transaction_fields = TABLE(
    {1, AT(name), FIELD_NAME, HASHED("txn")},
    {2, AT(producer_id), FIELD_NUMBER},
    {3, AT(status), FIELD_BOUNDED, .max = TRANSACTION_HANGING},
    {4, AT(doubt), FIELD_TEXT, PUBLIC},
    {5, AT(coordinator), FIELD_NUMBER},
    {6, AT(state), FIELD_TEXT, PUBLIC},
    {7, AT(producer_epoch), FIELD_NUMBER},
    {8, AT(timeout_ms), FIELD_NUMBER},
    {9, AT(started_ms), FIELD_NUMBER},
    {10, LIST(partitions, partition_count), .of = &transaction_partition_fields},
);
#undef OWNER

#define OWNER struct model_transactions
struct field_table transaction_list_fields = TABLE(
    {1, LIST(items, count), .of = &transaction_fields},
    {2, AT(unchecked), FIELD_BOUNDED, .max = INT32_MAX / 2},
    {3, AT(idle_omitted), FIELD_FLAG},
    {0, AT(scanned_ms), FIELD_TIME},
    {0, AT(coordinator_epochs), FIELD_NUMBER},
);
#undef OWNER

#define OWNER struct acl
static struct field_table acl_fields = TABLE(
    {0, AT(id), FIELD_BYTES},
    {0, AT(resource_type), FIELD_BYTES},
    {0, AT(pattern_type), FIELD_BYTES},
    {0, AT(operation), FIELD_BYTES},
    {0, AT(permission_type), FIELD_BYTES},
    {0, AT(resource_name), FIELD_TEXT},
    {0, AT(principal), FIELD_TEXT},
    {0, AT(host), FIELD_TEXT},
);
#undef OWNER

#define OWNER struct security_entry
struct field_table security_entry_fields = TABLE(
    {0, AT(kind), FIELD_NUMBER},
    {0, AT(name), FIELD_TEXT},
    {0, AT(value), FIELD_TEXT},
    {0, AT(principal), FIELD_TEXT},
    {0, AT(mechanism), FIELD_NUMBER},
    {0, AT(acl), FIELD_STRUCT, .of = &acl_fields},
    {0, ARRAY(entity), FIELD_TEXT},
    {0, AT(quota), FIELD_TEXT},
);
#undef OWNER

#define OWNER struct security_list
static struct field_table security_list_fields = TABLE(
    {0, LIST(items, count), .of = &security_entry_fields},
);
#undef OWNER

#define OWNER struct model_certificate
static struct field_table certificate_fields = TABLE(
    {1, AT(broker), FIELD_NUMBER},
    {2, AT(subject), FIELD_NAME, HASHED("subject")},
    {3, AT(expires_ms), FIELD_TIME},
    {4, AT(is_issuer), FIELD_FLAG},
    {5, AT(expiring), FIELD_FLAG},
);
#undef OWNER

#define OWNER struct model_token
static struct field_table token_fields = TABLE(
    {0, AT(id), FIELD_TEXT},
    {0, AT(owner), FIELD_TEXT},
    {0, AT(requester), FIELD_TEXT},
    {0, AT(renewers), FIELD_TEXT},
    {0, AT(issued_ms), FIELD_TIME},
    {0, AT(expires_ms), FIELD_TIME},
    {0, AT(max_ms), FIELD_TIME},
);
#undef OWNER

#define OWNER struct model_security
static struct field_table security_fields = TABLE(
    {1, AT(restricted), FIELD_FLAG},
    {2, LIST(certificates, certificate_count), .of = &certificate_fields},
    /* Recordings are passed around, so they hold no users, ACLs, quotas or tokens. */
    {0, LIST(tokens, token_count), .of = &token_fields},
    {0, ARRAY(entries), FIELD_STRUCT, .of = &security_list_fields},
    {0, AT(principal), FIELD_TEXT},
    {0, AT(no_authorizer), FIELD_FLAG},
);
#undef OWNER

#define OWNER struct client_rates
static struct field_table rate_fields = TABLE(
    {1, ARRAY(milli), FIELD_NUMBER},
);
#undef OWNER

#define OWNER struct client_partition
static struct field_table client_partition_fields = TABLE(
    {1, AT(topic), FIELD_NAME, TOPIC},
    {2, AT(partition), FIELD_BOUNDED, .max = INT32_MAX},
    {3, AT(rates), FIELD_STRUCT, .of = &rate_fields},
    {4, AT(has_written), FIELD_FLAG},
    {5, AT(has_read), FIELD_FLAG},
);
#undef OWNER

#define OWNER struct model_client
static struct field_table client_fields = TABLE(
    {1, AT(user), FIELD_NAME, HASHED("user")},
    {2, AT(host), FIELD_NAME, HASHED("host")},
    {3, AT(client_id), FIELD_TEXT, HASHED("client")},
    {4, AT(software), FIELD_TEXT, HASHED("library")},
    {5, AT(kind), FIELD_BOUNDED, .max = CLIENT_KINDS - 1},
    {6, AT(is_truncated), FIELD_FLAG},
    {7, AT(connections), FIELD_NUMBER},
    {8, AT(active_ms), FIELD_TIME},
    {9, AT(error), FIELD_TEXT, PUBLIC},
    {10, AT(error_api), FIELD_NAME, PUBLIC},
    {11, AT(error_ms), FIELD_TIME},
    {12, AT(rates), FIELD_STRUCT, .of = &rate_fields},
    {13, ARRAY(totals), FIELD_NUMBER},
    {14, LIST(partitions, partition_count), .of = &client_partition_fields},
    {15, ARRAY(reported_milli), FIELD_NUMBER},
    {16, AT(reported_ms), FIELD_TIME},
    {0, AT(key), FIELD_TEXT},
    {0, AT(group), FIELD_TEXT},
);
#undef OWNER

#define OWNER struct client_flood
static struct field_table flood_fields = TABLE(
    {1, AT(broker), FIELD_NUMBER},
    {2, AT(user), FIELD_NAME, HASHED("user")},
    {3, AT(host), FIELD_NAME, HASHED("host")},
    {4, AT(client_id), FIELD_TEXT, HASHED("client")},
    {5, AT(measure), FIELD_BOUNDED, .max = CLIENT_BYTES_OUT},
    {6, AT(rate_milli), FIELD_NUMBER},
    {7, AT(percent), FIELD_BOUNDED, .max = 100},
);
#undef OWNER

#define OWNER struct model_clients
struct field_table client_list_fields = TABLE(
    {1, LIST(items, count), .of = &client_fields},
    {2, AT(brokers), FIELD_BOUNDED, .max = INT32_MAX},
    {3, AT(denied), FIELD_FLAG},
    {4, AT(omitted), FIELD_STRUCT, .of = &rate_fields},
    {5, AT(omitted_count), FIELD_NUMBER},
    {6, LIST(floods, flood_count), .of = &flood_fields},
);
#undef OWNER

#define OWNER struct model_part
static struct field_table part_fields = TABLE(
    {1, AT(state), FIELD_BOUNDED, .max = MODEL_UNAUTHORIZED},
    {2, AT(read_ms), FIELD_TIME},
    {3, AT(error), FIELD_TEXT},
);
#undef OWNER

#define OWNER struct model_event
static struct field_table event_fields = TABLE(
    {1, AT(at_ms), FIELD_TIME},
    {2, AT(severity), FIELD_BOUNDED, .max = MODEL_HEALTH_CRITICAL},
    {3, AT(object), FIELD_NAME, PUBLIC}, /* redact.c finds the names in it. */
    {4, AT(what), FIELD_NAME, PUBLIC},
);
#undef OWNER

#define OWNER struct model
struct field_table model_fields = TABLE(
    {1, AT(cluster_id), FIELD_TEXT, PUBLIC},
    {2, ARRAY(parts), FIELD_STRUCT, .of = &part_fields},
    {3, LIST(brokers, broker_count), .of = &broker_fields},
    {4, LIST(topics, topic_count), .of = &topic_fields},
    {5, LIST(groups, group_count), .of = &group_fields},
    {6, AT(quorum), FIELD_STRUCT, .of = &quorum_fields},
    {7, AT(transactions), FIELD_STRUCT, .of = &transaction_list_fields},
    {8, AT(security), FIELD_STRUCT, .of = &security_fields},
    {9, AT(clients), FIELD_OPTIONAL, .of = &client_list_fields},
    {10, AT(rate_milli), FIELD_NUMBER, MODEL_UNKNOWN},
    {11, AT(sweep_ms), FIELD_BOUNDED, .max = INT32_MAX},
    {12, ARRAY(spark), FIELD_NUMBER},
    {13, ARRAY(spark_bytes), FIELD_NUMBER},
    /* Not ages, which would change. */
    {14, ARRAY(spark_ms), FIELD_BOUNDED, .max = FIELD_MAX_QUANTITY},
    {15, AT(spark_count), FIELD_BOUNDED, .max = MODEL_SPARK_POINTS},
    {16, LIST(events, event_count), .of = &event_fields, .max = MODEL_MAX_EVENTS},
    {17, AT(first_ms), FIELD_TIME},
    {0, AT(taken_ms), FIELD_TIME}, /* The codec records this field and the next itself. */
    {0, ARRAY(since_ms), FIELD_TIME},
    {0, AT(max_bytes), FIELD_NUMBER, MODEL_DEFAULT_MAX_BYTES},
    {0, AT(unreachable_ms), FIELD_TIME},
    {0, AT(unreachable_error), FIELD_TEXT},
    {0, AT(mute_error), FIELD_TEXT},
    {0, LIST(settings, settings_count), .of = &setting_list_fields},
    {0, LIST(features, feature_count), .of = &feature_fields},
    {0, AT(features_read_ms), FIELD_TIME},
    {0, AT(request_rate_milli), FIELD_NUMBER, MODEL_UNKNOWN},
    {0, AT(settings_capacity), FIELD_LOCAL},
    {0, AT(refs), FIELD_LOCAL, 1},
    {0, AT(frozen), FIELD_LOCAL},
    {0, AT(derived), FIELD_LOCAL},
    {0, AT(is_recorded), FIELD_LOCAL},
    {0, AT(arena), FIELD_LOCAL},
    {0, AT(loading), FIELD_LOCAL},
    {0, AT(counted), FIELD_LOCAL},
);
#undef OWNER
/* clang-format on */
