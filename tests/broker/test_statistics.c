/* Tests DescribeStatistics against the rules in describe_statistics.msg. The simulator checks that
 * no change goes unmarked (tests/sim/checkers/statistics.c). */
#include "broker/coordinator/group/group_statistics.h"
#include "broker/metrics/counters.h"
#include "broker/server/server_internal.h"
#include "common/base/version.h"
#include "common/wire/messages/api_versions.h"
#include "common/wire/messages/create_acls.h"
#include "common/wire/messages/delete_acls.h"
#include "common/wire/messages/delete_groups.h"
#include "common/wire/messages/delete_topics.h"
#include "common/wire/messages/describe_statistics.h"
#include "common/wire/messages/heartbeat.h"
#include "common/wire/messages/join_group.h"
#include "common/wire/messages/offset_commit.h"
#include "common/wire/messages/produce.h"
#include "common/wire/messages/sync_group.h"
#include "common/wire/rebalance_trigger.h"
#include "common/wire/statistics.h"
#include "tests/broker/consumer_group_fixture.h"
#include "tests/broker/three_broker_fixture.h"
#include "tests/support/test_main.h"

#define AUTHORIZER "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"

enum { ALL = STATISTICS_BROKER | STATISTICS_PARTITIONS | STATISTICS_GROUPS };

static struct arena arena;

struct console {
    struct one_broker *broker;
    const char *user; /* NULL for the anonymous user. */
    struct wire_bytes cursor;
    int32_t max_entries;
    int32_t recent_ms;
};

static const struct describe_statistics_response *ask(struct console *console, int32_t sections)
{
    struct raw_conn *c = console->user != NULL
                             ? raw_conn_new_as(console->broker, 9092, console->user)
                             : raw_conn_new(console->broker);
    struct describe_statistics_request request = {.sections = sections,
                                                  .cursor = console->cursor,
                                                  .max_entries = console->max_entries,
                                                  .recent_ms = console->recent_ms};
    const struct describe_statistics_response *response =
        raw_conn_call(c, WIRE_DESCRIBE_STATISTICS, 0, &request, &arena);
    assert_int_equal(response->error_code, KAFKA_NONE);
    /* Decoded strings point into the connection's frames. */
    struct wire_out out = {0};
    assert_int_equal(wire_encode(&wire_describe_statistics_response, 0, response, &out), 0);
    struct wire_in in =
        wire_in_of(arena_dup(&arena, out.bytes.data, out.bytes.size), out.bytes.size);
    struct describe_statistics_response *copy = arena_alloc(&arena, sizeof *copy);
    assert_int_equal(wire_decode(&wire_describe_statistics_response, 0, &in, copy, &arena), 0);
    wire_out_free(&out);
    raw_conn_free(c);
    console->cursor = copy->cursor;
    return copy;
}

static const struct describe_statistics_response *ask_for_samples(struct one_broker *b,
                                                                  const char *user)
{
    return ask(&(struct console){.broker = b, .user = user, .recent_ms = VALUE_SAMPLES_WINDOW_MS},
               ALL | STATISTICS_CLIENTS);
}

static const struct describe_statistics_response_partition *
partition_in(const struct describe_statistics_response *response, const char *topic, int32_t index)
{
    for (int32_t i = 0; i < response->topics.count; i++) {
        const struct describe_statistics_response_topic *t = &response->topics.items[i];
        for (int32_t k = 0; wire_str_is(t->name, topic) && k < t->partitions.count; k++) {
            if (t->partitions.items[k].partition == index) {
                return &t->partitions.items[k];
            }
        }
    }
    return NULL;
}

static int32_t partition_count(const struct describe_statistics_response *response)
{
    int32_t count = 0;
    for (int32_t i = 0; i < response->topics.count; i++) {
        count += response->topics.items[i].partitions.count;
    }
    return count;
}

/* Returns text such as "g all orders-0=7 orders-1=7; h deleted". */
static const char *groups_in(const struct describe_statistics_response *response)
{
    const char *text = "";
    for (int32_t i = 0; i < response->groups.count; i++) {
        const struct describe_statistics_response_group *g = &response->groups.items[i];
        assert_true(g->error_code == KAFKA_NONE || g->activity == NULL);
        text = arena_printf(&arena, "%s%s%s%s", text, i > 0 ? "; " : "",
                            wire_str_dup(&arena, g->group_id),
                            g->error_code == KAFKA_GROUP_ID_NOT_FOUND           ? " deleted"
                            : g->error_code == KAFKA_GROUP_AUTHORIZATION_FAILED ? " denied"
                            : g->has_all_offsets                                ? " all"
                                                                                : "");
        for (int32_t k = 0; k < g->topics.count; k++) {
            const struct describe_statistics_response_group_topic *t = &g->topics.items[k];
            for (int32_t n = 0; n < t->offsets.count; n++) {
                text = arena_printf(&arena, "%s %s-%d=%lld", text, wire_str_dup(&arena, t->name),
                                    t->offsets.items[n].partition,
                                    (long long)t->offsets.items[n].committed_offset);
            }
        }
    }
    return text;
}

/* Commits an offset for the partitions [first, end). */
static enum kafka_error try_commit_range(struct raw_conn *c, const char *group,
                                         const char *topic_name, int32_t first, int32_t end,
                                         int64_t offset)
{
    struct offset_commit_request_topic topic = {.name = wire_str(topic_name)};
    ALLOC_ITEMS(&arena, topic.partitions, end - first);
    for (int32_t i = first; i < end; i++) {
        topic.partitions.items[i - first].partition_index = i;
        topic.partitions.items[i - first].committed_offset = offset;
    }
    struct offset_commit_request request = {.group_id = wire_str(group),
                                            .generation_id_or_member_epoch = -1,
                                            .group_instance_id = WIRE_STR_NULL,
                                            .topics = {&topic, 1}};
    const struct offset_commit_response *out =
        raw_conn_call(c, WIRE_OFFSET_COMMIT, 8, &request, &arena);
    return out->topics.items->partitions.items->error_code;
}

static void commit_range(struct raw_conn *c, const char *group, const char *topic_name,
                         int32_t first, int32_t end, int64_t offset)
{
    assert_int_equal(try_commit_range(c, group, topic_name, first, end, offset), KAFKA_NONE);
}

static void delete_group(struct raw_conn *c, const char *group)
{
    struct wire_str id = wire_str(group);
    const struct delete_groups_response *out =
        raw_conn_call(c, WIRE_DELETE_GROUPS, 2, &(struct delete_groups_request){{&id, 1}}, &arena);
    assert_int_equal(out->results.items->error_code, KAFKA_NONE);
}

/* Returns the size of the batch. */
static int32_t produce_one(struct raw_conn *c, const char *topic, int32_t partition)
{
    struct produce_request *request = new_produce_request(&arena, -1, 100);
    request->topic_data.items->name = wire_str(topic);
    request->topic_data.items->partition_data.items->index = partition;
    const struct produce_response *out = raw_conn_call(c, WIRE_PRODUCE, 9, request, &arena);
    assert_int_equal(out->responses.items->partition_responses.items->error_code, KAFKA_NONE);
    return request->topic_data.items->partition_data.items->records.size;
}

/* Returns -1 if the metric is absent. */
static int64_t number_of(struct wire_bytes numbers, enum metric metric)
{
    const char *name = arena_printf(&arena, "\n%s ", metric_table[metric].name);
    const char *at =
        strstr(arena_printf(&arena, "\n%.*s", (int)numbers.size, (const char *)numbers.data), name);
    return at != NULL ? strtoll(at + strlen(name), NULL, 10) : -1;
}

static void test_reports_only_changes_to_each_console(void **state)
{
    (void)state;
    struct group_fixture *f = group_fixture_new(NULL);
    struct console first = {.broker = f->broker};
    struct console second = first;
    const struct describe_statistics_response *r = ask(&first, ALL);
    assert_int_equal(r->reset_sections, STATISTICS_PARTITIONS | STATISTICS_GROUPS);
    assert_int_equal(partition_count(r), 6); /* t, orders and __consumer_offsets */
    assert_true(wire_str_is(r->broker->version, version_string()));
    int64_t bytes_before = number_of(r->broker->numbers, METRIC_BYTES_IN);
    ask(&second, ALL);
    wait_ms(f, 40000); /* Retention checks and offset checkpoints change nothing. */
    r = ask(&first, ALL);
    assert_int_equal(r->reset_sections + r->has_more + partition_count(r), 0);

    int64_t bytes = produce_one(f->conn, "t", 0) + produce_one(f->conn, "t", 0);
    struct console before_loss = first;
    ask(&before_loss, ALL);         /* This response is lost. */
    ask(&first, STATISTICS_GROUPS); /* A section that is not requested keeps its place. */
    r = ask(&first, ALL);
    const struct describe_statistics_response_partition *p = partition_in(r, "t", 0);
    assert_int_equal(partition_count(r), 1);
    assert_true(p->is_leader && p->log_start_offset == 0 && p->log_end_offset == 2);
    assert_true(p->high_watermark == 2 && p->last_stable_offset == 2 && p->log_dir == 0);
    assert_true(p->size_bytes == bytes && p->bytes_in == bytes && p->records_in == 2);
    assert_int_equal(number_of(r->broker->numbers, METRIC_BYTES_IN) - bytes_before, bytes);
    assert_int_equal(r->broker->produce_latency.count, 2);

    call(f, WIRE_FETCH, 12, new_fetch_request(&arena, 1, 0, 1));
    r = ask(&first, ALL);
    p = partition_in(r, "t", 0);
    assert_true(p->bytes_out == bytes / 2 && p->records_out == 1 && p->records_in == 2);
    assert_int_equal(number_of(r->broker->numbers, METRIC_BYTES_OUT), bytes / 2);
    produce_one(f->conn, "orders", 3);
    assert_int_equal(partition_count(ask(&first, ALL)), 1);
    assert_int_equal(partition_count(ask(&second, ALL)), 2);
    group_fixture_free(f);
}

/* A pass must end, and omit nothing, although every page is outdated by the time of the next. */
static void test_pages(void **state)
{
    (void)state;
    enum { COUNT = 200 };
    struct group_fixture *f = group_fixture_new(NULL);
    create_topic(f, "wide", COUNT);
    commit_range(f->conn, "large", "wide", 0, COUNT, 1);
    commit_range(f->conn, "small", "wide", 0, 1, 1);
    struct console console = {.broker = f->broker, .max_entries = 7};
    struct console other = {.broker = f->broker};
    int seen[COUNT] = {0};
    int32_t resets = 0;
    int32_t offsets = 0;
    const struct describe_statistics_response *r;
    do {
        r = ask(&console, ALL);
        assert_in_range(partition_count(r), 0, 7);
        assert_non_null(r->broker);
        assert_int_equal(resets & r->reset_sections, 0);
        resets |= r->reset_sections;
        for (int32_t i = 0; i < COUNT; i++) {
            seen[i] += partition_in(r, "wide", i) != NULL;
        }
        for (int32_t i = 0; i < r->groups.count; i++) {
            offsets += r->groups.items[i].topics.items->offsets.count;
        }
        if (partition_in(r, "t", 0) != NULL) {
            produce_one(f->conn, "t", 0); /* The next pass must report this. */
        }
        produce_one(f->conn, "wide", 0);
        produce_one(f->conn, "wide", COUNT - 1);
        ask(&other, ALL);
    } while (r->has_more);
    for (int32_t i = 0; i < COUNT; i++) {
        assert_int_equal(seen[i], 1);
    }
    assert_int_equal(resets, STATISTICS_PARTITIONS | STATISTICS_GROUPS);
    assert_int_equal(offsets, COUNT + 1);
    r = ask(&console, ALL);
    assert_true(!r->has_more && partition_count(r) == 3 && r->groups.count == 0);
    group_fixture_free(f);
}

static void test_invalid_requests(void **state)
{
    (void)state;
    struct group_fixture *f = group_fixture_new(NULL);
    struct console console = {.broker = f->broker};
    commit_range(f->conn, "g", "orders", 0, 1, 7);
    struct wire_bytes valid = ask(&console, ALL)->cursor;
    for (int32_t i = 0; i < valid.size; i++) {
        uint8_t *changed = arena_dup(&arena, valid.data, (size_t)valid.size);
        changed[i] ^= 0x81;
        console.cursor = (struct wire_bytes){changed, valid.size};
        assert_false(ask(&console, ALL)->has_more);
        console.cursor = (struct wire_bytes){valid.data, i};
        assert_int_equal(partition_count(ask(&console, ALL)), 6);
    }
    const struct describe_statistics_response *r =
        call(f, WIRE_DESCRIBE_STATISTICS, 0,
             &(struct describe_statistics_request){.sections = ALL, .max_entries = -1});
    assert_int_equal(r->error_code, KAFKA_INVALID_REQUEST);
    group_fixture_free(f);
}

static void test_commits_and_deletions(void **state)
{
    (void)state;
    struct group_fixture *f = group_fixture_new(NULL);
    struct console console = {.broker = f->broker};
    commit_range(f->conn, "g", "orders", 0, 2, 7);
    commit_range(f->conn, "g", "t", 0, 1, 3);
    const struct describe_statistics_response *r = ask(&console, ALL);
    assert_string_equal(groups_in(r), "g all orders-0=7 orders-1=7 t-0=3");
    assert_int_equal(r->loaded_offsets_partitions.count, 1);
    struct describe_statistics_response_offset before =
        r->groups.items->topics.items->offsets.items[1];
    assert_in_range(r->now_ms - before.commit_time_ms, 0, 1000);
    assert_int_equal(before.commit_interval_ms, -1);
    assert_string_equal(groups_in(ask(&console, ALL)), "");

    wait_ms(f, 30000);
    commit_range(f->conn, "g", "orders", 1, 2, 7);
    r = ask(&console, ALL);
    assert_string_equal(groups_in(r), "g orders-1=7");
    struct describe_statistics_response_offset after =
        r->groups.items->topics.items->offsets.items[0];
    assert_in_range(after.commit_interval_ms, 30000, 31000);
    assert_int_equal(after.commit_time_ms - before.commit_time_ms, after.commit_interval_ms);
    assert_int_equal(before.unchanged_ms, 0);
    assert_int_equal(after.unchanged_ms, after.commit_interval_ms);

    int64_t topics_version = r->topics_version;
    struct delete_topics_request_topic topic = {.name = wire_str("t")};
    call(f, WIRE_DELETE_TOPICS, 6,
         &(struct delete_topics_request){.topics = {&topic, 1}, .timeout_ms = 5000});
    wait_ms(f, 1000);
    r = ask(&console, ALL);
    assert_string_equal(groups_in(r), "g all orders-0=7 orders-1=7");
    assert_true(r->topics_version != topics_version && partition_in(r, "t", 0) == NULL);

    struct console slow = console;
    delete_group(f->conn, "g");
    assert_string_equal(groups_in(ask(&console, ALL)), "g deleted");
    commit_range(f->conn, "g", "orders", 3, 4, 1);
    assert_string_equal(groups_in(ask(&console, ALL)), "g all orders-3=1");
    assert_string_equal(groups_in(ask(&slow, ALL)), "g deleted; g all orders-3=1");

    reload(f);
    r = ask(&console, ALL);
    assert_int_equal(r->reset_sections, STATISTICS_GROUPS);
    assert_string_equal(groups_in(r), "g all orders-3=1");
    coordinator_resign(groups_coordinator(f->broker->broker->groups), 0);
    r = ask(&console, ALL);
    assert_int_equal(r->reset_sections, STATISTICS_GROUPS);
    assert_int_equal(r->groups.count + r->loaded_offsets_partitions.count, 0);
    group_fixture_free(f);
}

static void test_forgotten_deletions_reset_the_groups(void **state)
{
    (void)state;
    enum { ID_BYTES = 16000 };
    struct group_fixture *f = group_fixture_new(NULL);
    struct console current = {.broker = f->broker};
    commit_range(f->conn, "g", "orders", 0, 1, 7);
    ask(&current, ALL);
    struct console slow = current;
    for (int i = 0; i <= DELETED_GROUPS_MAX_BYTES / ID_BYTES; i++) {
        const char *id = arena_printf(&arena, "%0*d", ID_BYTES, i);
        commit_range(f->conn, id, "orders", 0, 1, 7);
        delete_group(f->conn, id);
        const struct describe_statistics_response *r = ask(&current, ALL);
        assert_true(r->reset_sections == 0 && r->groups.count == 1);
    }
    const struct describe_statistics_response *r = ask(&slow, ALL);
    assert_int_equal(r->reset_sections, STATISTICS_GROUPS);
    assert_string_equal(groups_in(r), "g all orders-0=7");
    group_fixture_free(f);
}

/* Returns the new membership version of the only group, which must have changed. */
static int64_t expect_membership(struct console *console, int64_t old_version, const char *state,
                                 int32_t member_count)
{
    const struct describe_statistics_response *r = ask(console, ALL);
    assert_int_equal(r->groups.count, 1);
    assert_string_equal(wire_str_dup(&arena, r->groups.items->state), state);
    assert_int_equal(r->groups.items->member_count, member_count);
    assert_int_not_equal(r->groups.items->membership_version, old_version);
    return r->groups.items->membership_version;
}

static const struct describe_statistics_response_activity *activity_of(struct console *console)
{
    const struct describe_statistics_response *r = ask(console, STATISTICS_GROUPS);
    assert_int_equal(r->groups.count, 1);
    return r->groups.items->activity;
}

static void test_consumer_group_membership(void **state)
{
    (void)state;
    struct group_fixture *f = group_fixture_new(NULL);
    struct console console = {.broker = f->broker};
    int32_t epoch = JOIN(f, "a").epoch;
    heartbeat(f, "a", epoch, 0xF);
    int64_t version = expect_membership(&console, 0, "Stable", 1);
    heartbeat(f, "a", epoch, NO_LIST);
    assert_int_equal(ask(&console, ALL)->groups.count, 0);
    assert_int_equal(commit(f, 9, "a", epoch, 1), KAFKA_NONE);
    assert_int_equal(ask(&console, ALL)->groups.items->membership_version, version);
    wait_ms(f, 2000);
    JOIN(f, "b");
    version = expect_membership(&console, version, "Reconciling", 2);
    wait_ms(f, 50000);
    expect_membership(&console, version, "Empty", 0);
    group_fixture_free(f);
}

static void test_classic_group_membership(void **state)
{
    (void)state;
    struct group_fixture *f = group_fixture_new(NULL);
    struct console console = {.broker = f->broker};
    struct join_group_request_protocol protocol = {.name = wire_str("range")};
    struct join_group_request join = {.group_id = wire_str("g"),
                                      .session_timeout_ms = 10000,
                                      .rebalance_timeout_ms = 10000,
                                      .group_instance_id = wire_str("static"),
                                      .protocol_type = wire_str("connect"),
                                      .protocols = {&protocol, 1},
                                      .reason = WIRE_STR_NULL};
    const struct join_group_response *joined = call(f, WIRE_JOIN_GROUP, 9, &join);
    int64_t version = expect_membership(&console, 0, "CompletingRebalance", 1);
    assert_int_equal(activity_of(&(struct console){.broker = f->broker})->awaited_members.count, 1);
    struct sync_group_request *sync = request_new(WIRE_SYNC_GROUP, &arena);
    sync->group_id = join.group_id;
    sync->generation_id = joined->generation_id;
    sync->member_id = joined->member_id;
    call(f, WIRE_SYNC_GROUP, 3, sync);
    version = expect_membership(&console, version, "Stable", 1);
    call(f, WIRE_HEARTBEAT, 4,
         &(struct heartbeat_request){join.group_id, joined->generation_id, joined->member_id,
                                     WIRE_STR_NULL});
    assert_int_equal(ask(&console, ALL)->groups.count, 0);
    call(f, WIRE_JOIN_GROUP, 9, &join); /* The static member gets a new id without a rebalance. */
    version = expect_membership(&console, version, "Stable", 1);
    wait_ms(f, 11000);
    expect_membership(&console, version, "Empty", 0);
    wait_ms(f, 20000);
    reload(f);
    assert_in_range(activity_of(&console)->empty_age_ms, 20000, 26000);
    group_fixture_free(f);
}

static void test_only_a_member_that_must_revoke_is_awaited(void **state)
{
    (void)state;
    struct group_fixture *f = group_fixture_new(NULL);
    struct console console = {.broker = f->broker};
    int32_t epoch = JOIN(f, "a").epoch;
    assert_int_equal(activity_of(&console)->wait_age_ms, -1);
    assert_int_equal(commit(f, 9, "a", epoch, 1), KAFKA_NONE);
    assert_null(activity_of(&console));
    wait_ms(f, 2000);
    JOIN(f, "b");
    for (int i = 1; i <= 2; i++) { /* The wait begins before "a" is told, and continues. */
        wait_ms(f, 3000);
        const struct describe_statistics_response_activity *a = activity_of(&console);
        assert_int_equal(a->rebalance_count, 2);
        assert_in_range(a->wait_age_ms, i * 3000, i * 3000 + 1000);
        assert_int_equal(a->awaited_members.count, 1);
        assert_true(wire_str_is(a->awaited_members.items[0], "a"));
        heartbeat(f, "a", epoch, 0xF);
    }
    wait_ms(f, 100000);
    const struct describe_statistics_response_activity *a = activity_of(&console);
    assert_int_equal(a->awaited_members.count, 0);
    assert_int_equal(a->triggers.count, 4);
    assert_int_equal(a->triggers.items[2].kind, TRIGGER_REBALANCE_EXPIRED);
    assert_int_equal(a->triggers.items[2].rebalance_timeout_ms, REBALANCE_TIMEOUT_MS);
    assert_int_equal(a->triggers.items[3].kind, TRIGGER_SESSION_EXPIRED);
    assert_in_range(a->empty_age_ms, 60000, 63000);
    reload(f);
    assert_in_range(activity_of(&console)->empty_age_ms, a->empty_age_ms, a->empty_age_ms + 5000);
    group_fixture_free(f);
}

static void test_a_new_coordinator_reads_the_runs_of_a_job_from_the_log(UNUSED void **state)
{
    struct group_fixture *f = group_fixture_new("offsets.retention.minutes=600");
    struct console console = {.broker = f->broker};
    for (int run = 0; run < 2; run++) {
        assert_int_equal(commit(f, 9, "a", JOIN(f, "a").epoch, 1), KAFKA_NONE);
        wait_ms(f, 10000);
        heartbeat(f, "a", -1, NO_LIST);
        wait_ms(f, 50000);
    }
    JOIN(f, "a");
    reload(f);
    heartbeat(f, "a", -1, NO_LIST);
    const struct describe_statistics_response_activity *a = activity_of(&console);
    assert_in_range(a->load_age_ms, 0, 1000);
    assert_int_equal(a->triggers.count, 3);
    for (int run = 0; run < 3; run++) {
        const struct describe_statistics_response_trigger *t = &a->triggers.items[run];
        assert_int_equal(t->kind, TRIGGER_LEFT);
        assert_int_equal(t->member_id.size, run == 2);
        assert_in_range(t->join_age_ms, (2 - run) * 60000, (2 - run) * 60000 + 5000);
        assert_in_range(t->join_age_ms - t->age_ms, run == 2 ? 0 : 10000, 11000);
    }
    wait_ms(f, 5 * 3600000);
    reload(f);
    assert_int_equal(activity_of(&console)->triggers.count, 0);
    group_fixture_free(f);
}

static void test_triggers_are_bounded_and_joins_displace_no_departure(void **state)
{
    (void)state;
    struct group_fixture *f = group_fixture_new(NULL);
    JOIN(f, "a");
    heartbeat(f, "a", -1, NO_LIST);
    for (int i = 0; i < 3 * TRIGGERS_KEPT; i++) {
        JOIN(f, arena_printf(&arena, "%01000d", i));
    }
    const struct describe_statistics_response_activity *a =
        activity_of(&(struct console){.broker = f->broker});
    assert_int_equal(a->triggers.count, 1 + TRIGGERS_KEPT);
    assert_int_equal(a->triggers.items[0].kind, TRIGGER_LEFT);
    assert_int_equal(a->triggers.items[1].member_id.size, TRIGGER_TEXT_MAX_BYTES);
    group_fixture_free(f);
}

static void test_the_size_of_a_refused_commit_covers_all_its_offsets(void **state)
{
    (void)state;
    struct group_fixture *f = group_fixture_new("message.max.bytes=1000");
    struct console console = {.broker = f->broker};
    create_topic(f, "wide", 60);
    commit_range(f->conn, "g", "wide", 0, 1, 5);
    assert_int_equal(try_commit_range(f->conn, "g", "wide", 0, 60, 6),
                     KAFKA_INVALID_COMMIT_OFFSET_SIZE);
    const struct describe_statistics_response_activity *a = activity_of(&console);
    assert_true(a->refused_commit);
    assert_int_equal(a->refused_error, KAFKA_MESSAGE_TOO_LARGE);
    assert_in_range(a->refused_bytes, 60 * 60, 60 * 100);
    JOIN(f, "a");
    heartbeat(f, "a", -1, NO_LIST);
    assert_true(activity_of(&console)->refusal_age_ms >= 0);
    commit_range(f->conn, "g", "wide", 0, 1, 7);
    assert_int_equal(activity_of(&console)->refusal_age_ms, -1);
    group_fixture_free(f);
}

static void allow_alice(struct raw_conn *admin, int8_t operation, int8_t type, const char *name)
{
    struct create_acls_request_creation acl = {
        type,          wire_str(name), ACL_LITERAL, wire_str("User:alice"),
        wire_str("*"), operation,      ACL_ALLOW};
    const struct create_acls_response *out =
        raw_conn_call(admin, WIRE_CREATE_ACLS, 3, &(struct create_acls_request){{&acl, 1}}, &arena);
    assert_int_equal(out->results.items->error_code, KAFKA_NONE);
}

static void test_console_fetches_are_not_consumer_traffic(void **state)
{
    (void)state;
    struct one_broker *b =
        one_broker_new(1, (const char *[]){AUTHORIZER, "super.users=User:ANONYMOUS", NULL});
    struct raw_conn *conns[] = {raw_conn_new(b), raw_conn_new_as(b, 9092, "alice")};
    allow_alice(conns[0], ACL_READ, ACL_TOPIC, "t");
    int64_t bytes = produce_one(conns[0], "t", 0);
    /* Alice may not describe the cluster, so the console's client id does not hide her fetch. */
    for (int i = 0; i < 2; i++) {
        conns[i]->client_id = "barnabas";
        raw_conn_call(conns[i], WIRE_FETCH, 12, new_fetch_request(&arena, 0, 0, 1), &arena);
        const struct describe_statistics_response *r = ask(&(struct console){.broker = b}, ALL);
        assert_int_equal(number_of(r->broker->numbers, METRIC_CONSOLE_BYTES_OUT), bytes);
        assert_int_equal(partition_in(r, "t", 0)->bytes_out, i * bytes);
        assert_int_equal(number_of(r->broker->numbers, METRIC_BYTES_OUT), (i + 1) * bytes);
        raw_conn_free(conns[i]);
    }
    one_broker_free(b);
}

static void test_authorization(void **state)
{
    (void)state;
    struct one_broker *b =
        one_broker_new(1, (const char *[]){AUTHORIZER, "super.users=User:ANONYMOUS", NULL});
    struct raw_conn *admin = raw_conn_new(b);
    raw_conn_create_topic(admin, "secret", NULL);
    const char *groups[] = {"g", "hidden", "gone"};
    for (int i = 0; i < 3; i++) {
        commit_range(admin, groups[i], "secret", 0, 1, 5);
        commit_range(admin, groups[i], "t", 0, 1, 7);
    }
    b->settings->restart_settings = mem_strdup("num.io.threads, log.dirs");
    struct console alice = {.broker = b, .user = "alice"};
    const struct describe_statistics_response *r = ask(&alice, ALL);
    assert_true(r->broker == NULL && r->topics.count == 0 && r->groups.count == 0);
    assert_int_equal(r->denied_sections, STATISTICS_BROKER);
    delete_group(admin, "gone");
    assert_string_equal(groups_in(ask(&alice, ALL)), "");

    /* Objects that have not changed appear once they may be described. */
    allow_alice(admin, ACL_READ, ACL_TOPIC, "t");
    allow_alice(admin, ACL_DESCRIBE, ACL_GROUP, "g");
    r = ask(&alice, ALL);
    assert_int_equal(r->reset_sections, STATISTICS_PARTITIONS | STATISTICS_GROUPS);
    assert_string_equal(groups_in(r), "g all t-0=7");
    assert_true(partition_count(r) == 1 && partition_in(r, "t", 0)->size_bytes == -1);

    allow_alice(admin, ACL_DESCRIBE, ACL_CLUSTER, "kafka-cluster");
    r = ask(&alice, ALL);
    assert_string_equal(groups_in(r), "g all t-0=7; hidden denied");
    assert_true(partition_count(r) == 1 && partition_in(r, "t", 0)->size_bytes == 0);
    assert_true(r->denied_sections == 0 && r->broker->restart_settings.count == -1);
    allow_alice(admin, ACL_DESCRIBE_CONFIGS, ACL_CLUSTER, "kafka-cluster");
    r = ask(&alice, ALL);
    assert_int_equal(r->broker->restart_settings.count, 2);
    assert_true(wire_str_is(r->broker->restart_settings.items[1], "log.dirs"));

    struct delete_acls_request_filter all = {
        ACL_TOPIC, WIRE_STR_NULL, ACL_LITERAL, WIRE_STR_NULL, WIRE_STR_NULL, ACL_READ, ACL_ALLOW};
    raw_conn_call(admin, WIRE_DELETE_ACLS, 3, &(struct delete_acls_request){{&all, 1}}, &arena);
    r = ask(&alice, ALL);
    assert_true(r->topics.count == 0 && (r->reset_sections & STATISTICS_PARTITIONS));
    assert_string_equal(groups_in(r), "g all; hidden denied");
    raw_conn_free(admin);
    one_broker_free(b);
}

static const struct describe_statistics_response_follower *
follower_in(const struct describe_statistics_response *response, int32_t id)
{
    const struct describe_statistics_response_partition *p = partition_in(response, "a", 0);
    assert_true(p != NULL && p->followers.count == 2);
    return &p->followers.items[p->followers.items[0].broker_id == id ? 0 : 1];
}

static void test_follower_lag(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(1, THREE_BROKERS);
    brokers_create_topic(t, "a");
    brokers_respond_early(t, "a");
    brokers_produce(t, "a", 1);
    int32_t leader = brokers_leader(t, "a");
    int32_t slow = leader % 3 + 1;
    slow = slow == brokers_active_controller(t) ? slow % 3 + 1 : slow;
    struct console console = {.broker = brokers_get(t, leader)};
    brokers_run(t, 20000);
    const struct describe_statistics_response *r = ask(&console, ALL);
    assert_true(follower_in(r, slow)->lag == 0 && follower_in(r, slow)->behind_since_ms == -1);
    brokers_run(t, 5000);
    assert_null(partition_in(ask(&console, ALL), "a", 0)); /* Idle fetches are no change. */

    /* The time lag counts from the first missing record, and not from the last fetch. */
    sim_node_stall(brokers_get(t, slow)->node, 2500000);
    brokers_run(t, 700);
    int64_t written_ms = ask(&console, ALL)->uptime_ms;
    for (int64_t lag = 1; lag <= 3; lag++) {
        assert_int_equal(brokers_produce_acks(t, leader, "a", 1), KAFKA_NONE);
        brokers_run(t, 200);
        r = ask(&console, ALL);
        const struct describe_statistics_response_follower *follower = follower_in(r, slow);
        assert_true(follower->is_in_sync && follower->log_end_offset == 1);
        assert_int_equal(follower->lag, lag);
        assert_in_range(follower->behind_since_ms, written_ms, written_ms + 100);
        assert_int_equal(follower_in(r, 6 - leader - slow)->lag, 0);
    }
    brokers_run(t, 3000);
    r = ask(&console, ALL);
    assert_true(follower_in(r, slow)->lag == 0 && partition_in(r, "a", 0)->high_watermark == 4);
    r = ask_for_samples(console.broker, NULL);
    assert_true(follower_in(r, slow)->slow_seconds != 0);
    assert_in_range(follower_in(r, slow)->slow_lag_ms, 1500, 2500);
    assert_int_equal(follower_in(r, 6 - leader - slow)->slow_seconds, 0);
    brokers_run(t, 16000);
    assert_int_equal(follower_in(ask_for_samples(console.broker, NULL), slow)->slow_seconds, 0);
    three_brokers_free(t);
}

static void test_leader_change_and_restart(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(2, THREE_BROKERS);
    brokers_create_topic(t, "a");
    brokers_produce(t, "a", 2);
    brokers_run(t, 2000);
    int32_t old = brokers_leader(t, "a");
    struct console consoles[4];
    const struct describe_statistics_response *before[4];
    for (int32_t id = 1; id <= 3; id++) {
        consoles[id] = (struct console){.broker = brokers_get(t, id)};
        before[id] = ask(&consoles[id], ALL);
    }
    brokers_run(t, 10000);
    const struct describe_statistics_response *r = ask(&consoles[old], ALL);
    assert_int_equal(r->topics_version, before[old]->topics_version);
    assert_int_equal(r->configs_version, before[old]->configs_version);
    brokers_set_min_isr(t, "a", "2");
    brokers_run(t, 1000);
    r = ask(&consoles[old], ALL);
    assert_int_not_equal(r->configs_version, before[old]->configs_version);

    brokers_stop(t, old);
    brokers_run(t, 5000);
    int32_t leader = brokers_leader(t, "a");
    r = ask(&consoles[leader], ALL);
    const struct describe_statistics_response_partition *p = partition_in(r, "a", 0);
    assert_true(p->is_leader && p->high_watermark == 2 && p->records_in == 0);
    assert_true(p->leader_epoch > partition_in(before[leader], "a", 0)->leader_epoch);
    assert_false(follower_in(r, old)->is_in_sync);
    assert_int_not_equal(r->topics_version, before[leader]->topics_version);
    assert_int_not_equal(r->brokers_version, before[leader]->brokers_version);

    brokers_start(t, old);
    r = ask(&consoles[old], ALL);
    assert_int_not_equal(r->incarnation, before[old]->incarnation);
    assert_int_equal(r->reset_sections, STATISTICS_PARTITIONS | STATISTICS_GROUPS);
    p = partition_in(r, "a", 0);
    assert_true(!p->is_leader && p->log_end_offset == 2 && p->records_in == 0);
    three_brokers_free(t);
}

/* Returns the values, newest first, as in "3 2 0". */
static const char *values_of(struct wire_bytes encoded)
{
    struct value_sample samples[VALUE_SAMPLES_MAX];
    const char *text = "";
    for (int i = 0, count = value_samples_decode(encoded, samples); i < count; i++) {
        text =
            arena_printf(&arena, "%s%s%lld", text, i > 0 ? " " : "", (long long)samples[i].value);
    }
    return text;
}

static void test_recent_samples(UNUSED void **state)
{
    struct group_fixture *f = group_fixture_new(NULL);
    broker_record_pauses(f->broker->broker);
    for (int i = 1; i <= 3; i++) {
        wait_ms(f, 5000);
        produce_one(f->conn, "t", 0);
        produce_one(f->conn, "t", 0);
        commit_range(f->conn, "g", "t", 0, 1, MIN(i, 2)); /* The last one changes nothing. */
    }
    call(f, WIRE_FETCH, 12, new_fetch_request(&arena, 1, 0, 1));
    wait_ms(f, 1000);
    const struct describe_statistics_response *r = ask_for_samples(f->broker, NULL);
    const struct describe_statistics_response_partition *p = partition_in(r, "t", 0);
    assert_true(r->has_recent && p->bytes_out > 0);
    assert_string_equal(values_of(p->watermark_samples), "6 4 2 0");
    assert_string_equal(values_of(p->bytes_out_samples),
                        arena_printf(&arena, "%d 0", (int)p->bytes_out));
    assert_string_equal(values_of(partition_in(r, "orders", 0)->watermark_samples), "0");
    struct value_sample commits[VALUE_SAMPLES_MAX];
    assert_int_equal(
        value_samples_decode(r->groups.items->topics.items->offsets.items->samples, commits), 2);
    assert_true(commits[0].value == 2 && commits[1].value == 1);
    assert_in_range(r->uptime_ms - commits[0].last_ms, 6000, 6500);
    assert_in_range(commits[0].first_ms - commits[1].last_ms, 5000, 5500);

    assert_in_range(r->uptime_ms - r->broker->baseline->uptime_ms, 9000, 10200);
    assert_int_equal(r->broker->baseline->produce_latency.count, 2);
    assert_int_equal(r->broker->earlier_syncs.count, 10);
    assert_true(r->broker->earlier_syncs.items[9].log_dirs.items->count >
                r->broker->earlier_syncs.items[0].log_dirs.items->count);
    assert_in_range(r->uptime_ms - r->clients->earlier_ms, CLIENT_WINDOW_MS, 8500);
    assert_in_range(r->clients->earlier_total->records_in, 2, 4);
    assert_int_equal(r->clients->partitions.items->earlier_records_in,
                     r->clients->earlier_total->records_in);

    r = ask(&(struct console){.broker = f->broker}, ALL | STATISTICS_CLIENTS);
    assert_true(!r->has_recent && r->broker->baseline == NULL && r->clients->earlier_total == NULL);
    assert_int_equal(partition_in(r, "t", 0)->watermark_samples.size, 0);
    assert_int_equal(r->groups.items->topics.items->offsets.items->samples.size, 0);
    group_fixture_free(f);
}

static void test_recent_samples_need_describe(UNUSED void **state)
{
    struct one_broker *b =
        one_broker_new(1, (const char *[]){AUTHORIZER, "super.users=User:ANONYMOUS", NULL});
    struct raw_conn *admin = raw_conn_new(b);
    raw_conn_create_topic(admin, "secret", NULL);
    produce_one(admin, "secret", 0);
    produce_one(admin, "t", 0);
    commit_range(admin, "g", "secret", 0, 1, 5);
    commit_range(admin, "g", "t", 0, 1, 7);
    commit_range(admin, "hidden", "t", 0, 1, 9);
    const struct describe_statistics_response *r = ask_for_samples(b, "alice");
    assert_true(r->topics.count == 0 && r->groups.count == 0);
    assert_true(r->broker == NULL && r->clients == NULL);

    allow_alice(admin, ACL_DESCRIBE, ACL_TOPIC, "t");
    allow_alice(admin, ACL_DESCRIBE, ACL_GROUP, "g");
    allow_alice(admin, ACL_DESCRIBE, ACL_CLUSTER, "kafka-cluster");
    r = ask_for_samples(b, "alice");
    assert_string_equal(groups_in(r), "g all t-0=7; hidden denied");
    assert_string_equal(values_of(r->groups.items->topics.items->offsets.items->samples), "7");
    assert_true(partition_count(r) == 1 && r->clients->partitions.count == 1);
    assert_string_equal(values_of(partition_in(r, "t", 0)->watermark_samples), "1 0");
    raw_conn_free(admin);
    one_broker_free(b);
}

static void test_a_new_leader_and_a_restarted_node_claim_no_past(UNUSED void **state)
{
    struct three_brokers *t = three_brokers_new(2, THREE_BROKERS);
    brokers_create_topic(t, "a");
    brokers_produce(t, "a", 2);
    int32_t old = brokers_leader(t, "a");
    assert_true(ask_for_samples(brokers_get(t, old), NULL)->broker->has_started_calmly);
    brokers_run(t, 20000);
    brokers_stop(t, old);
    brokers_run(t, 5000);
    const struct describe_statistics_response *r =
        ask_for_samples(brokers_get(t, brokers_leader(t, "a")), NULL);
    struct value_sample samples[VALUE_SAMPLES_MAX];
    assert_int_equal(value_samples_decode(partition_in(r, "a", 0)->watermark_samples, samples), 1);
    assert_in_range(r->uptime_ms - samples->last_ms, 0, 15000);
    brokers_start(t, old);
    r = ask_for_samples(brokers_get(t, old), NULL);
    assert_false(r->broker->has_started_calmly); /* Its last start was only seconds ago. */
    assert_int_equal(partition_in(r, "a", 0)->watermark_samples.size, 0);
    three_brokers_free(t);
}

static void test_slow_loop_and_disk(void **state)
{
    (void)state;
    struct group_fixture *f = group_fixture_new(NULL);
    struct console console = {.broker = f->broker};
    produce_one(f->conn, "t", 0);
    ask(&console, STATISTICS_BROKER);
    wait_ms(f, 1000);
    const struct describe_statistics_response_broker *b = ask(&console, STATISTICS_BROKER)->broker;
    assert_true(b->loop_latency.count >= 9 && b->pauses.count == 0);
    assert_true(b->log_dirs.items->sync_latency.count > 0 && b->log_dirs.items->total_bytes > 0);

    sim_node_stall(f->broker->node, 2500000);
    wait_ms(f, 3000);
    b = ask(&console, STATISTICS_BROKER)->broker;
    assert_int_equal(b->pauses.count, 1);
    assert_in_range(b->pauses.items->length_ms, 2400, 2500);
    assert_int_equal(b->bucket_bounds_us.items[b->loop_latency.buckets.count - 1], 2500000);

    sim_disk_latency(f->broker->node, SIM_SYNC, (struct sim_latency){60000000, 60000000, 0, 0});
    raw_conn_send(f->conn, WIRE_PRODUCE, 9, new_produce_request(&arena, -1, 100));
    wait_ms(f, 5000);
    b = ask(&console, STATISTICS_BROKER)->broker;
    assert_in_range(b->log_dirs.items->pending_io_ms, 4900, 5100);
    group_fixture_free(f);
}

static void test_the_first_request_learns_of_recent_pauses(void **state)
{
    (void)state;
    struct group_fixture *f = group_fixture_new(NULL);
    struct console console = {.broker = f->broker};
    broker_record_pauses(f->broker->broker);
    for (int i = 0; i < 200; i++) {
        sim_node_stall(f->broker->node, 2000000);
        wait_ms(f, 2500);
    }
    const struct describe_statistics_response *r = ask(&console, STATISTICS_BROKER);
    assert_true(r->broker->reports_pauses);
    assert_int_equal(r->broker->pauses.count, 12);
    assert_in_range(r->broker->pauses.items[11].length_ms, 1900, 2010);
    assert_in_range(r->uptime_ms - r->broker->pauses.items[11].ended_ms, 490, 600);
    wait_ms(f, 30000);
    assert_int_equal(ask(&console, STATISTICS_BROKER)->broker->pauses.count, 0);
    group_fixture_free(f);
}

static void test_full_and_failed_directories(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(3, ONE_BROKER);
    struct console console = {.broker = brokers_get(t, 1)};
    brokers_create_topic(t, "first");
    brokers_create_topic(t, "second");
    const char *topic = brokers_in_second_dir(t, 1, "first") ? "first" : "second";
    assert_int_equal(partition_in(ask(&console, ALL), topic, 0)->log_dir, 1);
    brokers_fail_second_dir(t, 1, 1U << SIM_SYNC);
    assert_int_not_equal(brokers_produce_at(t, 1, topic), KAFKA_NONE);
    const struct describe_statistics_response *r = ask(&console, ALL);
    assert_int_equal(r->broker->log_dirs.items[1].error_code, KAFKA_KAFKA_STORAGE_ERROR);
    assert_int_equal(partition_in(r, topic, 0)->error_code, KAFKA_KAFKA_STORAGE_ERROR);
    assert_int_equal(partition_in(r, topic, 0)->high_watermark, -1);
    assert_int_equal(r->broker->log_dirs.items[1].numbers.size, 0);
    assert_int_equal(number_of(r->broker->log_dirs.items[0].numbers, METRIC_DAMAGE_FOUND), 0);
    assert_int_equal(number_of(r->broker->numbers, METRIC_OFFLINE_DIRS), -1); /* Only scraped. */
    assert_false(r->broker->log_dirs.items[0].is_full);
    char names[1][TEST_TOPIC_NAME_BYTES];
    brokers_fill_disk(t, 1, names, 1, 8, 1 << 20);
    assert_true(ask(&console, ALL)->broker->log_dirs.items[0].is_full);
    three_brokers_free(t);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_reports_only_changes_to_each_console),
        cmocka_unit_test(test_pages),
        cmocka_unit_test(test_invalid_requests),
        cmocka_unit_test(test_commits_and_deletions),
        cmocka_unit_test(test_forgotten_deletions_reset_the_groups),
        cmocka_unit_test(test_consumer_group_membership),
        cmocka_unit_test(test_classic_group_membership),
        cmocka_unit_test(test_only_a_member_that_must_revoke_is_awaited),
        cmocka_unit_test(test_a_new_coordinator_reads_the_runs_of_a_job_from_the_log),
        cmocka_unit_test(test_triggers_are_bounded_and_joins_displace_no_departure),
        cmocka_unit_test(test_the_size_of_a_refused_commit_covers_all_its_offsets),
        cmocka_unit_test(test_authorization),
        cmocka_unit_test(test_console_fetches_are_not_consumer_traffic),
        cmocka_unit_test(test_follower_lag),
        cmocka_unit_test(test_leader_change_and_restart),
        cmocka_unit_test(test_recent_samples),
        cmocka_unit_test(test_recent_samples_need_describe),
        cmocka_unit_test(test_a_new_leader_and_a_restarted_node_claim_no_past),
        cmocka_unit_test(test_slow_loop_and_disk),
        cmocka_unit_test(test_the_first_request_learns_of_recent_pauses),
        SLOW_TEST(cmocka_unit_test(test_full_and_failed_directories)),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    arena_free(&arena);
    return failed;
}
