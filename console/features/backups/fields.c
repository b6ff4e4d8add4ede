/* The fields of backups and restores. See rows.h for the notation. */
#include "console/base/time_format.h"
#include "console/client/admin/private_apis.h"
#include "console/core/snapshot/fields/rows.h"
#include "console/features/backups/facts.h"

static struct field_value list_findings(const struct model_topic *t, struct arena *arena)
{
    struct model_cause findings[BACKUP_MAX_FINDINGS];
    struct field_value list = {0};
    int count = backup_health_describe(t, findings);
    FOR_EACH(c, findings, count) {
        value_append(arena, &list)->text =
            arena_printf(arena, "%s%s%s%s%s", c->what, c->symptoms[0] != '\0' ? ": " : "",
                         c->symptoms, c->remedy[0] != '\0' ? "; " : "", c->remedy);
    }
    return list;
}

/* clang-format off */
#define OWNER struct model_topic
GETTER(get_backup_state, backup_state_of(m, it))
GETTER(get_backup_exposure, backup_totals_of(it).exposure_ms)
GETTER(get_backup_target, backup_totals_of(it).target_ms)
GETTER(get_backup_error, backup_error_of(m, it))
GETTER(get_backup_check_age, backup_health_check_age_ms(m, it))
GETTER(get_backup_unknown, backup_health_of(it).unknown_objects)
GETTER(get_backup_findings, list_findings(it, at->arena))
GETTER(get_backup_restore, value_object(backup_find_restore(m, it->name)))
struct field_table backup_fields = TABLE(
    {MEMBER(name), OUTPUT("topic", TEXT, "topic", "The topic")},
    {DERIVED(get_backup_state), OUTPUT("state", TEXT, "state",
        "`ok`, `no backup`, `unchecked`, `damaged`, `records lost`, `target missed`, `failing`, "
        "`restoring`, `borrowing`, `taking over`")},
    {DERIVED(get_backup_exposure), OUTPUT("exposure_ms", DURATION, "exposure",
        "The age of the oldest record that a restore would lack, or 0")},
    {DERIVED(get_backup_target), OUTPUT("target_ms", DURATION, "target", "The limit for that age")},
    {DERIVED(get_backup_error), JSON("error", TEXT, "Why the backup fails")},
    {DERIVED(get_backup_check_age), OUTPUT("check_age_ms", DURATION, "checked",
        "The age of the last complete check of the store; the highest of all partitions")},
    {DERIVED(get_backup_unknown),
        JSON("unknown_objects", COUNT, "Objects outside the log and its backup history")},
    {DERIVED(get_backup_findings), JSON("findings", VALUES, "What the checks found, and remedies")},
    {DERIVED(get_backup_restore), .of = &restore_fields,
        JSON("restore", OBJECT, "`null` unless the topic was restored")},
);
#undef OWNER

/* The tables below describe responses, which only shell commands print. */
#define OWNER struct describe_backup_response_topic
GETTER(get_stored_records, it->is_tiered ? "tiered" : it->is_backed_up ? "copied" : "none")
GETTER(get_stored_deleted, it->deleted_ms != 0)
/* The parent has the totals of the topic's partitions. */
#define TOTALS ((const struct describe_backup_response_partition *)at->parent)
GETTER(get_total_points, TOTALS->point_count)
GETTER(get_total_oldest, TOTALS->point_count > 0 ? TOTALS->oldest_point_ms : TOTALS->point_count)
GETTER(get_total_bytes, TOTALS->point_count > 0 ? TOTALS->stored_bytes : TOTALS->point_count)
#undef TOTALS
struct field_table catalog_topic_fields = TABLE(
    {MEMBER(name.data), OUTPUT("topic", TEXT, "topic", "The topic")},
    {MEMBER(topic_id), OUTPUT("topic_id", UUID, "id", "Its id in the source")},
    {MEMBER(partition_count), OUTPUT("partitions", COUNT, "partitions", "Its partitions")},
    {DERIVED(get_stored_records), OUTPUT("records", TEXT, "records", "`tiered`, `copied`, `none`")},
    {DERIVED(get_stored_deleted), OUTPUT("deleted", FLAG, "deleted", "It was deleted")},
    {DERIVED(get_total_points),
        OUTPUT("points", COUNT, "points", "The most restore points of any partition")},
    {DERIVED(get_total_oldest),
        OUTPUT("oldest_point_ms", TIME, "since (UTC)", "All partitions have a point this old")},
    {DERIVED(get_total_bytes), OUTPUT("stored_bytes", BYTES, "stored", "What all points keep")},
);
#undef OWNER

#define OWNER struct describe_backup_response_partition
GETTER(get_stored_topic, (const char *)at->parent)
GETTER(get_stored_newest, it->max_timestamp_ms > 0 ? it->max_timestamp_ms : MODEL_NONE)
GETTER(get_stored_time, it->time_ms > 0 ? it->time_ms : MODEL_NONE)
GETTER(get_stored_oldest, it->point_count > 0 ? it->oldest_point_ms : MODEL_NONE)
GETTER(get_stored_loss, it->loss_point_ms > 0 ? it->loss_point_ms : MODEL_NONE)
struct field_table catalog_partition_fields = TABLE(
    {DERIVED(get_stored_topic), OUTPUT("topic", TEXT, "topic", "The topic")},
    {MEMBER(partition), OUTPUT("partition", ID, "partition", "The partition")},
    {MEMBER(log_start_offset), OUTPUT("log_start_offset", COUNT, "start", "The first offset")},
    {MEMBER(end_offset), OUTPUT("end_offset", COUNT, "end", "The offset after the last")},
    {DERIVED(get_stored_newest),
        OUTPUT("max_timestamp_ms", TIME, "newest (UTC)", "The highest record timestamp")},
    {MEMBER(size_bytes), OUTPUT("size_bytes", BYTES, "size", "The size of the segments")},
    {MEMBER(segment_count), OUTPUT("segments", COUNT, "segments", "Their number")},
    {MEMBER(borrowed_segment_count),
        OUTPUT("borrowed_segments", COUNT, "borrowed", "Those of another source")},
    {MEMBER(open_transaction_count), JSON("open_transactions", COUNT, "A restore aborts them")},
    {MEMBER(problem_count), OUTPUT("problems", COUNT, "problems", "Gaps and unusable objects")},
    {DERIVED(get_stored_time), JSON("point_ms", TIME, "The point that the fields above describe")},
    {MEMBER(point_count), OUTPUT("points", COUNT, "points", "All restore points")},
    {DERIVED(get_stored_oldest), OUTPUT("oldest_point_ms", TIME, "since (UTC)", "The oldest one")},
    {MEMBER(stored_bytes), OUTPUT("stored_bytes", BYTES, "stored", "What all points keep")},
    {DERIVED(get_stored_loss), JSON("loss_point_ms", TIME, "The last point before a loss")},
);
#undef OWNER

#define OWNER struct describe_backup_response_point
GETTER(get_point_topic, ((const struct backup_point_owner *)at->parent)->topic)
GETTER(get_point_partition, ((const struct backup_point_owner *)at->parent)->partition)
GETTER(get_point_at, arena_printf(at->arena, "%sZ", time_format_utc(it->time_ms, TEXT_BUFFER)))
struct field_table catalog_point_fields = TABLE(
    {DERIVED(get_point_topic), OUTPUT("topic", TEXT, "topic", "The topic")},
    {DERIVED(get_point_partition), OUTPUT("partition", ID, "partition", "The partition")},
    {DERIVED(get_point_at), OUTPUT("at", TEXT, "at", "The value of `--at` that selects it")},
    {MEMBER(time_ms), JSON("point_ms", TIME, "When it was written")},
    {MEMBER(log_start_offset), OUTPUT("log_start_offset", COUNT, "start", "The first offset")},
    {MEMBER(end_offset), OUTPUT("end_offset", COUNT, "end", "The offset after the last")},
    {MEMBER(size_bytes), OUTPUT("size_bytes", BYTES, "size", "Its segments, which points share")},
    {MEMBER(precedes_loss),
        OUTPUT("precedes_loss", FLAG, "before loss", "It stays until it is purged")},
);
#undef OWNER
/* clang-format on */
