#include "console/core/poller/responses/tiering.h"

#include "common/wire/kafka_error.h"
#include "common/wire/restore.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/storage/backup.h"

enum { SOURCE_DEFAULT = 5 }; /* Kafka's ConfigSource.DEFAULT_CONFIG. */

void apply_topic_tiering(struct model_topic *t, bool is_tiered)
{
    t->is_tiered = is_tiered;
    for (int i = 0; !is_tiered && i < t->partition_count; i++) {
        if (!model_partition_is_reported(&t->partitions[i])) {
            t->partitions[i].tiering = NULL;
        }
    }
}

static void read_tiered_offset(struct partition_tiering *t, int64_t timestamp, int64_t offset)
{
    /* The rest came from a leader that no longer reports the partition. */
    t->remote_bytes = t->local_only_bytes = t->copy_lag_bytes = MODEL_UNKNOWN;
    t->failure = (struct tiering_failure){0};
    if (timestamp == TIMESTAMP_EARLIEST_LOCAL) {
        t->local_start_offset = model_or_unknown(offset);
    } else if (timestamp == TIMESTAMP_LATEST_TIERED) {
        t->remote_end_offset = offset < 0 ? MODEL_NONE : model_sum(offset, 1);
    } else {
        t->high_watermark = model_or_unknown(offset);
    }
}

void apply_tiered_offsets(struct model *draft, int64_t timestamp,
                          const struct list_offsets_response *r)
{
    LOCAL_ARENA(scratch);
    FOR_EACH_ITEM(from, r->topics) {
        const char *name = wire_str_dup(&scratch, from->name);
        const struct model_topic *t = name == NULL ? NULL : model_find_topic(draft, name);
        for (int32_t j = 0; t != NULL && t->is_tiered && j < from->partitions.count; j++) {
            const struct list_offsets_response_partition *found = &from->partitions.items[j];
            struct model_partition *p = model_partition_of(t, found->partition_index);
            if (p != NULL && found->error_code == KAFKA_NONE && !model_partition_is_reported(p)) {
                read_tiered_offset(tiering_set(draft, p), timestamp, found->offset);
            }
        }
    }
}

void apply_follower_setting(struct model *draft, int32_t broker,
                            const struct describe_configs_response *r)
{
    struct model_broker *b = model_find_broker(draft, broker);
    for (int32_t i = 0; b != NULL && r->results.count > 0 && i < r->results.items->configs.count;
         i++) {
        const struct describe_configs_response_config *c = &r->results.items->configs.items[i];
        if (wire_str_is(c->name, SKIPS_TIERED_SEGMENTS_SETTING)) {
            /* Only barnabasd enables it by default. */
            broker_status_set(draft, b)->tiering_skip =
                !wire_str_is(c->value, "true")       ? TIERING_SKIP_NEVER
                : c->config_source == SOURCE_DEFAULT ? TIERING_SKIP_ALWAYS
                                                     : TIERING_SKIP_UNLESS_AT_ZERO;
        }
    }
}

static struct tiering_failure failure_of(struct model *draft, int64_t since_ms,
                                         struct wire_str message, int64_t uptime_ms, int64_t now_ms)
{
    if (since_ms < 0 || since_ms > uptime_ms) {
        return (struct tiering_failure){0};
    }
    message.size = MIN(message.size, TEXT_MAX - 1);
    return (struct tiering_failure){MAX(now_ms - (uptime_ms - since_ms), 1),
                                    wire_str_dup(&draft->arena, message)};
}

void apply_remote_log(struct model *draft, struct model_partition *p,
                      const struct describe_statistics_response_remote_log *from, int64_t uptime_ms,
                      int64_t now_ms)
{
    if (from == NULL) {
        p->tiering = NULL;
        return;
    }
    *tiering_set(draft, p) = (struct partition_tiering){
        .local_start_offset = model_or_unknown(from->local_log_start_offset),
        .remote_end_offset = from->remote_end_offset >= 0 ? from->remote_end_offset
                             : from->remote_bytes == 0    ? MODEL_NONE
                                                          : MODEL_UNKNOWN,
        .high_watermark = p->high_watermark,
        .remote_bytes = model_or_unknown(from->remote_bytes),
        .local_only_bytes = model_or_unknown(from->local_only_bytes),
        .copy_lag_bytes = model_or_unknown(from->copy_lag_bytes),
        .failure =
            failure_of(draft, from->failing_since_ms, from->error_message, uptime_ms, now_ms)};
}

void apply_remote_storage(struct model *draft, struct model_broker *b,
                          const struct describe_statistics_response_remote_storage *from,
                          int64_t uptime_ms, int64_t now_ms)
{
    struct broker_status *s = broker_status_set(draft, b);
    s->tiering_skip =
        from != NULL && from->skips_tiered_segments ? TIERING_SKIP_ALWAYS : TIERING_SKIP_NEVER;
    s->foreign_owner = from == NULL ? NULL : wire_str_dup(&draft->arena, from->foreign_owner);
    s->description_error =
        from == NULL ? NULL : wire_str_dup(&draft->arena, from->description_error);
    s->remote_storage_failure = from == NULL ? (struct tiering_failure){0}
                                             : failure_of(draft, from->failing_since_ms,
                                                          from->error_message, uptime_ms, now_ms);
}

static struct partition_backup_health *
read_backup_health(struct arena *arena, const struct describe_statistics_response_backup *from,
                   int64_t uptime_ms, int64_t now_ms)
{
    bool is_known = from->check_state >= 0 && from->check_state <= BACKUP_STATE_DAMAGED;
    bool is_checked = from->checked_ms >= 0 && from->checked_ms <= uptime_ms;
    struct partition_backup_health health = {
        .state = is_known ? (enum backup_check_state)from->check_state : BACKUP_STATE_PENDING,
        .checked_ms = is_checked ? MAX(now_ms - (uptime_ms - from->checked_ms), 1) : 0,
        .message = wire_str_dup(arena, from->check_message),
        .purge_before_ms = MIN(MAX(from->purge_before_ms, 0), FIELD_MAX_QUANTITY),
        .unknown_objects = MAX(from->unknown_objects, 0),
        .loss_point_ms = MIN(MAX(from->loss_point_ms, 0), FIELD_MAX_QUANTITY),
        .loss_start_offset = model_or_unknown(from->loss_start_offset),
        .loss_end_offset = model_or_unknown(from->loss_end_offset),
        .is_history_at_risk = from->is_history_at_risk};
    return arena_dup(arena, &health, sizeof health);
}

void apply_backup(struct model *draft, struct model_partition *p,
                  const struct describe_statistics_response_backup *from, int64_t uptime_ms,
                  int64_t now_ms)
{
    p->backup = from == NULL ? NULL : arena_alloc(&draft->arena, sizeof *p->backup);
    if (from != NULL) {
        double age_ms = MAX((double)uptime_ms - (double)from->exposed_since_ms, 0);
        *p->backup = (struct partition_backup){
            from->target_ms < 0 ? MODEL_NONE : MIN(from->target_ms, FIELD_MAX_QUANTITY),
            model_or_unknown(from->end_offset),
            from->is_exposed ? (int64_t)MAX((double)now_ms - age_ms, 1) : 0,
            wire_str_dup(&draft->arena, from->error_message),
            read_backup_health(&draft->arena, from, uptime_ms, now_ms)};
    }
}

enum { MAX_RESTORE_NOTES = 100 };

static void add_restore_note(struct arena *arena, struct model_restore *r, const char *text)
{
    r->notes =
        r->notes != NULL ? r->notes : arena_array(arena, MAX_RESTORE_NOTES, sizeof *r->notes);
    if (r->note_count < MAX_RESTORE_NOTES) {
        r->notes[r->note_count++].text = arena_strdup(arena, text);
    }
}

static void add_quantity(int64_t *sum, int64_t part)
{
    *sum += MAX(0, MIN(part, FIELD_MAX_QUANTITY - *sum));
}

static struct model_restore read_restore(struct arena *arena,
                                         const struct describe_restores_response_topic *t)
{
    struct model_restore r = {
        wire_str_dup(arena, t->name),
        wire_str_dup(arena, t->key_prefix),
        wire_str_dup(arena, t->cluster_id),
        t->source_topic_id,
        t->state == RESTORE_DONE,
        t->is_taking_over,
        .at_ms = MAX(t->at_ms, 0),
        .error = t->error_message.size > 0 ? wire_str_dup(arena, t->error_message) : NULL};
    FOR_EACH_ITEM(p, t->partitions) {
        r.partitions_done += p->is_done;
        add_quantity(&r.total_bytes, p->total_bytes);
        add_quantity(&r.restored_bytes, p->restored_bytes);
        add_quantity(&r.borrowed_segments, p->borrowed_segment_count);
        add_quantity(&r.aborted_count, p->aborted_count);
        if (r.error == NULL && p->error_message.size > 0) {
            r.error = arena_printf(arena, "partition %d: %.*s", (int)p->partition,
                                   p->error_message.size, p->error_message.data);
        }
        if (p->omission.size > 0) {
            r.has_omission = true;
            add_restore_note(arena, &r,
                             TEXT_FORMAT("partition %d: %.*s", (int)p->partition, p->omission.size,
                                         p->omission.data));
        }
    }
    /* These notes come last, so that they cannot displace an omission. */
    if (t->clamped_offset_count > 0 || t->kept_offset_count > 0) {
        add_restore_note(
            arena, &r,
            TEXT_FORMAT("group offsets: %d lowered to the restored end, %d already set",
                        (int)t->clamped_offset_count, (int)t->kept_offset_count));
    }
    FOR_EACH_ITEM(p, t->partitions) {
        FOR_EACH_ITEM(txn, p->aborted) {
            add_restore_note(
                arena, &r,
                TEXT_FORMAT(
                    "partition %d: aborted the transaction of producer %lld from offset %lld",
                    (int)p->partition, (long long)txn->producer_id, (long long)txn->first_offset));
        }
    }
    return r;
}

void apply_restores(struct model *draft, const struct describe_restores_response *r)
{
    draft->restore_count = r->topics.count;
    draft->restores = arena_array(&draft->arena, (size_t)r->topics.count, sizeof *draft->restores);
    for (int i = 0; i < r->topics.count; i++) {
        draft->restores[i] = read_restore(&draft->arena, &r->topics.items[i]);
    }
    ARRAY_SORT(draft->restores, draft->restore_count, backup_compare_restores);
}
