/* Applies the responses that explain a group's lag (struct model_backlog). */
#include "common/wire/batch.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/record_iterator.h"
#include "console/core/poller/responses/responses.h"
#include "console/core/snapshot/draft.h"

/* The largest batch that the console decompresses to read a record's timestamp. */
enum { MAX_BATCH_BYTES = 8 << 20 };

/* Returns true if batch `b`, which starts at byte `at` of the response, was aborted: an aborted
 * transaction of its producer began at or before it, and no marker has ended that one (KIP-98). */
static bool is_aborted(const struct fetch_response_partition *from, const struct batch *b,
                       size_t at)
{
    int64_t began = -1;
    struct batch earlier;
    for (int32_t i = 0; i < from->aborted_transactions.count; i++) {
        int64_t first = from->aborted_transactions.items[i].first_offset;
        if (from->aborted_transactions.items[i].producer_id == b->producer_id &&
            first <= b->base_offset && first > began) {
            began = first;
        }
    }
    for (size_t i = 0;
         began >= 0 && batch_parse(from->records.data + i, at - i, &earlier, NULL) == ERR_NONE;
         i += earlier.size) {
        if ((earlier.attributes & BATCH_CONTROL) != 0 && earlier.producer_id == b->producer_id &&
            earlier.base_offset >= began) {
            return false;
        }
    }
    return began >= 0 && (b->attributes & BATCH_TRANSACTIONAL) != 0;
}

/* Looks for a record at or after found->next_offset in one batch. Returns true if the search is
 * over, which includes a batch that cannot be decoded. */
static bool find_record(const uint8_t *data, const struct batch *b, struct model_backlog *found)
{
    struct record_iterator records;
    struct record r;
    record_iterator_stream(&records, data, b,
                           (struct record_stream_options){.budget_bytes = MAX_BATCH_BYTES});
    while (found->record_ms == MODEL_UNKNOWN && record_iterator_next(&records, &r)) {
        if (r.offset >= found->next_offset) {
            found->next_offset = r.offset;
            found->record_ms = r.timestamp < 0 ? MODEL_NONE : r.timestamp;
        }
    }
    if (records.in.error != ERR_NONE) {
        found->record_ms = MODEL_NONE;
    }
    record_iterator_free(&records);
    return found->record_ms != MODEL_UNKNOWN;
}

/* Skips what a read_committed consumer would not receive, starting at `offset`. */
static struct model_backlog scan(const struct fetch_response_partition *from, int64_t offset)
{
    struct model_backlog found = {
        .next_offset = offset,
        .record_ms = is_authorization_error(from->error_code) ? MODEL_DENIED : MODEL_UNKNOWN,
        .producer_id = MODEL_UNKNOWN};
    size_t size =
        from->error_code == KAFKA_NONE && from->records.size > 0 ? (size_t)from->records.size : 0;
    struct batch b;
    for (size_t at = 0;
         at < size && batch_parse(from->records.data + at, size - at, &b, NULL) == ERR_NONE;
         at += b.size) {
        if ((b.attributes & BATCH_CONTROL) == 0 && !is_aborted(from, &b, at) &&
            find_record(from->records.data + at, &b, &found)) {
            break;
        }
        found.next_offset = batch_next_offset(&b) > offset ? batch_next_offset(&b) : offset;
    }
    return found;
}

/* Returns the group's entry for a partition if the group's position there is `offset`, or NULL. */
static struct model_offset *offset_at(const struct model_group *g, const char *topic,
                                      int32_t partition, int64_t offset)
{
    struct model_offset *o = model_find_offset(g, g->offset_count, topic, partition);
    return o != NULL && model_position(o) == offset ? o : NULL;
}

static void apply_record(struct model *draft, const char *topic,
                         const struct fetch_request_partition *request,
                         const struct fetch_response_partition *from)
{
    const struct model_backlog found = scan(from, request->fetch_offset);
    for (int i = 0; i < draft->group_count; i++) {
        struct model_offset *o =
            offset_at(&draft->groups[i], topic, request->partition, request->fetch_offset);
        if (o != NULL) {
            *model_set_backlog(draft, o) = found;
        }
    }
}

static const struct fetch_request_partition *
find_requested(const struct fetch_request *request, struct wire_str topic, int32_t partition)
{
    FOR_EACH_ITEM(t, request->topics) {
        for (int32_t j = 0; j < t->partitions.count; j++) {
            if (t->partitions.items[j].partition == partition && wire_str_equal(t->topic, topic)) {
                return &t->partitions.items[j];
            }
        }
    }
    return NULL;
}

void apply_committed_records(struct model *draft, const struct fetch_request *request,
                             const struct fetch_response *r)
{
    FOR_EACH_ITEM(t, r->responses) {
        FOR_EACH_ITEM(from, t->partitions) {
            const struct fetch_request_partition *requested =
                find_requested(request, t->topic, from->partition_index);
            if (requested != NULL) {
                apply_record(draft, wire_str_dup(&draft->arena, t->topic), requested, from);
            }
        }
    }
}
