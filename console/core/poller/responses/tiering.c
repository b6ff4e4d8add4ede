#include "console/core/poller/responses/tiering.h"

#include "common/wire/kafka_error.h"
#include "console/core/poller/responses/untrusted.h"
#include "console/core/snapshot/broker_status.h"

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
    FOR_EACH_ITEM(from, r->topics) {
        const struct model_topic *t = untrusted_find_topic(draft, from->name);
        FOR_EACH(found, from->partitions.items,
                 t != NULL && t->is_tiered ? from->partitions.count : 0) {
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
    if (b == NULL || r->results.count <= 0) {
        return;
    }
    FOR_EACH_ITEM(c, r->results.items->configs) {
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
    s->remote_storage_failure = from == NULL ? (struct tiering_failure){0}
                                             : failure_of(draft, from->failing_since_ms,
                                                          from->error_message, uptime_ms, now_ms);
}
