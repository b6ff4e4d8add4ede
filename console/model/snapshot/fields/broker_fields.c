/* The fields of brokers and their log directories. See rows.h for the notation. */

#include "console/model/health/broker_pauses.h"
#include "console/model/snapshot/broker_status.h"
#include "console/model/snapshot/damage.h"
#include "console/model/snapshot/dir_contents.h"
#include "console/model/snapshot/fields/rows.h"
#include "console/model/snapshot/freshness.h"
#include "console/model/prediction/outage.h"
#include "console/model/snapshot/client_failures.h"
#include "console/model/snapshot/set_aside_report.h"

struct latency {
    int64_t mean_us;
    int64_t p99_us;
};

/* Returns the status, or one with unknown values if the broker's last report is out of date. */
static const struct broker_status *current_status(const struct field_source *at)
{
    const struct model_broker *b = at->item;
    return model_broker_responds(at->model, b->id) ? broker_status_of(b)
                                                   : fields_initial(&broker_status_fields);
}

static struct field_value traffic_of(const struct field_source *at, enum broker_traffic kind)
{
    const struct broker_status *s = current_status(at);
    return (struct field_value){s->bytes_per_s[kind],
                                .is_estimate = s->read_ms == 0 && s->bytes_per_s[kind] > 0};
}

static struct field_value latency_of(const struct field_source *at, int kind)
{
    const struct broker_status *s = current_status(at);
    struct latency latency = {s->mean_us[kind], s->p99_us[kind]};
    return value_object(arena_dup(at->arena, &latency, sizeof latency));
}

static struct field_value sum_sizes(const struct model_broker *b)
{
    struct field_value size = value_number(b->size_bytes);
    for (int i = 0; i < b->dir_count; i++) {
        size.is_lower_bound |= b->dirs[i].error != NULL;
    }
    return size;
}

static int64_t is_safe(struct outage_verdict verdict)
{
    return verdict.safety == OUTAGE_UNKNOWN ? MODEL_UNKNOWN : verdict.safety == OUTAGE_SAFE;
}

static struct field_value split_names(struct arena *arena, const char *list)
{
    struct field_value names = value_number(list == NULL ? MODEL_UNKNOWN : 0);
    for (const char *at = list; at != NULL && *at != '\0'; at += strspn(at, ", ")) {
        int size = (int)strcspn(at, ",");
        value_append(arena, &names)->text = arena_printf(arena, "%.*s", size, at);
        at += size;
    }
    return names;
}

static struct field_table counter_fields = OPAQUE(struct broker_counters);
static struct field_table impact_fields = OPAQUE(struct model_impact);

/* clang-format off */
#define OWNER struct model_dir_replica
struct field_table dir_replica_fields = TABLE(
    {0, AT(topic), FIELD_NAME, TOPIC, OUTPUT("topic", TEXT, "topic", "The topic")},
    {0, AT(partition), FIELD_NUMBER, OUTPUT("partition", ID, "partition", "The partition")},
    {0, AT(is_future), FIELD_FLAG,
        JSON("future", FLAG, "True for the incomplete copy of a replica in another directory")},
    {0, AT(size_bytes), FIELD_NUMBER, OUTPUT("size_bytes", BYTES, "size", "The replica's size")},
    {0, AT(offset_lag), FIELD_NUMBER,
        JSON("offset_lag", COUNT, "The lag that DescribeLogDirs reports")},
);
#undef OWNER

#define OWNER struct damaged_range /* Its parent is a model_dir. */
GETTER(get_range_state, damage_state_name(it->state))
GETTER(get_range_directory, PARENT(model_dir)->path)
GETTER(get_range_offsets, it->next_offset - it->first_offset)
struct field_table damaged_range_fields = TABLE(
    {1, AT(topic), FIELD_NAME, TOPIC, OUTPUT("topic", TEXT, "topic", "The topic")},
    {2, AT(partition), FIELD_NUMBER, OUTPUT("partition", ID, "partition", "The partition")},
    {3, AT(broker), FIELD_NUMBER, OUTPUT("broker", ID, "broker", "The replica's broker")},
    {4, AT(state), FIELD_BOUNDED, .max = DAMAGE_STATES - 1, .get = get_range_state,
        OUTPUT("state", TEXT, "state", "`repairing`, `source unavailable` or `no intact copy`")},
    {5, AT(first_offset), FIELD_BOUNDED, .max = INT64_MAX,
        OUTPUT("first_offset", ID, "from", "The first offset of the range")},
    {6, AT(next_offset), FIELD_NUMBER, JSON("next_offset", ID, "The first offset after the range")},
    {DERIVED(get_range_directory), JSON("directory", TEXT, "The log directory")},
    {7, AT(segment_offset), FIELD_NUMBER, JSON("segment_offset", ID,
        "The segment's base offset, or -1 for a range in remote storage")},
    {8, AT(size_bytes), FIELD_NUMBER, OUTPUT("size_bytes", BYTES, "size", "The range's size")},
    {9, AT(found_ms), FIELD_TIME_OR_SENTINEL, JSON("found_ms", TIME, "When it was found")},
    {DERIVED(get_range_offsets), COLUMN("offsets", COUNT, "offsets")},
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
GETTER(get_integrity_ranges, model_sum(it->range_count, it->unlisted_count))
struct field_table integrity_fields = TABLE(
    {DERIVED(get_integrity_ranges), JSON("damage.ranges", COUNT, "Current damaged ranges")},
    {3, AT(found_count), FIELD_NUMBER, MODEL_UNKNOWN,
        JSON("damage.found", COUNT, "Ranges found since the broker started")},
    {4, AT(repaired_count), FIELD_NUMBER, MODEL_UNKNOWN,
        JSON("damage.repaired", COUNT, "Ranges repaired since then")},
    {5, AT(skipped_count), FIELD_NUMBER, MODEL_UNKNOWN,
        JSON("damage.skipped", COUNT, "Ranges skipped since then")},
    {6, AT(repaired_bytes), FIELD_NUMBER, MODEL_UNKNOWN,
        JSON("damage.repaired_bytes", BYTES, "Data repaired since then")},
    {7, AT(rebuilt_files), FIELD_NUMBER, MODEL_UNKNOWN,
        JSON("damage.rebuilt_files", COUNT, "Files rebuilt since then")},
    {8, AT(scrub_enabled), FIELD_FLAG, JSON("scrub.enabled", FLAG, "True if scrubbing is on")},
    {9, AT(scrub_checked_bytes), FIELD_NUMBER, MODEL_UNKNOWN,
        JSON("scrub.checked_bytes", BYTES, "The progress of the current pass")},
    {10, AT(scrub_total_bytes), FIELD_NUMBER, MODEL_UNKNOWN,
        JSON("scrub.total_bytes", BYTES, "The size of the current pass")},
    {11, AT(scrub_completed_ms), FIELD_TIME_OR_SENTINEL,
        JSON("scrub.completed_ms", TIME_OR_0, "The end of the last pass")},
    {1, LIST(ranges, range_count), .of = &damaged_range_fields},
    {2, AT(unlisted_count), FIELD_NUMBER, MODEL_UNKNOWN},
    {12, AT(conflicts), FIELD_STRUCT, .of = &conflict_fields},
);
#undef OWNER

#define OWNER struct disk_account
static struct field_table account_fields = TABLE(
    {0, AT(total_bytes), FIELD_NUMBER},
    {0, AT(free_bytes), FIELD_NUMBER},
    {1, AT(live_bytes), FIELD_QUANTITY,
        JSON("account.live_bytes", BYTES, "The broker's replicas on the disk")},
    {2, AT(overhead_bytes), FIELD_QUANTITY,
        JSON("account.overhead_bytes", BYTES, "The journal, the metadata log and the indexes")},
    {3, AT(set_aside_bytes), FIELD_QUANTITY,
        JSON("account.set_aside_bytes", BYTES, "Set-aside data that a full disk does not erase")},
    {4, AT(reclaimable_bytes), FIELD_QUANTITY,
        JSON("account.reclaimable_bytes", BYTES, "Data that is erased when its space is needed")},
    {5, AT(reserved_bytes), FIELD_QUANTITY},
    {6, AT(promised_bytes), FIELD_QUANTITY,
        JSON("account.promised_bytes", BYTES, "What running moves and restores will write")},
    {7, AT(reassigned_bytes), FIELD_QUANTITY},
    {8, AT(waiting_bytes), FIELD_QUANTITY,
        JSON("account.waiting_bytes", BYTES, "The same for those that wait for space")},
    {9, AT(growth_bytes_per_hour), FIELD_QUANTITY},
    {10, AT(volume), FIELD_QUANTITY,
        JSON("account.volume", ID, "Equal for a broker's directories on one disk")},
);
#undef OWNER

#define OWNER struct disk_load
static const char *const disk_verdict_names[] = {"unknown", "below_limit", "at_limit"};
GETTER(get_load_verdict, disk_verdict_names[(uint8_t)it->verdict])
static struct field_table load_fields = TABLE(
    {1, AT(verdict), FIELD_BOUNDED, .max = DISK_AT_LIMIT, .get = get_load_verdict,
        JSON("load.verdict", TEXT, "`at_limit`, `below_limit` or `unknown`")},
    {2, AT(requests_per_second), FIELD_QUANTITY,
        JSON("load.requests_per_second", COUNT, "Reads and writes of all processes")},
    {3, AT(bytes_per_second), FIELD_QUANTITY,
        JSON("load.bytes_per_second", BYTE_RATE, "Their size")},
    {4, AT(wait_us), FIELD_QUANTITY,
        JSON("load.wait_us", MICROSECONDS, "Their mean time, including the queue")},
);
#undef OWNER

static struct field_value get_dir_other(const struct field_source *at)
{
    struct disk_account account = model_dir_account(at->item);
    return value_number(account.total_bytes > 0 ? disk_account_other_bytes(&account)
                                                : MODEL_UNKNOWN);
}

static struct field_value get_dir_full_in(const struct field_source *at)
{
    const struct model_dir *d = at->item;
    struct disk_account account = model_dir_account(d);
    int64_t in_ms = disk_account_full_in_ms(&account);
    return value_number(d->account == NULL ? MODEL_UNKNOWN : in_ms < 0 ? MODEL_NONE : in_ms);
}

#define OWNER struct model_dir /* Its parent is a model_broker. */
GETTER(get_dir_broker, PARENT(model_broker)->id)
GETTER(get_dir_scrub, value_object(it->integrity))
struct field_table dir_fields = TABLE(
    {DERIVED(get_dir_broker), OUTPUT("broker", ID, "broker", "Broker id")},
    {1, AT(path), FIELD_NAME, HASHED("dir"), OUTPUT("directory", TEXT, "directory", "The path")},
    {2, AT(error), FIELD_TEXT, PUBLIC,
        JSON("error", TEXT, "Kafka's error name if the directory is offline")},
    {6, AT(replicas), FIELD_NUMBER, OUTPUT("replicas", COUNT, "replicas", "Current replicas")},
    {8, AT(cordoned), FIELD_FLAG, JSON("cordoned", FLAG, "True if it gets no new replicas")},
    {7, AT(future), FIELD_NUMBER, OUTPUT("moving_in", COUNT, "moving in", "Future replicas")},
    {3, AT(size_bytes), FIELD_NUMBER,
        OUTPUT("size_bytes", BYTES, "size", "Total size of its logs")},
    {4, AT(total_bytes), FIELD_NUMBER, JSON("disk_total_bytes", BYTES, "Disk capacity")},
    {5, AT(usable_bytes), FIELD_NUMBER,
        OUTPUT("disk_usable_bytes", BYTES, "disk free", "Free space")},
    {9, AT(integrity), FIELD_OPTIONAL, .of = &integrity_fields,
        JSON("damage", SECTION, "`null` for Apache Kafka and for an offline directory")},
    {DERIVED(get_dir_scrub), .of = &integrity_fields,
        JSON("scrub", SECTION, "`null` if `damage` is")},
    {DERIVED(get_dir_other),
        JSON("disk_other_bytes", BYTES, "Used space that the broker does not account for")},
    {DERIVED(get_dir_full_in),
        OUTPUT("full_in_ms", ESTIMATE, "full in", "Time until the disk is full, if within a year")},
    {20, AT(account), FIELD_OPTIONAL, .of = &account_fields,
        JSON("account", SECTION, "The whole disk; `null` for Apache Kafka and release 0.10.0")},
    {21, AT(load), FIELD_OPTIONAL, .of = &load_fields,
        JSON("load", SECTION, "The device in the last 10 s; also `null` without block statistics")},
    {0, LIST(contents, content_count), .of = &dir_replica_fields},
);
#undef OWNER

#define OWNER struct set_aside_entry
GETTER(get_item_kind, set_aside_kind_name((int)it->kind))
GETTER(get_item_state, set_aside_state_name((int)it->state))
GETTER(get_item_left, it->expires_ms < 0 ? MODEL_NONE : MAX(it->expires_ms - model_now_ms(m), 0))
struct field_table set_aside_entry_fields = TABLE(
    {0, AT(id), FIELD_NAME, OUTPUT("id", TEXT, "id", "Names the item in other commands")},
    {0, AT(topic), FIELD_NAME, OUTPUT("topic", TEXT, "topic", "The topic; empty for a journal")},
    {0, AT(topic_id), FIELD_BYTES, JSON("topic_id", UUID, "Its id")},
    {0, AT(partition), FIELD_NUMBER, OUTPUT("partition", ID, "partition", "The partition")},
    {0, AT(broker), FIELD_NUMBER, OUTPUT("broker", ID, "broker", "The broker")},
    {0, AT(log_dir), FIELD_NAME, JSON("directory", TEXT, "The log directory")},
    {0, AT(name), FIELD_NAME, JSON("name", TEXT, "The path below that directory")},
    {0, AT(kind), FIELD_NUMBER, .get = get_item_kind, OUTPUT("kind", TEXT, "kind",
        "`held`, `unassigned`, `stray`, `discarded`, `skipped` or `journal`")},
    {0, AT(state), FIELD_NUMBER, .get = get_item_state, OUTPUT("state", TEXT, "state",
        "`unchecked`, `kept`, `reclaimable`, `unexplained` or `erasing`")},
    {0, AT(owner), FIELD_NAME, OUTPUT("owner", TEXT, "owner",
        "The deleting principal or the policy's prefix; may be empty")},
    {0, AT(reason), FIELD_NAME, OUTPUT("reason", TEXT, "reason", "Why the broker keeps the item")},
    {0, AT(size_bytes), FIELD_NUMBER, OUTPUT("size_bytes", BYTES, "size", "Its size")},
    {0, AT(since_ms), FIELD_NUMBER, JSON("since_ms", TIME, "When it was set aside")},
    {0, AT(expires_ms), FIELD_NUMBER, JSON("expires_ms", TIME, "Its expiry, if it has one")},
    {DERIVED(get_item_left), COLUMN("left_ms", DURATION, "expires")},
);
#undef OWNER

#define OWNER struct set_aside_tally
static struct field_table tally_fields = TABLE(
    {1, AT(count), FIELD_BOUNDED, .max = INT32_MAX},
    {2, AT(bytes), FIELD_NUMBER},
    {3, AT(unadoptable), FIELD_TEXT, TOPIC},
    {4, AT(has_adoptable), FIELD_FLAG},
);
#undef OWNER

#define OWNER struct set_aside_report
static struct field_table set_aside_report_fields = TABLE(
    {1, AT(unexplained), FIELD_STRUCT, .of = &tally_fields},
    {2, AT(kept), FIELD_STRUCT, .of = &tally_fields},
    {0, LIST(items, item_count), .of = &set_aside_entry_fields},
    {0, LIST(deleted, deleted_count), .of = &set_aside_entry_fields},
    {0, AT(requested_ms), FIELD_TIME},
    {0, AT(page_count), FIELD_NUMBER},
    {0, AT(is_listed), FIELD_FLAG},
    {0, AT(is_truncated), FIELD_FLAG},
    {0, AT(is_measured), FIELD_FLAG},
    {0, AT(offline_dirs), FIELD_NUMBER},
    {0, AT(error), FIELD_TEXT},
);
#undef OWNER

static struct field_table pause_fields = OPAQUE(struct broker_pauses);

#define OWNER struct slowness
static struct field_table slowness_fields = TABLE(
    {1, AT(is_reported), FIELD_FLAG},
    {2, AT(worst_ms), FIELD_BOUNDED, .max = INT32_MAX},
    {0, AT(worst_at_ms), FIELD_TIME},
    {0, AT(level_ms), FIELD_NUMBER},
    {0, AT(measured_ms), FIELD_TIME},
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
    {20, AT(paused_ms), FIELD_BOUNDED, .max = PAUSE_WINDOW_MS},
    {21, AT(foreign_owner), FIELD_TEXT},
    {0, AT(history_sequence), FIELD_NUMBER},
    {50, AT(loss_count), FIELD_BOUNDED, .max = INT32_MAX},
    {51, AT(loss_ms), FIELD_TIME},
    {52, AT(loss_text), FIELD_TEXT},
    {22, ARRAY(doubted_clocks), FIELD_NUMBER},
    {23, AT(doubted_clock_count), FIELD_BOUNDED, .max = BROKER_MAX_CLOCKS},
    {24, AT(sees_other_history), FIELD_FLAG},
    {25, AT(description_error), FIELD_TEXT},
    {40, AT(contact), FIELD_BOUNDED, .max = CONTACT_WHILE_FENCED},
    {41, AT(connect_error), FIELD_TEXT},
    {42, AT(metadata_lag_ms), FIELD_QUANTITY},
    {0, AT(pauses), FIELD_OPTIONAL, .of = &pause_fields},
    {33, LIST(client_failures, client_failure_count), .of = &client_failure_fields,
        .max = BROKER_MAX_CLIENT_FAILURES},
    {34, AT(reports_client_failures), FIELD_FLAG},
    {0, AT(fastest_us), FIELD_NUMBER, INT64_MAX},
    {0, AT(behind_ms), FIELD_TIME},
    {0, AT(counters), FIELD_OPTIONAL, .of = &counter_fields},
);
#undef OWNER

#define OWNER struct latency
static struct field_table latency_fields = TABLE(
    {MEMBER(mean_us), JSON("mean_us", MICROSECONDS, "The mean")},
    {MEMBER(p99_us),
        JSON("p99_us", MICROSECONDS, "The 99th percentile, as the bound of a histogram bucket")},
);
#undef OWNER

#define OWNER struct model_broker
GETTER(get_port, it->host != NULL ? it->port : MODEL_UNKNOWN)
GETTER(get_state, model_broker_state(it))
GETTER(get_safe_to_restart, is_safe(outage_judge_broker(m, it)))
GETTER(get_restart_reason, arena_strdup(at->arena, outage_judge_broker(m, it).why))
GETTER(get_stop_under_min_isr, it->stop.unknown == 0 ? it->stop.unwritable : MODEL_UNKNOWN)
GETTER(get_stop_no_quorum,
       m->parts[MODEL_QUORUM].state == MODEL_READ ? it->stop.loses_quorum : MODEL_UNKNOWN)
GETTER(get_size, value_read_at(sum_sizes(it), m, it->dirs_read_ms))
GETTER(get_version, broker_status_of(it)->version)
GETTER(get_uptime, model_age_ms(m, current_status(at)->started_ms))
GETTER(get_restart_settings, split_names(at->arena, current_status(at)->restart_settings))
GETTER(get_restart_count, current_status(at)->restart_count)
GETTER(get_response_us, model_broker_responds(m, it->id) ? broker_response_us(it) : MODEL_UNKNOWN)
GETTER(get_bytes_in, traffic_of(at, TRAFFIC_IN))
GETTER(get_bytes_out, traffic_of(at, TRAFFIC_OUT))
GETTER(get_replication_bytes_in, traffic_of(at, TRAFFIC_REPLICATION_IN))
GETTER(get_replication_bytes_out, traffic_of(at, TRAFFIC_REPLICATION_OUT))
GETTER(get_produce_latency, latency_of(at, LATENCY_PRODUCE))
GETTER(get_request_latency, latency_of(at, LATENCY_REQUEST))
GETTER(get_fsync_latency, latency_of(at, LATENCY_FSYNC))
GETTER(get_event_loop_latency, latency_of(at, LATENCY_LOOP))
struct field_table broker_fields = TABLE(
    {1, AT(id), FIELD_NUMBER, OUTPUT("broker", ID, "broker", "Broker id")},
    {2, AT(host), FIELD_TEXT, HASHED("host"), JSON("host", TEXT, "The broker's host")},
    {3, AT(port), FIELD_NUMBER, .get = get_port, JSON("port", ID, "Its port")},
    {4, AT(rack), FIELD_TEXT, HASHED("rack"), OUTPUT("rack", TEXT_OR_NONE, "rack", "Its rack")},
    {DERIVED(get_state), OUTPUT("state", TEXT, "state",
        "`up`, `slow`, `fenced`, `missing`, or `no answer` (listed by the cluster, but not "
        "responding to the console)")},
    {0, AT(leaders), FIELD_NUMBER, OUTPUT("leaders", COUNT, "leaders", "Partitions that it leads")},
    {0, AT(replicas), FIELD_NUMBER,
        OUTPUT("replicas", COUNT, "replicas", "Partitions that it hosts")},
    {0, AT(out_of_sync), FIELD_NUMBER, OUTPUT("out_of_sync", COUNT, "out of sync",
        "Replicas outside the ISR, excluding those that a reassignment is adding")},
    {0, AT(is_drained), FIELD_FLAG},
    {0, AT(idle), FIELD_FLAG, JSON("idle", FLAG,
        "True if the broker is up, but has no replicas or leads no replicated partition")},
    {DERIVED(get_safe_to_restart),
        JSON("safe_to_restart", FLAG, "Whether the broker can stop now")},
    {DERIVED(get_restart_reason), JSON("restart_reason", TEXT, "Why it can or cannot")},
    {MEMBER(stop.offline),
        JSON("stop_offline", COUNT, "Partitions that would go offline if the broker stopped now")},
    {DERIVED(get_stop_under_min_isr), JSON("stop_under_min_isr", COUNT,
        "Further partitions that would reject `acks=all` writes")},
    {DERIVED(get_stop_no_quorum),
        JSON("stop_no_quorum", FLAG, "True if the metadata quorum would lose its majority")},
    {9, AT(size_bytes), FIELD_NUMBER, MODEL_UNKNOWN, .get = get_size,
        OUTPUT("size_bytes", BYTES, "size", "Total size of the broker's logs")},
    {10, AT(total_bytes), FIELD_NUMBER, MODEL_UNKNOWN,
        JSON("disk_total_bytes", BYTES, "Disk capacity")},
    {11, AT(usable_bytes), FIELD_NUMBER, MODEL_UNKNOWN,
        OUTPUT("disk_usable_bytes", BYTES, "disk free", "Free space")},
    {DERIVED(get_version),
        OUTPUT("version", TEXT, "version", "As `barnabasd --version` prints it")},
    {DERIVED(get_uptime), OUTPUT("uptime_ms", DURATION, "uptime", "The time since the start")},
    {DERIVED(get_restart_settings),
        JSON("restart_settings", VALUES, "The settings that take effect at the next restart")},
    {DERIVED(get_restart_count), COLUMN("restart_count", COUNT, "pending")},
    {DERIVED(get_response_us), OUTPUT("response_us", MICROSECONDS, "response",
        "The round trip of an ApiVersions request, or the age of an overdue request")},
    {DERIVED(get_bytes_in), OUTPUT("bytes_in_per_second", BYTE_RATE, "bytes in",
        "Traffic from producers, which is an estimate on Apache Kafka")},
    {DERIVED(get_bytes_out),
        OUTPUT("bytes_out_per_second", BYTE_RATE, "bytes out", "Traffic to consumers")},
    {DERIVED(get_replication_bytes_in),
        JSON("replication_bytes_in_per_second", BYTE_RATE, "Traffic from leaders")},
    {DERIVED(get_replication_bytes_out),
        JSON("replication_bytes_out_per_second", BYTE_RATE, "Traffic to followers")},
    {DERIVED(get_produce_latency), .of = &latency_fields,
        JSON("produce_latency", OBJECT, "The latency of Produce requests")},
    {DERIVED(get_request_latency), .of = &latency_fields,
        JSON("request_latency", OBJECT, "The latency of requests that wait for nothing")},
    {DERIVED(get_fsync_latency), .of = &latency_fields,
        JSON("fsync_latency", OBJECT, "The latency of fsync")},
    {DERIVED(get_event_loop_latency), .of = &latency_fields,
        JSON("event_loop_latency", OBJECT, "The latency of the event loop")},
    {5, AT(alive), FIELD_FLAG},
    {6, AT(fenced), FIELD_FLAG},
    {0, AT(confirmed_ms), FIELD_LOCAL},
    {7, AT(reports_statistics), FIELD_FLAG},
    {8, AT(unresponsive_since_ms), FIELD_TIME},
    {12, LIST(dirs, dir_count), .of = &dir_fields},
    {13, AT(dirs_read_ms), FIELD_TIME},
    {14, AT(status), FIELD_OPTIONAL, .of = &broker_status_fields},
    {20, AT(set_aside), FIELD_OPTIONAL, .of = &set_aside_report_fields},
    {0, AT(leaderless), FIELD_NUMBER},
    {0, AT(leader_roles), FIELD_NUMBER},
    {0, AT(stop), FIELD_STRUCT, .of = &impact_fields},
);
#undef OWNER
/* clang-format on */
