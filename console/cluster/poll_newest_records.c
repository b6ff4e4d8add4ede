/* Reads the largest record timestamp of each topic (KIP-734) while the topics are listed. A broker
 * may read from disk for it, so a topic is looked up again only after a write or a failure. */
#include "console/base/clock.h"
#include "console/cluster/poller_internal.h"
#include "console/cluster/responses/list_offsets_builder.h"
#include "console/model/snapshot/topic_usage.h"

enum { TIMESTAMP_LARGEST = -3, MIN_VERSION = 7, RETRY_MS = 30000, PARTITIONS_PER_POLL = 2000 };

static void on_timestamps(struct call *c, const void *response)
{
    const struct list_offsets_response *r = response;
    FOR_EACH_ITEM(from, r->topics) {
        struct model_topic *t =
            model_find_topic(c->poll->draft, text_or(wire_str_dup(&c->arena, from->name), ""));
        if (t == NULL || t->newest_record.requested_ms != c->at_ms) {
            continue;
        }
        FOR_EACH_ITEM(found, from->partitions) {
            if (found->error_code == KAFKA_NONE && found->timestamp >= 0) {
                t->newest_record.timestamp_ms =
                    MAX(t->newest_record.timestamp_ms, found->timestamp);
                t->newest_record.missing_count--;
            }
        }
    }
}

static bool needs_lookup(const struct model *m, const struct model_topic *t, int64_t now_ms)
{
    return topic_usage_idle_ms(m, t) == MODEL_UNKNOWN &&
           value_is_complete(topic_usage_count_records(t)) &&
           (t->newest_record.missing_count == 0 ||
            llabs(now_ms - t->newest_record.requested_ms) >= RETRY_MS);
}

static void add_topic(struct list_offsets_builder *b, struct model_topic *t, int64_t now_ms)
{
    t->newest_record.requested_ms = now_ms;
    t->newest_record.end_offset_sum = topic_usage_sum_end_offsets(t);
    t->newest_record.timestamp_ms = MODEL_NONE;
    t->newest_record.missing_count = 0;
    FOR_EACH(part, t->partitions, t->partition_count) {
        if (part->high_watermark > part->log_start_offset) {
            list_offsets_builder_add(b, part->leader, t->name, part->partition);
            t->newest_record.missing_count++;
        }
    }
}

void poll_request_newest_records(struct poll *p)
{
    struct list_offsets_builder b = {0};
    int64_t now_ms = clock_ms();
    int64_t budget = p->scope.everything ? INT64_MAX : PARTITIONS_PER_POLL;
    FOR_EACH_MUTABLE(t, p->draft->topics, p->scope.topic_settings ? p->draft->topic_count : 0) {
        if (budget > 0 && needs_lookup(p->draft, t, now_ms)) {
            add_topic(&b, t, now_ms);
            budget -= t->newest_record.missing_count;
        }
    }
    for (size_t i = 0; i < b.count; i++) {
        int32_t leader = b.requests[i].broker;
        if (leader != MODEL_NO_BROKER && poll_can_call(p, leader)) {
            struct call *c =
                poll_call_new(p, leader, WIRE_LIST_OFFSETS, MODEL_OFFSETS, on_timestamps);
            c->at_ms = now_ms;
            c->request = list_offsets_build(&b, i, -1, TIMESTAMP_LARGEST, &c->arena);
            c->optional = true;
            poll_call_send(c, MIN_VERSION);
        }
    }
    list_offsets_builder_free(&b);
}
