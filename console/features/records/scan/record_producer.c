#include "console/features/records/scan/record_producer.h"

#include <uv.h>

#include "common/wire/kafka_error.h"
#include "common/wire/messages/init_producer_id.h"
#include "common/wire/messages/produce.h"
#include "console/base/clock.h"
#include "console/client/admin_client.h"
#include "console/core/change_journal/change_journal.h"
#include "console/features/records/scan/topic_client.h"

enum {
    MAX_BATCH_BYTES = 512 << 10,
    MAX_PRODUCE_VERSION = 12, /* Later versions identify topics only by id. */
    RETRY_MS = 200
};

struct partition_queue {
    int32_t sequence; /* The sequence number of the record `first`. */
    size_t first; /* The index of the first record that has not been acknowledged, or `count`. */
    struct bytes batch; /* Kept unchanged for retries; empty between batches. */
    int32_t batch_records;
    size_t uncompressed_bytes;
    bool is_in_flight;
    bool maybe_written; /* An earlier attempt may have appended the batch. */
};

struct produce_call {
    struct record_producer *producer;
    struct produce_request body;
    struct produce_request_topic topic;
};

struct record_producer {
    uv_timer_t timer;
    const struct target *target;
    char *topic;
    struct topic_client client;
    bool has_fresh_leaders;
    struct change_journal *journal; /* NULL until the first batch is due. */
    struct produce_settings settings;
    int64_t producer_id;
    int16_t producer_epoch;
    struct partition_queue *queues;
    int32_t partition_count;
    struct produce_result result;

    struct message *messages;
    size_t *next; /* For each record, the index of the next one of its partition, or `count`. */
    size_t count;
    size_t unacknowledged;
    bool partitioned;
    uint64_t deadline_ms; /* Failures are retried until then. */
    bool is_retrying;
    void (*done)(void *ctx);
    void *ctx;

    struct arena request;
    int calls_in_flight;
    size_t max_batch_bytes;
};

static void advance(uv_timer_t *timer);

static void proceed(struct record_producer *p)
{
    uv_timer_start(&p->timer, advance, 0, 0);
}

static void restart_deadline(struct record_producer *p)
{
    p->deadline_ms = uv_now(p->timer.loop) + (uint64_t)p->client.retry_ms;
    p->is_retrying = false;
}

static void fail(struct record_producer *p, bool retriable, const char *why)
{
    p->has_fresh_leaders = false;
    if (!p->is_retrying) {
        /* A first attempt that took long on a slow link counts as one timeout. */
        uint64_t left_ms = (uint64_t)MAX(p->client.retry_ms - p->client.timeout_ms, 0);
        p->deadline_ms = MAX(p->deadline_ms, uv_now(p->timer.loop) + left_ms);
        p->is_retrying = true;
    }
    if (retriable && uv_now(p->timer.loop) < p->deadline_ms) {
        uv_timer_start(&p->timer, advance, RETRY_MS, 0);
        return;
    }
    if (p->result.error.text[0] == '\0') {
        p->result.timed_out = retriable;
        err_set(&p->result.error, "%s", why);
    }
    proceed(p);
}

static void fail_request(struct record_producer *p, const struct client_result *result,
                         enum kafka_error code, struct wire_str detail)
{
    if (result->error != ERR_NONE) {
        fail(p, result->error != ERR_UNSUPPORTED && result->error != ERR_ACCESS,
             result->error_message);
        return;
    }
    char *why = TEXT_FORMAT("%s", kafka_error_name(code));
    if (code == KAFKA_MESSAGE_TOO_LARGE) {
        text_add(why, ": the record exceeds the topic's max.message.bytes");
    } else if (detail.size > 0) {
        text_add(why, ": %.*s", (int)detail.size, detail.data);
    }
    fail(p, kafka_error_retriable(code), why);
}

static void on_metadata(void *ctx, const struct admin_result *result)
{
    struct record_producer *p = ctx;
    struct err_text error;
    enum err e = topic_client_update(&p->client, result, &error);
    if (e != ERR_NONE) {
        fail(p, e == ERR_BUSY || (e == ERR_NOT_FOUND && p->settings.is_in_action), error.text);
        return;
    }
    p->queues = mem_realloc(p->queues, (size_t)p->client.partition_count * sizeof *p->queues);
    while (p->partition_count < p->client.partition_count) {
        p->queues[p->partition_count++] = (struct partition_queue){.first = p->count};
    }
    p->has_fresh_leaders = true;
    proceed(p);
}

static void on_producer_id(void *ctx, const struct client_result *result)
{
    struct record_producer *p = ctx;
    const struct init_producer_id_response *response = result->response;
    if (response == NULL || response->error_code != KAFKA_NONE || response->producer_id < 0) {
        fail_request(p, result, response == NULL ? KAFKA_NONE : response->error_code,
                     wire_str("no producer id was assigned"));
        return;
    }
    p->producer_id = response->producer_id;
    p->producer_epoch = response->producer_epoch;
    proceed(p);
}

static void request_producer_id(struct record_producer *p)
{
    struct init_producer_id_request *body = arena_alloc(&p->request, sizeof *body);
    wire_defaults(&wire_init_producer_id_request, body);
    body->transactional_id = WIRE_STR_NULL;
    struct client_request request =
        client_request_of(WIRE_INIT_PRODUCER_ID, body, p->client.timeout_ms, on_producer_id, p);
    admin_client_send(p->client.admin, cluster_any(), &request);
}

/* Records without a key share one available partition, which keeps them in order. */
static void assign_partitions(struct record_producer *p)
{
    int32_t keyless = (int32_t)(p->producer_id % p->partition_count);
    for (int32_t i = 0; i < p->partition_count && p->client.leaders[keyless] < 0; i++) {
        keyless = (keyless + 1) % p->partition_count;
    }
    for (int32_t i = 0; i < p->partition_count; i++) {
        p->queues[i].first = p->count;
    }
    p->next = mem_realloc(p->next, p->count * sizeof *p->next);
    for (size_t i = p->count; i-- > 0;) {
        struct message *m = &p->messages[i];
        if (m->partition == ANY_PARTITION) {
            m->partition = m->key.raw.size < 0
                               ? keyless
                               : (int32_t)(partitioner_hash(p->settings.partitioner, m->key.raw) %
                                           (uint32_t)p->partition_count);
        } else if (m->partition >= p->partition_count) {
            err_set(&p->result.error,
                    "partition %d does not exist: the topic's last partition is %d",
                    (int)m->partition, (int)p->partition_count - 1);
            return;
        }
        p->next[i] = p->queues[m->partition].first;
        p->queues[m->partition].first = i;
    }
    p->partitioned = true;
}

static void build_batch(struct record_producer *p, struct partition_queue *q)
{
    struct batch_builder builder;
    int64_t now_ms = clock_ms();
    batch_builder_init(&builder);
    builder.producer_id = p->producer_id;
    builder.producer_epoch = p->producer_epoch;
    builder.base_sequence = q->sequence;
    /* A copied record may fit into max.message.bytes only if it is compressed again. */
    builder.codec = p->messages[q->first].codec;
    for (size_t i = q->first; i < p->count; i = p->next[i]) {
        const struct message *m = &p->messages[i];
        if (builder.count > 0 &&
            batch_builder_size(&builder) + message_bytes(m) > p->max_batch_bytes) {
            break;
        }
        batch_builder_add(&builder, p->settings.keeps_timestamps ? m->timestamp_ms : now_ms,
                          m->key.raw, m->value.raw, m->headers, m->header_count);
    }
    q->batch_records = builder.count;
    q->uncompressed_bytes = batch_builder_size(&builder);
    enum err e = batch_build(&builder, &q->batch, NULL);
    ASSERT(e == ERR_NONE); /* Callers limit a record to far less than 2 GiB. */
    batch_builder_free(&builder);
}

static void acknowledge_batch(struct record_producer *p, struct partition_queue *q,
                              int64_t base_offset)
{
    for (int32_t i = 0; i < q->batch_records; i++) {
        p->result.offset = p->messages[q->first].offset = base_offset + i;
        q->first = p->next[q->first];
    }
    q->sequence = (int32_t)(((int64_t)q->sequence + q->batch_records) & INT32_MAX);
    q->maybe_written = false;
    bytes_free(&q->batch);
    p->unacknowledged -= (size_t)q->batch_records;
    p->result.partition = (int32_t)(q - p->queues);
    p->result.produced += q->batch_records;
    restart_deadline(p);
}

static bool can_follow_append(enum kafka_error code)
{
    return code == KAFKA_UNKNOWN_SERVER_ERROR || code == KAFKA_REQUEST_TIMED_OUT ||
           code == KAFKA_NOT_LEADER_OR_FOLLOWER || code == KAFKA_NOT_ENOUGH_REPLICAS_AFTER_APPEND ||
           code == KAFKA_KAFKA_STORAGE_ERROR || code == KAFKA_NONE;
}

static void count_unknown(struct record_producer *p)
{
    p->result.unknown = 0;
    for (const struct partition_queue *q = p->queues; q < p->queues + p->partition_count; q++) {
        p->result.unknown += q->is_in_flight || q->maybe_written ? q->batch_records : 0;
    }
}

static void end_attempt(struct record_producer *p, int32_t partition,
                        const struct client_result *result)
{
    struct partition_queue *q = &p->queues[partition];
    const struct produce_response *response = result->response;
    struct produce_response_partition_response entry = {.error_code = KAFKA_UNKNOWN_SERVER_ERROR};
    int32_t count = response != NULL && response->responses.count == 1
                        ? response->responses.items->partition_responses.count
                        : 0;
    for (int32_t i = 0; i < count; i++) {
        if (response->responses.items->partition_responses.items[i].index == partition) {
            entry = response->responses.items->partition_responses.items[i];
            break;
        }
    }
    q->is_in_flight = false;
    q->maybe_written =
        q->maybe_written || (!result->not_sent && can_follow_append(entry.error_code));
    if (entry.error_code == KAFKA_NONE && entry.base_offset >= 0) {
        acknowledge_batch(p, q, entry.base_offset);
    } else if (entry.error_code == KAFKA_MESSAGE_TOO_LARGE && q->batch_records > 1) {
        p->max_batch_bytes = MIN(p->max_batch_bytes, q->uncompressed_bytes / 2);
        bytes_free(&q->batch);
    } else {
        fail_request(p, result, entry.error_code, entry.error_message);
    }
}

static void on_produced(void *ctx, const struct client_result *result)
{
    struct produce_call *call = ctx;
    struct record_producer *p = call->producer;
    for (int32_t i = 0; i < call->topic.partition_data.count; i++) {
        end_attempt(p, call->topic.partition_data.items[i].index, result);
    }
    count_unknown(p);
    p->calls_in_flight--;
    uv_timer_start(&p->timer, advance, p->has_fresh_leaders ? 0 : RETRY_MS, 0);
}

static void send_to_leader(struct record_producer *p, int32_t leader)
{
    struct produce_call *call = arena_alloc(&p->request, sizeof *call);
    struct produce_request_partition *entries =
        arena_array(&p->request, (size_t)p->partition_count, sizeof *entries);
    int32_t count = 0;
    for (int32_t i = 0; i < p->partition_count; i++) {
        struct partition_queue *q = &p->queues[i];
        if (q->first == p->count || p->client.leaders[i] != leader) {
            continue;
        }
        if (q->batch.size == 0) {
            build_batch(p, q);
        }
        q->is_in_flight = true;
        entries[count++] = (struct produce_request_partition){
            i, {q->batch.data, (int32_t)q->batch.size, NULL}, NULL};
    }
    call->producer = p;
    call->topic = (struct produce_request_topic){.name = wire_str(p->topic),
                                                 .partition_data = {entries, count}};
    call->body = (struct produce_request){.transactional_id = WIRE_STR_NULL,
                                          .acks = -1,
                                          .timeout_ms = (int32_t)p->client.timeout_ms,
                                          .topic_data = {&call->topic, 1}};
    struct client_request request =
        client_request_of(WIRE_PRODUCE, &call->body, p->client.timeout_ms, on_produced, call);
    request.max_version = MAX_PRODUCE_VERSION;
    request.moves_records = true;
    p->calls_in_flight++;
    admin_client_send(p->client.admin, cluster_broker(leader), &request);
}

/* Sends the next batch of every partition, in one request to each leader. */
static void send_batches(struct record_producer *p)
{
    for (int32_t i = 0; i < p->partition_count; i++) {
        if (p->queues[i].first == p->count || p->queues[i].is_in_flight) {
            continue;
        }
        if (p->client.leaders[i] < 0) {
            fail(p, true, TEXT_FORMAT("partition %d has no leader", (int)i));
        } else {
            send_to_leader(p, p->client.leaders[i]);
        }
    }
    count_unknown(p);
}

static void advance(uv_timer_t *timer)
{
    struct record_producer *p = timer->data;
    if (p->calls_in_flight > 0) {
        return;
    }
    arena_free(&p->request);
    if (p->result.error.text[0] != '\0' || (p->unacknowledged == 0 && p->has_fresh_leaders)) {
        p->done(p->ctx);
    } else if (!p->has_fresh_leaders) {
        topic_client_refresh(&p->client, on_metadata, p);
    } else if (p->producer_id < 0) {
        request_producer_id(p);
    } else if (!p->partitioned) {
        assign_partitions(p);
        proceed(p);
    } else if (p->journal == NULL && !p->settings.is_in_action) {
        const char *source = p->settings.source;
        struct unplanned_change change = {"produce",
                                          TEXT_FORMAT("Produce records to %s%s%s", p->topic,
                                                      source[0] != '\0' ? " from " : "", source),
                                          "produced records cannot be withdrawn",
                                          p->client.cluster_id, .bootstrap = p->target->bootstrap};
        p->journal = change_journal_begin_direct(&change, &p->result.error);
        proceed(p);
    } else {
        send_batches(p);
    }
}

struct record_producer *record_producer_new(struct uv_loop_s *loop, const struct target *target,
                                            const char *topic, int64_t timeout_ms,
                                            struct err_text *error)
{
    struct record_producer *p =
        MEM_NEW(struct record_producer, .target = target, .topic = mem_strdup(topic),
                .producer_id = -1, .max_batch_bytes = MAX_BATCH_BYTES);
    if (topic_client_init(&p->client, loop, target, p->topic, timeout_ms, error) != ERR_NONE) {
        mem_free(p->topic);
        mem_free(p);
        return NULL;
    }
    uv_timer_init(loop, &p->timer);
    p->timer.data = p;
    return p;
}

void record_producer_send(struct record_producer *p, struct message *messages, size_t count,
                          void (*done)(void *ctx), void *ctx)
{
    for (size_t i = 0; i < count; i++) {
        messages[i].offset = -1;
    }
    p->messages = messages;
    p->count = p->unacknowledged = count;
    p->partitioned = p->has_fresh_leaders = false;
    p->done = done;
    p->ctx = ctx;
    uv_update_time(p->timer.loop);
    restart_deadline(p);
    proceed(p);
}

struct produce_settings *record_producer_settings(struct record_producer *p)
{
    return &p->settings;
}

const struct topic_client *record_producer_client(const struct record_producer *p)
{
    return &p->client;
}

const struct produce_result *record_producer_result(const struct record_producer *p)
{
    return &p->result;
}

static void describe_counts(const struct record_producer *p, char out[TEXT_MAX])
{
    const struct produce_result *r = &p->result;
    if (r->produced == 1) {
        text_add(out, "Produced 1 record to %s-%d at offset %" PRId64, p->topic, (int)r->partition,
                 r->offset);
    } else {
        text_add(out, "Produced %" PRId64 " records to %s", r->produced, p->topic);
    }
    if (r->unknown > 0) {
        text_add(out, "; %" PRId64 " more may have been written", r->unknown);
    }
}

char *record_producer_describe(const struct record_producer *p, char out[TEXT_MAX])
{
    char text[TEXT_MAX] = "";
    describe_counts(p, text);
    if (p->result.error.text[0] != '\0') {
        text_add(text, "; failed: %s", p->result.error.text);
    }
    return text_sanitize(text, out);
}

static void on_closed(uv_handle_t *handle)
{
    mem_free(handle->data);
}

void record_producer_free(struct record_producer *p)
{
    if (p == NULL) {
        return;
    }
    /* The broker's error message stays out of the audit log, because it may quote a record. */
    char what[TEXT_MAX] = "";
    bool is_done = p->unacknowledged == 0 && !p->settings.is_partial;
    enum action_result outcome = p->result.unknown > 0    ? ACTION_UNKNOWN
                                 : is_done                ? ACTION_DONE
                                 : p->result.produced > 0 ? ACTION_PARTIAL
                                                          : ACTION_REJECTED;
    describe_counts(p, what);
    change_journal_end_direct(p->journal, outcome, what);
    topic_client_free(&p->client);
    arena_free(&p->request);
    for (int32_t i = 0; i < p->partition_count; i++) {
        bytes_free(&p->queues[i].batch);
    }
    mem_free(p->queues);
    mem_free(p->next);
    mem_free(p->topic);
    uv_close((uv_handle_t *)&p->timer, on_closed);
}
