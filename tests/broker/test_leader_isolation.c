/* A leader that is cut off from its peers, or slept while another was elected, does not act the
 * leader to those who reach it; one that is new does not tell of ends that it does not know.
 * Sessions are 3 s here. */
#include "broker/server/server_internal.h"
#include "common/base/mem.h"
#include "tests/broker/three_brokers.h"

enum { SESSION_MS = 3000 };

struct scene {
    struct trio *trio;
    int32_t leader;
    int32_t other;
    struct line *line; /* to the leader */
    struct arena arena;
};

static struct scene *scene_with(uint64_t seed, int records)
{
    struct scene *s = mem_zalloc(sizeof *s);
    s->trio = trio_new(seed, TRIO_ALL);
    trio_topic(s->trio, "t");
    trio_produce(s->trio, "t", records);
    s->leader = trio_leader(s->trio, "t");
    s->other = s->leader % TRIO_ALL + 1;
    s->line = line_new(trio_desk(s->trio, s->leader));
    return s;
}

static struct scene *scene_new(uint64_t seed)
{
    return scene_with(seed, 3);
}

static void scene_free(struct scene *s)
{
    line_free(s->line);
    trio_free(s->trio);
    arena_free(&s->arena);
    mem_free(s);
}

static void cut_off(struct scene *s, bool apart)
{
    for (int32_t id = 1; id <= TRIO_ALL; id++) {
        if (id != s->leader) {
            sim_partition(trio_desk(s->trio, s->leader)->node, trio_desk(s->trio, id)->node, apart);
        }
    }
}

/* The connection has ended, as it should: another one. */
static void dial_again(struct scene *s)
{
    trio_run(s->trio, 50);
    assert_true(s->line->closed);
    line_free(s->line);
    s->line = line_new(trio_desk(s->trio, s->leader));
}

static int32_t send_produce(struct scene *s, int16_t acks)
{
    struct produce_request *r = produce_of(&s->arena, acks, 100);
    r->timeout_ms = 30000;
    return line_send(s->line, WIRE_PRODUCE, 9, r);
}

static int16_t produced(struct scene *s, int32_t id)
{
    const struct produce_response *out = line_take(s->line, WIRE_PRODUCE, 9, id, &s->arena);
    return out->responses.items[0].partition_responses.items[0].error_code;
}

static int32_t send_fetch(struct scene *s, int64_t offset)
{
    return line_send(s->line, WIRE_FETCH, 12, fetch_of(&s->arena, offset, 500, 1));
}

static int16_t fetched(struct scene *s, int32_t id)
{
    const struct fetch_response *out = line_take(s->line, WIRE_FETCH, 12, id, &s->arena);
    return out->responses.items[0].partitions.items[0].error_code;
}

static int32_t send_list(struct scene *s, int64_t time)
{
    struct list_offsets_request *r = request_new(WIRE_LIST_OFFSETS, &s->arena);
    r->replica_id = -1;
    r->topics.count = 1;
    r->topics.items = arena_array(&s->arena, 1, sizeof *r->topics.items);
    r->topics.items[0].name = wire_str("t");
    r->topics.items[0].partitions.count = 1;
    r->topics.items[0].partitions.items =
        arena_array(&s->arena, 1, sizeof *r->topics.items[0].partitions.items);
    r->topics.items[0].partitions.items[0].timestamp = time;
    r->topics.items[0].partitions.items[0].current_leader_epoch = -1;
    return line_send(s->line, WIRE_LIST_OFFSETS, 7, r);
}

static int16_t listed(struct scene *s, int32_t id)
{
    const struct list_offsets_response *out =
        line_take(s->line, WIRE_LIST_OFFSETS, 7, id, &s->arena);
    return out->topics.items[0].partitions.items[0].error_code;
}

/* The leader of "t" by the word of the cut-off broker. */
static int32_t told_leader(struct scene *s)
{
    struct metadata_request *r = request_new(WIRE_METADATA, &s->arena);
    r->topics.count = -1;
    const struct metadata_response *out = line_ask(s->line, WIRE_METADATA, 9, r, &s->arena);
    return out->topics.items[0].partitions.items[0].leader_id;
}

/* Who gives the followers less time than a session is told when it is up. */
static void test_time_is_up(void **state)
{
    (void)state;
    struct scene *s = scene_new(9);
    cut_off(s, true);
    struct produce_request *r = produce_of(&s->arena, -1, 100);
    r->timeout_ms = 500;
    const struct produce_response *out = line_ask(s->line, WIRE_PRODUCE, 9, r, &s->arena);
    const struct produce_response_partition_response *p =
        &out->responses.items[0].partition_responses.items[0];
    assert_int_equal(p->error_code, KAFKA_REQUEST_TIMED_OUT);
    assert_int_equal(p->base_offset, -1);
    assert_int_equal(p->log_append_time_ms, -1);
    assert_int_equal(p->log_start_offset, -1);
    assert_int_equal(p->error_message.size, -1);
    scene_free(s);
}

/* Its clients do not wait for it until their own time is up, nor are they told that it leads; once
 * they have had the time to go elsewhere it serves those who are still there. */
static void test_gives_way(void **state)
{
    (void)state;
    struct scene *s = scene_new(1);
    cut_off(s, true);
    int64_t cut_us = sim_now_us(s->trio->sim);
    int32_t id = send_produce(s, -1);
    assert_int_equal(produced(s, id), KAFKA_NOT_LEADER_OR_FOLLOWER);
    int64_t took_ms = (sim_now_us(s->trio->sim) - cut_us) / 1000;
    assert_in_range(took_ms, SESSION_MS / 2, 3 * SESSION_MS);
    dial_again(s);
    assert_int_equal(told_leader(s), -1);
    dial_again(s);
    assert_int_equal(fetched(s, send_fetch(s, 3)), KAFKA_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(listed(s, send_list(s, -1)), KAFKA_NOT_LEADER_OR_FOLLOWER);
    trio_run(s->trio, 2 * SESSION_MS);
    assert_int_not_equal(trio_partition(s->trio, s->other, "t")->leader, s->leader);
    assert_int_equal(told_leader(s), s->leader);
    assert_int_equal(fetched(s, send_fetch(s, 3)), KAFKA_NONE);
    assert_int_equal(listed(s, send_list(s, -1)), KAFKA_NONE);
    assert_int_equal(produced(s, send_produce(s, 1)), KAFKA_NONE);
    assert_int_equal(produced(s, send_produce(s, -1)), KAFKA_NOT_LEADER_OR_FOLLOWER);
    dial_again(s);
    cut_off(s, false);
    trio_await_isr(s->trio, s->other, "t", TRIO_ALL);
    assert_int_not_equal(trio_leader(s->trio, "t"), s->leader);
    scene_free(s);
}

/* One record of an idempotent producer. */
static int16_t numbered(struct scene *s, int32_t id, int32_t sequence)
{
    struct line *l = line_new(trio_desk(s->trio, id));
    struct produce_request *r = produce_of(&s->arena, -1, 1);
    struct batch_builder builder;
    struct bytes bytes = {0};
    batch_builder_init(&builder);
    builder.producer_id = 5;
    builder.producer_epoch = 0;
    builder.base_sequence = sequence;
    batch_builder_add(&builder, 1000, (struct wire_bytes){NULL, -1},
                      (struct wire_bytes){(const uint8_t *)"v", 1}, NULL, 0);
    assert_int_equal(batch_build(&builder, &bytes, NULL), ERR_NONE);
    struct wire_records *records = &r->topic_data.items[0].partition_data.items[0].records;
    records->data = arena_dup(&s->arena, bytes.data, bytes.size);
    records->size = (int32_t)bytes.size;
    bytes_free(&bytes);
    batch_builder_free(&builder);
    const struct produce_response *out = line_ask(l, WIRE_PRODUCE, 9, r, &s->arena);
    line_free(l);
    return out->responses.items[0].partition_responses.items[0].error_code;
}

/* The producer wrote at the next leader, and is led back by metadata that is old: what it writes
 * then is not out of order, which it would take for the end, but at the wrong place. */
static void test_judges_nobody(void **state)
{
    (void)state;
    struct scene *s = scene_new(2);
    assert_int_equal(numbered(s, s->leader, 0), KAFKA_NONE);
    cut_off(s, true);
    trio_run(s->trio, 4 * SESSION_MS);
    int32_t next = trio_partition(s->trio, s->other, "t")->leader;
    assert_int_not_equal(next, s->leader);
    assert_int_equal(numbered(s, next, 1), KAFKA_NONE);
    assert_int_equal(numbered(s, s->leader, 2), KAFKA_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(numbered(s, next, 2), KAFKA_NONE);
    scene_free(s);
}

/* What came while it slept is answered by nobody who takes himself for the leader. */
static void test_wakes(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed < 20; seed++) {
        struct scene *s = scene_new(seed);
        struct line *lines[] = {s->line, line_new(trio_desk(s->trio, s->leader)),
                                line_new(trio_desk(s->trio, s->leader))};
        sim_node_stall(trio_desk(s->trio, s->leader)->node, 3 * SESSION_MS * 1000);
        trio_run(s->trio, 2 * SESSION_MS);
        assert_int_not_equal(trio_partition(s->trio, s->other, "t")->leader, s->leader);
        int32_t ids[3];
        for (int i = 0; i < 3; i++) {
            s->line = lines[i];
            ids[i] = i < 2 ? send_produce(s, i == 0 ? 1 : -1) : send_list(s, -1);
        }
        for (int i = 0; i < 3; i++) {
            s->line = lines[i];
            assert_int_equal(i < 2 ? produced(s, ids[i]) : listed(s, ids[i]),
                             KAFKA_NOT_LEADER_OR_FOLLOWER);
        }
        trio_await_isr(s->trio, s->other, "t", TRIO_ALL);
        line_free(lines[0]);
        line_free(lines[1]);
        scene_free(s);
    }
}

static struct desk *desk_of(struct scene *s, int32_t id)
{
    return trio_desk(s->trio, id);
}

static bool leads(struct scene *s, int32_t id)
{
    return id != s->leader && replica_check(trio_replica(s->trio, id, "t"), -1, true) == KAFKA_NONE;
}

/* Runs until that follower has written so many records, and lets it say so to nobody. */
static void silence_once_written(struct scene *s, int32_t id, int64_t records)
{
    while (log_end(replica_log(trio_replica(s->trio, id, "t"))) < records) {
        assert_true(sim_step(s->trio->sim));
    }
    sim_block(desk_of(s, id)->node, desk_of(s, s->leader)->node, true);
}

/* Two have the last record, one leads and does not know yet that it was committed: who asks by its
 * time is not told that there is none, and who asks for the latest is told of none before it. */
static void mark_is_not_known(uint64_t seed, bool only)
{
    struct scene *s = scene_with(seed, 0);
    int32_t third = 6 - s->leader - s->other;
    struct line *lines[] = {s->line, line_new(desk_of(s, s->other)), line_new(desk_of(s, third))};
    if (!only) {
        assert_int_equal(produced(s, send_produce(s, -1)), KAFKA_NONE);
        trio_run(s->trio, 2000);
    }
    send_produce(s, 1);
    silence_once_written(s, s->other, only ? 1 : 2);
    silence_once_written(s, third, only ? 1 : 2);
    trio_kill(s->trio, s->leader);
    struct sim_path slow = {.delay_min_us = 50000, .delay_max_us = 50000}; /* clients are quicker */
    sim_path_set(desk_of(s, s->other)->node, desk_of(s, third)->node, slow);
    sim_path_set(desk_of(s, third)->node, desk_of(s, s->other)->node, slow);
    while (!leads(s, s->other) && !leads(s, third)) {
        assert_true(sim_step(s->trio->sim));
    }
    int32_t next = leads(s, s->other) ? s->other : third;
    s->line = lines[next == third ? 2 : 1];
    int32_t ids[] = {send_list(s, -1), send_list(s, -3), send_list(s, 1000), send_list(s, -2)};
    assert_int_equal(listed(s, ids[0]), KAFKA_OFFSET_NOT_AVAILABLE);
    assert_int_equal(listed(s, ids[1]), KAFKA_OFFSET_NOT_AVAILABLE);
    assert_int_equal(listed(s, ids[2]), only ? KAFKA_OFFSET_NOT_AVAILABLE : KAFKA_NONE);
    assert_int_equal(listed(s, ids[3]), KAFKA_NONE);
    trio_run(s->trio, 2000);
    assert_int_equal(listed(s, send_list(s, 1000)), KAFKA_NONE);
    line_free(lines[0]);
    line_free(lines[next == third ? 1 : 2]);
    scene_free(s);
}

static void test_mark_not_known(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 5; seed++) {
        mark_is_not_known(seed, true);
        mark_is_not_known(seed, false);
    }
}

/* Fetches from the follower that the cut-off broker is of "u": in session `id`, or to begin one. */
static int32_t send_session_fetch(struct scene *s, int32_t id, int32_t epoch)
{
    struct fetch_request *r = fetch_of(&s->arena, 0, epoch > 0 ? 60000 : 0, 1);
    r->topics.items[0].topic = wire_str("u");
    r->session_id = id;
    r->session_epoch = epoch;
    return line_send(s->line, WIRE_FETCH, 12, r);
}

/* The connection's last answer is given from inside the call for a request behind it, which goes
 * down with the connection while it is looked at. */
static void test_farewell_in_a_call(void **state)
{
    (void)state;
    struct scene *s = scene_new(3);
    struct metadata_request *ask = request_new(WIRE_METADATA, &s->arena);
    ask->topics.count = -1;
    trio_topic(s->trio, "u");
    assert_int_not_equal(trio_leader(s->trio, "u"), s->leader);
    const struct fetch_response *begun =
        line_take(s->line, WIRE_FETCH, 12, send_session_fetch(s, 0, 0), &s->arena);
    assert_int_not_equal(begun->session_id, 0);
    cut_off(s, true);
    struct line *first = s->line;
    s->line = line_new(trio_desk(s->trio, s->leader));
    assert_int_equal(produced(s, send_produce(s, -1)), KAFKA_NOT_LEADER_OR_FOLLOWER);
    line_free(s->line);
    s->line = first;
    int32_t parked = send_session_fetch(s, begun->session_id, 1);
    int32_t told = line_send(s->line, WIRE_METADATA, 9, ask);
    trio_run(s->trio, 50);
    assert_int_equal(s->line->got, s->line->taken);
    send_session_fetch(s, begun->session_id, 2);
    const struct fetch_response *ended = line_take(s->line, WIRE_FETCH, 12, parked, &s->arena);
    assert_int_equal(ended->error_code, KAFKA_INVALID_FETCH_SESSION_EPOCH);
    line_take(s->line, WIRE_METADATA, 9, told, &s->arena);
    trio_run(s->trio, 50);
    assert_true(s->line->closed);
    scene_free(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_time_is_up),     cmocka_unit_test(test_gives_way),
        cmocka_unit_test(test_judges_nobody),  cmocka_unit_test(test_wakes),
        cmocka_unit_test(test_mark_not_known), cmocka_unit_test(test_farewell_in_a_call),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
