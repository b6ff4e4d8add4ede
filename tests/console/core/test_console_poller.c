/* Tests the poller against a fake cluster (fake_cluster.h). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <time.h>
#include <cmocka.h>
#include <uv.h>

#include "common/base/mem.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_statistics.h"
#include "common/wire/messages/metadata.h"
#include "common/wire/statistics.h"
#include "console/core/model/derive.h"
#include "console/core/poller/poller.h"
#include "console/core/poller/poller_internal.h"
#include "console/core/poller/responses/list_offsets_builder.h"
#include "console/core/recording/codec.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/field_value.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/shared_topics.h"
#include "console/core/snapshot/totals.h"
#include "tests/console/fixtures/fake_cluster.h"
#include "tests/support/test_main.h"

struct run {
    uv_loop_t loop;
    struct poll *poll;
    const struct model *model;
    char why[200];
    int rounds;
    int rounds_wanted;
    int snapshots;
    bool stopped;
};

static int64_t simulated_ms = 1700000000000;

/* Replaces the C library's function for libuv and the poller. Time passes only in run_loop(), so a
 * slow machine cannot make a response late. */
int clock_gettime(clockid_t clock, struct timespec *now)
{
    (void)clock;
    *now = (struct timespec){simulated_ms / 1000, simulated_ms % 1000 * 1000000};
    return 0;
}

/* Runs the event loop until r->stopped is set. Instead of sleeping, it advances the clock. */
static void run_loop(struct run *r)
{
    r->stopped = false;
    while (!r->stopped) {
        int sleep_ms = uv_backend_timeout(&r->loop);
        assert_true(uv_loop_alive(&r->loop) && sleep_ms >= 0);
        simulated_ms += sleep_ms;
        uv_run(&r->loop, UV_RUN_NOWAIT);
    }
}

static void updated(void *ctx, const struct model *m)
{
    struct run *r = ctx;
    model_unref(r->model);
    r->model = model_ref(m);
    r->snapshots++;
}

static void ended(void *ctx, const char *why)
{
    struct run *r = ctx;
    snprintf(r->why, sizeof r->why, "%s", why);
    if (++r->rounds >= r->rounds_wanted) {
        r->stopped = true;
    } else {
        poll_now(r->poll);
        poll_now(r->poll);
    }
}

static const struct poll_events events = {updated, ended};

static void stop_loop(uv_timer_t *timer)
{
    CONTAINER_OF(timer->loop, struct run, loop)->stopped = true;
}

static void begin_with(struct run *r, struct poll_scope scope, int rounds)
{
    struct err_text text;
    memset(r, 0, sizeof *r);
    r->rounds_wanted = rounds;
    uv_loop_init(&r->loop);
    assert_int_equal(poll_new(&r->loop, "x", NULL, 30, 1000, &events, r, &r->poll, &text),
                     ERR_NONE);
    poll_set_scope(r->poll, &scope);
    run_loop(r);
}

static void begin(struct run *r, unsigned parts, int rounds)
{
    begin_with(r, (struct poll_scope){.everything = true, .parts = parts}, rounds);
}

/* Runs one periodic poll. */
static void run_next_poll(struct run *r)
{
    r->rounds_wanted = r->rounds + 1;
    poll_set_interval(r->poll, POLL_MIN_GAP_MS);
    run_loop(r);
}

static void end(struct run *r)
{
    poll_free(r->poll);
    uv_run(&r->loop, UV_RUN_DEFAULT);
    model_unref(r->model);
    assert_int_equal(uv_loop_close(&r->loop), 0);
}

static int setup(void **state)
{
    (void)state;
    fake = mem_zalloc(sizeof *fake);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    mem_free(fake);
    return 0;
}

static int index_of(int16_t key, int32_t broker, int32_t replica_id)
{
    for (int i = 0; i < fake->count; i++) {
        const struct sent_request *q = &fake->log[i];
        if (q->request.api_key == key && q->broker == broker && q->replica_id == replica_id) {
            return i;
        }
    }
    return -1;
}

static int64_t lag_of(const struct model_partition *p, int32_t broker)
{
    return model_lag_of(p, model_find_replica(p, broker)).records;
}

static void test_followers_are_sampled_after_leaders(void **state)
{
    (void)state;
    struct run r;
    begin(&r, 1u << MODEL_CLUSTER | 1u << MODEL_OFFSETS, 1);
    int follower = index_of(WIRE_LIST_OFFSETS, FOLLOWER, -2);
    int leader = index_of(WIRE_LIST_OFFSETS, LEADER, -2);
    assert_true(leader >= 0 && follower > leader);
    const struct model_partition *p = model_find_partition(r.model, "orders", 0);
    assert_int_equal(p->high_watermark, 70);
    assert_int_equal(p->log_start_offset, 0);
    assert_int_equal(lag_of(p, FOLLOWER), 30);
    assert_int_equal(lag_of(p, LEADER), 0);
    end(&r);
}

static void test_dead_follower_does_not_block(void **state)
{
    (void)state;
    struct run r;
    fake->follower_is_dead = true;
    begin(&r, 1u << MODEL_CLUSTER | 1u << MODEL_OFFSETS | 1u << MODEL_GROUPS, 1);
    const struct model_partition *p = model_find_partition(r.model, "orders", 0);
    assert_int_equal(p->high_watermark, 70);
    assert_int_equal(lag_of(p, FOLLOWER), MODEL_UNKNOWN);
    assert_int_equal(r.model->group_count, 1);
    end(&r);
}

/* A cluster without a quorum keeps listing dead brokers, so the poller must detect them itself. */
static void test_connection_error_marks_broker(void **state)
{
    (void)state;
    struct run r;
    begin(&r, 1u << MODEL_CLUSTER | 1u << MODEL_LOG_DIRS, 1);
    const struct model_broker *b = model_find_broker(r.model, FOLLOWER);
    assert_true(b->alive);
    /* The fake cluster fails DescribeLogDirs with a connection error, so the broker must be shown
     * as unresponsive. */
    assert_string_equal(model_broker_state(b), "no answer");
    int64_t since_ms = b->unresponsive_since_ms;
    poll_now(r.poll);
    /* A second poll fails too, which must not change the time at which the broker became
     * unresponsive. */
    r.rounds_wanted = 2;
    run_loop(&r);
    assert_int_equal(model_find_broker(r.model, FOLLOWER)->unresponsive_since_ms, since_ms);
    poll_set_scope(r.poll,
                   &(struct poll_scope){.everything = true,
                                        .parts = 1u << MODEL_CLUSTER | 1u << MODEL_OFFSETS});
    r.rounds_wanted = 3;
    poll_now(r.poll);
    run_loop(&r);
    assert_string_equal(model_broker_state(model_find_broker(r.model, FOLLOWER)), "up");
    end(&r);
}

/* A broker that does not respond in time and has no open connection is reported as unresponsive. */
static void test_timeout_marks_disconnected_broker(void **state)
{
    (void)state;
    struct run r;
    fake->follower_is_dead = true;
    begin(&r, 1u << MODEL_CLUSTER | 1u << MODEL_OFFSETS, 1);
    assert_string_equal(model_broker_state(model_find_broker(r.model, FOLLOWER)), "no answer");
    assert_string_equal(model_broker_state(model_find_broker(r.model, LEADER)), "up");
    end(&r);
}

static int count_of(int16_t key, int32_t broker, int32_t replica_id)
{
    int count = 0;
    for (int i = 0; i < fake->count; i++) {
        const struct sent_request *q = &fake->log[i];
        count += q->request.api_key == key && q->broker == broker && q->replica_id == replica_id;
    }
    return count;
}

static void test_pending_broker_is_skipped(void **state)
{
    (void)state;
    struct run r;
    fake->follower_is_dead = true;
    begin(&r, 1u << MODEL_CLUSTER | 1u << MODEL_OFFSETS, 3);
    assert_int_equal(count_of(WIRE_LIST_OFFSETS, LEADER, -2), 3);
    assert_int_equal(count_of(WIRE_LIST_OFFSETS, FOLLOWER, -2), 1);
    /* Fail the ListOffsets request that is pending at the dead follower. The next poll must send
     * the follower a new request, but must not wait for its response. */
    struct sent_request *pending = &fake->log[index_of(WIRE_LIST_OFFSETS, FOLLOWER, -2)];
    pending->completed = true;
    pending->request.done(
        pending->request.ctx,
        &(struct client_result){.error = ERR_TIMEOUT, .error_message = "no answer"});
    r.poll->stage_ms = 3600000;
    r.rounds_wanted = 4;
    poll_now(r.poll);
    uv_timer_t limit;
    uv_timer_init(&r.loop, &limit);
    uv_timer_start(&limit, stop_loop, 20000, 0);
    run_loop(&r);
    uv_close((uv_handle_t *)&limit, NULL);
    assert_int_equal(r.rounds, 4);
    assert_int_equal(count_of(WIRE_LIST_OFFSETS, FOLLOWER, -2), 2);
    end(&r);
}

static void test_slow_metadata_is_retried(void **state)
{
    (void)state;
    struct run r;
    fake->first_hangs = true;
    begin(&r, 1u << MODEL_CLUSTER | 1u << MODEL_OFFSETS, 1);
    assert_string_equal(r.why, "");
    assert_int_equal(fake->log[0].request.api_key, WIRE_METADATA);
    assert_int_equal(count_of(WIRE_METADATA, -1, 0), 2);
    assert_non_null(r.model);
    assert_null(r.model->parts[MODEL_CLUSTER].error);
    assert_int_equal(model_find_partition(r.model, "orders", 0)->high_watermark, 70);
    /* The late Metadata response must be ignored. It lists no topics, so applying it would erase
     * the offsets already fetched. */
    fake->first_hangs = false;
    fake->follower_is_dead = true;
    fake->log[0].completed = true;
    fake->log[0].request.done(
        fake->log[0].request.ctx,
        &(struct client_result){.error_message = "", .response = &(struct metadata_response){0}});
    r.rounds_wanted = 2;
    poll_now(r.poll);
    run_loop(&r);
    assert_int_equal(lag_of(model_find_partition(r.model, "orders", 0), FOLLOWER), 30);
    end(&r);
}

static void test_superseded_failure_is_ignored(void **state)
{
    (void)state;
    struct run r;
    fake->first_fails_late = true;
    begin(&r, 1u << MODEL_CLUSTER | 1u << MODEL_OFFSETS, 1);
    assert_true(fake->log[0].completed);
    assert_string_equal(r.why, "");
    assert_null(r.model->parts[MODEL_CLUSTER].error);
    end(&r);
}

/* A manual refresh publishes an extra cluster snapshot as soon as the metadata arrives. */
static void test_refresh_publishes_early(void **state)
{
    (void)state;
    struct run r;
    begin(&r, 1u << MODEL_CLUSTER | 1u << MODEL_OFFSETS, 1);
    int before = r.snapshots;
    r.rounds_wanted = 2;
    poll_now(r.poll);
    run_loop(&r);
    int refresh_snapshots = r.snapshots - before;
    before = r.snapshots;
    r.rounds_wanted = 3;
    poll_set_interval(r.poll, POLL_MIN_GAP_MS);
    run_loop(&r);
    assert_int_equal(refresh_snapshots, r.snapshots - before + 1);
    end(&r);
}

/* The per-broker request rate limit also applies to repeated manual refreshes. */
static void test_request_rate_limit(void **state)
{
    (void)state;
    struct run r;
    fake->partitions = 5 * LIST_OFFSETS_MAX_PARTITIONS;
    begin(&r, 1u << MODEL_CLUSTER | 1u << MODEL_OFFSETS, 3);
    uint64_t began = fake->log[0].at_ms;
    uint64_t count = 0;
    for (int i = 0; i < fake->count; i++) {
        const struct sent_request *q = &fake->log[i];
        if (q->request.api_key == WIRE_METADATA) { /* Each poll starts with Metadata. */
            assert_true((q->at_ms - began) * POLL_MAX_REQUESTS_PER_S >= count * 1000);
        }
        count += q->broker == LEADER;
    }
    assert_true(count > 2 * POLL_MAX_REQUESTS_PER_S);
    end(&r);
}

/* A large cluster's metadata is not fetched in every poll, unless the user refreshes. */
static void test_large_cluster_metadata_interval(void **state)
{
    (void)state;
    struct run r;
    fake->partitions = POLL_CLUSTER_MS * POLL_PARTITIONS_PER_MS;
    begin(&r, 1u << MODEL_CLUSTER, 1);
    run_next_poll(&r);
    run_next_poll(&r);
    assert_int_equal(count_of(WIRE_METADATA, -1, 0), 1);
    assert_int_equal(count_of(WIRE_LIST_PARTITION_REASSIGNMENTS, LEADER, 0), 1);
    assert_int_equal(r.model->parts[MODEL_CLUSTER].state, MODEL_READ);
    assert_string_equal(r.why, "");
    poll_now(r.poll);
    run_next_poll(&r);
    assert_int_equal(count_of(WIRE_METADATA, -1, 0), 2);
    end(&r);
}

static void test_late_response_is_applied(void **state)
{
    (void)state;
    struct run r;
    fake->follower_is_dead = true;
    begin(&r, 1u << MODEL_CLUSTER | 1u << MODEL_OFFSETS, 1);
    fake->follower_is_dead = false;
    fake->log[index_of(WIRE_LIST_OFFSETS, FOLLOWER, -2)].completed = true;
    respond_offsets(&fake->log[index_of(WIRE_LIST_OFFSETS, FOLLOWER, -2)]);
    r.rounds_wanted = 2;
    poll_now(r.poll);
    run_loop(&r);
    assert_int_equal(lag_of(model_find_partition(r.model, "orders", 0), FOLLOWER), 30);
    end(&r);
}

/* Without an active controller, DescribeQuorum hangs. The old quorum state must not then be
 * presented as current. */
static void test_timeout_invalidates_quorum_state(void **state)
{
    (void)state;
    struct run r;
    fake->quorum = true;
    begin(&r, 1u << MODEL_CLUSTER | 1u << MODEL_QUORUM, 1);
    assert_int_equal(r.model->parts[MODEL_QUORUM].state, MODEL_READ);
    /* The health is WARNING rather than OK only because the fake cluster reports empty ISRs. */
    assert_int_equal(model_evaluate_health(r.model), MODEL_HEALTH_WARNING);
    fake->quorum_hangs = true;
    r.rounds_wanted = 3;
    poll_now(r.poll);
    run_loop(&r);
    for (int i = 0; i < fake->count; i++) {
        struct sent_request *q = &fake->log[i];
        if (q->request.api_key == WIRE_DESCRIBE_QUORUM && !q->completed) {
            q->completed = true;
            q->request.done(q->request.ctx, &(struct client_result){.error = ERR_TIMEOUT,
                                                                    .error_message = "no answer"});
            break; /* Time out only the first DescribeQuorum request. */
        }
    }
    r.poll->draft->quorum.unanswered_ms = 0; /* Keeps the next result independent of timing. */
    r.rounds_wanted = 4;
    poll_now(r.poll);
    run_loop(&r);
    assert_int_equal(r.model->parts[MODEL_QUORUM].state, MODEL_FAILED);
    assert_string_equal(r.model->parts[MODEL_QUORUM].error, "DescribeQuorum: no answer");
    assert_int_equal(model_evaluate_health(r.model), MODEL_HEALTH_UNKNOWN);
    /* Once the silence has outlasted an election, the quorum is lost and its old leader is dropped.
     */
    r.poll->draft->quorum.unanswered_ms -= POLL_QUORUM_LOST_MS;
    r.rounds_wanted++;
    poll_now(r.poll);
    run_loop(&r);
    assert_int_equal(model_evaluate_health(r.model), MODEL_HEALTH_CRITICAL);
    assert_int_equal(r.model->quorum.leader, MODEL_NO_BROKER);
    assert_true(count_of(WIRE_DESCRIBE_QUORUM, FOLLOWER, 0) > 0); /* Another broker was tried. */
    fake->quorum_hangs = false;
    r.rounds_wanted++;
    poll_now(r.poll);
    run_loop(&r);
    assert_int_equal(model_evaluate_health(r.model), MODEL_HEALTH_WARNING);
    end(&r);
}

static void test_groups_of_every_broker_with_their_lag(void **state)
{
    (void)state;
    struct run r;
    begin(&r, 1u << MODEL_CLUSTER | 1u << MODEL_GROUPS | 1u << MODEL_MEMBERS, 1);
    assert_int_equal(r.model->group_count, 2);
    const struct model_group *g = model_find_group(r.model, "two");
    assert_int_equal(g->coordinator, FOLLOWER);
    assert_int_equal(g->offsets[0].committed, 50);
    assert_int_equal(g->offsets[0].lag, 20);
    /* The members are unknown, because the fake cluster fails every request to describe a group. */
    assert_int_equal(g->members_state, MODEL_FAILED);
    /* Classic groups must be queried with DescribeGroups, and KIP-848 groups with
     * ConsumerGroupDescribe. */
    assert_true(index_of(WIRE_DESCRIBE_GROUPS, LEADER, 0) >= 0);
    assert_true(index_of(WIRE_CONSUMER_GROUP_DESCRIBE, FOLLOWER, 0) >= 0);
    assert_int_equal(index_of(WIRE_DESCRIBE_GROUPS, FOLLOWER, 0), -1);
    assert_non_null(r.model->parts[MODEL_MEMBERS].error);
    end(&r);
}

/* A partition that scrolls into view without data is polled without waiting for the interval. */
static void test_new_partition_triggers_round(void **state)
{
    (void)state;
    struct run r;
    struct poll_scope scope = {.parts = 1u << MODEL_CLUSTER | 1u << MODEL_OFFSETS};
    begin(&r, 1u << MODEL_CLUSTER, 1);
    poll_set_interval(r.poll, 3600000);
    assert_int_equal(count_of(WIRE_LIST_OFFSETS, LEADER, -2), 0);
    poll_scope_add_partition(&scope, "orders", 0);
    poll_set_scope(r.poll, &scope);
    /* The poll interval is one hour, so only the newly visible partition can trigger this second
     * poll. */
    r.rounds_wanted = 2;
    run_loop(&r);
    assert_int_equal(count_of(WIRE_LIST_OFFSETS, LEADER, -2), 1);
    /* A partition that already has data triggers no extra poll when it scrolls back into view. */
    scope.parts = 1u << MODEL_CLUSTER;
    poll_set_scope(r.poll, &scope);
    r.rounds_wanted = 3;
    poll_now(r.poll);
    run_loop(&r);
    int sent = fake->count;
    scope.parts = 1u << MODEL_CLUSTER | 1u << MODEL_OFFSETS;
    poll_scope_add_partition(&scope, "orders", 0);
    poll_set_scope(r.poll, &scope);
    uv_timer_t limit;
    uv_timer_init(&r.loop, &limit);
    uv_timer_start(&limit, stop_loop, (uint64_t)2 * POLL_MIN_GAP_MS, 0);
    run_loop(&r);
    uv_close((uv_handle_t *)&limit, NULL);
    assert_int_equal(fake->count, sent);
    end(&r);
}

static void test_unreachable_cluster(void **state)
{
    (void)state;
    struct run r;
    fake->unreachable = true;
    begin(&r, 1u << MODEL_CLUSTER, 1);
    assert_null(r.model);
    assert_string_equal(r.why, "1.2.3.4:9092: connection refused");
    end(&r);
}

/* While the cluster is unreachable, the last cluster snapshot is kept and marked as stale. */
static void test_outage_marks_snapshot_stale(void **state)
{
    (void)state;
    struct run r;
    begin(&r, 1u << MODEL_CLUSTER, 1);
    int64_t taken_ms = r.model->taken_ms;
    assert_int_equal(r.model->unreachable_ms, 0);
    fake->unreachable = true;
    r.rounds_wanted = 2;
    poll_now(r.poll);
    run_loop(&r);
    /* One failed poll does not yet mark the cluster as unreachable. */
    assert_int_equal(r.model->unreachable_ms, 0);
    r.rounds_wanted = 3;
    /* A failed poll must be retried promptly, even with a one-hour poll interval. */
    poll_set_interval(r.poll, 3600000);
    run_loop(&r);
    assert_true(r.model->unreachable_ms >= taken_ms);
    assert_int_equal(r.model->taken_ms, taken_ms);
    assert_string_equal(r.model->unreachable_error, "1.2.3.4:9092: connection refused");
    assert_int_equal(r.model->topic_count, 1);
    assert_int_equal(model_evaluate_health(r.model), MODEL_HEALTH_CRITICAL);
    fake->unreachable = false;
    r.rounds_wanted = 4;
    poll_now(r.poll);
    run_loop(&r);
    assert_int_equal(r.model->unreachable_ms, 0);
    assert_null(r.model->parts[MODEL_CLUSTER].error);
    end(&r);
}

/* Repeated manual refreshes still respect the minimum gap between polls. */
static void test_minimum_gap_between_rounds(void **state)
{
    (void)state;
    struct run r;
    int64_t began_ms = simulated_ms;
    begin(&r, 1u << MODEL_CLUSTER, 3);
    assert_int_equal(simulated_ms - began_ms, 2 * POLL_MIN_GAP_MS);
    /* Each poll sends Metadata, DescribeCluster and ListPartitionReassignments. */
    assert_int_equal(fake->count, 3 * 3);
    end(&r);
}

/* A command that waits for its change gets three polls soon, and then the usual pace. */
static void test_hurried_rounds(UNUSED void **state)
{
    static const int64_t gaps_ms[] = {0, 50, 150, POLL_MIN_GAP_MS};
    struct run r;
    begin(&r, 1u << MODEL_CLUSTER, 2);
    for (int repetition = 0; repetition < 2; repetition++) {
        poll_set_hurried(r.poll, true);
        FOR_EACH(gap_ms, gaps_ms, ARRAY_LENGTH(gaps_ms)) {
            int64_t began_ms = simulated_ms;
            run_next_poll(&r);
            assert_int_equal(simulated_ms - began_ms, *gap_ms);
        }
    }
    end(&r);
}

/* The first poll discovers that the endpoint is a controller (KIP-919); the second skips
 * Metadata. */
static void test_bootstrap_from_controllers(void **state)
{
    struct run r;
    (void)state;
    fake->controllers = true;
    begin(&r, 1u << MODEL_CLUSTER | 1u << MODEL_QUORUM, 2);
    assert_string_equal(r.why, "");
    assert_int_equal(r.model->quorum.leader, LEADER);
    assert_int_equal(r.model->parts[MODEL_QUORUM].state, MODEL_READ);
    assert_int_equal(r.model->parts[MODEL_CLUSTER].read_ms, 0);
    assert_non_null(strstr(r.model->parts[MODEL_CLUSTER].error, "connected to a controller"));
    /* The message must fit on one screen line. */
    assert_true(strlen(r.model->parts[MODEL_CLUSTER].error) < 80);
    int metadata = 0;
    for (int i = 0; i < fake->count; i++) {
        metadata += fake->log[i].request.api_key == WIRE_METADATA;
    }
    assert_int_equal(metadata, 1);
    end(&r);
}

static void test_config_scope_is_deduplicated(void **state)
{
    (void)state;
    struct poll_scope scope = {0};
    poll_scope_add_settings(&scope, "orders", MODEL_NO_BROKER);
    poll_scope_add_settings(&scope, NULL, 1);
    poll_scope_add_settings(&scope, NULL, 2);
    poll_scope_add_settings(&scope, "orders", MODEL_NO_BROKER);
    assert_int_equal(scope.setting_count, 3);
    assert_int_equal(scope.parts, 1u << MODEL_SETTINGS); /* Or no poll would read them. */
    poll_scope_free(&scope);
}

static void test_full_snapshot_takes_only_metadata(void **state)
{
    (void)state;
    struct run r;
    begin(&r, 1u << MODEL_CLUSTER | 1u << MODEL_OFFSETS, 1);
    assert_int_equal(r.model->parts[MODEL_OFFSETS].state, MODEL_READ);
    r.poll->draft->max_bytes = 1;
    r.rounds_wanted = 2;
    poll_now(r.poll);
    run_loop(&r);
    assert_int_equal(r.model->parts[MODEL_CLUSTER].state, MODEL_READ);
    assert_non_null(strstr(r.model->parts[MODEL_OFFSETS].error, "memory limit"));
    end(&r);
}

/* Without any priority, the polls cover every partition, each within the budget. */
static void test_partitions_take_turns(void **state)
{
    (void)state;
    struct run r;
    fake->partitions = 3 * POLL_MIN_BUDGET - 1;
    begin_with(&r, (struct poll_scope){.parts = 1u << MODEL_CLUSTER | 1u << MODEL_OFFSETS}, 1);
    int turns = 0;
    for (int i = 0; i < fake->count; i++) {
        turns += fake->log[i].broker == FOLLOWER ? fake->log[i].partition_count : 0;
    }
    assert_int_equal(turns, POLL_MIN_BUDGET);
    assert_true(r.model->sweep_ms > 0);
    run_next_poll(&r);
    assert_true(r.poll->sampling.all.cursor >= (size_t)2 * POLL_MIN_BUDGET);
    end(&r);
}

static void test_rotation_wraps_and_skips(void **state)
{
    (void)state;
    static const uint32_t costs[] = {1, 0, 5, 1, 1};
    static const uint8_t expected[][5] = {{1, 0, 1, 0, 0}, {1, 0, 0, 1, 1}, {0, 0, 1, 0, 0}};
    struct rotation rotation = {0};
    for (int i = 0; i < 3; i++) {
        uint8_t marks[5] = {0};
        rotation_select(&rotation, costs, 5, 3, marks, 1);
        assert_memory_equal(marks, expected[i], sizeof marks);
    }
}

/* What the fake brokers report with DescribeStatistics. Their cursor is one byte, `sequence`. */
static struct {
    uint8_t sequence; /* Partition 0 and the group are reported to any other cursor. */
    int64_t end_offset;
    int64_t committed;
    int64_t topics_version;
    int64_t membership_version;
    int32_t changed_partition;
    int16_t error_code;
} reported;

static void report_group(struct describe_statistics_response *r, bool all, struct arena *arena)
{
    struct describe_statistics_response_offset offset = {.committed_offset = reported.committed};
    struct describe_statistics_response_group_topic topic = {
        .name = wire_str("orders"), .offsets = {arena_dup(arena, &offset, sizeof offset), 1}};
    struct describe_statistics_response_group group = {
        .group_id = wire_str("one"),
        .group_type = wire_str("classic"),
        .membership_version = reported.membership_version,
        .has_all_offsets = all,
        .topics = {arena_dup(arena, &topic, sizeof topic), 1}};
    r->groups.items = arena_dup(arena, &group, sizeof group);
    r->groups.count = 1;
}

static void report(int32_t broker, const struct describe_statistics_request *request,
                   struct describe_statistics_response *r, struct arena *arena)
{
    static struct describe_statistics_response_follower follower = {
        .broker_id = FOLLOWER, .log_end_offset = 60, .behind_since_ms = 1000};
    bool all = request->cursor.size <= 0;
    r->error_code = reported.error_code;
    r->cursor = (struct wire_bytes){&reported.sequence, 1};
    r->topics_version = reported.topics_version;
    r->uptime_ms = 9000;
    r->reset_sections = all ? request->sections : 0;
    if (broker != LEADER || (!all && request->cursor.data[0] == reported.sequence)) {
        return;
    }
    int32_t count = all ? fake->partitions + 1 : 1;
    struct describe_statistics_response_topic topic = {.name = wire_str("orders")};
    topic.partitions.items = arena_array(arena, (size_t)count, sizeof *topic.partitions.items);
    topic.partitions.count = count;
    for (int32_t i = 0; i < count; i++) {
        topic.partitions.items[i] = (struct describe_statistics_response_partition){
            .partition = all ? i : reported.changed_partition,
            .is_leader = true,
            .high_watermark = reported.end_offset,
            .last_stable_offset = reported.end_offset,
            .log_end_offset = reported.end_offset,
            .followers = {&follower, 1}};
    }
    r->topics.items = arena_dup(arena, &topic, sizeof topic);
    r->topics.count = 1;
    if ((request->sections & STATISTICS_GROUPS) != 0) {
        report_group(r, all, arena);
    }
}

static void begin_with_statistics(struct run *r, int partitions, unsigned parts)
{
    memset(&reported, 0, sizeof reported);
    reported.end_offset = 500;
    reported.committed = 50;
    fake->statistics = report;
    fake->partitions = partitions - 1;
    begin_with(r, (struct poll_scope){.parts = 1u << MODEL_CLUSTER | 1u << MODEL_OFFSETS | parts},
               1);
}

/* A large cluster needs one request per broker, until a broker says that the metadata changed. */
static void test_statistics_replace_other_requests(void **state)
{
    (void)state;
    struct run r;
    begin_with_statistics(&r, POLL_SMALL_PARTITIONS + 1, 0);
    run_next_poll(&r); /* The first Metadata response is older than the first versions. */
    int sent = fake->count;
    reported.sequence++;
    reported.end_offset = 900;
    run_next_poll(&r);
    assert_int_equal(fake->count - sent, 2);
    const struct model_partition *p = r.model->topics[0].partitions;
    assert_int_equal(lag_of(&p[0], FOLLOWER), 840);
    assert_int_equal(lag_of(&p[1], FOLLOWER), 440);
    assert_int_equal(p[1].sampled_ms, p[0].sampled_ms);
    assert_int_equal(model_replica_progress_of(&p[0].replicas[1])->lag_ms, 8000);
    assert_int_equal(count_of(WIRE_LIST_OFFSETS, LEADER, -2), 0);
    reported.topics_version++;
    for (int i = 0; i < 2; i++) { /* The snapshot that sees the change has the new leaders. */
        run_next_poll(&r);
        assert_int_equal(count_of(WIRE_METADATA, -1, 0), 3);
    }
    end(&r);
}

static void test_statistics_error_falls_back(void **state)
{
    (void)state;
    struct run r;
    begin_with_statistics(&r, 1, 0);
    assert_true(model_find_broker(r.model, LEADER)->reports_statistics);
    reported.error_code = KAFKA_CLUSTER_AUTHORIZATION_FAILED;
    run_next_poll(&r);
    assert_false(model_find_broker(r.model, LEADER)->reports_statistics);
    assert_int_equal(lag_of(r.model->topics[0].partitions, FOLLOWER), 30);
    end(&r);
}

/* The broker reports a new partition once, before the console's metadata has it. */
static void test_unknown_partition_is_requested_again(void **state)
{
    (void)state;
    struct run r;
    begin_with_statistics(&r, 1, 0);
    reported.sequence++;
    reported.changed_partition = 1;
    run_next_poll(&r);
    fake->partitions = 1;
    run_next_poll(&r);
    assert_int_equal(model_find_partition(r.model, "orders", 1)->high_watermark, 500);
    end(&r);
}

static void test_members_are_read_when_they_change(void **state)
{
    (void)state;
    struct run r;
    begin_with_statistics(&r, 1, 1u << MODEL_MEMBERS);
    reported.sequence++;
    reported.committed = 420;
    run_next_poll(&r);
    assert_int_equal(model_group_lag(model_find_group(r.model, "one")), 80);
    assert_int_equal(count_of(WIRE_DESCRIBE_GROUPS, LEADER, 0), 1);
    reported.sequence++;
    reported.membership_version++;
    run_next_poll(&r);
    assert_int_equal(count_of(WIRE_DESCRIBE_GROUPS, LEADER, 0), 2);
    end(&r);
}

/* Rates, lags, totals and the prediction of outages all use these functions for each partition. */
static int64_t work;
__typeof__(model_find_replica) __real_model_find_replica, __wrap_model_find_replica;
__typeof__(model_find_broker) __real_model_find_broker, __wrap_model_find_broker;
__typeof__(value_add) __real_value_add, __wrap_value_add;

struct model_replica *__wrap_model_find_replica(const struct model_partition *p, int32_t broker)
{
    work++;
    return __real_model_find_replica(p, broker);
}

struct model_broker *__wrap_model_find_broker(const struct model *m, int32_t id)
{
    work++;
    return __real_model_find_broker(m, id);
}

void __wrap_value_add(struct field_value *total, struct field_value part)
{
    work++;
    __real_value_add(total, part);
}

enum { IDLE_PARTITIONS = 2000 };

static void assert_encoding(const struct model *m, const struct bytes *expected)
{
    LOCAL_BYTES(encoded);
    recording_encode(m, &encoded);
    assert_int_equal(encoded.size, expected->size);
    assert_true(memcmp(encoded.data, expected->data, encoded.size) == 0);
}

/* Compares each poll's snapshot with a fully recomputed one. Returns the last poll's work. */
static int64_t run_checked_polls(struct run *r, int count)
{
    int64_t last_work = 0;
    while (count-- > 0) {
        const struct model *previous = model_ref(r->model);
        LOCAL_BYTES(encoded);
        recording_encode(previous, &encoded);
        work = 0;
        run_next_poll(r);
        last_work = work;
        assert_encoding(previous, &encoded); /* The poll wrote to no shared partition. */
        struct model *copy = model_copy(previous);
        copy->frozen = true;
        assert_encoding(copy, &encoded);
        model_unref(copy);
        model_unref(previous);
        struct model *full = model_copy(r->model);
        model_freeze(full);
        assert_false(full->topics[0].is_idle);
        struct model_counts counts[] = {model_count(full), model_count(r->model)};
        assert_memory_equal(&counts[0], &counts[1], sizeof counts[0]);
        assert_memory_equal(full->counted, r->model->counted, sizeof full->counted);
        for (int i = 0; i < full->broker_count; i++) {
            const struct model_broker *b = &r->model->brokers[i];
            assert_int_equal(b->replicas, full->brokers[i].replicas);
            assert_int_equal(b->out_of_sync, full->brokers[i].out_of_sync);
            assert_int_equal(b->stop.offline, full->brokers[i].stop.offline);
        }
        model_unref(full);
    }
    return last_work;
}

/* A poll neither visits nor copies idle partitions, and still notices every change. */
static void test_idle_topics_are_not_derived_again(void **state)
{
    (void)state;
    enum { WRITE, SHRINK, SILENCE, REFUSAL, SOLE_VOTER, CHANGES };
    for (int change = 0; change < CHANGES; change++) {
        struct run r;
        *fake = (struct admin_client){.statistics = report,
                                      .partitions = IDLE_PARTITIONS - 1,
                                      .isr_count = 2,
                                      .follower_is_preferred = change % 2 == 0};
        memset(&reported, 0, sizeof reported);
        reported.end_offset = 60;
        begin(&r, 1u << MODEL_CLUSTER | 1u << MODEL_OFFSETS, 1);
        assert_in_range(run_checked_polls(&r, 4), 1, 100);
        assert_in_range(r.model->arena.used_bytes, 1, IDLE_PARTITIONS * 8);
        const struct model_partition *idle = &r.model->topics[0].partitions[7];
        assert_int_equal(model_sampled_ms(r.model, idle, idle->sampled_ms), r.model->taken_ms);
        assert_int_equal(model_oldest_lag_age_ms(r.model), 0);
        assert_int_equal(r.model->rate_milli, 0);

        reported.sequence = change == WRITE;
        reported.end_offset += change == WRITE;
        reported.topics_version = change == SHRINK;
        fake->isr_count -= change == SHRINK;
        fake->follower_is_dead = change == SILENCE;
        reported.error_code = change == REFUSAL ? KAFKA_CLUSTER_AUTHORIZATION_FAILED : KAFKA_NONE;
        fake->quorum = true;
        r.poll->scope.parts |= change == SOLE_VOTER ? 1u << MODEL_QUORUM : 0;
        run_checked_polls(&r, 1);
        assert_int_equal(r.model->rate_milli > 0, change == WRITE || change == REFUSAL);
        run_checked_polls(&r, 2);
        assert_int_equal(r.model->brokers[0].stop.offline,
                         change == WRITE || change == REFUSAL ? 0 : IDLE_PARTITIONS);
        assert_true(change != SHRINK || r.model->event_count > 0);
        end(&r);
    }
}

/* The health reads the policies in every 15th poll. */
static void test_policies_keep_idle_topics_shared(void **state)
{
    (void)state;
    struct run r;
    *fake = (struct admin_client){
        .statistics = report, .partitions = IDLE_PARTITIONS - 1, .isr_count = 2, .quorum = true};
    memset(&reported, 0, sizeof reported);
    reported.end_offset = 60;
    begin(&r, 1u << MODEL_CLUSTER | 1u << MODEL_OFFSETS, 1);
    run_checked_polls(&r, 4);
    const struct model *base = model_ref(r.model->base);
    r.poll->scope.parts |= 1u << MODEL_POLICIES;
    run_checked_polls(&r, 2);
    assert_int_equal(r.model->parts[MODEL_POLICIES].state, MODEL_READ);
    assert_ptr_equal(r.model->base, base);
    model_unref(base);
    end(&r);
}

static void test_timeouts_grow_with_the_cluster(void **state)
{
    (void)state;
    struct run r;
    int64_t start_ms = simulated_ms;
    fake->partitions = 100000;
    fake->quorum_hangs = true;
    begin(&r, 1u << MODEL_CLUSTER | 1u << MODEL_QUORUM, 1);
    assert_in_range(simulated_ms - start_ms, 1030, 1100);
    assert_int_equal(fake->log[fake->count - 1].request.timeout_ms, 2000);
    end(&r);
}

static void test_standard_apis(void **state)
{
    (void)state;
    struct run r;
    fake->statistics = report;
    begin_with(&r, (struct poll_scope){.parts = POLL_MONITORED_PARTS, .standard_apis = true}, 1);
    assert_int_equal(count_of(WIRE_DESCRIBE_STATISTICS, LEADER, 0), 0);
    assert_int_equal(lag_of(r.model->topics[0].partitions, FOLLOWER), 30);
    end(&r);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_followers_are_sampled_after_leaders, setup, teardown),
        cmocka_unit_test_setup_teardown(test_full_snapshot_takes_only_metadata, setup, teardown),
        cmocka_unit_test_setup_teardown(test_dead_follower_does_not_block, setup, teardown),
        cmocka_unit_test_setup_teardown(test_pending_broker_is_skipped, setup, teardown),
        cmocka_unit_test_setup_teardown(test_connection_error_marks_broker, setup, teardown),
        cmocka_unit_test_setup_teardown(test_timeout_marks_disconnected_broker, setup, teardown),
        cmocka_unit_test_setup_teardown(test_slow_metadata_is_retried, setup, teardown),
        cmocka_unit_test_setup_teardown(test_superseded_failure_is_ignored, setup, teardown),
        cmocka_unit_test_setup_teardown(test_refresh_publishes_early, setup, teardown),
        SLOW_TEST(
            cmocka_unit_test_setup_teardown(test_large_cluster_metadata_interval, setup, teardown)),
        cmocka_unit_test_setup_teardown(test_late_response_is_applied, setup, teardown),
        cmocka_unit_test_setup_teardown(test_timeout_invalidates_quorum_state, setup, teardown),
        cmocka_unit_test_setup_teardown(test_request_rate_limit, setup, teardown),
        cmocka_unit_test_setup_teardown(test_groups_of_every_broker_with_their_lag, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_new_partition_triggers_round, setup, teardown),
        cmocka_unit_test_setup_teardown(test_unreachable_cluster, setup, teardown),
        cmocka_unit_test_setup_teardown(test_outage_marks_snapshot_stale, setup, teardown),
        cmocka_unit_test_setup_teardown(test_minimum_gap_between_rounds, setup, teardown),
        cmocka_unit_test_setup_teardown(test_hurried_rounds, setup, teardown),
        cmocka_unit_test_setup_teardown(test_bootstrap_from_controllers, setup, teardown),
        cmocka_unit_test(test_config_scope_is_deduplicated),
        cmocka_unit_test(test_rotation_wraps_and_skips),
        cmocka_unit_test_setup_teardown(test_partitions_take_turns, setup, teardown),
        cmocka_unit_test_setup_teardown(test_statistics_replace_other_requests, setup, teardown),
        cmocka_unit_test_setup_teardown(test_statistics_error_falls_back, setup, teardown),
        cmocka_unit_test_setup_teardown(test_unknown_partition_is_requested_again, setup, teardown),
        cmocka_unit_test_setup_teardown(test_members_are_read_when_they_change, setup, teardown),
        SLOW_TEST(cmocka_unit_test_setup_teardown(test_idle_topics_are_not_derived_again, setup,
                                                  teardown)),
        cmocka_unit_test_setup_teardown(test_policies_keep_idle_topics_shared, setup, teardown),
        SLOW_TEST(
            cmocka_unit_test_setup_teardown(test_timeouts_grow_with_the_cluster, setup, teardown)),
        cmocka_unit_test_setup_teardown(test_standard_apis, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
