/* Sends random requests and responses to a voter and checks that it never crashes. */
#include "broker/log/log.h"
#include "common/base/mem.h"
#include "common/wire/messages/add_raft_voter.h"
#include "common/wire/messages/begin_quorum_epoch.h"
#include "common/wire/messages/end_quorum_epoch.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/fetch_snapshot.h"
#include "common/wire/messages/remove_raft_voter.h"
#include "common/wire/messages/update_raft_voter.h"
#include "common/wire/messages/vote.h"
#include "tests/support/rng.h"
#include "tests/support/test_main.h"
#include "tests/unit/quorum/fake_peers.h"

enum { SEEDS = 400, STEPS = 300 };

struct chaos {
    struct fake_peers fake;
    struct rng rng;
    struct list exchanges;
    struct bytes snapshot; /* content of the most recently offered snapshot */
    int64_t end_offset;
    int32_t epoch;
    size_t sent;
};

struct exchange {
    struct list node;
    struct api_call call;
    struct arena arena;
};

static int64_t random_below(struct chaos *c, uint64_t below)
{
    return (int64_t)rng_below(&c->rng, below);
}

static int32_t random_id(struct chaos *c)
{
    return random_below(c, 10) == 0 ? (int32_t)random_below(c, 9) - 2
                                    : 1 + (int32_t)random_below(c, 3);
}

static int32_t random_epoch(struct chaos *c)
{
    return quorum_epoch(c->fake.quorum) +
           (random_below(c, 4) == 0 ? (int32_t)random_below(c, 4) - 2 : 0);
}

static int64_t random_offset(struct chaos *c)
{
    int64_t end = log_assigned_end(quorum_log(c->fake.quorum));
    return random_below(c, 3) == 0 ? random_below(c, (uint64_t)end + 4) - 2 : end;
}

static struct uuid random_directory(struct chaos *c, int32_t id)
{
    return random_below(c, 6) == 0 ? uuid_zero() : uuid_from_number(999 + (uint64_t)id);
}

static void exchange_free(struct exchange *exchange)
{
    list_remove(&exchange->node);
    arena_free(&exchange->arena);
    mem_free(exchange);
}

static void on_response(struct api_call *call)
{
    buf_unref(call->records);
    exchange_free(CONTAINER_OF(call, struct exchange, call));
}

#define SINGLE(array)                                                                              \
    ((array).count = 1, (array).items = arena_alloc(&exchange->arena, sizeof *(array).items),      \
     &(array).items[0])
#define REQUEST(name)                                                                              \
    struct name##_request *r = arena_alloc(&exchange->arena, sizeof *r);                           \
    wire_defaults(&wire_##name##_request, r);                                                      \
    exchange->call.request = r

static void build_vote(struct chaos *c, struct exchange *exchange)
{
    REQUEST(vote);
    __typeof__(r->topics.items) topic = SINGLE(r->topics);
    topic->topic_name = wire_str(QUORUM_TOPIC);
    __typeof__(topic->partitions.items) p = SINGLE(topic->partitions);
    p->replica_epoch = random_epoch(c);
    p->replica_id = random_id(c);
    p->replica_directory_id = random_directory(c, p->replica_id);
    p->last_offset = random_offset(c);
    p->last_offset_epoch = random_epoch(c) - 1;
    p->pre_vote = random_below(c, 2) == 0;
}

static void build_begin(struct chaos *c, struct exchange *exchange)
{
    REQUEST(begin_quorum_epoch);
    __typeof__(r->topics.items) topic = SINGLE(r->topics);
    topic->topic_name = wire_str(QUORUM_TOPIC);
    __typeof__(topic->partitions.items) p = SINGLE(topic->partitions);
    p->leader_id = random_id(c);
    p->leader_epoch = random_epoch(c);
    __typeof__(r->leader_endpoints.items) at = SINGLE(r->leader_endpoints);
    at->name = at->host = wire_str("h");
    at->port = (uint16_t)random_below(c, 3);
}

static void build_end(struct chaos *c, struct exchange *exchange)
{
    REQUEST(end_quorum_epoch);
    __typeof__(r->topics.items) topic = SINGLE(r->topics);
    topic->topic_name = wire_str(QUORUM_TOPIC);
    __typeof__(topic->partitions.items) p = SINGLE(topic->partitions);
    p->leader_id = random_id(c);
    p->leader_epoch = random_epoch(c);
}

static void build_fetch(struct chaos *c, struct exchange *exchange)
{
    REQUEST(fetch);
    r->replica_state.replica_id = random_id(c);
    r->max_wait_ms = (int32_t)random_below(c, 600) - 1;
    struct fetch_request_topic *topic = SINGLE(r->topics);
    topic->topic_id = quorum_topic_id();
    struct fetch_request_partition *p = SINGLE(topic->partitions);
    wire_struct_defaults(&wire_struct_fetch_request_partition, p);
    p->replica_directory_id = random_directory(c, r->replica_state.replica_id);
    p->current_leader_epoch = random_epoch(c);
    p->fetch_offset = random_offset(c);
    p->last_fetched_epoch = random_epoch(c);
}

static void build_fetch_snapshot(struct chaos *c, struct exchange *exchange)
{
    REQUEST(fetch_snapshot);
    r->replica_id = random_id(c);
    __typeof__(r->topics.items) topic = SINGLE(r->topics);
    topic->name = wire_str(QUORUM_TOPIC);
    __typeof__(topic->partitions.items) p = SINGLE(topic->partitions);
    p->current_leader_epoch = random_epoch(c);
    p->snapshot_id.end_offset = random_offset(c);
    p->position = random_below(c, 3) - 1;
}

static void build_add(struct chaos *c, struct exchange *exchange)
{
    REQUEST(add_raft_voter);
    r->voter_id = random_id(c);
    r->voter_directory_id = random_directory(c, r->voter_id);
    __typeof__(r->listeners.items) at = SINGLE(r->listeners);
    at->name = wire_str(random_below(c, 3) == 0 ? "other" : "C");
    at->host = wire_str("h");
    at->port = 9093;
}

static void build_remove(struct chaos *c, struct exchange *exchange)
{
    REQUEST(remove_raft_voter);
    r->voter_id = random_id(c);
    r->voter_directory_id = random_directory(c, r->voter_id);
}

static void build_update(struct chaos *c, struct exchange *exchange)
{
    REQUEST(update_raft_voter);
    r->voter_id = random_id(c);
    r->current_leader_epoch = random_epoch(c);
    r->voter_directory_id = random_directory(c, r->voter_id);
    r->k_raft_version_feature.max_supported_version = (int16_t)random_below(c, 2);
    __typeof__(r->listeners.items) at = SINGLE(r->listeners);
    at->name = wire_str("C");
    at->host = wire_str(random_below(c, 2) == 0 ? "h" : "g");
    at->port = 9093;
}

static void submit_random_request(struct chaos *c)
{
    static const struct {
        int16_t api_key;
        int16_t version;
        void (*fill)(struct chaos *c, struct exchange *exchange);
    } apis[] = {{52, 2, build_vote},   {52, 2, build_vote},           {53, 1, build_begin},
                {54, 1, build_end},    {1, 17, build_fetch},          {1, 17, build_fetch},
                {1, 17, build_fetch},  {59, 1, build_fetch_snapshot}, {80, 1, build_add},
                {81, 0, build_remove}, {82, 0, build_update}};
    int64_t i = random_below(c, sizeof apis / sizeof apis[0]);
    struct exchange *exchange = mem_zalloc(sizeof *exchange);
    list_push(&c->exchanges, &exchange->node);
    exchange->call.api_key = apis[i].api_key;
    exchange->call.version = apis[i].version;
    exchange->call.response =
        arena_alloc(&exchange->arena, wire_message_size(wire_api_of(apis[i].api_key)->response));
    exchange->call.arena = &exchange->arena;
    exchange->call.done = on_response;
    apis[i].fill(c, exchange);
    quorum_submit(c->fake.quorum, &exchange->call);
}

/* Puts the ID of a new random snapshot in the Fetch response. One in four of these snapshots is
 * corrupted by a flipped bit. */
static void offer_snapshot(struct chaos *c, struct fetch_response_partition *p)
{
    c->end_offset = random_offset(c) + random_below(c, 10);
    c->epoch = random_epoch(c) - 1;
    c->sent = 0;
    c->snapshot.size = 0;
    fake_encode_snapshot(&c->snapshot, 2 + (int32_t)random_below(c, 3),
                         2 + (int32_t)random_below(c, 3));
    if (random_below(c, 4) == 0) {
        c->snapshot.data[random_below(c, c->snapshot.size)] ^= 1;
    }
    p->snapshot_id.end_offset = c->end_offset;
    p->snapshot_id.epoch = c->epoch;
}

static void fill_snapshot_chunk(struct chaos *c, struct exchange *exchange,
                                struct fetch_snapshot_response *r, int32_t leader, int32_t epoch)
{
    __typeof__(r->topics.items) topic = SINGLE(r->topics);
    topic->name = wire_str(QUORUM_TOPIC);
    __typeof__(topic->partitions.items) p = SINGLE(topic->partitions);
    size_t left = c->snapshot.size - c->sent;
    size_t size = random_below(c, 3) == 0 ? left / 2 : left;
    p->current_leader.leader_id = leader;
    p->current_leader.leader_epoch = epoch;
    p->error_code = random_below(c, 10) == 0 ? KAFKA_SNAPSHOT_NOT_FOUND : 0;
    p->snapshot_id.end_offset = c->end_offset;
    p->snapshot_id.epoch = c->epoch;
    p->size = (int64_t)c->snapshot.size - (random_below(c, 20) == 0);
    p->position = (int64_t)c->sent;
    p->unaligned_records.data = c->snapshot.data == NULL ? NULL : c->snapshot.data + c->sent;
    p->unaligned_records.size = (int32_t)size;
    c->sent += size;
}

/* Responds to a random pending request. Vote, Fetch and FetchSnapshot get random content; other
 * APIs get default values. */
static void send_random_response(struct chaos *c)
{
    struct quorum_outbound_request *request = &c->fake.last_request[random_below(c, PEERS)];
    struct exchange *exchange = mem_zalloc(sizeof *exchange);
    struct bytes records = {0};
    uint64_t token = request->token;
    list_push(&c->exchanges, &exchange->node);
    if (token == 0) {
        exchange_free(exchange);
        return;
    }
    const struct wire_message *message = wire_api_of(request->api_key)->response;
    void *response = arena_alloc(&exchange->arena, wire_message_size(message));
    wire_defaults(message, response);
    int32_t epoch = random_epoch(c);
    int32_t leader = random_below(c, 3) == 0 ? -1 : random_id(c);
    if (request->api_key == 52) {
        struct vote_response *vote = response;
        __typeof__(vote->topics.items) topic = SINGLE(vote->topics);
        __typeof__(topic->partitions.items) p = SINGLE(topic->partitions);
        p->leader_id = random_below(c, 4) == 0 ? leader : -1;
        p->leader_epoch = epoch;
        p->vote_granted = random_below(c, 4) != 0;
    } else if (request->api_key == FETCH) {
        struct fetch_response *fetch = response;
        struct fetch_response_response *topic = SINGLE(fetch->responses);
        struct fetch_response_partition *p = SINGLE(topic->partitions);
        *p = fake_empty_partition();
        p->current_leader.leader_id = random_below(c, 3) == 0 ? leader : request->to;
        p->current_leader.leader_epoch = epoch;
        p->error_code = random_below(c, 4) == 0 ? KAFKA_NOT_LEADER_OR_FOLLOWER : 0;
        p->high_watermark = random_below(c, 3) == 0 ? random_offset(c) : -1;
        p->diverging_epoch.epoch = random_below(c, 8) == 0 ? epoch - 1 : -1;
        p->diverging_epoch.end_offset = random_below(c, 2) == 0 ? random_offset(c) : -1;
        if (random_below(c, 5) == 0) {
            offer_snapshot(c, p);
        }
        if (random_below(c, 2) == 0) {
            int64_t at = random_offset(c);
            fake_encode_voters(&records, at < 0 ? 0 : at, 2 + (int32_t)random_below(c, 3));
            p->records.data = records.data;
            p->records.size = (int32_t)records.size;
        }
    }
    if (request->api_key == FETCH_SNAPSHOT) {
        fill_snapshot_chunk(c, exchange, response, random_below(c, 8) == 0 ? leader : request->to,
                            epoch);
    }
    request->token = 0;
    quorum_on_response(c->fake.quorum, token, random_below(c, 10) == 0 ? ERR_REFUSED : ERR_NONE,
                       response);
    bytes_free(&records);
    exchange_free(exchange);
}

static void random_messages_never_crash_a_voter(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct chaos c = {0};
        rng_seed(&c.rng, seed);
        list_init(&c.exchanges);
        fake_start(&c.fake);
        c.fake.may_lead = true;
        for (int step = 0; step < STEPS && !c.fake.failed; step++) {
            if (random_below(&c, 2) == 0) {
                submit_random_request(&c);
            } else {
                send_random_response(&c);
            }
            if (quorum_role(c.fake.quorum) == QUORUM_LEADER && random_below(&c, 3) == 0) {
                struct quorum_record two[] = {{"a", 1}, {"b", 1}};
                struct err_text text;
                int64_t last = -1;
                (void)quorum_append(c.fake.quorum, quorum_epoch(c.fake.quorum), two, 2, &last,
                                    &text);
            }
            sim_run_for(c.fake.sim, random_below(&c, 4) == 0 ? random_below(&c, 1500) : 5);
        }
        fake_stop(&c.fake);
        bytes_free(&c.snapshot);
        while (!list_empty(&c.exchanges)) {
            exchange_free(CONTAINER_OF(c.exchanges.next, struct exchange, node));
        }
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(random_messages_never_crash_a_voter),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
