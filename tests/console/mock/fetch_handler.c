/* The mock's Fetch handler, which generates deterministic records on demand. */
#include <inttypes.h>

#include "common/wire/batch.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/fetch.h"
#include "tests/console/mock/handlers.h"

enum {
    BATCH_RECORDS = 100,
    KEYS = 97,
    /* The interval between record timestamps in a mock topic that has no produce rate. */
    FALLBACK_MS = 1000
};

static int64_t gap_us(const struct mock_topic *t)
{
    return t->rate > 0 ? (int64_t)(1e6 / t->rate) : FALLBACK_MS * 1000;
}

int64_t mock_time_of(const struct mock_cluster *c, const struct mock_topic *t, int64_t offset)
{
    return c->began_ms + (offset - t->end) * gap_us(t) / 1000;
}

static struct wire_bytes text(const char *s)
{
    return (struct wire_bytes){(const uint8_t *)s, wire_str(s).size};
}

static void put_records(struct mock_call *call, const struct mock_topic *t, int32_t partition,
                        int64_t from, int64_t end, struct wire_records *to)
{
    struct batch_builder b;
    struct bytes out = {0};
    batch_builder_init(&b);
    b.base_offset = from;
    for (int64_t offset = from; offset < end && offset < from + BATCH_RECORDS; offset++) {
        const char *key = arena_printf(call->arena, "key-%d", (int)(offset % KEYS));
        const char *value =
            arena_printf(call->arena, "{\"topic\":\"%s\",\"partition\":%d,\"number\":%" PRId64 "}",
                         t->name, (int)partition, offset);
        batch_builder_add(&b, mock_time_of(call->c, t, offset), text(key), text(value), NULL, 0);
    }
    if (b.count > 0 && batch_build(&b, &out, NULL) == ERR_NONE) {
        to->data = arena_dup(call->arena, out.data, out.size);
        to->size = (int32_t)out.size;
    }
    bytes_free(&out);
    batch_builder_free(&b);
}

static void fetch_partition(struct mock_call *call, const struct mock_topic *t,
                            const struct fetch_request_partition *from,
                            struct fetch_response_partition *to)
{
    wire_struct_defaults(&wire_struct_fetch_response_partition, to);
    to->partition_index = from->partition;
    to->high_watermark = -1;
    to->error_code = call->error;
    if (t == NULL || from->partition < 0 || from->partition >= t->partition_count) {
        to->error_code = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    } else if (t->partitions[from->partition].leader != call->broker) {
        to->error_code = KAFKA_NOT_LEADER_OR_FOLLOWER;
    }
    if (to->error_code != KAFKA_NONE) {
        return;
    }
    int64_t end = mock_high_watermark(call->c, t, &t->partitions[from->partition]);
    if (from->fetch_offset < t->start || from->fetch_offset > end) {
        to->error_code = KAFKA_OFFSET_OUT_OF_RANGE;
        return;
    }
    to->high_watermark = to->last_stable_offset = end;
    to->log_start_offset = t->start;
    put_records(call, t, from->partition, from->fetch_offset, end, &to->records);
}

const void *mock_fetch(struct mock_call *call)
{
    const struct fetch_request *q = call->request;
    NEW(call, fetch_response);
    ITEMS(call, r->responses, q->topics.count);
    for (int32_t i = 0; i < q->topics.count; i++) {
        const struct fetch_request_topic *from = &q->topics.items[i];
        struct fetch_response_response *to = &r->responses.items[i];
        const struct mock_topic *t = mock_topic_of(call->c, from->topic.data, from->topic.size);
        to->topic = from->topic;
        ITEMS(call, to->partitions, from->partitions.count);
        for (int32_t j = 0; j < from->partitions.count; j++) {
            fetch_partition(call, t, &from->partitions.items[j], &to->partitions.items[j]);
        }
    }
    return r;
}
