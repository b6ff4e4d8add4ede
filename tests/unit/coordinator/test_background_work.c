/* The group coordinator's work in slices and on workers, while its state changes. In the simulator
 * a slice ends after a few items, and a job finishes only while the fixture runs. */
#include "broker/coordinator/group/consumer/consumer_group.h"
#include "broker/coordinator/group/group_internal.h"
#include "common/wire/messages/consumer_group_describe.h"
#include "common/wire/messages/consumer_group_heartbeat.h"
#include "common/wire/messages/describe_groups.h"
#include "common/wire/messages/list_groups.h"
#include "common/wire/messages/offset_commit.h"
#include "common/wire/messages/offset_delete.h"
#include "common/wire/messages/offset_fetch.h"
#include "tests/support/test_main.h"
#include "tests/unit/coordinator/request_helpers.h"

enum { WIDE_PARTITIONS = 5000, GROUPS = 30 };

static const int32_t remote[] = {2};
static int topics_authorized;

/* Every consumer group counts as large, and the assignment interval is 1 s. */
static struct fixture *fixture_with_jobs(void)
{
    struct groups_config config = quick_config();
    config.inline_cost_max = 0;
    struct fixture *f = group_fixture_new(1, &config);
    struct record_list list = {0};
    put_feature(&list, "group.version", 1);
    fixture_apply(f, &list);
    fixture_topic(f, "four", 4, remote, 1);
    topics_authorized = 0;
    return f;
}

static bool may_describe_topic(struct coordinator_call *call, struct wire_str topic)
{
    (void)call;
    topics_authorized++;
    return !wire_str_is(topic, "u");
}

struct consumer {
    const char *id;
    int32_t epoch;
    const char *instance;
    const char *regex; /* NULL subscribes to "four". */
};

static struct test_call *send_heartbeat(struct fixture *f, struct consumer c)
{
    struct test_call *a = call_new(f, WIRE_CONSUMER_GROUP_HEARTBEAT, 1);
    struct consumer_group_heartbeat_request *r = request_of(a);
    r->group_id = wire_str("g");
    r->member_id = wire_str(c.id);
    r->member_epoch = c.epoch;
    r->instance_id = wire_str(c.instance);
    r->rebalance_timeout_ms = 10000;
    r->topic_partitions.count = 0;
    r->subscribed_topic_regex = wire_str(c.regex != NULL ? c.regex : "");
    ALLOC_ITEMS(&a->arena, r->subscribed_topic_names, 1);
    r->subscribed_topic_names.items[0] = wire_str("four");
    r->subscribed_topic_names.count = c.regex == NULL;
    a->call.may_describe_topic = may_describe_topic;
    call_submit(a);
    return a;
}

#define SEND(f, ...) send_heartbeat(f, (struct consumer){.id = __VA_ARGS__})

static int16_t await_heartbeat(struct test_call *a)
{
    call_wait(a);
    int16_t error = ((struct consumer_group_heartbeat_response *)a->call.response)->error_code;
    call_free(a);
    return error;
}

/* Returns "GROUP_EPOCH/ASSIGNMENT_EPOCH", and then each member with the size of its target. */
static const char *targets(struct fixture *f)
{
    static char text[200];
    struct test_call *a = call_new(f, WIRE_CONSUMER_GROUP_DESCRIBE, 1);
    struct consumer_group_describe_request *r = request_of(a);
    *ALLOC_ITEMS(&a->arena, r->group_ids, 1) = wire_str("g");
    call_submit(a);
    call_wait(a);
    const struct consumer_group_describe_response_group *group =
        ((struct consumer_group_describe_response *)a->call.response)->groups.items;
    const char *out = arena_printf(&a->arena, "%d/%d", group->group_epoch, group->assignment_epoch);
    for (int32_t i = 0; i < group->members.count; i++) {
        const struct consumer_group_describe_response_member *m = &group->members.items[i];
        int32_t count = 0;
        for (int32_t j = 0; j < m->target_assignment.topic_partitions.count; j++) {
            count += m->target_assignment.topic_partitions.items[j].partitions.count;
        }
        out = arena_printf(&a->arena, "%s %s=%d", out, m->member_id.data, count);
    }
    snprintf(text, sizeof text, "%s", out);
    call_free(a);
    return text;
}

/* Lets jobs finish and the assignment interval pass, and checks that the log has the same state. */
static void expect_targets(struct fixture *f, const char *expected)
{
    fixture_run(f, 1500);
    assert_string_equal(targets(f), expected);
    reload_coordinator(f);
    assert_string_equal(targets(f), expected);
}

static void test_job_outlives_its_heartbeat(void **state)
{
    (void)state;
    struct fixture *f = fixture_with_jobs();
    struct test_call *a = SEND(f, "a");
    const struct consumer_group_heartbeat_response *response = a->call.response;
    assert_int_equal(response->heartbeat_interval_ms, 500);
    assert_string_equal(targets(f), "2/1 a=0");
    call_free(a);
    expect_targets(f, "2/2 a=4");
    assert_int_equal(await_heartbeat(SEND(f, "a", .epoch = 1)), KAFKA_NONE);
    expect_targets(f, "2/2 a=4"); /* The hash is checked again, and has not changed. */
    struct record_list list = {0};
    put_partition(&list, topic_id_of(f, "four"), 4, 2, remote, 1);
    fixture_apply(f, &list);
    assert_int_equal(await_heartbeat(SEND(f, "a", .epoch = 2)), KAFKA_NONE);
    expect_targets(f, "3/3 a=5");
    fixture_free(f);
}

/* The log has an assignment of epoch 5, but the records of the group epochs 3 to 5 were skipped. */
static void test_assignment_follows_a_lost_group_epoch(void **state)
{
    (void)state;
    struct fixture *f = fixture_with_jobs();
    call_free(SEND(f, "a"));
    expect_targets(f, "2/2 a=4");
    enum kafka_error error = KAFKA_NONE;
    struct group_shard *shard = groups_find_shard(f->groups, wire_str("g"), &error);
    struct modern_batch batch =
        modern_batch_of(modern_group_find(&consumer_protocol, shard, wire_str("g")));
    modern_write_assignment_epoch(&batch, 5, 0);
    assert_int_equal(modern_append(&batch), KAFKA_NONE);
    fixture_run(f, 100);
    reload_coordinator(f);
    call_free(SEND(f, "b"));
    expect_targets(f, "6/6 a=2 b=2");
    fixture_free(f);
}

static void test_member_joins_during_job(void **state)
{
    (void)state;
    struct fixture *f = fixture_with_jobs();
    call_free(SEND(f, "a"));
    call_free(SEND(f, "b"));
    expect_targets(f, "3/2 a=4 b=0");
    call_free(SEND(f, "b"));
    call_free(SEND(f, "a", .epoch = -1));
    expect_targets(f, "4/3 b=2");
    call_free(SEND(f, "b"));
    expect_targets(f, "4/4 b=4");
    fixture_free(f);
}

static void test_static_member_is_replaced_during_job(void **state)
{
    (void)state;
    struct fixture *f = fixture_with_jobs();
    call_free(SEND(f, "a", .instance = "i"));
    call_free(SEND(f, "a", .instance = "i", .epoch = -2));
    call_free(SEND(f, "b", .instance = "i"));
    expect_targets(f, "2/2 b=4");
    fixture_free(f);
}

static void test_group_empties_during_job(void **state)
{
    (void)state;
    struct fixture *f = fixture_with_jobs();
    call_free(SEND(f, "a"));
    call_free(SEND(f, "a", .epoch = -1));
    expect_targets(f, "3/3");
    fixture_free(f);
}

static void test_shard_unloads_during_job(void **state)
{
    (void)state;
    struct fixture *f = fixture_with_jobs();
    call_free(SEND(f, "a"));
    struct coordinator *coordinator = groups_coordinator(f->groups);
    coordinator_lead(coordinator, coordinator->shards->replica);
    expect_targets(f, "2/1 a=0");
    call_free(SEND(f, "a"));
    expect_targets(f, "2/2 a=4");
    fixture_free(f);
}

static void test_group_resolves_a_pattern_once(void **state)
{
    (void)state;
    struct fixture *f = fixture_with_jobs();
    struct test_call *a = SEND(f, "a", .regex = "four|u");
    struct test_call *b = SEND(f, "b", .regex = "four|u");
    struct test_call *c = SEND(f, "c", .regex = "four|u");
    assert_false(a->done);
    call_free(a); /* The next heartbeat takes over. */
    topics_authorized = 0;
    assert_int_equal(await_heartbeat(b), KAFKA_NONE);
    assert_int_equal(await_heartbeat(c), KAFKA_NONE);
    assert_int_equal(topics_authorized, image_topic_count(f->image));
    fixture_run(f, 1500);
    call_free(SEND(f, "b", .regex = "four|u"));
    expect_targets(f, "3/3 b=2 c=2"); /* The client may not describe "u". */
    fixture_free(f);
}

static void test_slow_pattern_is_remembered(void **state)
{
    (void)state;
    struct fixture *f = fixture_with_jobs();
    int64_t cpu_max_us = f->groups->patterns.cpu_max_us;
    f->groups->patterns.cpu_max_us = 0;
    assert_int_equal(await_heartbeat(SEND(f, "a", .regex = "f.*")),
                     KAFKA_INVALID_REGULAR_EXPRESSION);
    assert_string_equal(targets(f), "0/0");
    f->groups->patterns.cpu_max_us = cpu_max_us;
    topics_authorized = 0;
    assert_int_equal(await_heartbeat(SEND(f, "b", .regex = "f.*")),
                     KAFKA_INVALID_REGULAR_EXPRESSION);
    assert_int_equal(topics_authorized, 0);
    assert_int_equal(await_heartbeat(SEND(f, "b", .regex = "t.*")), KAFKA_NONE);
    fixture_run(f, PATTERN_FAILURE_MS);
    assert_int_equal(await_heartbeat(SEND(f, "a", .regex = "f.*")), KAFKA_NONE);
    fixture_free(f);
}

static const char *group_name(int number)
{
    static char names[GROUPS][8];
    snprintf(names[number], sizeof names[number], "g%d", number);
    return names[number];
}

static struct fixture *fixture_with_groups(void)
{
    struct fixture *f = group_fixture_new(2, NULL);
    for (int i = 0; i < GROUPS; i++) {
        assert_int_equal(await_commit(commit(f, group_name(i), "", -1, "t", 5)), KAFKA_NONE);
    }
    return f;
}

static struct test_call *list_groups(struct fixture *f, int filter_count)
{
    struct test_call *a = call_new(f, WIRE_LIST_GROUPS, 5);
    struct list_groups_request *r = request_of(a);
    ALLOC_ITEMS(&a->arena, r->states_filter, filter_count);
    for (int i = 0; i < filter_count; i++) {
        r->states_filter.items[i] = wire_str(i + 1 < filter_count ? "other" : " empty ");
    }
    call_submit(a);
    assert_false(a->done);
    return a;
}

static void expect_listing(struct test_call *a, int16_t error, int32_t count)
{
    call_wait(a);
    const struct list_groups_response *response = a->call.response;
    assert_int_equal(response->error_code, error);
    assert_true(error != KAFKA_NONE || response->groups.count == count);
    call_free(a);
}

static void test_listing_while_groups_change(void **state)
{
    (void)state;
    struct fixture *f = fixture_with_groups();
    expect_listing(list_groups(f, 50), KAFKA_NONE, GROUPS);
    struct test_call *first = list_groups(f, 0);
    struct test_call *second = list_groups(f, 0);
    call_free(list_groups(f, 0));
    /* The first group has been listed already, and must not appear again when it is recreated. */
    call_free(delete_group(f, group_name(0)));
    call_free(commit(f, group_name(0), "", -1, "t", 5));
    for (int i = 10; i < GROUPS; i++) {
        call_free(delete_group(f, group_name(i)));
    }
    expect_listing(first, KAFKA_NONE, 10);
    expect_listing(second, KAFKA_NONE, 10);
    struct test_call *interrupted = list_groups(f, 0);
    coordinator_resign(groups_coordinator(f->groups), 0);
    expect_listing(interrupted, KAFKA_COORDINATOR_LOAD_IN_PROGRESS, 0);
    fixture_free(f);
}

/* Group "g" has no offsets, and is the last that the listing reaches. */
static void test_listing_while_protocol_changes(void **state)
{
    (void)state;
    struct fixture *f = fixture_with_groups();
    struct record_list list = {0};
    put_feature(&list, "group.version", 1);
    fixture_apply(f, &list);
    const char *member = join_as_only_member(f, (struct member_spec){.group = "g"});
    assert_int_equal(leave(f, "g", member), KAFKA_NONE);
    struct test_call *listing = list_groups(f, 0);
    assert_int_equal(await_heartbeat(SEND(f, "a")), KAFKA_NONE);
    expect_listing(listing, KAFKA_NONE, GROUPS + 1);

    assert_int_equal(await_heartbeat(SEND(f, "a", .epoch = -1)), KAFKA_NONE);
    listing = list_groups(f, 0);
    struct test_call *classic = join(f, (struct member_spec){.group = "g", .version = 3});
    expect_listing(listing, KAFKA_NONE, GROUPS + 1);
    assert_int_equal(await_join(classic)->error_code, KAFKA_NONE);
    call_free(classic);
    fixture_free(f);
}

static void test_repeated_group_in_concurrent_requests(void **state)
{
    (void)state;
    struct fixture *f = fixture_with_groups();
    struct test_call *calls[2];
    for (int i = 0; i < 2; i++) {
        calls[i] = call_new(f, WIRE_DESCRIBE_GROUPS, 5);
        struct describe_groups_request *r = request_of(calls[i]);
        ALLOC_ITEMS(&calls[i]->arena, r->groups, GROUPS);
        for (int j = 0; j < GROUPS; j++) {
            r->groups.items[j] = wire_str("g1");
        }
        call_submit(calls[i]);
        assert_false(calls[i]->done);
    }
    for (int i = 0; i < 2; i++) {
        call_wait(calls[i]);
        const struct describe_groups_response *response = calls[i]->call.response;
        for (int j = 0; j < GROUPS; j++) {
            assert_int_equal(response->groups.items[j].error_code,
                             j == 0 ? KAFKA_NONE : KAFKA_INVALID_REQUEST);
        }
        call_free(calls[i]);
    }
    fixture_free(f);
}

/* The sweep reaches the last group only after that has committed an offset of the new topic. */
static void test_topic_is_recreated_during_sweep(void **state)
{
    (void)state;
    struct fixture *f = fixture_with_groups();
    struct record_list list = {0};
    put_remove(&list, topic_id_of(f, "t"));
    put_topic(&list, "t", uuid_from_number(77));
    put_partition(&list, uuid_from_number(77), 0, 2, remote, 1);
    fixture_apply(f, &list);
    assert_int_equal(await_commit(commit(f, group_name(GROUPS - 1), "", -1, "t", 9)), KAFKA_NONE);
    fixture_run(f, 100);
    int16_t error;
    for (int i = 0; i < GROUPS; i++) {
        struct group_shard *shard = groups_find_shard(f->groups, wire_str("g"), &error);
        assert_int_equal(group_find(shard, wire_str(group_name(i)))->offsets.count,
                         i == GROUPS - 1);
    }
    assert_int_equal(fetch_offset(f, group_name(GROUPS - 1), "t", true, &error), 9);
    fixture_free(f);
}

/* Group "g" has offset 5 for "t" and "u", and offset N for each partition N of topic "two". */
static struct fixture *fixture_with_wide_group(const struct groups_config *config)
{
    struct fixture *f = group_fixture_new(3, config);
    fixture_topic(f, "two", WIDE_PARTITIONS, remote, 1);
    assert_int_equal(await_commit(commit(f, "g", "", -1, "t", 5)), KAFKA_NONE);
    assert_int_equal(await_commit(commit(f, "g", "", -1, "u", 5)), KAFKA_NONE);
    struct test_call *a = call_new(f, WIRE_OFFSET_COMMIT, 9);
    struct offset_commit_request *r = request_of(a);
    r->group_id = wire_str("g");
    struct offset_commit_request_topic *topic = ALLOC_ITEMS(&a->arena, r->topics, 1);
    topic->name = wire_str("two");
    ALLOC_ITEMS(&a->arena, topic->partitions, WIDE_PARTITIONS);
    for (int32_t i = 0; i < WIDE_PARTITIONS; i++) {
        topic->partitions.items[i].partition_index = i;
        topic->partitions.items[i].committed_offset = i;
    }
    call_submit(a);
    assert_int_equal(await_commit(a), KAFKA_NONE);
    return f;
}

static struct test_call *fetch_all(struct fixture *f)
{
    struct test_call *a = call_new(f, WIRE_OFFSET_FETCH, 7);
    struct offset_fetch_request *r = request_of(a);
    r->group_id = wire_str("g");
    r->topics.count = -1;
    call_submit(a);
    return a;
}

static int32_t stored_topic_count(struct fixture *f)
{
    int16_t error;
    struct group *group =
        group_find(groups_find_shard(f->groups, wire_str("g"), &error), wire_str("g"));
    assert_int_equal(error, KAFKA_NONE);
    return group != NULL ? group->offsets.count : -1;
}

static void test_fetch_in_slices(void **state)
{
    (void)state;
    struct fixture *f = fixture_with_wide_group(NULL);
    struct test_call *a = fetch_all(f);
    assert_false(a->done);
    call_free(delete_offset(f, "g", "t")); /* This shifts the position of the other topics. */
    call_wait(a);
    const struct offset_fetch_response *response = a->call.response;
    assert_int_equal(response->topics.count, 3);
    assert_true(wire_str_is(response->topics.items[2].name, "u"));
    assert_int_equal(response->topics.items[1].partitions.count, WIDE_PARTITIONS);
    for (int32_t i = 0; i < WIDE_PARTITIONS; i++) {
        assert_int_equal(response->topics.items[1].partitions.items[i].committed_offset, i);
    }
    call_free(a);
    a = fetch_all(f);
    coordinator_resign(groups_coordinator(f->groups), 0);
    call_wait(a);
    response = a->call.response;
    assert_int_equal(response->error_code, KAFKA_NOT_COORDINATOR);
    assert_int_equal(response->topics.count, 0);
    call_free(a);
    fixture_free(f);
}

static void test_deletion_in_slices(void **state)
{
    (void)state;
    struct fixture *f = fixture_with_wide_group(NULL);
    struct test_call *a = delete_group(f, "g");
    assert_false(a->done);
    /* No other request sees or changes the group while only a part of it is deleted. */
    struct test_call *classic = join(f, (struct member_spec){.group = "g", .version = 3});
    struct test_call *committer = commit(f, "g", "", -1, "t", 6);
    struct test_call *fetcher = fetch_all(f);
    struct test_call *second = delete_group(f, "g");
    assert_int_equal(await_join(classic)->error_code, KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
    assert_int_equal(await_commit(committer), KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
    assert_int_equal(((struct offset_fetch_response *)fetcher->call.response)->error_code,
                     KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
    assert_int_equal(await_group_delete(second), KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
    call_free(classic);
    call_free(fetcher);
    assert_int_equal(await_group_delete(a), KAFKA_NONE);
    assert_int_equal(stored_topic_count(f), -1);
    reload_coordinator(f);
    assert_int_equal(stored_topic_count(f), -1);
    fixture_free(f);
}

static void test_offset_deletion_in_slices(void **state)
{
    (void)state;
    for (int unloads = 0; unloads <= 1; unloads++) {
        struct fixture *f = fixture_with_wide_group(NULL);
        int topics = stored_topic_count(f);
        struct test_call *a = call_new(f, WIRE_OFFSET_DELETE, 0);
        struct offset_delete_request *r = request_of(a);
        r->group_id = wire_str("g");
        ALLOC_ITEMS(&a->arena, r->topics, 1);
        r->topics.items->name = wire_str("two");
        ALLOC_ITEMS(&a->arena, r->topics.items->partitions, WIDE_PARTITIONS);
        for (int32_t i = 0; i < WIDE_PARTITIONS; i++) {
            r->topics.items->partitions.items[i].partition_index = i;
        }
        call_submit(a);
        assert_int_equal(stored_topic_count(f), topics);
        if (unloads) {
            struct coordinator *coordinator = groups_coordinator(f->groups);
            coordinator_lead(coordinator, coordinator->shards->replica);
        }
        assert_int_equal(await_offset_delete(a) != KAFKA_NONE, unloads);
        reload_coordinator(f);
        assert_int_equal(stored_topic_count(f), topics - !unloads);
        fixture_free(f);
    }
}

static void test_deletion_outlives_its_request(void **state)
{
    (void)state;
    struct fixture *f = fixture_with_wide_group(NULL);
    struct test_call *a = delete_group(f, "g");
    assert_false(a->done);
    call_free(a);
    fixture_run(f, 1000);
    assert_int_equal(stored_topic_count(f), -1);
    reload_coordinator(f);
    assert_int_equal(stored_topic_count(f), -1);
    fixture_free(f);
}

static void test_shard_unloads_during_deletion(void **state)
{
    (void)state;
    struct fixture *f = fixture_with_wide_group(NULL);
    struct test_call *a = delete_group(f, "g");
    struct coordinator *coordinator = groups_coordinator(f->groups);
    coordinator_lead(coordinator, coordinator->shards->replica);
    assert_int_equal(await_group_delete(a), KAFKA_NOT_COORDINATOR);
    fixture_run(f, 1000);
    assert_int_equal(await_group_delete(delete_group(f, "g")), KAFKA_NONE);
    assert_int_equal(stored_topic_count(f), -1);
    fixture_free(f);
}

static void test_sweeps_in_slices(void **state)
{
    (void)state;
    struct groups_config config = quick_config();
    config.offsets_retention_ms = config.offsets_check_interval_ms = 60000;
    struct fixture *f = fixture_with_wide_group(&config);
    struct record_list list = {0};
    put_remove(&list, topic_id_of(f, "two"));
    fixture_apply(f, &list);
    assert_int_equal(stored_topic_count(f), 3);
    call_free(delete_offset(f, "g", "t"));
    fixture_run(f, 100);
    assert_int_equal(stored_topic_count(f), 1);
    fixture_free(f);
    f = fixture_with_wide_group(&config);
    fixture_run(f, 130000);
    assert_int_equal(stored_topic_count(f), -1);
    fixture_free(f);
}

static void test_assignment_waits_for_commit(void **state)
{
    (void)state;
    struct fixture *f = fixture_with_jobs();
    assert_int_equal(await_heartbeat(SEND(f, "a")), KAFKA_NONE);
    expect_targets(f, "2/2 a=4");
    sim_disk_stall(f->node, 500000);
    struct test_call *a = SEND(f, "a");
    fixture_run(f, 400);
    assert_false(a->done);
    call_wait(a);
    const struct consumer_group_heartbeat_response *response = a->call.response;
    assert_int_equal(response->error_code, KAFKA_NONE);
    assert_int_equal(response->member_epoch, 2);
    call_free(a);
    fixture_free(f);
}

static struct modern_member *find_member(struct fixture *f, const char *id)
{
    enum kafka_error error = KAFKA_NONE;
    struct group_shard *shard = groups_find_shard(f->groups, wire_str("g"), &error);
    return modern_member_find(modern_group_find(&consumer_protocol, shard, wire_str("g")),
                              wire_str(id));
}

static void append_and_reload(struct fixture *f, struct modern_batch *batch)
{
    assert_int_equal(modern_append(batch), KAFKA_NONE);
    fixture_run(f, 100);
    reload_coordinator(f);
}

/* The static member "a" owns all partitions at epoch 2. */
static struct fixture *fixture_with_static_member(void)
{
    struct fixture *f = fixture_with_jobs();
    call_free(SEND(f, "a", .instance = "i"));
    expect_targets(f, "2/2 a=4");
    assert_int_equal(await_heartbeat(SEND(f, "a", .instance = "i", .epoch = 1)), KAFKA_NONE);
    return f;
}

/* The batch in which "b" replaced "a" was skipped, and perhaps the one before or after it. */
static void test_successor_rejoins_after_a_lost_replacement(void **state)
{
    (void)state;
    static const struct {
        bool has_leave, has_assignment;
    } logs[] = {{true, true}, {false, true}, {true, false}};
    FOR_EACH(log, logs, ARRAY_LENGTH(logs)) {
        struct fixture *f = fixture_with_static_member();
        if (log->has_leave) {
            assert_int_equal(await_heartbeat(SEND(f, "a", .instance = "i", .epoch = -2)),
                             KAFKA_NONE);
        }
        struct modern_batch batch = modern_batch_of(find_member(f, "a")->group);
        if (log->has_assignment) {
            modern_write_current(&batch, "b", &(struct current_assignment){.epoch = 2});
        }
        append_and_reload(f, &batch);
        assert_int_equal(await_heartbeat(SEND(f, "older", .instance = "i", .epoch = 1)),
                         KAFKA_FENCED_INSTANCE_ID);
        assert_int_equal(await_heartbeat(SEND(f, "b", .instance = "i", .epoch = 2)),
                         KAFKA_UNKNOWN_MEMBER_ID);
        assert_int_equal(await_heartbeat(SEND(f, "b", .instance = "i")), KAFKA_NONE);
        reload_coordinator(f);
        assert_int_equal(await_heartbeat(SEND(f, "b", .instance = "i", .epoch = 2)), KAFKA_NONE);
        fixture_free(f);
    }
}

/* The removal of "a" was skipped, and "b" then joined with its instance ID. */
static void test_former_static_member_loses_its_instance_id(void **state)
{
    (void)state;
    struct fixture *f = fixture_with_static_member();
    const struct modern_member *a = find_member(f, "a");
    struct modern_batch batch = modern_batch_of(a->group);
    modern_write_member(&batch, "b", a->metadata, &a->target, &a->current);
    append_and_reload(f, &batch);
    assert_int_equal(await_heartbeat(SEND(f, "b", .instance = "i", .epoch = -1)), KAFKA_NONE);
    assert_int_equal(await_heartbeat(SEND(f, "c", .instance = "i")), KAFKA_NONE);
    fixture_free(f);
}

/* The log has only an earlier, empty target of "a". */
static void test_assignment_follows_a_lost_target(void **state)
{
    (void)state;
    struct fixture *f = fixture_with_static_member();
    const struct modern_member *a = find_member(f, "a");
    struct modern_batch batch = modern_batch_of(a->group);
    modern_write_member(&batch, "a", a->metadata, &(struct partition_set){0}, &a->current);
    append_and_reload(f, &batch);
    assert_int_equal(await_heartbeat(SEND(f, "a", .instance = "i", .epoch = 2)), KAFKA_NONE);
    expect_targets(f, "3/3 a=4");
    fixture_free(f);
}

/* The sweep that follows a load reaches "g" last. Seed 109600237 of the simulator sent a heartbeat
 * before that, and found a revocation without a deadline. */
static void test_heartbeat_overtakes_the_sweep_after_a_load(void **state)
{
    (void)state;
    struct fixture *f = fixture_with_jobs();
    for (int i = 0; i < GROUPS; i++) {
        assert_int_equal(await_commit(commit(f, group_name(i), "", -1, "t", 5)), KAFKA_NONE);
    }
    call_free(SEND(f, "a"));
    expect_targets(f, "2/2 a=4");
    assert_int_equal(await_heartbeat(SEND(f, "a", .epoch = 1)), KAFKA_NONE);
    struct modern_member *a = find_member(f, "a");
    struct current_assignment revoking = {
        .epoch = 2, .state = MEMBER_REVOKING, .revoking = a->current.assigned};
    struct modern_batch batch = modern_batch_of(a->group);
    modern_write_current(&batch, "a", &revoking);
    assert_int_equal(modern_append(&batch), KAFKA_NONE);
    fixture_run(f, 100);

    begin_reloading_coordinator(f);
    enum kafka_error error = KAFKA_NONE;
    while (groups_find_shard(f->groups, wire_str("g"), &error) == NULL) {
        assert_true(sim_step(f->sim));
    }
    a = find_member(f, "a");
    assert_null(a->rebalance.shard);
    call_free(SEND(f, "b"));
    assert_non_null(a->rebalance.shard);
    fixture_free(f);
}

/* Most heartbeats omit the subscription, so the member would stay without partitions. */
static void test_member_rejoins_after_a_lost_subscription(void **state)
{
    (void)state;
    struct fixture *f = fixture_with_static_member();
    struct modern_batch batch = modern_batch_of(find_member(f, "a")->group);
    modern_write_current(&batch, "b", &(struct current_assignment){.epoch = 2});
    append_and_reload(f, &batch);
    assert_int_equal(await_heartbeat(SEND(f, "b", .epoch = 2)), KAFKA_UNKNOWN_MEMBER_ID);
    assert_int_equal(await_heartbeat(SEND(f, "b")), KAFKA_NONE);
    expect_targets(f, "3/3 a=2 b=2");
    fixture_free(f);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_job_outlives_its_heartbeat),
        cmocka_unit_test(test_assignment_follows_a_lost_group_epoch),
        cmocka_unit_test(test_successor_rejoins_after_a_lost_replacement),
        cmocka_unit_test(test_former_static_member_loses_its_instance_id),
        cmocka_unit_test(test_assignment_follows_a_lost_target),
        cmocka_unit_test(test_heartbeat_overtakes_the_sweep_after_a_load),
        cmocka_unit_test(test_member_rejoins_after_a_lost_subscription),
        cmocka_unit_test(test_member_joins_during_job),
        cmocka_unit_test(test_static_member_is_replaced_during_job),
        cmocka_unit_test(test_group_empties_during_job),
        cmocka_unit_test(test_shard_unloads_during_job),
        cmocka_unit_test(test_group_resolves_a_pattern_once),
        cmocka_unit_test(test_slow_pattern_is_remembered),
        cmocka_unit_test(test_listing_while_groups_change),
        cmocka_unit_test(test_listing_while_protocol_changes),
        cmocka_unit_test(test_repeated_group_in_concurrent_requests),
        cmocka_unit_test(test_topic_is_recreated_during_sweep),
        cmocka_unit_test(test_fetch_in_slices),
        cmocka_unit_test(test_deletion_in_slices),
        cmocka_unit_test(test_offset_deletion_in_slices),
        cmocka_unit_test(test_deletion_outlives_its_request),
        cmocka_unit_test(test_shard_unloads_during_deletion),
        cmocka_unit_test(test_sweeps_in_slices),
        cmocka_unit_test(test_assignment_waits_for_commit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
