/* The fields of brokers and their log directories. See rows.h for the notation. */

#include "console/core/snapshot/fields/rows.h"
#include "console/core/snapshot/storage/damage.h"
#include "console/core/snapshot/storage/dir_contents.h"
#include "console/core/snapshot/storage/set_aside_report.h"

static struct field_table impact_fields = OPAQUE(struct model_impact);

/* clang-format off */
static struct field_table sparkline_fields = OPAQUE(struct sparkline);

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
    {3, AT(found_count), FIELD_NUMBER, MODEL_UNKNOWN, METRIC("barnabas_damage_found_total"),
        JSON("damage.found", COUNT, "Ranges found since the broker started")},
    {4, AT(repaired_count), FIELD_NUMBER, MODEL_UNKNOWN, METRIC("barnabas_damage_repaired_total"),
        JSON("damage.repaired", COUNT, "Ranges repaired since then")},
    {5, AT(skipped_count), FIELD_NUMBER, MODEL_UNKNOWN, METRIC("barnabas_damage_skipped_total"),
        JSON("damage.skipped", COUNT, "Ranges skipped since then")},
    {6, AT(repaired_bytes), FIELD_NUMBER, MODEL_UNKNOWN,
        METRIC("barnabas_damage_repaired_bytes_total"),
        JSON("damage.repaired_bytes", BYTES, "Data repaired since then")},
    {7, AT(rebuilt_files), FIELD_NUMBER, MODEL_UNKNOWN,
        METRIC("barnabas_damage_rebuilt_files_total"),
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
struct field_table account_fields = TABLE(
    {0, AT(total_bytes), FIELD_NUMBER},
    {0, AT(free_bytes), FIELD_NUMBER},
    {1, AT(live_bytes), FIELD_QUANTITY, METRIC("barnabas_log_dir_used_bytes{use=\"live\"}"),
        JSON("account.live_bytes", BYTES, "The broker's replicas on the disk")},
    {2, AT(overhead_bytes), FIELD_QUANTITY, METRIC("barnabas_log_dir_used_bytes{use=\"overhead\"}"),
        JSON("account.overhead_bytes", BYTES, "The journal, the metadata log and the indexes")},
    {3, AT(set_aside_bytes), FIELD_QUANTITY,
        METRIC("barnabas_log_dir_used_bytes{use=\"set_aside\"}"),
        JSON("account.set_aside_bytes", BYTES, "Set-aside data that a full disk does not erase")},
    {4, AT(reclaimable_bytes), FIELD_QUANTITY, METRIC("barnabas_log_dir_reclaimable_bytes"),
        JSON("account.reclaimable_bytes", BYTES, "Data that is erased when its space is needed")},
    {5, AT(reserved_bytes), FIELD_QUANTITY, METRIC("barnabas_log_dir_reserved_bytes")},
    {6, AT(promised_bytes), FIELD_QUANTITY, METRIC("barnabas_log_dir_promised_bytes"),
        JSON("account.promised_bytes", BYTES, "What running moves and restores will write")},
    {7, AT(reassigned_bytes), FIELD_QUANTITY, METRIC("barnabas_log_dir_reassigned_bytes")},
    {8, AT(waiting_bytes), FIELD_QUANTITY, METRIC("barnabas_log_dir_waiting_bytes"),
        JSON("account.waiting_bytes", BYTES, "The same for those that wait for space")},
    {9, AT(growth_bytes_per_hour), FIELD_QUANTITY,
        METRIC("barnabas_log_dir_growth_bytes_per_hour")},
    {10, AT(volume), FIELD_QUANTITY, METRIC("barnabas_log_dir_volume"),
        JSON("account.volume", ID, "Equal for a broker's directories on one disk")},
    {11, AT(unusable_bytes), FIELD_QUANTITY,
        METRIC("barnabas_log_dir_used_bytes{use=\"unusable\"}")},
);
#undef OWNER

#define OWNER struct disk_load
static const char *const disk_verdict_names[] = {"unknown", "below_limit", "at_limit"};
GETTER(get_load_verdict, disk_verdict_names[(uint8_t)it->verdict])
struct field_table load_fields = TABLE(
    {1, AT(verdict), FIELD_BOUNDED, .max = DISK_AT_LIMIT, .get = get_load_verdict,
        METRIC("barnabas_log_dir_load_verdict"),
        JSON("load.verdict", TEXT, "`at_limit`, `below_limit` or `unknown`")},
    {2, AT(requests_per_second), FIELD_QUANTITY, METRIC("barnabas_log_dir_requests_per_second"),
        JSON("load.requests_per_second", COUNT, "Reads and writes of all processes")},
    {3, AT(bytes_per_second), FIELD_QUANTITY, METRIC("barnabas_log_dir_bytes_per_second"),
        JSON("load.bytes_per_second", BYTE_RATE, "Their size")},
    {4, AT(wait_us), FIELD_QUANTITY, METRIC("barnabas_log_dir_request_seconds"),
        JSON("load.wait_us", MICROSECONDS, "Their mean time, including the queue")},
);
#undef OWNER

static struct field_value get_dir_other(const struct field_source *at)
{
    struct disk_account account = model_dir_account(at->item);
    return value_number(account.total_bytes > 0 ? disk_account_other_bytes(&account)
                                                : MODEL_UNKNOWN);
}

static struct field_value get_dir_unusable(const struct field_source *at)
{
    const struct model_dir *dir = at->item;
    return value_number(dir->account != NULL ? dir->account->unusable_bytes : MODEL_UNKNOWN);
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
        JSON("account", SECTION, "The whole disk; `null` for Apache Kafka")},
    {21, AT(load), FIELD_OPTIONAL, .of = &load_fields,
        JSON("load", SECTION, "The device in the last 10 s; also `null` without block statistics")},
    {DERIVED(get_dir_unusable),
        JSON("disk_unusable_bytes", BYTES, "Empty space that a lack of inodes or quota withholds")},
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

/* The output of a broker includes a prediction, so text/summary_fields.c has it. */
#define OWNER struct model_broker
struct field_table model_broker_fields = TABLE(
    {1, AT(id), FIELD_NUMBER},
    {2, AT(host), FIELD_TEXT, HASHED("host")},
    {3, AT(port), FIELD_NUMBER},
    {4, AT(rack), FIELD_TEXT, HASHED("rack")},
    {0, AT(leaders), FIELD_NUMBER},
    {0, AT(replicas), FIELD_NUMBER},
    {0, AT(out_of_sync), FIELD_NUMBER},
    {0, AT(is_drained), FIELD_FLAG},
    {0, AT(idle), FIELD_FLAG},
    {0, AT(overloaded_since_ms), FIELD_TIME},
    {0, AT(recent_rates), FIELD_STRUCT, .of = &sparkline_fields},
    {30, AT(overload_percent), FIELD_BOUNDED, .max = 100},
    {9, AT(size_bytes), FIELD_NUMBER, MODEL_UNKNOWN},
    {10, AT(total_bytes), FIELD_NUMBER, MODEL_UNKNOWN},
    {11, AT(usable_bytes), FIELD_NUMBER, MODEL_UNKNOWN},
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
