/* Members that come, go and vanish at random, commits and deletions, while the coordinator moves,
 * its log refuses or delays what it is given and topics are made anew; held against a model.
 *
 *   test_group_chaos [FIRST_SEED SEEDS]   by hand; a seed that fails is the last one named */
#include <stdlib.h>

#include "common/base/mem.h"
#include "tests/unit/coordinator/requests.h"

enum {
    CLIENTS = 7,
    GROUPS = 2,
    TOPICS = 2,
    KEYS = GROUPS * TOPICS,
    WRITES_MAX = 500,
    PLANS_MAX = 4000,
    STEPS = 250,
    CALM_STEPS = 6000,
    NOBODY = -1
};

static const char *const group_names[GROUPS] = {"a", "b"};
static const char *const topic_names[TOPICS] = {"t", "u"};

enum place { OUT, JOINING, JOINED, SYNCING, MEMBER };

/* As a consumer behaves; the first ones are static members. */
struct client {
    const char *group;
    char instance[16]; /* "" dynamic */
    char id[200];
    char plan[2000]; /* of the leader */
    int32_t generation;
    enum place place;
    struct ask *ask;
};

/* A commit or deletion of a key's offset, in the order in which the log has them. */
struct write {
    int64_t value; /* -1 deleted */
    struct ask *ask;
    bool known; /* has been acknowledged */
};

struct chaos {
    struct world *w;
    uint64_t random;
    struct client clients[CLIENTS];
    struct write writes[KEYS][WRITES_MAX];
    int write_count[KEYS];
    int64_t last_value;
    int owners[PLANS_MAX]; /* who has been given that part; -1 nobody */
    int plans;
    bool away;
    bool refusing;
    bool slow; /* broker 2 lags behind */
};

static int draw(struct chaos *c, int below)
{
    c->random ^= c->random << 13;
    c->random ^= c->random >> 7;
    c->random ^= c->random << 17;
    return (int)((c->random >> 11) % (uint64_t)below);
}

/* ---- the coordinator's log ---- */

static const int32_t alone[] = {WORLD_BROKER};
static const int32_t both[] = {WORLD_BROKER, 2};

static void second_has_all(struct chaos *c)
{
    struct replica *replica = world_replica(c->w, house_topic(c->w, "__consumer_offsets"), 0);
    if (c->away || c->refusing || replica_log(replica) == NULL) {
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

static void refuse(struct chaos *c, bool refusing)
{
    struct record_list list = {0};
    if (refusing == c->refusing) {
        return;
    }
    c->refusing = refusing;
    c->w->min_isr = refusing ? 2 : 1;
    replicas_reconfigure(c->w->replicas);
    put_isr(&list, house_topic(c->w, "__consumer_offsets"), 0, refusing ? alone : both,
            refusing ? 1 : 2);
    world_apply(c->w, &list);
}

static void move(struct chaos *c, int32_t leader)
{
    struct record_list list = {0};
    refuse(c, false);
    put_leader(&list, house_topic(c->w, "__consumer_offsets"), 0, leader);
    world_apply(c->w, &list);
    c->away = leader != WORLD_BROKER;
}

/* ---- committed offsets ---- */

static struct write *add_write(struct chaos *c, int key, int64_t value, struct ask *ask)
{
    assert_true(c->write_count[key] < WRITES_MAX);
    struct write *write = &c->writes[key][c->write_count[key]++];
    *write = (struct write){.value = value, .ask = ask, .known = ask == NULL};
    return write;
}

static void look_at_writes(struct chaos *c, bool give_up)
{
    for (int key = 0; key < KEYS; key++) {
        for (int i = 0; i < c->write_count[key]; i++) {
            struct write *write = &c->writes[key][i];
            if (write->ask == NULL || !(write->ask->done || give_up)) {
                continue;
            }
            assert_true(write->ask->done);
            int16_t api = write->ask->call.api_key;
            int16_t error = api == WIRE_OFFSET_COMMIT   ? commit_error_of(write->ask)
                            : api == WIRE_OFFSET_DELETE ? offset_deleted(write->ask)
                                                        : group_deleted(write->ask);
            write->ask = NULL;
            write->known = error == KAFKA_NONE;
        }
    }
}

/* What is fetched is the last that was acknowledged, or something later. */
static void check_offsets(struct chaos *c)
{
    look_at_writes(c, false);
    for (int key = 0; key < KEYS; key++) {
        int16_t error = 0;
        int64_t value =
            fetch_offset(c->w, group_names[key / TOPICS], topic_names[key % TOPICS], false, &error);
        bool found = error != KAFKA_NONE;
        for (int i = c->write_count[key] - 1; i >= 0 && !found; i--) {
            found = c->writes[key][i].value == value;
            if (c->writes[key][i].known) {
                break;
            }
        }
        for (int i = 0; i < c->write_count[key] && !found; i++) {
            const struct write *write = &c->writes[key][i];
            print_message("%lld%s ", (long long)write->value,
                          write->known         ? ""
                          : write->ask != NULL ? "..."
                                               : "?");
        }
        if (!found) {
            fail_msg("%s of group %s: %lld was fetched", topic_names[key % TOPICS],
                     group_names[key / TOPICS], (long long)value);
        }
    }
}

static void commit_some(struct chaos *c, const struct client *client)
{
    int topic = draw(c, TOPICS);
    int group = draw(c, GROUPS);
    const char *id = "";
    int32_t generation = NOBODY;
    if (client->place == MEMBER) {
        group = client->group == group_names[0] ? 0 : 1;
        id = client->id;
        generation = client->generation;
    }
    int64_t value = ++c->last_value;
    struct ask *ask = commit(c->w, group_names[group], id, generation, topic_names[topic], value);
    add_write(c, group * TOPICS + topic, value, ask);
}

static void delete_some(struct chaos *c)
{
    int key = draw(c, KEYS);
    const char *group = group_names[key / TOPICS];
    const char *topic = topic_names[key % TOPICS];
    if (draw(c, 3) > 0) {
        add_write(c, key, -1, delete_offset(c->w, group, topic));
        return;
    }
    for (int i = 0; i < TOPICS; i++) { /* the second finds nothing, or what the first left */
        add_write(c, key / TOPICS * TOPICS + i, -1, delete_group(c->w, group));
    }
}

static void make_topic_anew(struct chaos *c)
{
    int topic = draw(c, TOPICS);
    struct record_list list = {0};
    put_remove(&list, house_topic(c->w, topic_names[topic]));
    world_apply(c->w, &list);
    for (int group = 0; group < GROUPS; group++) {
        add_write(c, group * TOPICS + topic, -1, NULL);
    }
    world_topic(c->w, topic_names[topic], 1, alone, 1);
}

/* ---- members ---- */

static void forget(struct client *client)
{
    if (client->ask != NULL) {
        ask_free(client->ask);
        client->ask = NULL;
    }
    client->place = OUT;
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
        fail_msg("a member is told error %d", error);
    }
    client->place = OUT;
}

/* Every member of the generation is given a part of its own. */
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
    const struct join_group_response *response = client->ask->call.response;
    client->place = JOINED;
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
    const struct sync_group_response *response = client->ask->call.response;
    if (response->error_code != KAFKA_NONE) {
        on_error(client, response->error_code);
        return;
    }
    client->place = MEMBER;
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

/* The client's next move. */
static void act(struct chaos *c, struct client *client)
{
    bool is_static = client->instance[0] != '\0';
    if (client->ask != NULL) {
        if (client->ask->done) {
            client->place == JOINING ? on_joined(c, client) : on_synced(c, client);
            ask_free(client->ask);
            client->ask = NULL;
        }
    } else if (client->place == OUT) {
        client->place = JOINING;
        client->ask =
            join(c->w, (struct member_spec){
                           .group = client->group,
                           .member = client->id,
                           .instance = is_static ? client->instance : NULL,
                           .session_ms = 6000 + draw(c, 4000),
                           .rebalance_ms = 500 + draw(c, 20000),
                           .version = (int16_t)(is_static ? 5 + draw(c, 5) : 3 + draw(c, 7))});
    } else if (client->place == JOINED) {
        client->place = SYNCING;
        client->ask = sync_group(c->w, client->group, client->id, client->generation, client->plan);
    } else {
        int16_t error = heartbeat(c->w, client->group, client->id, client->generation);
        if (error != KAFKA_NONE) {
            on_error(client, error);
        }
    }
}

static void disturb(struct chaos *c)
{
    struct client *client = &c->clients[draw(c, CLIENTS)];
    switch (draw(c, 16)) {
    case 0:
        move(c, c->away ? WORLD_BROKER : 2);
        break;
    case 1:
        if (!c->away) {
            refuse(c, !c->refusing);
        }
        break;
    case 2:
        c->slow = !c->slow;
        break;
    case 3:
        make_topic_anew(c);
        break;
    case 4:
        forget(client); /* its connection broke */
        break;
    case 5:
        forget(client); /* it died, and another begins */
        client->id[0] = '\0';
        break;
    case 6:
        if (client->place == MEMBER) {
            leave(c->w, client->group, client->id);
            forget(client);
        }
        break;
    case 7:
    case 8:
        delete_some(c);
        break;
    case 9:
        world_run(c->w, draw(c, 12000)); /* sessions end */
        break;
    default:
        commit_some(c, client);
    }
}

static void step(struct chaos *c)
{
    for (int i = 0; i < CLIENTS; i++) {
        act(c, &c->clients[i]);
    }
    world_run(c->w, 1 + draw(c, 300));
    if (!c->slow) {
        second_has_all(c);
    }
    check_offsets(c);
}

/* All are members of their group's one generation. */
static bool is_calm(const struct chaos *c)
{
    for (int i = 0; i < CLIENTS; i++) {
        if (c->clients[i].place != MEMBER ||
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
    config.initial_rebalance_delay_ms = draw(c, 2) * 1000;
    c->w = world_new(seed);
    c->w->groups = groups_new(c->w->env, &config);
    memset(c->owners, -1, sizeof c->owners);
    world_topic(c->w, "__consumer_offsets", 1, both, 2);
    for (int i = 0; i < TOPICS; i++) {
        world_topic(c->w, topic_names[i], 1, alone, 1);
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
        disturb(c);
        step(c);
    }
    move(c, WORLD_BROKER);
    c->slow = false;
    int steps = 0;
    while (!is_calm(c) && steps++ < CALM_STEPS) {
        step(c);
    }
    assert_true(is_calm(c));
    look_at_writes(c, true);
    for (int i = 0; i < CLIENTS; i++) {
        forget(&c->clients[i]);
    }
    world_free(c->w);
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

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_chaos)};
    if (argc == 3) {
        first_seed = strtoull(argv[1], NULL, 10);
        seed_count = strtoull(argv[2], NULL, 10);
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
