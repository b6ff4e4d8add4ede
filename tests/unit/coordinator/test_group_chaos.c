/* A randomized test of the coordinator against a model. Members join, leave, crash, commit and
 * delete offsets while the coordinator moves, writes are rejected or delayed, and topics are
 * recreated.
 *
 * Usage: test_group_chaos [FIRST_SEED SEEDS]. A failing seed is the last one printed. */
#include <stdlib.h>

#include "common/base/mem.h"
#include "common/wire/messages/join_group.h"
#include "common/wire/messages/sync_group.h"
#include "tests/support/test_main.h"
#include "tests/unit/coordinator/request_helpers.h"

enum {
    CLIENTS = 7,
    GROUPS = 2,
    TOPICS = 2,
    KEYS = GROUPS * TOPICS,
    WRITES_MAX = 500,
    PLANS_MAX = 4000,
    STEPS = 250,
    RECOVERY_STEPS = 6000,
    NO_GENERATION = -1
};

static const char *const group_names[GROUPS] = {"a", "b"};
static const char *const topic_names[TOPICS] = {"t", "u"};

enum phase { OUT, JOINING, JOINED, SYNCING, MEMBER };

/* A simulated consumer. The first half of the clients are static members. */
struct client {
    const char *group;
    char instance[16]; /* The group.instance.id; empty for a dynamic member. */
    char id[200];
    char plan[2000]; /* The assignment to send if this client is the group leader. */
    int32_t generation;
    enum phase phase;
    struct test_call *request;
};

/* A commit or deletion of one group's offset for one topic. Writes are kept in log order. */
struct write {
    int64_t value; /* The committed offset, or -1 for a deletion. */
    struct test_call *request;
    bool acknowledged;
};

struct chaos {
    struct fixture *w;
    uint64_t random;
    struct client clients[CLIENTS];
    struct write writes[KEYS][WRITES_MAX];
    int write_count[KEYS];
    int64_t last_value;
    int owners[PLANS_MAX]; /* The client that received each assignment, or -1. */
    int plans;
    bool moved_away;
    bool rejecting;
    bool slow; /* The follower, broker 2, has stopped fetching. */
};

static int random_below(struct chaos *c, int below)
{
    c->random ^= c->random << 13;
    c->random ^= c->random >> 7;
    c->random ^= c->random << 17;
    return (int)((c->random >> 11) % (uint64_t)below);
}

static const int32_t local_only[] = {LOCAL_BROKER};
static const int32_t both[] = {LOCAL_BROKER, 2};

static void replicate_to_follower(struct chaos *c)
{
    struct replica *replica = fixture_replica(c->w, topic_id_of(c->w, "__consumer_offsets"), 0);
    if (c->moved_away || c->rejecting || replica_log(replica) == NULL) {
        return;
    }
    struct replica_fetch fetch = {.replica_id = 2,
                                  .broker_epoch = -1,
                                  .current_leader_epoch = replica_leader_epoch(replica),
                                  .fetch_offset = log_end(replica_log(replica)),
                                  .last_fetched_epoch = log_last_epoch(replica_log(replica)),
                                  .known_high_watermark = INT64_MAX};
    replica_follower_fetch(replica, &fetch);
}

static void set_rejecting_writes(struct chaos *c, bool rejecting)
{
    struct record_list list = {0};
    if (rejecting == c->rejecting) {
        return;
    }
    c->rejecting = rejecting;
    c->w->min_isr = rejecting ? 2 : 1;
    replicas_reconfigure(c->w->replicas);
    put_isr(&list, topic_id_of(c->w, "__consumer_offsets"), 0, rejecting ? local_only : both,
            rejecting ? 1 : 2);
    fixture_apply(c->w, &list);
}

static void move_coordinator(struct chaos *c, int32_t leader)
{
    struct record_list list = {0};
    set_rejecting_writes(c, false);
    put_leader(&list, topic_id_of(c->w, "__consumer_offsets"), 0, leader);
    fixture_apply(c->w, &list);
    c->moved_away = leader != LOCAL_BROKER;
}

static struct write *add_write(struct chaos *c, int key, int64_t value, struct test_call *request)
{
    assert_true(c->write_count[key] < WRITES_MAX);
    struct write *write = &c->writes[key][c->write_count[key]++];
    *write = (struct write){.value = value, .request = request, .acknowledged = request == NULL};
    return write;
}

static void collect_write_results(struct chaos *c, bool require_done)
{
    for (int key = 0; key < KEYS; key++) {
        for (int i = 0; i < c->write_count[key]; i++) {
            struct write *write = &c->writes[key][i];
            if (write->request == NULL || !(write->request->done || require_done)) {
                continue;
            }
            assert_true(write->request->done);
            int16_t api = write->request->call.api_key;
            int16_t error = api == WIRE_OFFSET_COMMIT   ? await_commit(write->request)
                            : api == WIRE_OFFSET_DELETE ? await_offset_delete(write->request)
                                                        : await_group_delete(write->request);
            write->request = NULL;
            write->acknowledged = error == KAFKA_NONE;
        }
    }
}

/* Checks that each fetched offset comes from the last acknowledged write or a later one. */
static void check_offsets(struct chaos *c)
{
    collect_write_results(c, false);
    for (int key = 0; key < KEYS; key++) {
        int16_t error = 0;
        int64_t value =
            fetch_offset(c->w, group_names[key / TOPICS], topic_names[key % TOPICS], false, &error);
        bool found = error != KAFKA_NONE;
        for (int i = c->write_count[key] - 1; i >= 0 && !found; i--) {
            found = c->writes[key][i].value == value;
            if (c->writes[key][i].acknowledged) {
                break;
            }
        }
        for (int i = 0; i < c->write_count[key] && !found; i++) {
            const struct write *write = &c->writes[key][i];
            print_message("%lld%s ", (long long)write->value,
                          write->acknowledged      ? ""
                          : write->request != NULL ? "..."
                                                   : "?");
        }
        if (!found) {
            fail_msg("topic %s, group %s: fetched offset %lld is stale or was never committed",
                     topic_names[key % TOPICS], group_names[key / TOPICS], (long long)value);
        }
    }
}

static void commit_some(struct chaos *c, const struct client *client)
{
    int topic = random_below(c, TOPICS);
    int group = random_below(c, GROUPS);
    const char *id = "";
    int32_t generation = NO_GENERATION;
    if (client->phase == MEMBER) {
        group = client->group == group_names[0] ? 0 : 1;
        id = client->id;
        generation = client->generation;
    }
    int64_t value = ++c->last_value;
    struct test_call *request =
        commit(c->w, group_names[group], id, generation, topic_names[topic], value);
    add_write(c, group * TOPICS + topic, value, request);
}

static void delete_some(struct chaos *c)
{
    int key = random_below(c, KEYS);
    const char *group = group_names[key / TOPICS];
    const char *topic = topic_names[key % TOPICS];
    if (random_below(c, 3) > 0) {
        add_write(c, key, -1, delete_offset(c->w, group, topic));
        return;
    }
    /* Deleting a group deletes its offsets for all topics. The test's model needs a separate
     * request for each deleted offset, so send DeleteGroups once per topic. */
    for (int i = 0; i < TOPICS; i++) {
        add_write(c, key / TOPICS * TOPICS + i, -1, delete_group(c->w, group));
    }
}

static void recreate_topic(struct chaos *c)
{
    int topic = random_below(c, TOPICS);
    struct record_list list = {0};
    put_remove(&list, topic_id_of(c->w, topic_names[topic]));
    fixture_apply(c->w, &list);
    for (int group = 0; group < GROUPS; group++) {
        add_write(c, group * TOPICS + topic, -1, NULL);
    }
    fixture_topic(c->w, topic_names[topic], 1, local_only, 1);
}

static void disconnect(struct client *client)
{
    if (client->request != NULL) {
        call_free(client->request);
        client->request = NULL;
    }
    client->phase = OUT;
}

static void on_error(struct client *client, int16_t error)
{
    switch (error) {
    case KAFKA_UNKNOWN_MEMBER_ID:
        client->id[0] = '\0';
        break;
    case KAFKA_ILLEGAL_GENERATION:
    case KAFKA_REBALANCE_IN_PROGRESS:
    case KAFKA_NOT_COORDINATOR:
    case KAFKA_COORDINATOR_NOT_AVAILABLE:
    case KAFKA_COORDINATOR_LOAD_IN_PROGRESS:
    case KAFKA_MEMBER_ID_REQUIRED:
        break;
    default:
        fail_msg("a member received unexpected error code %d", error);
    }
    client->phase = OUT;
}

/* Gives every member of the generation a unique assignment. */
static void make_plan(struct chaos *c, struct client *client,
                      const struct join_group_response *response)
{
    size_t size = 0;
    client->plan[0] = '\0';
    for (int32_t i = 0; i < response->members.count; i++) {
        assert_true(c->plans < PLANS_MAX);
        size += (size_t)snprintf(client->plan + size, sizeof client->plan - size, "%s%.*s=%d",
                                 i > 0 ? " " : "", response->members.items[i].member_id.size,
                                 response->members.items[i].member_id.data, c->plans++);
        assert_true(size < sizeof client->plan);
    }
}

static void on_joined(struct chaos *c, struct client *client)
{
    const struct join_group_response *response = client->request->call.response;
    client->phase = JOINED;
    if (response->error_code != KAFKA_NONE) {
        on_error(client, response->error_code);
    }
    if (response->error_code == KAFKA_NONE || response->error_code == KAFKA_MEMBER_ID_REQUIRED) {
        snprintf(client->id, sizeof client->id, "%.*s", response->member_id.size,
                 response->member_id.data);
        client->generation = response->generation_id;
        make_plan(c, client, response);
    }
}

static void on_synced(struct chaos *c, struct client *client)
{
    const struct sync_group_response *response = client->request->call.response;
    if (response->error_code != KAFKA_NONE) {
        on_error(client, response->error_code);
        return;
    }
    client->phase = MEMBER;
    char part[20];
    snprintf(part, sizeof part, "%.*s", response->assignment.size,
             (const char *)response->assignment.data);
    if (part[0] != '\0') {
        int *owner = &c->owners[atoi(part)];
        int self = (int)(client - c->clients);
        assert_true(*owner < 0 || *owner == self);
        *owner = self;
    }
}

/* Advances the client's state machine by one step. */
static void step_client(struct chaos *c, struct client *client)
{
    bool is_static = client->instance[0] != '\0';
    if (client->request != NULL) {
        if (client->request->done) {
            client->phase == JOINING ? on_joined(c, client) : on_synced(c, client);
            call_free(client->request);
            client->request = NULL;
        }
    } else if (client->phase == OUT) {
        client->phase = JOINING;
        client->request = join(
            c->w, (struct member_spec){.group = client->group,
                                       .member = client->id,
                                       .instance = is_static ? client->instance : NULL,
                                       .session_ms = 6000 + random_below(c, 4000),
                                       .rebalance_ms = 500 + random_below(c, 20000),
                                       .version = (int16_t)(is_static ? 5 + random_below(c, 5)
                                                                      : 3 + random_below(c, 7))});
    } else if (client->phase == JOINED) {
        client->phase = SYNCING;
        client->request =
            sync_group(c->w, client->group, client->id, client->generation, client->plan);
    } else {
        int16_t error = heartbeat(c->w, client->group, client->id, client->generation);
        if (error != KAFKA_NONE) {
            on_error(client, error);
        }
    }
}

static void inject_event(struct chaos *c)
{
    struct client *client = &c->clients[random_below(c, CLIENTS)];
    switch (random_below(c, 16)) {
    case 0:
        move_coordinator(c, c->moved_away ? LOCAL_BROKER : 2);
        break;
    case 1:
        if (!c->moved_away) {
            set_rejecting_writes(c, !c->rejecting);
        }
        break;
    case 2:
        c->slow = !c->slow;
        break;
    case 3:
        recreate_topic(c);
        break;
    case 4:
        disconnect(client); /* The client's connection breaks. */
        break;
    case 5:
        disconnect(client); /* The client restarts and loses its member ID. */
        client->id[0] = '\0';
        break;
    case 6:
        if (client->phase == MEMBER) {
            leave(c->w, client->group, client->id);
            disconnect(client);
        }
        break;
    case 7:
    case 8:
        delete_some(c);
        break;
    case 9:
        fixture_run(c->w, random_below(c, 12000)); /* Long enough for some sessions to expire. */
        break;
    default:
        commit_some(c, client);
    }
}

static void step(struct chaos *c)
{
    for (int i = 0; i < CLIENTS; i++) {
        step_client(c, &c->clients[i]);
    }
    fixture_run(c->w, 1 + random_below(c, 300));
    if (!c->slow) {
        replicate_to_follower(c);
    }
    check_offsets(c);
}

/* Returns true if all clients of each group are members of the same generation. */
static bool is_stable(const struct chaos *c)
{
    for (int i = 0; i < CLIENTS; i++) {
        if (c->clients[i].phase != MEMBER ||
            c->clients[i].generation != c->clients[i % GROUPS].generation) {
            return false;
        }
    }
    return true;
}

static void run_seed(uint64_t seed)
{
    struct chaos *c = mem_zalloc(sizeof *c);
    struct groups_config config = quick_config();
    c->random = seed * 0x9E3779B97F4A7C15U + 1;
    config.initial_rebalance_delay_ms = random_below(c, 2) * 1000;
    c->w = fixture_new(seed);
    c->w->groups = groups_new(c->w->env, &config);
    memset(c->owners, -1, sizeof c->owners);
    fixture_topic(c->w, "__consumer_offsets", 1, both, 2);
    for (int i = 0; i < TOPICS; i++) {
        fixture_topic(c->w, topic_names[i], 1, local_only, 1);
    }
    for (int key = 0; key < KEYS; key++) {
        add_write(c, key, -1, NULL);
    }
    for (int i = 0; i < CLIENTS; i++) {
        c->clients[i].group = group_names[i % GROUPS];
        if (i < CLIENTS / 2) {
            snprintf(c->clients[i].instance, sizeof c->clients[i].instance, "i%d", i);
        }
    }
    for (int i = 0; i < STEPS; i++) {
        inject_event(c);
        step(c);
    }
    move_coordinator(c, LOCAL_BROKER);
    c->slow = false;
    int steps = 0;
    while (!is_stable(c) && steps++ < RECOVERY_STEPS) {
        step(c);
    }
    assert_true(is_stable(c));
    collect_write_results(c, true);
    for (int i = 0; i < CLIENTS; i++) {
        disconnect(&c->clients[i]);
    }
    fixture_free(c->w);
    mem_free(c);
}

static uint64_t first_seed = 1;
static uint64_t seed_count = 100;

static void test_chaos(void **state)
{
    (void)state;
    for (uint64_t i = 0; i < seed_count; i++) {
        print_message("seed %llu\n", (unsigned long long)(first_seed + i));
        run_seed(first_seed + i);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_chaos)};
    if (argc == 3) {
        first_seed = strtoull(argv[1], NULL, 10);
        seed_count = strtoull(argv[2], NULL, 10);
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
