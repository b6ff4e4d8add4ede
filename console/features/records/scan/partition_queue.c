#include "console/features/records/scan/partition_queue.h"

static void free_batch(struct queued_batch *batch)
{
    bytes_free(&batch->bytes);
    mem_free(batch);
}

void partition_queue_free(struct partition_queue *queue)
{
    while (queue->batch_count > 0) {
        free_batch(queue->batches[--queue->batch_count]);
    }
}

void partition_queue_add(struct partition_queue *queue, struct queued_record *record)
{
    record->next = nullptr;
    if (queue->batch_count > 0 || queue->unbatched != nullptr) {
        queue->last->next = record;
    }
    if (queue->unbatched == nullptr) {
        queue->unbatched = record;
    }
    queue->last = record;
}

static int count_in_flight(const struct partition_queue *queue)
{
    int count = 0;
    for (int i = 0; i < queue->batch_count; i++) {
        count += queue->batches[i]->state == QUEUED_BATCH_IN_FLIGHT;
    }
    return count;
}

bool partition_queue_is_ready(const struct partition_queue *queue, int32_t leader, int64_t now_ms)
{
    int in_flight = count_in_flight(queue);
    if (in_flight == 0) {
        return queue->batch_count > 0 || queue->unbatched != nullptr;
    }
    return queue->unbatched != nullptr && in_flight == queue->batch_count &&
           in_flight < PARTITION_QUEUE_BATCHES_MAX && leader == queue->leader &&
           now_ms < queue->pipelines_until_ms;
}

static struct queued_batch *build_batch(struct partition_queue *queue,
                                        const struct batch_options *options)
{
    struct queued_batch *batch =
        MEM_NEW(struct queued_batch, .first = queue->unbatched, .sequence = queue->sequence);
    struct batch_builder builder;
    batch_builder_init(&builder);
    builder.producer_id = options->producer_id;
    builder.producer_epoch = options->producer_epoch;
    builder.base_sequence = queue->sequence;
    /* A copied record may fit into max.message.bytes only if it is compressed again. */
    builder.codec = batch->first->message->codec;
    for (; queue->unbatched != nullptr; queue->unbatched = queue->unbatched->next) {
        const struct message *m = queue->unbatched->message;
        if (builder.count > 0 &&
            batch_builder_size(&builder) + message_bytes(m) > options->max_bytes) {
            break;
        }
        batch_builder_add(&builder,
                          options->timestamp_ms < 0 ? m->timestamp_ms : options->timestamp_ms,
                          m->key.raw, m->value.raw, m->headers, m->header_count);
    }
    batch->record_count = builder.count;
    batch->uncompressed_bytes = batch_builder_size(&builder);
    enum err e = batch_build(&builder, &batch->bytes, nullptr);
    ASSERT(e == ERR_NONE); /* Callers limit a record to far less than 2 GiB. */
    batch_builder_free(&builder);
    queue->sequence = (int32_t)(((int64_t)queue->sequence + batch->record_count) & INT32_MAX);
    queue->batches[queue->batch_count++] = batch;
    return batch;
}

struct queued_batch *partition_queue_take(struct partition_queue *queue, int32_t leader,
                                          const struct batch_options *options)
{
    queue->leader = leader;
    struct queued_batch *oldest = queue->batch_count > 0 ? queue->batches[0] : nullptr;
    if (oldest == nullptr || oldest->state == QUEUED_BATCH_IN_FLIGHT) {
        ASSERT(queue->unbatched != nullptr && queue->batch_count < PARTITION_QUEUE_BATCHES_MAX);
        return build_batch(queue, options);
    }
    ASSERT(count_in_flight(queue) == 0);
    if (oldest->state == QUEUED_BATCH_FAILED) {
        oldest->state = QUEUED_BATCH_IN_FLIGHT;
        return oldest;
    }
    bool maybe_written = oldest->maybe_written;
    queue->unbatched = oldest->first;
    queue->sequence = oldest->sequence;
    partition_queue_free(queue);
    oldest = build_batch(queue, options);
    oldest->maybe_written = maybe_written;
    return oldest;
}

void partition_queue_acknowledge(struct partition_queue *queue, int64_t now_ms)
{
    ASSERT(queue->batch_count > 0 && queue->batches[0]->state == QUEUED_BATCH_IN_FLIGHT);
    free_batch(queue->batches[0]);
    queue->batch_count--;
    for (int i = 0; i < queue->batch_count; i++) {
        queue->batches[i] = queue->batches[i + 1];
    }
    queue->pipelines_until_ms = now_ms + PARTITION_QUEUE_RECENT_MS;
}

int64_t partition_queue_count_unknown(const struct partition_queue *queue)
{
    int64_t count = 0;
    for (int i = 0; i < queue->batch_count; i++) {
        const struct queued_batch *batch = queue->batches[i];
        bool is_unknown = batch->state == QUEUED_BATCH_IN_FLIGHT || batch->maybe_written;
        count += is_unknown ? batch->record_count : 0;
    }
    return count;
}
