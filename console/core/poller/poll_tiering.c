/* Reads what Kafka's APIs reveal of tiered topics: where each leader's local log and remote storage
 * meet, and whether a new follower skips the segments that are in both. These values explain the
 * sizes of replicas, so they are read in the same polls. Failures leave them as they were. */
#include "common/wire/messages/describe_configs.h"
#include "console/core/poller/poller_internal.h"
#include "console/core/poller/responses/list_offsets_builder.h"
#include "console/core/poller/responses/tiering.h"
#include "console/core/snapshot/storage/tiering.h"

static void on_tiered_offsets(struct call *c, const void *response)
{
    apply_tiered_offsets(c->poll->draft, c->at_ms, response);
}

static void request_tiered_offsets(struct poll *p, const struct list_offsets_batch *batch)
{
    /* In this order, no offset exceeds the next one (KIP-405, KIP-1005). */
    static const struct {
        int64_t timestamp;
        int16_t min_version;
    } lookups[] = {
        {TIMESTAMP_EARLIEST_LOCAL, 8}, {TIMESTAMP_LATEST_TIERED, 9}, {TIMESTAMP_LATEST, 1}};
    FOR_EACH(lookup, lookups, ARRAY_LENGTH(lookups)) {
        struct call *c =
            poll_call_new(p, batch->broker, WIRE_LIST_OFFSETS, MODEL_LOG_DIRS, on_tiered_offsets);
        c->at_ms = lookup->timestamp;
        c->request = list_offsets_build(batch, REPLICA_ID_CONSUMER, c->at_ms, &c->arena);
        c->optional = true;
        poll_call_send(c, lookup->min_version);
    }
}

static void on_follower_setting(struct call *c, const void *response)
{
    apply_follower_setting(c->poll->draft, c->broker, response);
}

static void request_follower_setting(struct poll *p, int32_t broker)
{
    struct call *c =
        poll_call_new(p, broker, WIRE_DESCRIBE_CONFIGS, MODEL_LOG_DIRS, on_follower_setting);
    struct describe_configs_request *r = c->request;
    struct describe_configs_request_resource *resource = ITEMS_NEW(&c->arena, r->resources, 1);
    resource->resource_type = CONFIG_RESOURCE_BROKER;
    resource->resource_name = wire_str(arena_printf(&c->arena, "%d", (int)broker));
    *ITEMS_NEW(&c->arena, resource->configuration_keys, 1) =
        wire_str(SKIPS_TIERED_SEGMENTS_SETTING);
    c->optional = true;
    poll_call_send(c, 1);
}

void poll_request_tiering(struct poll *p)
{
    const struct model *m = p->draft;
    struct list_offsets_builder b = {0};
    if (p->log_dirs_round != p->round || !tiering_is_used(m)) {
        return;
    }
    FOR_EACH(t, m->topics, m->topic_count) {
        FOR_EACH(part, t->partitions, t->is_tiered ? t->partition_count : 0) {
            if (!model_partition_is_reported(part)) {
                list_offsets_builder_add(&b, part->leader, part->topic->name, part->partition);
            }
        }
    }
    FOR_EACH(batch, b.requests, b.count) {
        if (poll_can_call(p, batch->broker)) {
            request_tiered_offsets(p, batch);
        }
    }
    list_offsets_builder_free(&b);
    for (int i = 0; i < m->broker_count; i++) {
        if (!m->brokers[i].reports_statistics && poll_can_call(p, m->brokers[i].id)) {
            request_follower_setting(p, m->brokers[i].id);
        }
    }
}
