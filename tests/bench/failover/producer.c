/* A benchmark producer built on common/client. It sends numbered records with the Java producer's
 * defaults: acks=all, linger.ms=5, retry.backoff.ms=100 (doubling up to 1000) and
 * request.timeout.ms=30000. Each partition has at most one batch in flight.
 *
 *   bench_producer BROKERS TOPIC PARTITIONS PER_SECOND NAME [no-951]
 *
 * The output format is that of tests/integration/client_history_producer.c. After SIGTERM, the
 * program exits once every record is acknowledged.
 *
 * Happy path: a timer generates the records that are due and sends a batch for each idle partition.
 * Failure modes: if a response names a new leader (KIP-951), the batch is resent there at once;
 * no-951 prevents this by using Produce v9. After any other error the producer refreshes its
 * metadata, backs off and retries without limit. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <uv.h>

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/wire/batch.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/metadata.h"
#include "common/wire/messages/produce.h"
#include "console/client/admin_client.h"

enum { LINGER_MS = 5, BACKOFF_MS = 100, BACKOFF_LIMIT_MS = 1000, REQUEST_MS = 30000, BATCH = 1000 };

struct partition_state {
    struct producer *producer;
    int32_t partition;
    int32_t leader; /* The leader's broker id, or -1 if unknown. */
    int32_t epoch;  /* The leader epoch. */
    int64_t next;   /* The first unacknowledged record number. */
    int count;      /* Records in the in-flight batch; 0 if there is none. */
    int64_t retry_ms;
    int64_t backoff_ms;
    struct bytes records;
    struct produce_request request;
    struct produce_request_topic topic;
    struct produce_request_partition part;
};

struct producer {
    uv_loop_t loop;
    uv_timer_t tick;
    struct admin_client *asker;
    const char *topic;
    const char *name;
    int partitions;
    int per_second;
    bool use_leader_hints;
    bool metadata_in_flight;
    int64_t started_us;
    int64_t generated; /* The number of records generated so far. */
    struct metadata_request metadata;
    struct metadata_request_topic metadata_topic;
    struct partition_state *states;
};

static volatile sig_atomic_t stopping;

static void on_term(int signum)
{
    (void)signum;
    stopping = 1;
}

static int64_t now_us(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

static void on_metadata(void *ctx, const struct client_result *result)
{
    struct producer *p = ctx;
    const struct metadata_response *r = result->response;
    p->metadata_in_flight = false;
    if (result->error != ERR_NONE || r->topics.count != 1) {
        return;
    }
    for (int32_t i = 0; i < r->topics.items[0].partitions.count; i++) {
        const struct metadata_response_partition *found = &r->topics.items[0].partitions.items[i];
        if (found->partition_index >= 0 && found->partition_index < p->partitions) {
            p->states[found->partition_index].leader = found->leader_id;
            p->states[found->partition_index].epoch = found->leader_epoch;
        }
    }
}

static void request_metadata(struct producer *p)
{
    if (p->metadata_in_flight) {
        return;
    }
    p->metadata_in_flight = true;
    p->metadata_topic.name = wire_str(p->topic);
    p->metadata.topics.items = &p->metadata_topic;
    p->metadata.topics.count = 1;
    struct client_request request = client_request_of(3, &p->metadata, REQUEST_MS, on_metadata, p);
    admin_client_send(p->asker, cluster_any(), &request);
}

static void send_batch(struct partition_state *state);

static void acknowledge(struct partition_state *state, int64_t base_offset)
{
    int64_t now = now_us();
    for (int i = 0; i < state->count; i++) {
        printf("ok %lld %d %lld %lld\n", (long long)state->next, state->partition,
               (long long)(base_offset + i), (long long)now);
        state->next += state->producer->partitions;
    }
    state->count = 0;
    state->backoff_ms = BACKOFF_MS;
    state->retry_ms = 0;
}

static void retry_later(struct partition_state *state)
{
    state->count = 0;
    state->retry_ms = (int64_t)uv_now(&state->producer->loop) + state->backoff_ms;
    state->backoff_ms =
        state->backoff_ms * 2 < BACKOFF_LIMIT_MS ? state->backoff_ms * 2 : BACKOFF_LIMIT_MS;
    request_metadata(state->producer);
}

static void on_produced(void *ctx, const struct client_result *result)
{
    struct partition_state *state = ctx;
    const struct produce_response *r = result->response;
    if (result->error != ERR_NONE || r->responses.count != 1 ||
        r->responses.items[0].partition_responses.count != 1) {
        retry_later(state);
        return;
    }
    const struct produce_response_partition_response *part =
        &r->responses.items[0].partition_responses.items[0];
    int32_t epoch = part->current_leader.leader_epoch;
    if (part->error_code == KAFKA_NONE) {
        acknowledge(state, part->base_offset);
    } else if (state->producer->use_leader_hints && epoch > state->epoch) {
        state->leader = part->current_leader.leader_id;
        state->epoch = epoch;
        state->count = 0;
        send_batch(state);
    } else {
        retry_later(state);
    }
}

static void build_batch(struct partition_state *state)
{
    struct batch_builder builder;
    batch_builder_init(&builder);
    for (int64_t number = state->next; number < state->producer->generated && state->count < BATCH;
         number += state->producer->partitions) {
        char text[128];
        int size = snprintf(text, sizeof text, "%s:%lld", state->producer->name, (long long)number);
        batch_builder_add(&builder, (int64_t)time(NULL) * 1000, (struct wire_bytes){NULL, -1},
                          (struct wire_bytes){(const uint8_t *)text, size}, NULL, 0);
        state->count++;
    }
    state->records.size = 0;
    enum err error = batch_build(&builder, &state->records, NULL);
    ASSERT(error == ERR_NONE);
    batch_builder_free(&builder);
}

static void send_batch(struct partition_state *state)
{
    struct producer *p = state->producer;
    build_batch(state);
    state->part.index = state->partition;
    state->part.records.data = state->records.data;
    state->part.records.size = (int32_t)state->records.size;
    state->topic.name = wire_str(p->topic);
    state->topic.partition_data.items = &state->part;
    state->topic.partition_data.count = 1;
    state->request.transactional_id = WIRE_STR_NULL;
    state->request.acks = -1;
    state->request.timeout_ms = REQUEST_MS;
    state->request.topic_data.items = &state->topic;
    state->request.topic_data.count = 1;
    struct client_request request =
        client_request_of(0, &state->request, REQUEST_MS, on_produced, state);
    request.min_version = 3;
    request.max_version = p->use_leader_hints ? 12 : 9;
    admin_client_send(p->asker, cluster_broker(state->leader), &request);
}

static void generate_records(struct producer *p)
{
    int64_t now = now_us();
    int64_t due = (now - p->started_us) * p->per_second / 1000000;
    for (; p->generated < due && !stopping; p->generated++) {
        printf("send %lld %d %lld\n", (long long)p->generated, (int)(p->generated % p->partitions),
               (long long)now);
    }
}

static void on_tick(uv_timer_t *timer)
{
    struct producer *p = timer->data;
    bool idle = true;
    generate_records(p);
    for (int i = 0; i < p->partitions; i++) {
        struct partition_state *state = &p->states[i];
        idle = idle && state->next >= p->generated;
        if (state->count > 0 || state->next >= p->generated ||
            (int64_t)uv_now(&p->loop) < state->retry_ms) {
            continue;
        }
        if (state->leader < 0) {
            retry_later(state);
        } else {
            send_batch(state);
        }
    }
    fflush(stdout);
    if (stopping && idle) {
        uv_timer_stop(&p->tick);
        uv_close((uv_handle_t *)&p->tick, NULL);
        admin_client_free(p->asker);
    }
}

int main(int argc, char **argv)
{
    struct producer p = {0};
    struct err_text error_text;
    if (argc < 6 || argc > 7 || atoi(argv[3]) < 1 || atoi(argv[4]) < 1 ||
        (argc == 7 && strcmp(argv[6], "no-951") != 0)) {
        fprintf(stderr,
                "usage: bench_producer BROKERS TOPIC PARTITIONS PER_SECOND NAME [no-951]\n");
        return 2;
    }
    signal(SIGTERM, on_term);
    p.topic = argv[2];
    p.partitions = atoi(argv[3]);
    p.per_second = atoi(argv[4]);
    p.name = argv[5];
    p.use_leader_hints = argc == 6;
    p.started_us = now_us();
    p.states = mem_zalloc((size_t)p.partitions * sizeof *p.states);
    for (int i = 0; i < p.partitions; i++) {
        p.states[i] = (struct partition_state){
            .producer = &p, .partition = i, .leader = -1, .next = i, .backoff_ms = BACKOFF_MS};
    }
    uv_loop_init(&p.loop);
    if (admin_client_new(&p.loop, argv[1], NULL, &p.asker, &error_text) != ERR_NONE) {
        fprintf(stderr, "%s\n", error_text.text);
        return 2;
    }
    uv_timer_init(&p.loop, &p.tick);
    p.tick.data = &p;
    uv_timer_start(&p.tick, on_tick, 0, LINGER_MS);
    uv_run(&p.loop, UV_RUN_DEFAULT);
    for (int i = 0; i < p.partitions; i++) {
        bytes_free(&p.states[i].records);
    }
    mem_free(p.states);
    return 0;
}
