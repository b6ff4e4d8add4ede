/* Measures how long self-healing holds the controller's event loop, and its worker, with 200
 * brokers and 1,000,000 replicas. A real controller runs on simulated time. This program plays the
 * quorum, a console, and the brokers, which report their sizes and complete some moves each second.
 * The phases add up: in the last one, all six triggers have work.
 *
 * Usage: bench_healing_loop [PARTITIONS_PER_TOPIC], by default 3. */
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <time.h>

#include "broker/config/broker_config.h"
#include "broker/controller/brokers/disk_usage.h"
#include "broker/controller/healing/healing.h"
#include "broker/controller/mixed_cluster.h"
#include "broker/metadata/image.h"
#include "broker/metadata/owned_moves.h"
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/wire/messages/alter_partition.h"
#include "common/wire/messages/alter_self_healing.h"
#include "common/wire/messages/broker_heartbeat.h"
#include "common/wire/messages/broker_registration.h"
#include "common/wire/messages/describe_self_healing.h"
#include "tests/sim/env/sim.h"
#include "tests/support/image_visitors.h"
#include "tests/unit/metadata/record_builders.h"
#include "tests/unit/placement/cluster_fixture.h"

enum {
    PARTITIONS = 333334,
    PHASE_SECONDS = 20,
    COMPLETIONS_PER_SECOND = 10,
    LOOP_TARGET_MS = 50,
    WORKER_TARGET_MS = 5000
};

enum activity { STEP, REQUEST, COMMIT, WORKER, ACTIVITY_COUNT };

static struct fixture layout;
static struct sim *sim;
static struct controller *controller;
static struct image *committed;
static struct record_list uncommitted;
static int64_t end_offset;
static int32_t slice_items;
static int32_t quorum_epoch = 1;
static double longest_ms[ACTIVITY_COUNT];
static double worker_ms; /* The part of the current event that a worker would have run. */

static struct broker {
    int64_t epoch;
    int32_t sizes_cursor;
    struct broker_heartbeat_request_replica_size *sizes;
    size_t size_count;
    size_t size_capacity;
} brokers[MAX_BROKERS];

static double cpu_ms(void)
{
    return (double)clock() * 1000 / CLOCKS_PER_SEC;
}

static void record_time(enum activity activity, double start_ms)
{
    double elapsed_ms = cpu_ms() - start_ms;
    longest_ms[activity] = MAX(longest_ms[activity], elapsed_ms);
}

/* The simulator runs jobs on the calling thread, so they are wrapped to tell their time apart. */
static const struct env_ops *sim_ops;
struct timed_job {
    struct env_job job;
    struct env_job *inner;
};

static void run_timed(struct env_job *job, struct env_fs *fs)
{
    struct env_job *inner = CONTAINER_OF(job, struct timed_job, job)->inner;
    double start_ms = cpu_ms();
    inner->run(inner, fs);
    record_time(WORKER, start_ms);
    worker_ms += cpu_ms() - start_ms;
}

static void finish_timed(struct env_job *job)
{
    struct timed_job *timed = CONTAINER_OF(job, struct timed_job, job);
    timed->inner->queue = NULL;
    timed->inner->done(timed->inner);
    mem_free(timed);
}

static void submit_timed(struct env *env, struct env_queue *queue, struct env_job *job)
{
    struct timed_job *timed = mem_alloc(sizeof *timed);
    *timed = (struct timed_job){*job, job};
    timed->job.run = run_timed;
    timed->job.done = finish_timed;
    job->env = env;
    sim_ops->job_submit(env, queue, &timed->job);
}

static enum err append(void *ctx, int32_t epoch, const struct controller_record *records,
                       size_t count, int64_t *last_offset, struct err_text *text)
{
    (void)ctx, (void)epoch, (void)text;
    for (size_t i = 0; i < count; i++) {
        wire_put_raw(&uncommitted.out, records[i].data, records[i].size_bytes);
        *MEM_PUSH(uncommitted.ends, uncommitted.count, uncommitted.capacity) =
            uncommitted.out.bytes.size;
    }
    *last_offset = end_offset + (int64_t)uncommitted.count - 1;
    return ERR_NONE;
}

static int64_t next_offset(void *ctx)
{
    (void)ctx;
    return end_offset + (int64_t)uncommitted.count;
}

static void resign(void *ctx, int32_t epoch, const char *reason)
{
    (void)ctx;
    fprintf(stderr, "the controller resigned from epoch %d: %s\n", epoch, reason);
    exit(2);
}

static void commit(void)
{
    if (uncommitted.count == 0) {
        return;
    }
    struct bytes batch = batch_of(&uncommitted, end_offset, quorum_epoch, false);
    end_offset += (int64_t)uncommitted.count;
    record_list_truncate(&uncommitted, 0);
    /* A node applies one slice per turn. */
    struct image_batch_reader reader = {.in = wire_in_of(batch.data, batch.size)};
    while (!image_batch_reader_at_end(&reader)) {
        double start_ms = cpu_ms();
        struct err_text text;
        enum err error =
            image_apply_slice(committed, NULL, &reader, &(int64_t){slice_items}, &text);
        ASSERT(error == ERR_NONE);
        record_time(COMMIT, start_ms);
    }
    double start_ms = cpu_ms();
    controller_committed(controller, committed, end_offset - 1);
    record_time(COMMIT, start_ms);
    bytes_free(&batch);
}

static void run_event(void)
{
    commit();
    worker_ms = 0;
    double start_ms = cpu_ms();
    sim_step(sim);
    record_time(STEP, start_ms + worker_ms);
}

static void on_response(struct api_call *call)
{
    *(bool *)call->ctx = true;
}

/* Returns the response, which is valid until the next exchange. */
static const void *exchange(int16_t api_key, int16_t version, const void *request)
{
    static struct arena arena;
    arena_free(&arena);
    bool done = false;
    struct api_call call = {
        .api_key = api_key,
        .version = version,
        .request = request,
        .response = arena_alloc(&arena, wire_message_size(wire_api_of(api_key)->response)),
        .arena = &arena,
        .done = on_response,
        .ctx = &done};
    double start_ms = cpu_ms();
    controller_submit(controller, &call);
    record_time(REQUEST, start_ms);
    while (!done) {
        run_event();
    }
    return call.response;
}

static struct uuid dir_of(int id)
{
    return uuid_from_number(5000 + (uint64_t)id);
}

static void register_broker(int id)
{
    struct broker_registration_request request;
    wire_defaults(&wire_broker_registration_request, &request);
    struct uuid dir = dir_of(id);
    __typeof__(*request.listeners.items) listener = {wire_str("PLAINTEXT"), wire_str("h"),
                                                     .port = 9092};
    __typeof__(*request.features.items) features[] = {
        {wire_str("metadata.version"), 17, INT16_MAX},
        {wire_str("eligible.leader.replicas.version"), 0, 1},
        {wire_str(BARNABAS_FEATURE), 0, BARNABAS_LEVEL_LATEST}};
    request.broker_id = id;
    request.cluster_id = wire_str("cluster");
    request.incarnation_id = dir;
    request.rack = wire_str(layout.brokers[id].rack);
    request.listeners.items = &listener;
    request.log_dirs.items = &dir;
    request.listeners.count = request.log_dirs.count = 1;
    request.features.items = features;
    request.features.count = 3;
    const struct broker_registration_response *response =
        exchange(WIRE_BROKER_REGISTRATION, 4, &request);
    ASSERT(response->error_code == 0);
    brokers[id] = (struct broker){response->broker_epoch, .sizes_cursor = -1};
}

static void send_heartbeat(int id)
{
    struct broker *b = &brokers[id];
    const struct placement_dir *dir = layout.dirs[id];
    struct broker_heartbeat_request_dir_space space = {.id = dir_of(id),
                                                       .total_bytes = dir->account.total_bytes,
                                                       .free_bytes = dir->account.free_bytes};
    struct broker_heartbeat_request request;
    wire_defaults(&wire_broker_heartbeat_request, &request);
    request.broker_id = id;
    request.broker_epoch = b->epoch;
    request.current_metadata_offset = end_offset - 1;
    request.dir_spaces.items = &space;
    request.dir_spaces.count = 1;
    request.sizes_cursor = b->sizes_cursor;
    if (b->sizes_cursor >= 0 && b->size_count > 0) {
        int32_t end = MIN(b->sizes_cursor + DISK_USAGE_LIST_MAX, (int32_t)b->size_count);
        request.replica_sizes.items = b->sizes + b->sizes_cursor;
        request.replica_sizes.count = end - b->sizes_cursor;
        request.next_sizes_cursor = end < (int32_t)b->size_count ? end : -1;
    }
    const struct broker_heartbeat_response *response = exchange(WIRE_BROKER_HEARTBEAT, 1, &request);
    ASSERT(response->error_code == 0);
    b->sizes_cursor = response->sizes_cursor;
}

static bool complete_move(void *ctx, const struct stored_row *row)
{
    int *left = ctx;
    struct owned_move move;
    const struct image_partition *p =
        owned_move_parse(row, &move) ? image_partition_of(committed, &move.topic_id, move.partition)
                                     : NULL;
    if (p == NULL || p->adding.count == 0) {
        return true;
    }
    struct alter_partition_request request = {.broker_id = p->leader,
                                              .broker_epoch = brokers[p->leader].epoch};
    __typeof__(*request.topics.items) topic = {.topic_id = move.topic_id};
    __typeof__(*topic.partitions.items) partition = {
        .partition_index = move.partition,
        .leader_epoch = p->leader_epoch,
        .partition_epoch = p->partition_epoch,
        .new_isr = {.items = move.target, .count = p->isr.count + 1}};
    for (int i = 0; i <= p->isr.count; i++) {
        move.target[i] = i < p->isr.count ? p->isr.ids[i] : p->adding.ids[0];
    }
    topic.partitions.items = &partition;
    request.topics.items = &topic;
    request.topics.count = topic.partitions.count = 1;
    exchange(WIRE_ALTER_PARTITION, 2, &request);
    return --*left > 0;
}

static void run_second(void)
{
    int64_t end_us = sim_now_us(sim) + 1000000;
    for (int id = 0; id < MAX_BROKERS; id++) {
        if (layout.brokers[id].alive) {
            send_heartbeat(id);
        }
    }
    struct image *image = image_clone(committed);
    stored_table_each(image, STORED_MOVES, "", complete_move, &(int){COMPLETIONS_PER_SECOND});
    image_free(image);
    exchange(WIRE_DESCRIBE_SELF_HEALING, 0, &(struct describe_self_healing_request){0});
    while (sim_now_us(sim) < end_us) {
        run_event();
    }
}

/* Returns false if the phase misses a target. */
static bool run_phase(const char *name)
{
    for (int i = 0; i < PHASE_SECONDS; i++) {
        run_second();
    }
    struct healing_metrics metrics = {0};
    healing_read_metrics(controller, &metrics);
    long long waiting = 0;
    long long completed = 0;
    for (int i = 0; i < HEALING_TRIGGER_COUNT; i++) {
        waiting += metrics.triggers[i].moves_waiting;
        completed += metrics.triggers[i].moves_completed_total;
    }
    printf("%-14s", name);
    bool met = true;
    for (enum activity i = 0; i < ACTIVITY_COUNT; i++) {
        printf("%9.1f", longest_ms[i]);
        met &= longest_ms[i] < (i == WORKER ? WORKER_TARGET_MS : LOOP_TARGET_MS);
        longest_ms[i] = 0;
    }
    printf("%9lld%9zu%9lld\n", waiting, stored_table_count(committed, STORED_MOVES), completed);
    fflush(stdout);
    return met;
}

static void start_goal(enum healing_trigger trigger, int32_t id)
{
    struct alter_self_healing_request request = {HEALING_START, (int8_t)trigger,
                                                 .broker_ids = {.items = &id, .count = id >= 0}};
    const struct alter_self_healing_response *response =
        exchange(WIRE_ALTER_SELF_HEALING, 0, &request);
    ASSERT(response->error_code == 0);
}

/* Writes the topics as an earlier controller would have. One partition in 100 lacks a rack. */
static void create_topics(int topic_size)
{
    controller_deactivate(controller);
    for (int i = 0; i < PARTITIONS; i++) {
        struct uuid id = uuid_from_number(10000 + (uint64_t)(i / topic_size));
        if (i % topic_size == 0) {
            put_topic(&uncommitted, arena_printf(&layout.arena, "t%d", i), id);
        }
        int32_t ids[3];
        for (int k = 0; k < 3; k++) {
            ids[k] = k == 2 && i % 100 == 0 ? (ids[0] + 3) % (MAX_BROKERS - 2)
                                            : layout.replicas[i][k].broker;
            struct broker *b = &brokers[ids[k]];
            *MEM_PUSH(b->sizes, b->size_count, b->size_capacity) =
                (struct broker_heartbeat_request_replica_size){.topic_id = id,
                                                               .partition = i % topic_size,
                                                               .size_bytes =
                                                                   layout.partitions[i].size_bytes};
        }
        put_partition(&uncommitted, id, i % topic_size, ids[0], ids, 3);
        if (i % 10000 == 0 || i == PARTITIONS - 1) {
            commit();
        }
    }
    longest_ms[COMMIT] = 0;
    controller_activate(controller, ++quorum_epoch);
}

static void start_cluster(int topic_size)
{
    static struct env_ops timed_ops;
    sim = sim_new(&(struct sim_options){.seed = 1});
    struct env *env = sim_node_env(sim_node_new(sim, "controller", "10.0.0.1"));
    sim_ops = env->ops;
    timed_ops = *sim_ops;
    timed_ops.job_submit = submit_timed;
    env->ops = &timed_ops;
    struct controller_config config = controller_config_default();
    config.node_id = MAX_BROKERS;
    config.feature_count = 3; /* Omit the features that affect only brokers. */
    config.settings = broker_settings_new();
    config.slice_items = slice_items =
        settings_int(config.settings->values, "metadata.slice.max.items");
    snprintf(config.cluster_id, sizeof config.cluster_id, "cluster");
    controller = controller_new(env, &config,
                                &(struct controller_writer){append, next_offset, .resign = resign});
    committed = image_clone(controller_image(controller));
    controller_activate(controller, quorum_epoch);
    rng_seed(&layout.rng, 1);
    fixture_build(&layout, (struct shape){.brokers = MAX_BROKERS,
                                          .empty_brokers = 2,
                                          .racks = 3,
                                          .dirs = 1,
                                          .partitions = PARTITIONS,
                                          .topic_size = topic_size,
                                          .factor = 3,
                                          .size_doublings = 10});
    for (int id = 0; id < MAX_BROKERS; id++) {
        struct placement_dir *d = layout.dirs[id];
        fixture_resize_dir(d, id % 10 == 0 ? -d->account.free_bytes / 9 * 10 : INT64_C(3) << 40);
        register_broker(id);
        send_heartbeat(id);
    }
    create_topics(topic_size);
}

int main(int argc, char **argv)
{
    long topic_size = argc > 1 ? strtol(argv[1], NULL, 10) : 3;
    if (topic_size < 1 || topic_size > PARTITIONS) {
        fprintf(stderr, "PARTITIONS_PER_TOPIC must be from 1 to %d\n", PARTITIONS);
        return 2;
    }
    start_cluster((int)topic_size);
    puts("                   longest CPU time in ms             moves\n"
         "phase              step  request   commit   worker  waiting  running     done");
    bool met = run_phase("proposals");
    layout.brokers[1].alive = false;
    met &= run_phase("a broker dies");
    start_goal(HEALING_REBUILD, 1);
    met &= run_phase("rebuild");
    start_goal(HEALING_DRAIN, 2);
    start_goal(HEALING_RACK, -1);
    start_goal(HEALING_DISK, -1);
    start_goal(HEALING_FILL, MAX_BROKERS - 1);
    start_goal(HEALING_REBALANCE, -1);
    met &= run_phase("all triggers");
    return !met;
}
