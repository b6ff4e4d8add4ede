/* The fields of brokers and their log directories. See rows.h for the notation. */

#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/fields/rows.h"
#include "console/core/snapshot/storage/damage.h"
#include "console/core/snapshot/storage/dir_contents.h"
#include "console/core/snapshot/storage/set_aside_report.h"

/* clang-format off */

struct field_table dir_replica_fields = STORED_STRUCT(model_dir_replica);

#define OWNER struct damaged_range /* Its parent is a model_dir. */
GETTER(get_range_state, damage_state_name(it->state))
GETTER(get_range_directory, PARENT(model_dir)->path)
GETTER(get_range_offsets, it->next_offset - it->first_offset)
struct field_table damaged_range_fields = STORED_TABLE(
    {AT(topic), OUTPUT("topic", TEXT, "topic", "The topic")},
    {AT(partition), OUTPUT("partition", ID, "partition", "The partition")},
    {AT(broker), OUTPUT("broker", ID, "broker", "The replica's broker")},
    {AT(state), .get = get_range_state,
        OUTPUT("state", TEXT, "state", "`repairing`, `source unavailable` or `no intact copy`")},
    {AT(first_offset), OUTPUT("first_offset", ID, "from", "The first offset of the range")},
    {AT(next_offset), JSON("next_offset", ID, "The first offset after the range")},
    {DERIVED(get_range_directory), JSON("directory", TEXT, "The log directory")},
    {AT(segment_offset), JSON("segment_offset", ID,
        "The segment's base offset, or -1 for a range in remote storage")},
    {AT(size_bytes), OUTPUT("size_bytes", BYTES, "size", "The range's size")},
    {AT(found_ms), JSON("found_ms", TIME, "When it was found")},
    {DERIVED(get_range_offsets), COLUMN("offsets", COUNT, "offsets")},
);
#undef OWNER

struct field_table conflict_fields = STORED_STRUCT(log_conflicts);

#define OWNER struct dir_integrity
GETTER(get_integrity_ranges, model_sum(it->range_count, it->unlisted_count))
struct field_table integrity_fields = STORED_TABLE(
    {DERIVED(get_integrity_ranges), JSON("damage.ranges", COUNT, "Current damaged ranges")},
    {AT(found_count), JSON("damage.found", COUNT, "Ranges found since the broker started")},
    {AT(repaired_count), JSON("damage.repaired", COUNT, "Ranges repaired since then")},
    {AT(skipped_count), JSON("damage.skipped", COUNT, "Ranges skipped since then")},
    {AT(repaired_bytes), JSON("damage.repaired_bytes", BYTES, "Data repaired since then")},
    {AT(rebuilt_files), JSON("damage.rebuilt_files", COUNT, "Files rebuilt since then")},
    {AT(scrub_enabled), JSON("scrub.enabled", FLAG, "True if scrubbing is on")},
    {AT(scrub_checked_bytes),
        JSON("scrub.checked_bytes", BYTES, "The progress of the current pass")},
    {AT(scrub_total_bytes), JSON("scrub.total_bytes", BYTES, "The size of the current pass")},
    {AT(scrub_completed_ms), JSON("scrub.completed_ms", TIME_OR_0, "The end of the last pass")},
);
#undef OWNER

#define OWNER struct disk_account
struct field_table account_fields = STORED_TABLE(
    {0, OFFSET_OF(total_bytes), FIELD_NUMBER},
    {0, OFFSET_OF(free_bytes), FIELD_NUMBER},
    {1, OFFSET_OF(live_bytes), FIELD_QUANTITY, METRIC("barnabas_log_dir_used_bytes{use=\"live\"}"),
        JSON("account.live_bytes", BYTES, "The broker's replicas on the disk")},
    {2, OFFSET_OF(overhead_bytes), FIELD_QUANTITY,
        METRIC("barnabas_log_dir_used_bytes{use=\"overhead\"}"),
        JSON("account.overhead_bytes", BYTES, "The journal, the metadata log and the indexes")},
    {3, OFFSET_OF(set_aside_bytes), FIELD_QUANTITY,
        METRIC("barnabas_log_dir_used_bytes{use=\"set_aside\"}"),
        JSON("account.set_aside_bytes", BYTES, "Set-aside data that a full disk does not erase")},
    {4, OFFSET_OF(reclaimable_bytes), FIELD_QUANTITY, METRIC("barnabas_log_dir_reclaimable_bytes"),
        JSON("account.reclaimable_bytes", BYTES, "Data that is erased when its space is needed")},
    {5, OFFSET_OF(reserved_bytes), FIELD_QUANTITY, METRIC("barnabas_log_dir_reserved_bytes")},
    {6, OFFSET_OF(promised_bytes), FIELD_QUANTITY, METRIC("barnabas_log_dir_promised_bytes"),
        JSON("account.promised_bytes", BYTES, "What running moves and restores will write")},
    {7, OFFSET_OF(reassigned_bytes), FIELD_QUANTITY, METRIC("barnabas_log_dir_reassigned_bytes")},
    {8, OFFSET_OF(waiting_bytes), FIELD_QUANTITY, METRIC("barnabas_log_dir_waiting_bytes"),
        JSON("account.waiting_bytes", BYTES, "The same for those that wait for space")},
    {9, OFFSET_OF(growth_bytes_per_hour), FIELD_QUANTITY,
        METRIC("barnabas_log_dir_growth_bytes_per_hour")},
    {10, OFFSET_OF(volume), FIELD_QUANTITY, METRIC("barnabas_log_dir_volume"),
        JSON("account.volume", ID, "Equal for a broker's directories on one disk")},
    {11, OFFSET_OF(unusable_bytes), FIELD_QUANTITY,
        METRIC("barnabas_log_dir_used_bytes{use=\"unusable\"}")},
);
#undef OWNER

#define OWNER struct disk_load
static const char *const disk_verdict_names[] = {"unknown", "below_limit", "at_limit"};
GETTER(get_load_verdict, disk_verdict_names[(uint8_t)it->verdict])
struct field_table load_fields = STORED_TABLE(
    {1, OFFSET_OF(verdict), FIELD_BOUNDED, .max = DISK_AT_LIMIT, .get = get_load_verdict,
        METRIC("barnabas_log_dir_load_verdict"),
        JSON("load.verdict", TEXT, "`at_limit`, `below_limit` or `unknown`")},
    {2, OFFSET_OF(requests_per_second), FIELD_QUANTITY,
        METRIC("barnabas_log_dir_requests_per_second"),
        JSON("load.requests_per_second", COUNT, "Reads and writes of all processes")},
    {3, OFFSET_OF(bytes_per_second), FIELD_QUANTITY, METRIC("barnabas_log_dir_bytes_per_second"),
        JSON("load.bytes_per_second", BYTE_RATE, "Their size")},
    {4, OFFSET_OF(wait_us), FIELD_QUANTITY, METRIC("barnabas_log_dir_request_seconds"),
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
struct field_table dir_fields = STORED_TABLE(
    {DERIVED(get_dir_broker), OUTPUT("broker", ID, "broker", "Broker id")},
    {AT(path), OUTPUT("directory", TEXT, "directory", "The path")},
    {AT(error), JSON("error", TEXT, "Kafka's error name if the directory is offline")},
    {AT(replicas), OUTPUT("replicas", COUNT, "replicas", "Current replicas")},
    {AT(cordoned), JSON("cordoned", FLAG, "True if it gets no new replicas")},
    {AT(future), OUTPUT("moving_in", COUNT, "moving in", "Future replicas")},
    {AT(size_bytes), OUTPUT("size_bytes", BYTES, "size", "Total size of its logs")},
    {AT(total_bytes), JSON("disk_total_bytes", BYTES, "Disk capacity")},
    {AT(usable_bytes), OUTPUT("disk_usable_bytes", BYTES, "disk free", "Free space")},
    {AT(integrity),
        JSON("damage", SECTION, "`null` for Apache Kafka and for an offline directory")},
    {DERIVED(get_dir_scrub), .of = &integrity_fields,
        JSON("scrub", SECTION, "`null` if `damage` is")},
    {DERIVED(get_dir_other),
        JSON("disk_other_bytes", BYTES, "Used space that the broker does not account for")},
    {DERIVED(get_dir_full_in),
        OUTPUT("full_in_ms", ESTIMATE, "full in", "Time until the disk is full, if within a year")},
    {AT(account), JSON("account", SECTION, "The whole disk; `null` for Apache Kafka")},
    {AT(load),
        JSON("load", SECTION, "The device in the last 10 s; also `null` without block statistics")},
    {DERIVED(get_dir_unusable),
        JSON("disk_unusable_bytes", BYTES, "Empty space that a lack of inodes or quota withholds")},
);
#undef OWNER

#define OWNER struct set_aside_entry
GETTER(get_item_kind, set_aside_kind_name((int)it->kind))
GETTER(get_item_state, set_aside_state_name((int)it->state))
GETTER(get_item_left, it->expires_ms < 0 ? MODEL_NONE : MAX(it->expires_ms - model_now_ms(m), 0))
struct field_table set_aside_entry_fields = STORED_TABLE(
    {AT(id), OUTPUT("id", TEXT, "id", "Names the item in other commands")},
    {AT(topic), OUTPUT("topic", TEXT, "topic", "The topic; empty for a journal")},
    {AT(topic_id), JSON("topic_id", UUID, "Its id")},
    {AT(partition), OUTPUT("partition", ID, "partition", "The partition")},
    {AT(broker), OUTPUT("broker", ID, "broker", "The broker")},
    {AT(log_dir), JSON("directory", TEXT, "The log directory")},
    {AT(name), JSON("name", TEXT, "The path below that directory")},
    {AT(kind), .get = get_item_kind, OUTPUT("kind", TEXT, "kind",
        "`held`, `unassigned`, `stray`, `discarded`, `skipped` or `journal`")},
    {AT(state), .get = get_item_state, OUTPUT("state", TEXT, "state",
        "`unchecked`, `kept`, `reclaimable`, `unexplained` or `erasing`")},
    {AT(owner), OUTPUT("owner", TEXT, "owner",
        "The deleting principal or the policy's prefix; may be empty")},
    {AT(reason), OUTPUT("reason", TEXT, "reason", "Why the broker keeps the item")},
    {AT(size_bytes), OUTPUT("size_bytes", BYTES, "size", "Its size")},
    {AT(since_ms), JSON("since_ms", TIME, "When it was set aside")},
    {AT(expires_ms), JSON("expires_ms", TIME, "Its expiry, if it has one")},
    {DERIVED(get_item_left), COLUMN("left_ms", DURATION, "expires")},
);
#undef OWNER

/* The output of a broker includes a prediction, so text/summary_fields.c has it. */
struct field_table model_broker_fields = STORED_STRUCT(model_broker);
/* clang-format on */
