#include "console/features/records/scan/record_producer.h"

#include <uv.h>

#include "common/base/list.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/init_producer_id.h"
#include "common/wire/messages/produce.h"
#include "console/base/clock.h"
#include "console/client/admin_client.h"
#include "console/core/change_journal/change_journal.h"
#include "console/features/records/scan/partition_queue.h"
#include "console/features/records/scan/topic_client.h"

enum {
    MAX_BATCH_BYTES = 1000000, /* Just below the default of max.message.bytes. */
    MAX_PRODUCE_VERSION = 12,  /* Later versions identify topics only by id. */
    RETRY_MS = 200,
    /* New records wait for newer metadata than this, which shows added partitions, and a topic that
     * was created again. */
    METADATA_MAX_AGE_MS = 100
};

/* The records of one record_producer_send(). */
struct submission {
    struct list link;
    struct message *messages;
    size_t count;
    size_t unacknowledged;
    struct queued_record *queued; /* NULL until the records have their partitions. */
    void (*done)(void *ctx);
    void *ctx;
};

struct produce_call {
    struct list link;
    struct record_producer *producer;
    struct produce_request body;
    struct produce_request_topic topic; /* Its partitions are in ascending order. */
    struct queued_batch **batches;      /* One for each of those partitions. */
    struct arena arena;
};

struct record_producer {
    uv_timer_t timer;
    const struct target *target;
    char *topic;
    struct topic_client client;
    bool has_fresh_leaders; /* No request has failed since the last metadata. */
    bool awaits_metadata;   /* The submissions without partitions need newer metadata. */
    uint64_t metadata_ms;
    bool is_asking; /* A request for metadata or a producer id is in flight. */
    struct init_producer_id_request id_request;
    struct change_journal *journal; /* NULL until the first batch is due. */
    struct produce_settings settings;
    int64_t producer_id;
    int16_t producer_epoch;
    struct partition_queue *queues;
    int32_t partition_count;
    struct produce_result result;

    struct list unassigned; /* The submissions whose records have no partitions yet. */
    struct list assigned;   /* The earlier ones. */
    size_t unacknowledged;
    uint64_t retry_at_ms;
    uint64_t deadline_ms; /* Failures are retried until then. */
    bool is_retrying;

    struct list calls;
    size_t max_batch_bytes;
};

static void advance(uv_timer_t *timer);

static void proceed(struct record_producer *p)
{
    uv_timer_start(&p->timer, advance, 0, 0);
}

static bool has_failed(const struct record_producer *p)
{
    return p->result.error.text[0] != '\0';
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
    p->retry_at_ms = uv_now(p->timer.loop) + RETRY_MS;
    if (!has_failed(p) && (!retriable || uv_now(p->timer.loop) >= p->deadline_ms)) {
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
    p->is_asking = false;
    enum err e = topic_client_update(&p->client, result, &error);
    if (e != ERR_NONE) {
        fail(p, e == ERR_BUSY || (e == ERR_NOT_FOUND && p->settings.is_in_action), error.text);
        return;
    }
    p->queues = mem_realloc(p->queues, (size_t)p->client.partition_count * sizeof *p->queues);
    while (p->partition_count < p->client.partition_count) {
        p->queues[p->partition_count++] = (struct partition_queue){};
    }
    p->has_fresh_leaders = true;
    p->awaits_metadata = false;
    p->metadata_ms = uv_now(p->timer.loop);
    proceed(p);
}

static void on_producer_id(void *ctx, const struct client_result *result)
{
    struct record_producer *p = ctx;
    const struct init_producer_id_response *response = result->response;
    p->is_asking = false;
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
    struct init_producer_id_request *body = &p->id_request;
    wire_defaults(&wire_init_producer_id_request, body);
    body->transactional_id = WIRE_STR_NULL;
    struct client_request request =
        client_request_of(WIRE_INIT_PRODUCER_ID, body, p->client.timeout_ms, on_producer_id, p);
    p->is_asking = true;
    admin_client_send(p->client.admin, cluster_any(), &request);
}

static void request_metadata(struct record_producer *p)
{
    p->is_asking = true;
    topic_client_refresh(&p->client, on_metadata, p);
}

/* Records without a key share one available partition, which keeps them in order. */
static void assign_partitions(struct record_producer *p, struct submission *s)
{
    int32_t keyless = (int32_t)(MAX(p->producer_id, 0) % p->partition_count);
    for (int32_t i = 0; i < p->partition_count && p->client.leaders[keyless] < 0; i++) {
        keyless = (keyless + 1) % p->partition_count;
    }
    s->queued = mem_array(s->count + 1, sizeof *s->queued);
    for (size_t i = 0; i < s->count; i++) {
        struct message *m = &s->messages[i];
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
        s->queued[i] = (struct queued_record){.message = m, .owner = s};
        partition_queue_add(&p->queues[m->partition], &s->queued[i]);
    }
}

static struct submission *oldest_of(const struct list *submissions)
{
    return list_empty(submissions) ? NULL
                                   : CONTAINER_OF(submissions->next, struct submission, link);
}

static void acknowledge_batch(struct record_producer *p, int32_t partition, int64_t base_offset)
{
    struct partition_queue *q = &p->queues[partition];
    const struct queued_batch *batch = q->batches[0];
    /* Later records on other partitions must not keep a failing partition from timing out. */
    const struct submission *owner = batch->first->owner;
    if (&owner->link == p->assigned.next) {
        restart_deadline(p);
    }
    struct queued_record *record = batch->first;
    for (int32_t i = 0; i < batch->record_count; i++, record = record->next) {
        p->result.offset = record->message->offset = base_offset + i;
        ((struct submission *)record->owner)->unacknowledged--;
    }
    p->unacknowledged -= (size_t)batch->record_count;
    p->result.partition = partition;
    p->result.produced += batch->record_count;
    partition_queue_acknowledge(q, (int64_t)uv_now(p->timer.loop));
}

static bool can_follow_append(enum kafka_error code)
{
    return code == KAFKA_UNKNOWN_SERVER_ERROR || code == KAFKA_REQUEST_TIMED_OUT ||
           code == KAFKA_NOT_LEADER_OR_FOLLOWER || code == KAFKA_NOT_ENOUGH_REPLICAS_AFTER_APPEND ||
           code == KAFKA_KAFKA_STORAGE_ERROR || code == KAFKA_NONE;
}

static void count_unknown(struct record_producer *p)
{
    p->result.unknown =
        ARRAY_SUM(int64_t, q, p->queues, p->partition_count, partition_queue_count_unknown(q));
}

/* Only the oldest batch gets a verdict. A later one usually fails because of its predecessor, and
 * its retry returns the offset if it has been appended. */
static void end_attempt(struct record_producer *p, struct queued_batch *batch,
                        const struct produce_response_partition_response *entry,
                        const struct client_result *result)
{
    bool is_oldest = batch == p->queues[entry->index].batches[0];
    if (is_oldest && entry->error_code == KAFKA_NONE && entry->base_offset >= 0) {
        acknowledge_batch(p, entry->index, entry->base_offset);
        return;
    }
    batch->state = QUEUED_BATCH_FAILED;
    batch->maybe_written |= !result->not_sent && can_follow_append(entry->error_code);
    if (is_oldest && entry->error_code == KAFKA_MESSAGE_TOO_LARGE && batch->record_count > 1) {
        p->max_batch_bytes = MIN(p->max_batch_bytes, batch->uncompressed_bytes / 2);
        batch->state = QUEUED_BATCH_TOO_LARGE;
    } else if (is_oldest) {
        fail_request(p, result, entry->error_code, entry->error_message);
    }
}

static void free_call(struct produce_call *call)
{
    arena_free(&call->arena);
    mem_free(call);
}

static void on_produced(void *ctx, const struct client_result *result)
{
    struct produce_call *call = ctx;
    struct record_producer *p = call->producer;
    const struct produce_response *response = result->response;
    const struct produce_request_partition *sent = call->topic.partition_data.items;
    int32_t count = call->topic.partition_data.count;
    struct produce_response_partition_response *entries =
        arena_array(&call->arena, (size_t)count, sizeof *entries);
    for (int32_t i = 0; i < count; i++) {
        entries[i].index = sent[i].index;
        entries[i].error_code = KAFKA_UNKNOWN_SERVER_ERROR;
    }
    if (response != NULL && response->responses.count == 1) {
        FOR_EACH_ITEM(entry, response->responses.items->partition_responses) {
            int32_t at = BISECT(i, count, sent[i].index < entry->index);
            if (at < count && sent[at].index == entry->index) {
                entries[at] = *entry;
            }
        }
    }
    for (int32_t i = 0; i < count; i++) {
        end_attempt(p, call->batches[i], &entries[i], result);
    }
    list_remove(&call->link);
    free_call(call);
    count_unknown(p);
    proceed(p);
}

static bool is_ready(const struct record_producer *p, int32_t partition)
{
    return partition_queue_is_ready(&p->queues[partition], p->client.leaders[partition],
                                    (int64_t)uv_now(p->timer.loop));
}

/* Sends one batch of each partition, from `first` on, that has the same leader and is ready. */
static void send_to_leader(struct record_producer *p, int32_t first)
{
    int32_t leader = p->client.leaders[first];
    struct batch_options options = {p->producer_id, p->producer_epoch,
                                    p->settings.keeps_timestamps ? -1 : clock_ms(),
                                    p->max_batch_bytes};
    struct produce_call *call = MEM_NEW(struct produce_call, .producer = p);
    size_t count = 0;
    for (int32_t i = first; i < p->partition_count; i++) {
        if (p->client.leaders[i] == leader && is_ready(p, i)) {
            struct queued_batch *batch = partition_queue_take(&p->queues[i], leader, &options);
            *ARENA_PUSH(&call->arena, call->batches, count) = batch;
            *PUSH_ITEM(&call->arena, call->topic.partition_data) =
                (struct produce_request_partition){
                    i, {batch->bytes.data, (int32_t)batch->bytes.size, NULL}, NULL};
        }
    }
    call->topic.name = wire_str(p->topic);
    call->body = (struct produce_request){.transactional_id = WIRE_STR_NULL,
                                          .acks = -1,
                                          .timeout_ms = (int32_t)p->client.timeout_ms,
                                          .topic_data = {&call->topic, 1}};
    struct client_request request =
        client_request_of(WIRE_PRODUCE, &call->body, p->client.timeout_ms, on_produced, call);
    request.max_version = MAX_PRODUCE_VERSION;
    request.moves_records = true;
    list_push(&p->calls, &call->link);
    admin_client_send(p->client.admin, cluster_broker(leader), &request);
}

static void send_batches(struct record_producer *p)
{
    for (int32_t i = 0; i < p->partition_count; i++) {
        if (p->client.leaders[i] < 0 && is_ready(p, i)) {
            fail(p, true, TEXT_FORMAT("partition %d has no leader", (int)i));
        }
        while (p->client.leaders[i] >= 0 && is_ready(p, i)) {
            send_to_leader(p, i);
        }
    }
    count_unknown(p);
}

static void begin_change(struct record_producer *p)
{
    const char *source = p->settings.source;
    struct unplanned_change change = {"produce",
                                      TEXT_FORMAT("Produce records to %s%s%s", p->topic,
                                                  source[0] != '\0' ? " from " : "", source),
                                      "produced records cannot be withdrawn", p->client.cluster_id,
                                      .bootstrap = p->target->bootstrap};
    p->journal = change_journal_begin_direct(&change, &p->result.error);
}

/* Takes the next step towards putting the records of a submission into their queues. */
static void admit(struct record_producer *p, struct submission *s)
{
    if (p->awaits_metadata) {
        request_metadata(p);
    } else if (s->count > 0 && p->producer_id < 0) {
        request_producer_id(p);
    } else {
        list_remove(&s->link);
        list_push(&p->assigned, &s->link);
        assign_partitions(p, s);
        if (s->count > 0 && !has_failed(p) && p->journal == NULL && !p->settings.is_in_action) {
            begin_change(p);
        }
        proceed(p);
    }
}

static void free_submission(struct submission *s)
{
    mem_free(s->queued);
    mem_free(s);
}

/* The callback may free the producer, so it comes last. */
static void complete(struct record_producer *p, struct submission *s)
{
    struct submission ended = *s;
    list_remove(&s->link);
    free_submission(s);
    restart_deadline(p);
    proceed(p);
    ended.done(ended.ctx);
}

/* After a failure, the producer waits for the requests in flight and RETRY_MS, and then continues
 * with new metadata. */
static void advance(uv_timer_t *timer)
{
    struct record_producer *p = timer->data;
    uint64_t now_ms = uv_now(timer->loop);
    bool is_idle = list_empty(&p->calls) && !p->is_asking;
    while (!has_failed(p) && p->has_fresh_leaders && !p->is_asking && !list_empty(&p->unassigned)) {
        admit(p, oldest_of(&p->unassigned));
    }
    struct submission *oldest = oldest_of(list_empty(&p->assigned) ? &p->unassigned : &p->assigned);
    if (oldest == NULL) {
        return;
    }
    if (has_failed(p) ? is_idle : oldest->queued != NULL && oldest->unacknowledged == 0) {
        complete(p, oldest);
    } else if (has_failed(p) || (!p->has_fresh_leaders && !is_idle)) {
        return;
    } else if (p->has_fresh_leaders) {
        send_batches(p);
    } else if (now_ms < p->retry_at_ms) {
        uv_timer_start(timer, advance, p->retry_at_ms - now_ms, 0);
    } else {
        request_metadata(p);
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
    list_init(&p->unassigned);
    list_init(&p->assigned);
    list_init(&p->calls);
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
    uv_update_time(p->timer.loop);
    if (list_empty(&p->assigned) && list_empty(&p->unassigned)) {
        restart_deadline(p);
    }
    struct submission *s = MEM_NEW(struct submission, .messages = messages, .count = count,
                                   .unacknowledged = count, .done = done, .ctx = ctx);
    list_push(&p->unassigned, &s->link);
    p->unacknowledged += count;
    p->awaits_metadata |= uv_now(p->timer.loop) - p->metadata_ms > METADATA_MAX_AGE_MS;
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
    if (has_failed(p)) {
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
    list_splice(&p->assigned, &p->unassigned);
    LIST_DRAIN(s, &p->assigned, struct submission, link) {
        free_submission(s);
    }
    LIST_DRAIN(call, &p->calls, struct produce_call, link) {
        free_call(call);
    }
    for (int32_t i = 0; i < p->partition_count; i++) {
        partition_queue_free(&p->queues[i]);
    }
    mem_free(p->queues);
    mem_free(p->topic);
    uv_close((uv_handle_t *)&p->timer, on_closed);
}
