/* Self-healing on simulated nodes: a dedicated controller, and brokers with ids from 1. Every
 * partition has 50 kB, which take five seconds to move. */
#include "broker/controller/controller_internal.h"
#include "broker/controller/healing/healing.h"
#include "broker/controller/healing/healing_internal.h"
#include "broker/history/node_history.h"
#include "broker/history/summary.h"
#include "broker/log/dir/dir_account.h"
#include "broker/log/log_internal.h"
#include "broker/log/repair/damage.h"
#include "broker/metadata/stored_tables.h"
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_configs.h"
#include "common/wire/messages/alter_deleted_topic.h"
#include "common/wire/messages/alter_partition_reassignments.h"
#include "common/wire/messages/alter_self_healing.h"
#include "common/wire/messages/create_acls.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/delete_topics.h"
#include "common/wire/messages/describe_self_healing.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "common/wire/messages/produce.h"
#include "common/wire/messages/register_broker_record.h"
#include "common/wire/messages/stored_values.h"
#include "common/wire/messages/unregister_broker.h"
#include "tests/broker/node_fixture.h"
#include "tests/support/test_main.h"

enum { DELAY_MS = 20000, CLUSTER = -1, NOT_LISTED = -1, PARTITIONS_MAX = 12, MOVES_PER_BROKER = 2 };

#define SETTINGS                                                                                   \
    "self.healing.rebuild.delay.ms=20000\nself.healing.max.bytes.per.second=10000\n"               \
    "self.healing.max.moves.per.broker=2\nreplica.fetch.max.bytes=5000\nlog.retention.ms=-1\n"

typedef const struct describe_self_healing_response_goal described_goal;

static struct nodes *nodes;
static struct arena arena;
static int started_count; /* the reassignments that have been seen */
static int32_t last_destinations[PARTITIONS_MAX];

static struct one_broker *node(int32_t id) /* 0 is the controller. */
{
    return &nodes->items[id];
}

static const struct image *image(void)
{
    return node(0)->broker->image;
}

static int32_t partition_count(void)
{
    const struct image_topic *topic = image_topic_by_name(image(), "t");
    return topic != NULL ? topic->partition_count : 0;
}

static const struct image_partition *partition(int32_t index)
{
    return image_topic_by_name(image(), "t")->partitions[index];
}

static int32_t destination(int32_t index)
{
    return partition(index)->adding.count > 0 ? partition(index)->adding.ids[0] : 0;
}

static int replicas_on(int32_t id)
{
    int count = 0;
    for (int32_t i = 0; i < partition_count(); i++) {
        count += ids_contain(partition(i)->replicas, id);
    }
    return count;
}

/* Runs the cluster, counts the moves, and checks their limit. */
static void run(int64_t for_ms)
{
    for (; for_ms > 0; for_ms -= 10) {
        sim_run_for(nodes->sim, 10);
        int incoming[TEST_NODES_MAX] = {0};
        for (int32_t i = 0; i < partition_count(); i++) {
            int32_t id = destination(i);
            started_count += id != 0 && id != last_destinations[i];
            last_destinations[i] = id;
            assert_true(id == 0 || node(id)->broker == NULL || ++incoming[id] <= MOVES_PER_BROKER);
            assert_int_equal(partition(i)->adding.count, id != 0);
            assert_int_equal(partition(i)->removing.count, id != 0);
        }
    }
}

#define AWAIT(condition)                                                                           \
    for (int waited_ms = 0; !(condition); waited_ms += 200) {                                      \
        assert_true(waited_ms < 300000);                                                           \
        run(200);                                                                                  \
    }

static void *call_at(int32_t id, int16_t key, int16_t version, const void *request)
{
    struct raw_conn *conn = raw_conn_new(node(id));
    void *response = raw_conn_call(conn, key, version, request, &arena);
    /* The response's strings point into the connection's frame. */
    struct wire_out out = {0};
    assert_int_equal(wire_encode(wire_api_of(key)->response, version, response, &out), ERR_NONE);
    struct wire_in in =
        wire_in_of(arena_dup(&arena, out.bytes.data, out.bytes.size), out.bytes.size);
    assert_int_equal(wire_decode(wire_api_of(key)->response, version, &in, response, &arena),
                     ERR_NONE);
    wire_out_free(&out);
    raw_conn_free(conn);
    return response;
}

static void *call(int16_t key, int16_t version, const void *request)
{
    int32_t id = 1;
    while (node(id)->broker == NULL || !node(id)->ready) {
        id++;
    }
    return call_at(id, key, version, request);
}

static int16_t send_alter(struct alter_self_healing_request request, int32_t id)
{
    request.broker_ids.items = &id;
    request.broker_ids.count = id != CLUSTER;
    const struct alter_self_healing_response *response = call(WIRE_ALTER_SELF_HEALING, 0, &request);
    assert_int_equal(response->error_code != 0, response->error_message.size > 0);
    return response->error_code;
}

static int16_t try_alter(int8_t operation, int8_t trigger, int32_t id)
{
    return send_alter(
        (struct alter_self_healing_request){.operation = operation, .trigger = trigger}, id);
}

static void alter(int8_t operation, int8_t trigger, int32_t id)
{
    assert_int_equal(try_alter(operation, trigger, id), KAFKA_NONE);
}

static void drain_at(int32_t id, int64_t rate)
{
    struct alter_self_healing_request request = {.trigger = HEALING_DRAIN,
                                                 .max_bytes_per_second = rate};
    assert_int_equal(send_alter(request, id), KAFKA_NONE);
}

static const struct describe_self_healing_response *describe(void)
{
    const struct describe_self_healing_response *response = call(
        WIRE_DESCRIBE_SELF_HEALING, 0, &(struct describe_self_healing_request){.max_moves = 20});
    assert_int_equal(response->error_code, KAFKA_NONE);
    return response;
}

static described_goal *goal(int8_t trigger, int32_t id)
{
    static described_goal absent = {.state = NOT_LISTED};
    const struct describe_self_healing_response *response = describe();
    for (int32_t i = 0; i < response->goals.count; i++) {
        if (response->goals.items[i].trigger == trigger &&
            response->goals.items[i].broker_id == id) {
            return &response->goals.items[i];
        }
    }
    return &absent;
}

static bool mentions(struct wire_str text, const char *part)
{
    return memmem(text.data, (size_t)text.size, part, strlen(part)) != NULL;
}

static bool is_blocked(int8_t trigger, int32_t id, const char *cause)
{
    described_goal *found = goal(trigger, id);
    return found->state == HEALING_GOAL_BLOCKED && found->blocked.count > 0 &&
           mentions(found->blocked.items[0].cause, cause) &&
           found->blocked.items[0].remedy.size > 0;
}

static int decisions(const char *part)
{
    const struct describe_self_healing_response *response = describe();
    int count = 0;
    for (int32_t i = 0; i < response->decisions.count; i++) {
        count += mentions(response->decisions.items[i].text, part);
    }
    return count;
}

static int16_t produce(int32_t index)
{
    struct produce_request *request = new_produce_request(&arena, 1, 5000);
    request->topic_data.items[0].partition_data.items[0].index = index;
    const struct produce_response *response =
        call_at(partition(index)->leader, WIRE_PRODUCE, 9, request);
    return response->responses.items[0].partition_responses.items[0].error_code;
}

static int32_t *parse_ids(const char *digits, int32_t *count)
{
    *count = (int32_t)strcspn(digits, " ");
    int32_t *ids = arena_array(&arena, (size_t)*count, sizeof *ids);
    for (int32_t i = 0; i < *count; i++) {
        ids[i] = digits[i] - '0';
    }
    return ids;
}

/* Acts as an operator. A NULL `target` cancels the reassignment. */
static void reassign(int32_t index, const char *target)
{
    struct alter_partition_reassignments_request_partition entry = {.partition_index = index,
                                                                    .replicas = {NULL, -1}};
    if (target != NULL) {
        entry.replicas.items = parse_ids(target, &entry.replicas.count);
    }
    struct alter_partition_reassignments_request_topic topic = {.name = wire_str("t"),
                                                                .partitions = {&entry, 1}};
    struct alter_partition_reassignments_request request = {
        .timeout_ms = 5000, .allow_replication_factor_change = true, .topics = {&topic, 1}};
    const struct alter_partition_reassignments_response *response =
        call(WIRE_ALTER_PARTITION_REASSIGNMENTS, 0, &request);
    assert_int_equal(response->responses.items[0].partitions.items[0].error_code, KAFKA_NONE);
}

static void add_broker(char rack, const char *settings)
{
    const char *all = arena_printf(&arena, SETTINGS "broker.rack=%c\n%s", rack, settings);
    assert_true(nodes_await(nodes_add(nodes, nodes->count, "broker", all)));
}

static void restart(int32_t id)
{
    if (node(id)->broker != NULL) {
        nodes_kill(node(id));
    }
    nodes_start(node(id));
    assert_true(nodes_await(node(id)));
    sim_run_for(nodes->sim, id == 0 ? 1000 : 0);
}

/* `racks` has a letter for each broker. `layout` lists the replicas of topic "t", as in "12 23". */
static void start(const char *racks, const char *layout, const char *settings)
{
    nodes = nodes_new(1, "0@10.0.0.1:9093");
    nodes_add(nodes, 0, "controller", arena_printf(&arena, SETTINGS "%s", settings));
    for (; *racks != '\0'; racks++) {
        add_broker(*racks, settings);
    }
    struct create_topics_request_assignment assignments[PARTITIONS_MAX] = {0};
    struct create_topics_request_topic topic = {.name = wire_str("t"),
                                                .num_partitions = -1,
                                                .replication_factor = -1,
                                                .assignments = {assignments, 0}};
    for (; *layout != '\0'; layout += *layout == ' ') {
        struct create_topics_request_assignment *next = &assignments[topic.assignments.count];
        next->partition_index = topic.assignments.count++;
        next->broker_ids.items = parse_ids(layout, &next->broker_ids.count);
        layout += next->broker_ids.count;
    }
    call(WIRE_CREATE_TOPICS, 7,
         &(struct create_topics_request){.topics = {&topic, 1}, .timeout_ms = 5000});
    run(1000);
    for (int32_t i = 0; i < 10 * topic.assignments.count; i++) {
        AWAIT(produce(i / 10) == KAFKA_NONE);
    }
    run(1000);
}

static int stop(void **state)
{
    (void)state;
    nodes_free(nodes);
    arena_free(&arena);
    started_count = 0;
    return 0;
}

static void kill_broker(int32_t id)
{
    nodes_kill(node(id));
    AWAIT(image_broker(image(), id)->fenced);
}

/* Fills a disk of 4 MB until `percent` are in use. */
static void fill_disk(int32_t id, int percent)
{
    enum { DISK_BYTES = 4000000 };
    sim_disk_put(node(id)->node, "/filler", "", 0);
    size_t size = (size_t)((int64_t)DISK_BYTES / 100 * percent - sim_disk_used(node(id)->node));
    sim_disk_put(node(id)->node, "/filler", arena_alloc(&arena, size), size);
    sim_disk_limit(node(id)->node, DISK_BYTES);
}

static struct replica *replica_on(int32_t id, int32_t index)
{
    return replicas_find(node(id)->broker->replicas, &image_topic_by_name(image(), "t")->id, index);
}

static void expect_no_move_for(int64_t for_ms)
{
    int before = started_count;
    run(for_ms);
    assert_int_equal(started_count, before);
}

static void await_empty(int32_t id)
{
    AWAIT(replicas_on(id) == 0 && stored_table_count(image(), STORED_MOVES) == 0);
}

/* Counts events in the controller's history. `topic` may be NULL. */
static int count_events(enum history_kind kind, const char *topic)
{
    int count = 0;
    LIST_FOREACH_ENTRY(entry, &node(0)->broker->history->store->entries, struct event_entry,
                       in_store) {
        count += entry->event.kind == (int16_t)kind &&
                 (topic == NULL || event_summary_covers(&entry->event, wire_str(topic)));
    }
    return count;
}

static void test_rebuilds_in_the_same_rack_after_the_delay(void **state)
{
    (void)state;
    start("abcabc", "123 231 312 453 534 345 126", "");
    kill_broker(3);
    expect_no_move_for(DELAY_MS - 2000);
    assert_in_range(goal(HEALING_REBUILD, 3)->starts_in_ms, 1, 2000);
    AWAIT(goal(HEALING_REBUILD, 3)->moves_done >= 2);
    described_goal *running = goal(HEALING_REBUILD, 3);
    assert_int_equal(running->moves_done + running->moves_running + running->moves_waiting, 6);
    assert_in_range(running->bytes_per_second, 4000, 16000);
    assert_in_range(running->time_left_ms, 10000, 60000);
    assert_true(describe()->moves.items[0].running);
    await_empty(3);
    AWAIT(describe()->goals.count == 0 && stored_table_count(image(), STORED_INTENTS) == 0);
    assert_int_equal(replicas_on(6), 7);
    assert_int_equal(started_count, 6);
    assert_int_equal(decisions("finished the rebuild of broker 3 after 6 moves of"), 1);
    assert_int_equal(count_events(HISTORY_HEALING, "t"), 6);
    assert_int_equal(count_events(HISTORY_REPLICAS_REPLACED, NULL), 1);
    struct healing_metrics metrics;
    assert_true(healing_read_metrics(node(0)->broker->controller, &metrics));
    assert_in_range(metrics.triggers[HEALING_REBUILD].bytes_moved_total, 300000, 310000);
    /* A broker without replicas does not count as a second failure. */
    kill_broker(2);
    await_empty(2);
}

static void test_rebuilds_the_fewest_copies_first(void **state)
{
    (void)state;
    start("aaaaa", "124 124 124 123",
          "self.healing.max.failed.brokers=2\nself.healing.max.moves.per.broker=1");
    alter(HEALING_PAUSE, 0, CLUSTER);
    kill_broker(2);
    kill_broker(3);
    expect_no_move_for(DELAY_MS + 6000);
    assert_true(is_blocked(HEALING_REBUILD, 2, "paused"));
    alter(HEALING_RESUME, 0, CLUSTER);
    AWAIT(started_count > 0);
    assert_int_not_equal(destination(3), 0);
    await_empty(2);
    await_empty(3);
    assert_int_equal(started_count, 5);
}

static void test_absence_survives_a_failover_but_excludes_an_outage(void **state)
{
    (void)state;
    start("aaa", "12", "");
    kill_broker(2);
    run(DELAY_MS / 2);
    nodes_kill(node(0));
    sim_run_for(nodes->sim, 30000);
    sim_node_wall_offset(node(0)->node, 86400000);
    restart(0);
    expect_no_move_for(2000);
    sim_node_stall(node(0)->node, 8000000);
    expect_no_move_for(8500);
    assert_in_range(goal(HEALING_REBUILD, 2)->starts_in_ms, 3000, DELAY_MS / 2);
    await_empty(2);
}

static void test_cancels_when_the_broker_returns(void **state)
{
    (void)state;
    start("aaa", "12 12 12 12", "self.healing.max.bytes.per.second=1000");
    kill_broker(2);
    AWAIT(started_count > 0);
    restart(2);
    AWAIT(goal(HEALING_REBUILD, 2)->state == NOT_LISTED);
    assert_int_equal(replicas_on(2), 4);
    assert_int_equal(replicas_on(3), 0);
    kill_broker(2);
    expect_no_move_for(DELAY_MS - 1000);
    AWAIT(replicas_on(3) > 0);
}

static void skip_step(struct env_timer *timer UNUSED)
{
}

/* Seed 68006360: the broker failed again 25 ms after its return, before the next step. */
static void test_a_return_between_two_steps_restarts_the_delay(void **state UNUSED)
{
    for (int fails_over = 0; fails_over < 2; fails_over++) {
        start("aaa", "12", "");
        kill_broker(2);
        run(DELAY_MS - 6000);
        struct healing *healing = node(0)->broker->controller->healing;
        void (*run_step)(struct env_timer *) = healing->timer.fire;
        healing->timer.fire = skip_step;
        restart(2);
        kill_broker(2);
        healing->timer.fire = run_step;
        healing_on_commit(healing->controller);
        if (fails_over) {
            restart(0);
        }
        expect_no_move_for(DELAY_MS - 2000);
        await_empty(2);
        if (!fails_over) {
            stop(NULL);
        }
    }
}

static void test_a_replaced_disk_needs_no_move(void **state)
{
    (void)state;
    start("aaa", "12 12", "");
    kill_broker(2);
    run(DELAY_MS / 2);
    sim_disk_remove(node(2)->node, "/data");
    sim_disk_mkdir(node(2)->node, "/data");
    restart(2);
    expect_no_move_for(DELAY_MS + 6000);
    assert_int_equal(goal(HEALING_REBUILD, 2)->state, NOT_LISTED);
}

static void test_rebuilds_only_the_failed_directory(void **state)
{
    (void)state;
    start("aaa", "12 12 12 12", "log.dirs=/data/a,/data/b");
    sim_disk_fail(node(2)->node, SIM_ANY_OP, "/data/b", 1, ERR_IO, true);
    for (int32_t i = 0; i < 4; i++) {
        assert_int_equal(produce(i), KAFKA_NONE);
    }
    expect_no_move_for(DELAY_MS - 1000);
    assert_true(mentions(goal(HEALING_REBUILD, 2)->reason, "log directory"));
    AWAIT(goal(HEALING_REBUILD, 2)->state == NOT_LISTED);
    assert_int_equal(replicas_on(2), 2);
    assert_int_equal(replicas_on(3), 2);
}

/* Fails a directory of broker 2, and returns the partition that has lost its replica there. */
static int32_t fail_directory(const char *path)
{
    sim_disk_fail(node(2)->node, SIM_ANY_OP, path, 1, ERR_IO, true);
    for (int32_t i = 0; i < partition_count(); i++) {
        assert_int_equal(produce(i), KAFKA_NONE);
    }
    run(1000);
    int32_t lost = FIND_INDEX(i, partition_count(), partition(i)->isr.count == 1);
    assert_true(lost >= 0);
    return lost;
}

/* Seed 102002905 of --tiering: the second disk failed 0.5 s after the first had been dealt with. */
static void test_a_second_disk_between_two_plans_gets_the_delay(void **state UNUSED)
{
    start("aaa", "12 12 12", "log.dirs=/data/a,/data/b,/data/c");
    int32_t first = fail_directory("/data/b");
    run(DELAY_MS - 8000);
    struct healing *healing = node(0)->broker->controller->healing;
    void (*run_step)(struct env_timer *) = healing->timer.fire;
    healing->timer.fire = skip_step;
    reassign(first, "13");
    AWAIT(replicas_on(2) == 2);
    int32_t second = fail_directory("/data/c");
    healing->timer.fire = run_step;
    healing_on_commit(healing->controller);
    run(DELAY_MS - 2000);
    assert_false(ids_contain(partition(second)->replicas, 3));
    run(8000);
    assert_true(ids_contain(partition(second)->replicas, 3));
}

static void test_rebuilds_an_unregistered_broker(void **state)
{
    (void)state;
    start("aaa", "12", "");
    alter(HEALING_BEGIN_MAINTENANCE, 0, 2);
    kill_broker(2);
    call(WIRE_UNREGISTER_BROKER, 0, &(struct unregister_broker_request){.broker_id = 2});
    await_empty(2);
    assert_int_equal(describe()->maintenance.count, 0);
}

static void test_says_once_that_no_broker_is_spare(void **state)
{
    (void)state;
    start("aaa", "123 231", "");
    run(15000); /* The start appends records. */
    kill_broker(3);
    AWAIT(is_blocked(HEALING_REBUILD, 3, "no other broker"));
    int64_t offset = image_offset(image());
    run(40000);
    assert_int_equal(image_offset(image()), offset);
    assert_int_equal(describe()->decisions.count, 1);
    add_broker('a', "");
    await_empty(3);
}

static void test_halts_when_several_brokers_vanish(void **state)
{
    (void)state;
    start("aaaa", "12 13 23", "");
    kill_broker(2);
    kill_broker(3);
    alter(HEALING_START, HEALING_FILL, 4);
    expect_no_move_for(DELAY_MS + 6000);
    assert_true(is_blocked(HEALING_REBUILD, 2, "2 brokers are down"));
    alter(HEALING_CANCEL, HEALING_FILL, 4);
    alter(HEALING_START, HEALING_REBUILD, 2);
    AWAIT(is_blocked(HEALING_REBUILD, 2, "offline"));
    assert_int_equal(started_count, 1);
    restart(2);
    assert_in_range(goal(HEALING_REBUILD, 3)->starts_in_ms, DELAY_MS / 2, DELAY_MS);
}

static void test_leaves_a_broker_in_maintenance_alone(void **state)
{
    (void)state;
    start("aaa", "12", "");
    alter(HEALING_BEGIN_MAINTENANCE, 0, 2);
    kill_broker(2);
    expect_no_move_for(DELAY_MS + 6000);
    assert_true(is_blocked(HEALING_REBUILD, 2, "maintenance"));
    alter(HEALING_BEGIN_MAINTENANCE, 0, 3);
    alter(HEALING_END_MAINTENANCE, 0, 2);
    expect_no_move_for(6000);
    alter(HEALING_END_MAINTENANCE, 0, 3);
    await_empty(2);
}

static void test_a_proposal_waits_to_be_accepted(void **state)
{
    (void)state;
    start("aaa", "12 12", "self.healing.rebuild.mode=propose\nself.healing.fill.mode=off");
    kill_broker(2);
    expect_no_move_for(DELAY_MS + 6000);
    assert_int_equal(describe()->goals.count, 1);
    assert_int_equal(goal(HEALING_REBUILD, 2)->state, HEALING_GOAL_PROPOSED);
    assert_int_equal(describe()->moves.count, 2);
    alter(HEALING_START, HEALING_REBUILD, 2);
    AWAIT(started_count > 0);
    restart(2);
    AWAIT(goal(HEALING_REBUILD, 2)->state == HEALING_GOAL_DONE);
    kill_broker(2);
    AWAIT(goal(HEALING_REBUILD, 2)->state == HEALING_GOAL_PROPOSED);
}

static void test_a_drain_survives_failovers_and_a_full_restart(void **state)
{
    (void)state;
    start("aaaa", "12 21 23 32 24 42 21 21", "");
    alter(HEALING_START, HEALING_DRAIN, 2);
    assert_true(goal(HEALING_DRAIN, 2)->requested);
    for (int moves = 0; moves < 6; moves += 2) {
        AWAIT(started_count >= moves);
        restart(0);
    }
    for (int32_t id = 0; id <= 4; id++) {
        nodes_kill(node(id));
        nodes_start(node(id));
    }
    assert_true(nodes_await(node(1)));
    AWAIT(goal(HEALING_DRAIN, 2)->state == HEALING_GOAL_DONE);
    assert_int_equal(replicas_on(2), 0);
    assert_int_equal(goal(HEALING_DRAIN, 2)->moves_done, 8);
    assert_int_equal(goal(HEALING_FILL, 2)->state, NOT_LISTED);
    kill_broker(2);
    call(WIRE_UNREGISTER_BROKER, 0, &(struct unregister_broker_request){.broker_id = 2});
    AWAIT(!stored_table_has_drain(image(), 2));
}

static void test_refuses_impossible_requests(void **state)
{
    (void)state;
    start("aaaa", "123", "");
    int64_t offset = image_offset(image());
    assert_int_equal(try_alter(HEALING_START, HEALING_DRAIN, 7), KAFKA_BROKER_ID_NOT_REGISTERED);
    assert_int_equal(try_alter(HEALING_START, HEALING_DRAIN, CLUSTER), KAFKA_INVALID_REQUEST);
    assert_int_equal(try_alter(HEALING_START, HEALING_REBUILD, 1), KAFKA_INVALID_REQUEST);
    assert_int_equal(try_alter(HEALING_START, HEALING_RACK, 1), KAFKA_INVALID_REQUEST);
    assert_int_equal(try_alter(HEALING_START, HEALING_TRIGGER_COUNT, CLUSTER),
                     KAFKA_INVALID_REQUEST);
    assert_int_equal(try_alter(-1, 0, CLUSTER), KAFKA_INVALID_REQUEST);
    struct alter_self_healing_request request = {.trigger = HEALING_DRAIN, .validate_only = true};
    assert_int_equal(send_alter(request, 1), KAFKA_NONE);
    request.max_bytes_per_second = -1;
    assert_int_equal(send_alter(request, 1), KAFKA_INVALID_REQUEST);
    assert_int_equal(image_offset(image()), offset);
    alter(HEALING_START, HEALING_DRAIN, 3);
    assert_int_equal(try_alter(HEALING_START, HEALING_DRAIN, 4), KAFKA_INVALID_REPLICATION_FACTOR);
    assert_int_equal(try_alter(HEALING_START, HEALING_FILL, 3), KAFKA_INVALID_REQUEST);
    assert_false(stored_table_has_drain(image(), 4));
}

static void test_cancelling_a_goal_cancels_its_moves(void **state)
{
    (void)state;
    start("aaa", "12 12 12", "");
    alter(HEALING_START, HEALING_DRAIN, 2);
    AWAIT(started_count > 0);
    alter(HEALING_CANCEL, HEALING_DRAIN, 2);
    await_empty(3);
    assert_int_equal(image_broker(image(), 2)->cordoned_log_dir_count, 0);
    kill_broker(2);
    AWAIT(replicas_on(3) > 0);
    alter(HEALING_CANCEL, HEALING_REBUILD, 2);
    await_empty(3);
    expect_no_move_for(10000);
    assert_int_equal(goal(HEALING_REBUILD, 2)->state, HEALING_GOAL_PROPOSED);
}

static void test_does_not_repeat_a_cancelled_move(void **state)
{
    (void)state;
    start("aaaa", "12", "");
    alter(HEALING_START, HEALING_DRAIN, 2);
    AWAIT(started_count > 0);
    reassign(0, NULL);
    restart(0);
    expect_no_move_for(15000);
    assert_true(is_blocked(HEALING_DRAIN, 2, "cancelled"));
    alter(HEALING_START, HEALING_DRAIN, 2);
    await_empty(2);
}

static void test_remembers_the_cancelled_move_of_each_goal(void **state UNUSED)
{
    start("aaaa", "12", "");
    kill_broker(2);
    AWAIT(started_count == 1);
    reassign(0, NULL);
    AWAIT(is_blocked(HEALING_REBUILD, 2, "cancelled"));
    for (int count = 2; count <= 3; count++) {
        alter(HEALING_START, HEALING_DRAIN, 1);
        AWAIT(started_count == count);
        assert_true(ids_contain(image_topic_by_name(image(), "t")->partitions[0]->removing, 1));
        reassign(0, NULL);
        expect_no_move_for(15000);
    }
    alter(HEALING_CANCEL, HEALING_DRAIN, 1);
    restart(0);
    expect_no_move_for(DELAY_MS + 15000);
    alter(HEALING_START, HEALING_REBUILD, 2);
    await_empty(2);
    assert_int_equal(stored_table_count(image(), STORED_CANCELLED_MOVES), 0);
}

static void test_leaves_an_operators_reassignments_alone(void **state)
{
    (void)state;
    start("aaaa", "12 12 12", "");
    kill_broker(4);
    alter(HEALING_START, HEALING_DRAIN, 2);
    AWAIT(started_count == 2);
    /* Two moves are redirected, and the third is still in the plan. */
    for (int32_t i = 2; i >= 0; i--) {
        reassign(i, "14");
    }
    run(DELAY_MS + 6000);
    assert_int_equal(replicas_on(4), 3);
    assert_int_equal(stored_table_count(image(), STORED_MOVES), 0);
    assert_true(is_blocked(HEALING_DRAIN, 2, "reassignment"));
}

static const struct alter_self_healing_response_preview *ask_for_preview(int8_t trigger, int32_t id,
                                                                         int64_t preview_id)
{
    struct alter_self_healing_request request = {.trigger = trigger,
                                                 .broker_ids = {&id, id != CLUSTER},
                                                 .validate_only = true,
                                                 .preview_id = preview_id};
    const struct alter_self_healing_response *response = call(WIRE_ALTER_SELF_HEALING, 0, &request);
    assert_int_equal(response->error_code, KAFKA_NONE);
    return &response->preview;
}

static const struct alter_self_healing_response_preview *preview(int8_t trigger, int32_t id)
{
    const struct alter_self_healing_response_preview *plan;
    AWAIT((plan = ask_for_preview(trigger, id, 1))->state == HEALING_PREVIEW_READY);
    return plan;
}

static void expect_previewed_moves(int8_t trigger, int32_t id)
{
    int event_count = count_events(HISTORY_HEALING, NULL);
    const struct alter_self_healing_response_preview *plan = preview(trigger, id);
    expect_no_move_for(3000);
    assert_int_equal(count_events(HISTORY_HEALING, NULL), event_count);
    assert_true(plan->move_count > 0 && plan->entries.count == plan->move_count);
    alter(HEALING_START, trigger, id);
    AWAIT(goal(trigger, id)->state == HEALING_GOAL_DONE ||
          goal(trigger, id)->moves_done == plan->move_count);
    assert_int_equal(goal(trigger, id)->bytes_done, plan->move_bytes);
    FOR_EACH_ITEM(entry, plan->entries) {
        assert_true(ids_equal(
            partition(entry->partition)->replicas,
            (struct image_ids){entry->target_replicas.items, entry->target_replicas.count}));
    }
}

static void test_a_drain_cancels_a_reassignment_to_its_broker(void **state UNUSED)
{
    start("aaaa", "12", "self.healing.fill.mode=off\n");
    kill_broker(4);
    reassign(0, "14");
    assert_true(preview(HEALING_DRAIN, 4)->entries.items[0].cancels);
    assert_int_equal(preview(HEALING_REBUILD, 4)->blocked_count, 1);
    expect_previewed_moves(HEALING_DRAIN, 4);
    assert_int_equal(replicas_on(2), 1);
}

static void test_previews_a_disk_relief(void **state UNUSED)
{
    start("aaa", "12 12", "self.healing.fill.mode=off\n");
    fill_disk(2, 81);
    AWAIT(goal(HEALING_DISK, CLUSTER)->state == HEALING_GOAL_PROPOSED);
    run(2000);
    expect_previewed_moves(HEALING_DISK, CLUSTER);
}

static void test_preview_includes_a_cancelled_move(void **state UNUSED)
{
    start("aaa", "12", "self.healing.fill.mode=off\n");
    alter(HEALING_START, HEALING_DRAIN, 2);
    AWAIT(started_count == 1);
    reassign(0, NULL);
    AWAIT(is_blocked(HEALING_DRAIN, 2, "cancelled"));
    run(2000);
    expect_previewed_moves(HEALING_DRAIN, 2);
}

static void test_preview_stores_nothing_and_may_be_abandoned(void **state UNUSED)
{
    start("aaa", "12 23", "");
    assert_int_equal(
        send_alter((struct alter_self_healing_request){.trigger = HEALING_DRAIN, .preview_id = 1},
                   2),
        KAFKA_INVALID_REQUEST);
    ask_for_preview(HEALING_DRAIN, 1, 2);
    assert_int_equal(preview(HEALING_DRAIN, 2)->move_count, 2);
    ask_for_preview(HEALING_DRAIN, 1, 1);
    restart(0);
    assert_int_equal(preview(HEALING_DRAIN, 1)->move_count, 1);
    assert_int_equal(stored_table_count(image(), STORED_DRAINS), 0);
    assert_int_equal(started_count, 0);
}

static void test_replaces_a_destination_that_dies_or_is_drained(void **state)
{
    (void)state;
    start("aaaaa", "12", "");
    kill_broker(2);
    AWAIT(started_count == 1);
    kill_broker(destination(0));
    AWAIT(started_count == 2);
    alter(HEALING_START, HEALING_DRAIN, destination(0));
    await_empty(2);
    assert_int_equal(decisions("the destination is down"), 1);
    assert_int_equal(decisions("the destination is being drained"), 1);
}

static void test_a_destination_in_maintenance_is_given_up_despite_failovers(void **state UNUSED)
{
    start("aaaaa", "12", "self.healing.max.bytes.per.second=1000");
    alter(HEALING_START, HEALING_DRAIN, 2);
    AWAIT(started_count == 1);
    alter(HEALING_BEGIN_MAINTENANCE, 0, destination(0));
    kill_broker(destination(0));
    for (int i = 0; i < 5 && started_count == 1; i++) {
        run(DELAY_MS / 2);
        restart(0);
    }
    assert_int_equal(started_count, 2);
}

static void test_never_fills_a_disk(void **state)
{
    (void)state;
    start("aaa", "12", "self.healing.max.bytes.per.second=2000");
    kill_broker(2);
    AWAIT(started_count == 1);
    fill_disk(3, 97);
    await_empty(3);
    expect_no_move_for(20000);
    assert_true(is_blocked(HEALING_REBUILD, 2, "space"));
    fill_disk(3, 50);
    await_empty(2);
}

/* Seed 109601737 of the simulator repeated the move once the topic was undeleted. */
static void test_keeps_the_cancellations_of_a_held_topic(void **state UNUSED)
{
    start("aaa", "12 12 12 12", "");
    alter(HEALING_START, HEALING_FILL, 3);
    AWAIT(started_count > 0);
    reassign(describe()->moves.items[0].partition, NULL);
    AWAIT(stored_table_count(image(), STORED_CANCELLED_MOVES) == 1);
    struct alter_deleted_topic_request purge = {.topic_id = image_topic_by_name(image(), "t")->id,
                                                .purge = true};
    struct wire_str name = wire_str("t");
    call(WIRE_DELETE_TOPICS, 5,
         &(struct delete_topics_request){.topic_names = {&name, 1}, .timeout_ms = 5000});
    run(10000);
    assert_int_equal(stored_table_count(image(), STORED_CANCELLED_MOVES), 1);
    call(WIRE_ALTER_DELETED_TOPIC, 1, &purge);
    AWAIT(stored_table_count(image(), STORED_CANCELLED_MOVES) == 0);
}

static void test_forgets_the_moves_of_a_deleted_topic(void **state)
{
    (void)state;
    start("aaa", "12 12 12 12", "");
    alter(HEALING_START, HEALING_DRAIN, 2);
    AWAIT(destination(0) != 0);
    reassign(0, NULL);
    AWAIT(stored_table_count(image(), STORED_CANCELLED_MOVES) == 1);
    struct wire_str name = wire_str("t");
    call(WIRE_DELETE_TOPICS, 5,
         &(struct delete_topics_request){.topic_names = {&name, 1}, .timeout_ms = 5000});
    AWAIT(goal(HEALING_DRAIN, 2)->state == HEALING_GOAL_DONE);
    assert_int_equal(stored_table_count(image(), STORED_MOVES), 0);
    assert_int_equal(stored_table_count(image(), STORED_CANCELLED_MOVES), 0);
}

static void test_does_not_cancel_while_the_partition_is_offline(void **state)
{
    (void)state;
    start("aa", "2", "");
    alter(HEALING_START, HEALING_DRAIN, 2);
    AWAIT(started_count > 0);
    kill_broker(2);
    alter(HEALING_CANCEL, HEALING_DRAIN, 2);
    run(5000);
    assert_int_equal(destination(0), 1); /* It may have the only records that are left. */
    restart(2);
    await_empty(1);
}

/* The only replica loses its log while the destination, which has a part of it, is down. */
static void test_does_not_cancel_while_the_leader_is_recovering(void **state UNUSED)
{
    start("aa", "2", "self.healing.fill.mode=off");
    alter(HEALING_START, HEALING_DRAIN, 2);
    AWAIT(started_count > 0);
    run(3000);
    struct uuid topic_id = image_topic_by_name(image(), "t")->id;
    const struct log *copy = replica_log(replicas_find(node(1)->broker->replicas, &topic_id, 0));
    AWAIT(log_end(copy) == log_assigned_end(copy)); /* A running write could outlive the kill. */
    int64_t copied_end = log_end(copy);
    assert_true(copied_end > 0);
    kill_broker(1);
    kill_broker(2);
    sim_disk_remove(node(2)->node, "/data/t-0");
    restart(2);
    AWAIT(partition(0)->leader == 2 && partition(0)->recovery == IMAGE_RECOVERING);
    run(3 * DELAY_MS);
    assert_int_equal(destination(0), 1);
    restart(1);
    await_empty(2);
    assert_int_equal(log_end(replica_log(replicas_find(node(1)->broker->replicas, &topic_id, 0))),
                     copied_end);
}

static void test_keeps_the_replica_with_the_only_intact_copy(void **state)
{
    (void)state;
    start("aaa", "12", "self.healing.max.bytes.per.second=1000000");
    kill_broker(2);
    assert_true(sim_disk_flip(node(1)->node, "/data/t-0/00000000000000000000.log", 22000, 0x40));
    AWAIT(is_blocked(HEALING_REBUILD, 2, "receives no data"));
    assert_int_equal(replicas_on(2), 1);
    restart(2);
    AWAIT(log_damage_count(replica_log(replica_on(1, 0))) == 0 && destination(0) == 0);
}

static void test_reports_a_rate_below_the_write_rate(void **state)
{
    (void)state;
    start("aaa", "12", "");
    drain_at(2, 1000);
    AWAIT(produce(0) == KAFKA_NONE && is_blocked(HEALING_DRAIN, 2, "written faster"));
    drain_at(2, 1000000);
    await_empty(2);
    assert_int_equal(started_count, 1);
}

static void test_repairs_racks_when_a_rack_returns(void **state)
{
    (void)state;
    start("aab", "13 23", "self.healing.rack.mode=auto");
    kill_broker(3);
    await_empty(3);
    restart(3);
    expect_no_move_for(DELAY_MS - 2000);
    AWAIT(replicas_on(3) == 2 && describe()->goals.count == 0);
    assert_int_equal(started_count, 4);
}

static void test_relieves_a_full_disk_only_as_far_as_needed(void **state)
{
    (void)state;
    start("aa", "1 1 1 1 1 1 1 1 1 1 1 1",
          "self.healing.disk.mode=auto\nself.healing.fill.mode=off");
    fill_disk(1, 81);
    AWAIT(started_count > 0);
    AWAIT(stored_table_count(image(), STORED_MOVES) == 0);
    run(65000); /* file.delete.delay.ms */
    /* The simulated disk does not free a removed directory by itself. */
    fill_disk(1, 81 - replicas_on(2) * 5 / 4);
    AWAIT(describe()->goals.count == 0);
    assert_in_range(replicas_on(2), 4, 6); /* A replica is 1.25 % of the disk. */
}

static void test_fills_new_brokers(void **state)
{
    (void)state;
    start("aa", "12 21 12 21 12 21 12 21", "self.healing.fill.mode=auto");
    add_broker('a', "");
    add_broker('a', "");
    AWAIT(started_count > 0);
    AWAIT(describe()->goals.count == 0);
    assert_int_equal(replicas_on(3), 4);
    assert_int_equal(replicas_on(4), 4);
    assert_int_equal(started_count, 8);
}

static void test_rebuilds_after_an_unclean_election(void **state)
{
    (void)state;
    start("aaa", "12", "unclean.leader.election.enable=true");
    kill_broker(1);
    kill_broker(2);
    restart(1);
    AWAIT(partition(0)->leader == 1);
    assert_int_equal(partition(0)->clean_since_epoch, partition(0)->leader_epoch);
    await_empty(2);
}

static void test_an_offline_move_does_not_block_others(void **state)
{
    (void)state;
    start("aaa", "2 1", "self.healing.max.moves.per.broker=1");
    alter(HEALING_BEGIN_MAINTENANCE, 0, 1);
    alter(HEALING_START, HEALING_DRAIN, 2);
    AWAIT(destination(0) == 3);
    kill_broker(2);
    alter(HEALING_START, HEALING_DRAIN, 1);
    AWAIT(replicas_on(1) == 0);
    alter(HEALING_START, HEALING_REBALANCE, CLUSTER);
    AWAIT(goal(HEALING_REBALANCE, CLUSTER)->state == HEALING_GOAL_DONE);
    assert_int_equal(destination(0), 3);
}

static void test_reports_a_blocked_partition_for_each_broker(void **state)
{
    (void)state;
    start("aaa", "123", "self.healing.max.failed.brokers=2");
    kill_broker(2);
    kill_broker(3);
    AWAIT(is_blocked(HEALING_REBUILD, 2, "no other broker") &&
          is_blocked(HEALING_REBUILD, 3, "no other broker"));
}

static void test_a_request_overrides_another_goals_cancellation(void **state)
{
    (void)state;
    start("aaaa", "12", "");
    alter(HEALING_START, HEALING_DRAIN, 2);
    AWAIT(started_count > 0);
    reassign(0, NULL);
    AWAIT(is_blocked(HEALING_DRAIN, 2, "cancelled"));
    alter(HEALING_START, HEALING_DRAIN, 1);
    await_empty(1);
}

/* Cancels a running move, so that the next one of the current plan can start. */
static void cancel_first_move(void)
{
    reassign(describe()->moves.items[0].partition, NULL);
}

static void test_counts_the_failure_of_a_broker_that_was_empty(void **state)
{
    (void)state;
    start("abcba", "12 12 12 12 13 14", "");
    kill_broker(3);
    drain_at(2, 1000);
    AWAIT(started_count == 2);
    reassign(5, "15");
    kill_broker(5);
    cancel_first_move();
    expect_no_move_for(5000);
    assert_int_equal(describe()->state, HEALING_HALTED);
}

static void test_checks_the_threshold_again_before_a_move(void **state)
{
    (void)state;
    start("aaa", "12 12 12 12", "self.healing.disk.mode=off");
    drain_at(2, 100);
    run(95700); /* The plans are now far apart. */
    fill_disk(3, 85);
    run(10000);
    cancel_first_move();
    expect_no_move_for(5000);
}

static void test_a_cancelled_rack_repair_hides_no_new_violation(void **state)
{
    (void)state;
    start("aab", "12 13", "");
    alter(HEALING_START, HEALING_RACK, CLUSTER);
    AWAIT(started_count > 0);
    cancel_first_move();
    AWAIT(is_blocked(HEALING_RACK, CLUSTER, "cancelled"));
    alter(HEALING_CANCEL, HEALING_RACK, CLUSTER);
    reassign(1, "12");
    AWAIT(goal(HEALING_RACK, CLUSTER)->state == HEALING_GOAL_PROPOSED);
}

/* Broker 1 reports that it waits for the log of broker 3. The silent broker 4 delays the end of
 * that round of reports until the wait is over and t-0 has moved into one rack. The search that
 * uses the round skips t-0, and no later metadata record causes another search. */
static void test_a_waiting_leader_hides_no_rack_violation(void **state UNUSED)
{
    start("aabb", "13", "self.healing.fill.mode=off");
    kill_broker(3);
    kill_broker(1);
    sim_disk_remove(node(1)->node, "/data/t-0");
    restart(1);
    AWAIT(is_blocked(HEALING_REBUILD, 3, "may have lost records"));
    const struct healing *healing = node(0)->broker->controller->healing;
    AWAIT(healing->plan.awaits_sizes);
    sim_partition(node(0)->node, node(4)->node, true);
    run(3000);
    restart(3);
    reassign(0, "12");
    AWAIT(replicas_on(3) == 0);
    sim_partition(node(0)->node, node(4)->node, false);
    AWAIT(healing->plan.may_hide_rack_violation);
    AWAIT(goal(HEALING_RACK, CLUSTER)->state == HEALING_GOAL_PROPOSED);
}

static void test_rebalances_on_request(void **state)
{
    (void)state;
    start("aaa", "1 1 1 1 2 3", "clock.trust.delay.ms=0");
    expect_no_move_for(5000);
    alter(HEALING_START, HEALING_REBALANCE, CLUSTER);
    AWAIT(goal(HEALING_REBALANCE, CLUSTER)->state == HEALING_GOAL_DONE);
    assert_int_equal(replicas_on(1), 2);
    for (int32_t id = 0; id <= 3; id++) {
        sim_node_wall_offset(node(id)->node, 3600000);
    }
    AWAIT(describe()->goals.count == 0);
}

/* Fuzzes the handlers and the loop together, with requests that are mostly well-formed. */
static void test_random_requests_and_failures(void **state)
{
    (void)state;
    start("aabbc", "13 24 35 41 52 12", "self.healing.rack.mode=auto\nself.healing.fill.mode=auto");
    struct rng *rng = sim_rng(nodes->sim);
    for (int i = 0; i < 600; i++) {
        int8_t operation = (int8_t)rng_below(rng, i % 2 == 0 ? 2 : HEALING_OPERATION_COUNT + 1);
        int8_t trigger = (int8_t)rng_below(rng, HEALING_TRIGGER_COUNT + 1);
        int32_t id = (int32_t)rng_below(rng, 6);
        assert_int_not_equal(try_alter(operation, trigger, i % 3 == 0 ? CLUSTER : id),
                             KAFKA_UNKNOWN_SERVER_ERROR);
        if (i % 40 == 0 && id > 1 && node(id)->broker != NULL) {
            nodes_kill(node(id));
        } else if (i % 10 == 0 && (id == 0 || node(id)->broker == NULL)) {
            restart(id);
        }
        describe();
        run(300);
    }
    assert_true(started_count > 0);
    for (int32_t id = 1; id <= 5; id++) {
        restart(id);
        alter(HEALING_END_MAINTENANCE, 0, id);
        alter(HEALING_CANCEL, HEALING_DRAIN, id);
    }
    alter(HEALING_RESUME, 0, CLUSTER);
    alter(HEALING_START, HEALING_REBALANCE, CLUSTER);
    AWAIT(goal(HEALING_REBALANCE, CLUSTER)->state == HEALING_GOAL_DONE);
}

static void test_a_rebuild_overtakes_a_slow_drain(void **state)
{
    (void)state;
    start("aaaa", "123", "");
    drain_at(2, 10);
    AWAIT(started_count > 0);
    kill_broker(3);
    await_empty(3);
    assert_int_equal(partition(0)->isr.count, 3);
    assert_int_equal(started_count, 2);
}

static void test_a_drain_waits_for_a_restarting_broker_in_its_rack(void **state)
{
    (void)state;
    start("abab", "12", "");
    kill_broker(4);
    alter(HEALING_START, HEALING_DRAIN, 2);
    expect_no_move_for(DELAY_MS / 2);
    assert_true(is_blocked(HEALING_DRAIN, 2, "racks"));
    await_empty(2); /* It does not wait for a broker that is gone. */
}

static void test_a_fill_without_space_is_not_done(void **state)
{
    (void)state;
    start("aa", "1 1 1 1", "");
    fill_disk(2, 78);
    run(8000);
    alter(HEALING_START, HEALING_FILL, 2);
    AWAIT(is_blocked(HEALING_FILL, 2, "space"));
    expect_no_move_for(5000);
    assert_true(is_blocked(HEALING_FILL, 2, "space"));
}

static void test_is_off_beside_an_older_node(void **state)
{
    (void)state;
    start("aaa", "12", "");
    alter(HEALING_PAUSE, 0, CLUSTER);
    alter(HEALING_START, HEALING_DRAIN, 2);
    struct record_list records = {0};
    record_list_add(&records, RECORD_REGISTER_BROKER, 0,
                    &(struct register_broker_record){
                        .broker_id = 9, .fenced = true, .cordoned_log_dirs = {NULL, -1}});
    /* The rows that other software has left behind may hold anything. */
    stored_table_put_text(&records, STORED_MOVES,
                          stored_key_of_partition(&image_topic_by_name(image(), "t")->id, 0).text,
                          "y");
    stored_table_put_text(&records, STORED_CANCELLED_MOVES, "x", "y");
    stored_table_put_text(&records, STORED_INTENTS, "fill:3", "status=99 rate=-1");
    stored_table_put_text(&records, STORED_INTENTS, "rack:3", "");
    stored_table_put(&records, STORED_DRAINS, "2",
                     &(struct stored_goal){.status = GOAL_DONE, .since_ms = 1, .updated_ms = 2});
    stored_table_put_text(&records, STORED_DRAINS, "1", "@v9:00");
    assert_int_equal(controller_append(node(0)->broker->controller, &records, true), ERR_NONE);
    record_list_free(&records);
    alter(HEALING_RESUME, 0, CLUSTER);
    restart(0);
    expect_no_move_for(10000);
    assert_true(is_blocked(HEALING_DRAIN, 2, "node 9"));
    assert_int_equal(try_alter(HEALING_START, HEALING_FILL, 3), KAFKA_UNSUPPORTED_VERSION);
    call(WIRE_UNREGISTER_BROKER, 0, &(struct unregister_broker_request){.broker_id = 9});
    assert_int_equal(stored_table_count_unreadable(image()), 5);
    /* An unreadable drain moves nothing, and stays until an operator cancels it. */
    sim_run_for(nodes->sim, 20000);
    assert_true(replicas_on(1) == 1 && stored_table_has_drain(image(), 1));
    alter(HEALING_CANCEL, HEALING_DRAIN, 1);
    await_empty(2);
    assert_int_equal(stored_table_count_unreadable(image()), 3);
}

static void test_a_fill_balances_the_leaders(void **state)
{
    (void)state;
    start("aaa", "123 231 312 132 213 321 123 231 312 132 213 321",
          "auto.leader.rebalance.enable=false");
    add_broker('a', "");
    alter(HEALING_START, HEALING_FILL, 4);
    AWAIT(goal(HEALING_FILL, 4)->state == HEALING_GOAL_DONE);
    int leader_counts[5] = {0};
    for (int32_t i = 0; i < partition_count(); i++) {
        assert_int_equal(partition(i)->leader, partition(i)->replicas.ids[0]);
        assert_in_range(++leader_counts[partition(i)->leader], 1, 3);
    }
}

static void test_a_failure_lifts_only_an_earlier_throttle_of_a_drain(void **state)
{
    (void)state;
    start("aaa", "12 12 12 12", "");
    drain_at(2, 10);
    AWAIT(started_count > 0);
    kill_broker(2);
    run(DELAY_MS / 2);
    assert_int_equal(goal(HEALING_DRAIN, 2)->max_bytes_per_second, 10);
    AWAIT(replicas_on(2) < 4);
    drain_at(2, 10);
    restart(0);
    run(DELAY_MS + 6000);
    assert_int_equal(goal(HEALING_DRAIN, 2)->max_bytes_per_second, 10);
}

static void test_names_the_remedy_for_an_empty_leader(void **state)
{
    (void)state;
    start("aaa", "12", "");
    kill_broker(2);
    kill_broker(1);
    sim_disk_remove(node(1)->node, "/data/t-0");
    restart(1);
    AWAIT(is_blocked(HEALING_REBUILD, 2, "may have lost records"));
    assert_int_equal(started_count, 0);

    struct alter_configs_request_config config = {
        .name = wire_str("unclean.leader.election.enable"), .value = wire_str("true")};
    struct alter_configs_request_resource topic = {.resource_type = IMAGE_RESOURCE_TOPIC,
                                                   .resource_name = wire_str("t"),
                                                   .configs = {&config, 1}};
    call(WIRE_ALTER_CONFIGS, 2, &(struct alter_configs_request){.resources = {&topic, 1}});
    await_empty(2);
}

/* Tiers t-0, which broker 1 leads. The only partition of __remote_log_metadata is then
 * left with a leader that serves nothing: broker 2 has lost its log, and waits for broker 3. */
static void start_with_unreadable_remote_metadata(const char *replicas)
{
    start("aaaa", replicas,
          "remote.log.storage.system.enable=true\nrsm.config.storage.root=/remote\n"
          "remote.log.manager.task.interval.ms=500\nlog.retention.check.interval.ms=500\n"
          "rlmm.config.remote.log.metadata.topic.num.partitions=1\n"
          "self.healing.rebuild.mode=off\nself.healing.fill.mode=off");
    struct create_topics_request_assignment assignment = {0};
    assignment.broker_ids.items = parse_ids("23", &assignment.broker_ids.count);
    struct create_topics_request_topic metadata = {.name = wire_str("__remote_log_metadata"),
                                                   .num_partitions = -1,
                                                   .replication_factor = -1,
                                                   .assignments = {&assignment, 1}};
    call(WIRE_CREATE_TOPICS, 7,
         &(struct create_topics_request){.topics = {&metadata, 1}, .timeout_ms = 5000});
    struct alter_configs_request_config configs[] = {
        {.name = wire_str("remote.storage.enable"), .value = wire_str("true")},
        {.name = wire_str("internal.segment.bytes"), .value = wire_str("10000")},
        {.name = wire_str("local.retention.bytes"), .value = wire_str("1")}};
    struct alter_configs_request_resource topic = {.resource_type = IMAGE_RESOURCE_TOPIC,
                                                   .resource_name = wire_str("t"),
                                                   .configs = {configs, ARRAY_LENGTH(configs)}};
    call(WIRE_ALTER_CONFIGS, 2, &(struct alter_configs_request){.resources = {&topic, 1}});
    run(1000);
    assert_int_equal(produce(0), KAFKA_NONE);
    const struct replica *leader =
        replicas_find(node(1)->broker->replicas, &image_topic_by_name(image(), "t")->id, 0);
    AWAIT(log_local_start(replica_log(leader)) > 0);
    run(5000);

    kill_broker(3);
    kill_broker(2);
    sim_disk_remove(node(2)->node, "/data/__remote_log_metadata-0");
    restart(2);
    AWAIT(image_topic_by_name(image(), "__remote_log_metadata")->partitions[0]->leader == 2);
}

static void expect_drain_to_wait_for_remote_metadata(int move_count)
{
    alter(HEALING_START, HEALING_DRAIN, 1);
    AWAIT(goal(HEALING_DRAIN, 1)->state == HEALING_GOAL_BLOCKED);
    assert_true(is_blocked(HEALING_DRAIN, 1, "remote segments"));
    assert_int_equal(started_count, move_count);
    restart(3);
    await_empty(1);
}

static void test_starts_no_move_while_remote_metadata_is_unreadable(void **state)
{
    (void)state;
    start_with_unreadable_remote_metadata("1");
    run(10000);
    expect_drain_to_wait_for_remote_metadata(0);
}

/* Both replicas lose their logs, so the leader must first load the object store's records. */
static void test_starts_no_move_from_a_leader_that_awaits_remote_metadata(void **state)
{
    (void)state;
    start_with_unreadable_remote_metadata("12");
    kill_broker(2);
    kill_broker(1);
    for (int32_t id = 1; id <= 2; id++) {
        sim_disk_remove(node(id)->node, "/data/t-0");
        restart(id);
    }
    run(10000);
    expect_drain_to_wait_for_remote_metadata(0);
}

/* A cancellation copies nothing. Found by sim --healing --tiering --unsynced --seed 434. */
static void test_a_drain_cancels_a_reassignment_without_remote_metadata(void **state UNUSED)
{
    start_with_unreadable_remote_metadata("12");
    kill_broker(4);
    reassign(0, "14");
    run(10000);
    alter(HEALING_START, HEALING_DRAIN, 4);
    AWAIT(replicas_on(4) == 0);
    assert_int_equal(replicas_on(2), 1);
}

/* The leader's power fails before it has synced records that the destination may have. */
static void test_a_drain_cancels_no_reassignment_of_a_recovering_leader(void **state UNUSED)
{
    start_with_unreadable_remote_metadata("1");
    struct incremental_alter_configs_request_config config = {.name = wire_str("flush.messages"),
                                                              .value = wire_str("1000")};
    struct incremental_alter_configs_request_resource topic = {.resource_type =
                                                                   IMAGE_RESOURCE_TOPIC,
                                                               .resource_name = wire_str("t"),
                                                               .configs = {&config, 1}};
    call(WIRE_INCREMENTAL_ALTER_CONFIGS, 1,
         &(struct incremental_alter_configs_request){.resources = {&topic, 1}});
    kill_broker(4);
    reassign(0, "4");
    run(1000);
    assert_int_equal(produce(0), KAFKA_NONE);
    sim_node_crash(node(1)->node, SIM_POWER);
    RELEASE_AND_NULL(broker_free, node(1)->broker);
    restart(1);
    run(10000);
    assert_true(partition(0)->leader > 0 && partition(0)->recovery == IMAGE_RECOVERING);
    alter(HEALING_START, HEALING_DRAIN, 4);
    run(DELAY_MS);
    assert_int_equal(replicas_on(4), 1);
}

/* The move starts before the restarted leader has found the metadata unreadable. */
static void test_names_remote_metadata_as_the_cause_of_a_stall(void **state)
{
    (void)state;
    start_with_unreadable_remote_metadata("1");
    restart(1);
    expect_drain_to_wait_for_remote_metadata(1);
}

static void test_relief_counts_replicas_that_await_deletion(void **state)
{
    (void)state;
    start("aa", "1 1 1 1 1 1 1 1 1 1 1 1",
          "self.healing.disk.mode=auto\nself.healing.fill.mode=off\n"
          "log.segment.delete.delay.ms=200000");
    fill_disk(1, 81);
    AWAIT(started_count > 0);
    AWAIT(describe()->goals.count == 0);
    assert_in_range(replicas_on(2), 4, 6);
    /* The simulated disk frees a deleted file only when its directory is synced, so another relief
     * could begin before the last replica of this one is deleted. */
    sim_disk_limit(node(1)->node, 2 * sim_disk_used(node(1)->node));
    AWAIT(dir_account_of(node(1)->broker->dirs[0]).reclaimable_bytes == 0);
}

static void test_reserves_space_for_growth(void **state)
{
    (void)state;
    start("aaa", "12", "");
    fill_disk(3, 60); /* 800 kB are left below the threshold. */
    alter(HEALING_PAUSE, 0, CLUSTER);
    alter(HEALING_START, HEALING_DRAIN, 2);
    AWAIT(produce(0) == KAFKA_NONE && is_blocked(HEALING_DRAIN, 2, "space"));
    assert_true(log_bytes(replica_log(replica_on(1, 0))) < 600000);
    alter(HEALING_RESUME, 0, CLUSTER);
    await_empty(2);
}

static void test_a_new_rate_repeats_no_cancelled_move(void **state)
{
    (void)state;
    start("aaa", "12 12", "");
    drain_at(2, 1000);
    AWAIT(started_count == 2);
    cancel_first_move();
    run(1000);
    drain_at(2, 100000);
    AWAIT(is_blocked(HEALING_DRAIN, 2, "cancelled"));
    assert_int_equal(started_count, 2);
}

static void keep_line(void *lines, const struct logger_record *record)
{
    bytes_printf(lines, "%s\n", record->message);
}

static void test_authorization_and_audit(void **state)
{
    (void)state;
    start("aaa", "12",
          "super.users=User:ANONYMOUS\nauthorizer.class.name=org.apache.kafka.metadata.authorizer."
          "StandardAuthorizer");
    static struct bytes lines;
    struct logger *logger = node(0)->broker->env->logger;
    struct logger original = *logger;
    *logger = (struct logger){.level = LOGGER_ERROR, .sink = keep_line, .ctx = &lines};
    struct raw_conn *alice = raw_conn_new_as(node(1), 9092, "alice");
    struct alter_self_healing_request drain = {.trigger = HEALING_DRAIN,
                                               .broker_ids = {&(int32_t){2}, 1}};
    static const int8_t rights[] = {ACL_CREATE, ACL_DESCRIBE, ACL_ALTER};
    for (int i = 0; i < 3; i++) {
        struct create_acls_request_creation acl = {ACL_CLUSTER,   wire_str("kafka-cluster"),
                                                   ACL_LITERAL,   wire_str("User:alice"),
                                                   wire_str("*"), rights[i],
                                                   ACL_ALLOW};
        call(WIRE_CREATE_ACLS, 3, &(struct create_acls_request){.creations = {&acl, 1}});
        run(1000);
        const struct describe_self_healing_response *described =
            raw_conn_call(alice, WIRE_DESCRIBE_SELF_HEALING, 0,
                          &(struct describe_self_healing_request){0}, &arena);
        assert_int_equal(described->error_code, i < 1 ? KAFKA_CLUSTER_AUTHORIZATION_FAILED : 0);
        const struct alter_self_healing_response *altered =
            raw_conn_call(alice, WIRE_ALTER_SELF_HEALING, 0, &drain, &arena);
        assert_int_equal(altered->error_code, i < 2 ? KAFKA_CLUSTER_AUTHORIZATION_FAILED : 0);
    }
    raw_conn_free(alice);
    await_empty(2);
    *logger = original;
    struct wire_str text = wire_str((const char *)lines.data);
    assert_true(mentions(text, "requested the drain of broker 2 at 9.8 KiB/s"));
    assert_true(mentions(text, "audit: self-healing reassigned t-0 from brokers 1,2 to 1,3 for the "
                               "drain of broker 2, to empty the broker"));
    bytes_free(&lines);
}

static void test_reports_a_wait_for_another_goals_stalled_move(void **state)
{
    (void)state;
    start("aaaa", "23", "self.healing.max.failed.brokers=2");
    alter(HEALING_START, HEALING_DRAIN, 2);
    AWAIT(started_count > 0);
    kill_broker(2);
    kill_broker(3);
    AWAIT(is_blocked(HEALING_REBUILD, 3, "offline"));
}

static void resume_assignments(void *broker)
{
    dir_assignments_report(broker);
}

/* The directory fails before the controller has learned that a new replica is in it (KIP-858). */
static void test_reports_a_replica_in_a_directory_that_has_just_failed(void **state)
{
    (void)state;
    start("aaa", "13 13 13 13", "log.dirs=/data/a,/data/b");
    node(2)->broker->assignments.request.failures = 7;
    controller_request_begin(&node(2)->broker->assignments.request, WIRE_ASSIGN_REPLICAS_TO_DIRS,
                             resume_assignments, node(2)->broker);
    controller_request_back_off(&node(2)->broker->assignments.request, node(2)->broker->env, 100,
                                7);
    sim_disk_fail(node(2)->node, SIM_ANY_OP, "/data/b", 1, ERR_IO, true);
    for (int32_t i = 0; i < 4; i++) {
        reassign(i, "12");
    }
    sim_run_for(nodes->sim, 1000); /* The limit on moves does not apply to these four. */
    AWAIT(goal(HEALING_REBUILD, 2)->state != NOT_LISTED);
}

/* While a partition moves, its neighbour on the new broker grows past all others. */
static void test_a_rebalance_does_not_follow_changing_sizes(void **state)
{
    (void)state;
    start("aa", "1 1 1 2", "");
    alter(HEALING_START, HEALING_REBALANCE, CLUSTER);
    AWAIT(started_count == 1);
    int32_t moved = 0;
    while (destination(moved) != 2) {
        moved++;
    }
    alter(HEALING_PAUSE, 0, CLUSTER);
    for (int i = 0; i < 40; i++) {
        assert_int_equal(produce(3), KAFKA_NONE);
    }
    AWAIT(destination(moved) == 0);
    alter(HEALING_RESUME, 0, CLUSTER);
    AWAIT(goal(HEALING_REBALANCE, CLUSTER)->state == HEALING_GOAL_DONE);
    assert_int_equal(partition(moved)->replicas.ids[0], 2);
    run(5000);
    alter(HEALING_START, HEALING_REBALANCE, CLUSTER);
    AWAIT(partition(moved)->leader == 1);
}

/* Each directory of broker 3 has room for one partition, and either may get the stalled one. */
static void test_reports_space_that_a_stalled_reassignment_reserves(void **state)
{
    (void)state;
    start("aaa", "1 2", "log.dirs=/data/a,/data/b");
    for (int32_t id = 1; id <= 3; id++) {
        node(id)->broker->dirs[1]->set_aside.volume_id = 1; /* Only separate disks defer a move. */
    }
    run(120000);

    fill_disk(1, 79);
    fill_disk(3, 78);
    run(3000);
    sim_partition(node(1)->node, node(3)->node, true);
    reassign(0, "3");
    run(3000);
    alter(HEALING_START, HEALING_DRAIN, 2);
    AWAIT(is_blocked(HEALING_DRAIN, 2, "space"));
}

static void test_relief_does_not_count_on_stalled_reassignments(void **state)
{
    (void)state;
    start("aaa", "1 1 1 1 1 1 1 1 1 1 1 1",
          "self.healing.disk.mode=auto\nself.healing.fill.mode=off");
    kill_broker(3);
    for (int32_t i = 0; i < PARTITIONS_MAX / 2; i++) {
        reassign(i, "3");
    }
    fill_disk(1, 81);
    AWAIT(replicas_on(2) > 0);
}

#define TEST(f) cmocka_unit_test_teardown(f, stop)

static int run_tiered_tests(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_starts_no_move_while_remote_metadata_is_unreadable),
        TEST(test_starts_no_move_from_a_leader_that_awaits_remote_metadata),
        TEST(test_names_remote_metadata_as_the_cause_of_a_stall),
        TEST(test_a_drain_cancels_a_reassignment_without_remote_metadata),
        TEST(test_a_drain_cancels_no_reassignment_of_a_recovering_leader),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        SLOW_TEST(TEST(test_rebuilds_in_the_same_rack_after_the_delay)),
        TEST(test_rebuilds_the_fewest_copies_first),
        TEST(test_absence_survives_a_failover_but_excludes_an_outage),
        TEST(test_cancels_when_the_broker_returns),
        SLOW_TEST(TEST(test_a_destination_in_maintenance_is_given_up_despite_failovers)),
        TEST(test_a_return_between_two_steps_restarts_the_delay),
        TEST(test_a_replaced_disk_needs_no_move),
        TEST(test_rebuilds_only_the_failed_directory),
        TEST(test_a_second_disk_between_two_plans_gets_the_delay),
        TEST(test_rebuilds_an_unregistered_broker),
        TEST(test_says_once_that_no_broker_is_spare),
        TEST(test_halts_when_several_brokers_vanish),
        TEST(test_leaves_a_broker_in_maintenance_alone),
        TEST(test_a_proposal_waits_to_be_accepted),
        SLOW_TEST(TEST(test_a_drain_survives_failovers_and_a_full_restart)),
        TEST(test_refuses_impossible_requests),
        TEST(test_cancelling_a_goal_cancels_its_moves),
        TEST(test_does_not_repeat_a_cancelled_move),
        TEST(test_remembers_the_cancelled_move_of_each_goal),
        TEST(test_leaves_an_operators_reassignments_alone),
        TEST(test_a_drain_cancels_a_reassignment_to_its_broker),
        TEST(test_previews_a_disk_relief),
        TEST(test_preview_includes_a_cancelled_move),
        TEST(test_preview_stores_nothing_and_may_be_abandoned),
        TEST(test_replaces_a_destination_that_dies_or_is_drained),
        TEST(test_never_fills_a_disk),
        TEST(test_keeps_the_cancellations_of_a_held_topic),
        TEST(test_forgets_the_moves_of_a_deleted_topic),
        TEST(test_does_not_cancel_while_the_partition_is_offline),
        TEST(test_does_not_cancel_while_the_leader_is_recovering),
        TEST(test_keeps_the_replica_with_the_only_intact_copy),
        SLOW_TEST(TEST(test_reports_a_rate_below_the_write_rate)),
        TEST(test_repairs_racks_when_a_rack_returns),
        SLOW_TEST(TEST(test_relieves_a_full_disk_only_as_far_as_needed)),
        TEST(test_fills_new_brokers),
        TEST(test_rebuilds_after_an_unclean_election),
        TEST(test_an_offline_move_does_not_block_others),
        TEST(test_reports_a_blocked_partition_for_each_broker),
        TEST(test_a_request_overrides_another_goals_cancellation),
        TEST(test_counts_the_failure_of_a_broker_that_was_empty),
        SLOW_TEST(TEST(test_checks_the_threshold_again_before_a_move)),
        TEST(test_a_cancelled_rack_repair_hides_no_new_violation),
        TEST(test_a_waiting_leader_hides_no_rack_violation),
        TEST(test_rebalances_on_request),
        SLOW_TEST(TEST(test_random_requests_and_failures)),
        TEST(test_a_rebuild_overtakes_a_slow_drain),
        TEST(test_a_drain_waits_for_a_restarting_broker_in_its_rack),
        TEST(test_a_fill_without_space_is_not_done),
        TEST(test_is_off_beside_an_older_node),
        SLOW_TEST(TEST(test_a_fill_balances_the_leaders)),
        TEST(test_a_failure_lifts_only_an_earlier_throttle_of_a_drain),
        TEST(test_names_the_remedy_for_an_empty_leader),
        SLOW_TEST(TEST(test_relief_counts_replicas_that_await_deletion)),
        TEST(test_reserves_space_for_growth),
        TEST(test_a_new_rate_repeats_no_cancelled_move),
        TEST(test_authorization_and_audit),
        TEST(test_reports_a_wait_for_another_goals_stalled_move),
        TEST(test_reports_a_replica_in_a_directory_that_has_just_failed),
        TEST(test_a_rebalance_does_not_follow_changing_sizes),
        TEST(test_reports_space_that_a_stalled_reassignment_reserves),
        TEST(test_relief_does_not_count_on_stalled_reassignments),
    };
    return cmocka_run_group_tests(tests, NULL, NULL) + run_tiered_tests();
}
