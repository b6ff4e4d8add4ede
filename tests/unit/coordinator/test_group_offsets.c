/* Committing, fetching and deleting offsets. */
#include "common/wire/messages/group_metadata_key.h"
#include "common/wire/messages/group_metadata_value.h"
#include "common/wire/messages/offset_commit.h"
#include "common/wire/messages/offset_fetch.h"
#include "tests/support/test_main.h"
#include "tests/unit/coordinator/request_helpers.h"

enum { NO_GENERATION = -1 };

static void test_commit_and_fetch(void **state)
{
    (void)state;
    struct fixture *f = group_fixture_new(1, NULL);
    int16_t error = 0;
    /* OffsetFetch for an unknown group returns offset -1 without an error. */
    assert_int_equal(fetch_offset(f, "g", "t", false, &error), -1);
    assert_int_equal(error, 0);
    struct test_call *a = commit(f, "g", "", NO_GENERATION, "t", 17);
    assert_false(a->done); /* The OffsetCommit response waits until the record is written. */
    assert_int_equal(fetch_offset(f, "g", "t", false, &error), -1);
    assert_int_equal(error, 0);
    fetch_offset(f, "g", "t", true, &error);
    assert_int_equal(error, KAFKA_UNSTABLE_OFFSET_COMMIT);
    assert_int_equal(await_commit(a), 0);
    assert_int_equal(fetch_offset(f, "g", "t", true, &error), 17);
    assert_int_equal(error, 0);
    assert_int_equal(await_commit(commit(f, "g", "", NO_GENERATION, "nowhere", 1)),
                     KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    /* As in Kafka 4.4.0, an OffsetCommit v9 with a generation for an unknown group gives
     * GROUP_ID_NOT_FOUND. If the topic is unknown too, that error takes precedence. */
    assert_int_equal(await_commit(commit(f, "h", "", 5, "t", 1)), KAFKA_GROUP_ID_NOT_FOUND);
    assert_int_equal(await_commit(commit(f, "h", "", 5, "nowhere", 1)),
                     KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    /* A commit is stored even if its client disconnects. */
    a = commit(f, "g", "", NO_GENERATION, "t", 18);
    call_free(a);
    fixture_run(f, 100);
    assert_int_equal(fetch_offset(f, "g", "t", true, &error), 18);
    fixture_free(f);
}

/* Commits for nonexistent partitions are rejected; they would break tools that compute lag. */
static void test_no_such_partition(void **state)
{
    (void)state;
    struct fixture *f = group_fixture_new(22, NULL);
    struct test_call *a = call_new(f, WIRE_OFFSET_COMMIT, 9);
    struct offset_commit_request *r = request_of(a);
    r->group_id = wire_str("g");
    r->generation_id_or_member_epoch = NO_GENERATION;
    r->topics.count = 1;
    r->topics.items = arena_array(&a->arena, 1, sizeof *r->topics.items);
    r->topics.items[0].name = wire_str("t");
    r->topics.items[0].partitions.count = 3;
    r->topics.items[0].partitions.items =
        arena_array(&a->arena, 3, sizeof *r->topics.items[0].partitions.items);
    for (int32_t i = 0; i < 3; i++) {
        r->topics.items[0].partitions.items[i].partition_index = i - 1;
    }
    call_submit(a);
    call_wait(a);
    const struct offset_commit_response *out = a->call.response;
    for (int32_t i = 0; i < 3; i++) {
        assert_int_equal(out->topics.items[0].partitions.items[i].error_code,
                         i == 1 ? 0 : KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    }
    call_free(a);
    assert_int_equal(await_offset_delete(delete_offset(f, "g", "nowhere")),
                     KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(await_offset_delete(delete_offset(f, "g", "t")), 0);
    fixture_free(f);
}

static void test_commit_validation(void **state)
{
    (void)state;
    struct fixture *f = group_fixture_new(2, NULL);
    const char *id = join_as_only_member(f, (struct member_spec){.group = "g"});
    assert_int_equal(await_commit(commit(f, "g", "", NO_GENERATION, "t", 1)),
                     KAFKA_UNKNOWN_MEMBER_ID);
    assert_int_equal(await_commit(commit(f, "g", "x", 1, "t", 1)), KAFKA_UNKNOWN_MEMBER_ID);
    assert_int_equal(await_commit(commit(f, "g", id, 2, "t", 1)), KAFKA_ILLEGAL_GENERATION);
    assert_int_equal(await_commit(commit(f, "g", id, 1, "t", 1)), 0);
    struct test_call *rejoin =
        join(f, (struct member_spec){.group = "g", .member = id, .metadata = "changed"});
    assert_int_equal(await_join(rejoin)->generation_id, 2);
    assert_int_equal(await_commit(commit(f, "g", id, 2, "t", 1)), KAFKA_REBALANCE_IN_PROGRESS);
    call_free(rejoin);
    fixture_free(f);
}

static void test_fetch_all_versions(void **state)
{
    (void)state;
    struct fixture *f = group_fixture_new(3, NULL);
    assert_int_equal(await_commit(commit(f, "g", "", NO_GENERATION, "u", 4)), 0);
    assert_int_equal(await_commit(commit(f, "g", "", NO_GENERATION, "t", 3)), 0);
    for (int16_t version = 1; version <= 10; version++) {
        if (version == 9) {
            /* Test the remaining versions against offsets that were reloaded from the log. */
            reload_coordinator(f);
        }
        for (int all = 0; all < 2; all++) {
            if (all == 1 && version == 1) {
                continue; /* A null topic list means "all topics" only from version 2. */
            }
            struct test_call *a = call_new(f, WIRE_OFFSET_FETCH, version);
            struct offset_fetch_request *r = request_of(a);
            int32_t partitions[] = {0, 9};
            struct offset_fetch_request_topic topic = {.name = wire_str("t")};
            topic.partition_indexes.items = partitions;
            topic.partition_indexes.count = 2;
            struct offset_fetch_request_group_topic by_id = {.name = wire_str("t"),
                                                             .topic_id = topic_id_of(f, "t")};
            by_id.partition_indexes.items = partitions;
            by_id.partition_indexes.count = 2;
            struct offset_fetch_request_group group = {.group_id = wire_str("g"),
                                                       .member_id = wire_str("unknown-member"),
                                                       .member_epoch = 8};
            group.topics.items = &by_id;
            group.topics.count = all ? -1 : 1;
            r->group_id = wire_str("g");
            r->topics.items = &topic;
            r->topics.count = all ? -1 : 1;
            r->groups.items = &group;
            r->groups.count = 1;
            call_submit(a); /* This also checks that the response encodes at this version. */
            assert_true(a->done);
            const struct offset_fetch_response *out = a->call.response;
            if (version < 8) {
                assert_int_equal(out->error_code, 0);
                assert_int_equal(out->topics.count, all ? 2 : 1);
                assert_true(wire_str_is(out->topics.items[0].name, "t"));
                assert_int_equal(out->topics.items[0].partitions.items[0].committed_offset, 3);
                assert_true(wire_str_is(out->topics.items[0].partitions.items[0].metadata, "note"));
            } else {
                assert_int_equal(out->groups.items[0].error_code, 0);
                assert_int_equal(out->groups.items[0].topics.count, all ? 2 : 1);
                const struct offset_fetch_response_group_topic *returned =
                    &out->groups.items[0].topics.items[0];
                assert_int_equal(returned->partitions.items[0].committed_offset, 3);
                assert_int_equal(returned->partitions.items[0].committed_leader_epoch, 3);
                if (!all) {
                    assert_int_equal(returned->partitions.items[1].committed_offset, -1);
                    assert_int_equal(returned->partitions.items[1].committed_leader_epoch, -1);
                }
            }
            call_free(a);
        }
    }
    fixture_free(f);
}

/* The metadata of a repeated partition is returned once, so that a small request cannot cause a
 * huge response. */
static void test_fetch_repeated_partition(void **state)
{
    (void)state;
    enum { TIMES = 1000 };
    struct fixture *f = group_fixture_new(20, NULL);
    int32_t partitions[TIMES] = {0};
    assert_int_equal(await_commit(commit(f, "g", "", NO_GENERATION, "t", 3)), 0);
    for (int16_t version = 7; version <= 9; version += 2) {
        struct test_call *a = call_new(f, WIRE_OFFSET_FETCH, version);
        struct offset_fetch_request *r = request_of(a);
        struct offset_fetch_request_topic topic = {.name = wire_str("t")};
        struct offset_fetch_request_group_topic in_group = {.name = wire_str("t")};
        struct offset_fetch_request_group group = {.group_id = wire_str("g")};
        topic.partition_indexes.items = in_group.partition_indexes.items = partitions;
        topic.partition_indexes.count = in_group.partition_indexes.count = TIMES;
        group.topics.items = &in_group;
        group.topics.count = 1;
        r->group_id = wire_str("g");
        r->topics.items = &topic;
        r->groups.items = &group;
        r->topics.count = r->groups.count = 1;
        call_submit(a);
        const struct offset_fetch_response *out = a->call.response;
        int32_t returned = 0;
        for (int i = 0; i < TIMES; i++) {
            if (version < 8) {
                assert_int_equal(out->topics.items[0].partitions.items[i].committed_offset, 3);
                returned += out->topics.items[0].partitions.items[i].metadata.size;
            } else {
                const struct offset_fetch_response_group_topic *t =
                    &out->groups.items[0].topics.items[0];
                assert_int_equal(t->partitions.items[i].committed_offset, 3);
                returned += t->partitions.items[i].metadata.size;
            }
        }
        assert_int_equal(returned, strlen("note"));
        call_free(a);
    }
    fixture_free(f);
}

/* Interleaved commits and deletions of one offset take effect in log order. */
static void test_delete_under_commit(void **state)
{
    (void)state;
    struct fixture *f = group_fixture_new(4, NULL);
    int16_t error = 0;
    assert_int_equal(await_offset_delete(delete_offset(f, "g", "t")), KAFKA_GROUP_ID_NOT_FOUND);
    struct test_call *a = commit(f, "g", "", NO_GENERATION, "t", 1);
    assert_int_equal(await_offset_delete(delete_offset(f, "g", "t")), 0);
    struct test_call *b = commit(f, "g", "", NO_GENERATION, "t", 2);
    struct test_call *deletion = delete_group(f, "g");
    struct test_call *c = commit(f, "g", "", NO_GENERATION, "t", 3);
    assert_int_equal(await_commit(a), 0);
    assert_int_equal(await_commit(b), 0);
    assert_int_equal(await_group_delete(deletion), 0);
    assert_int_equal(await_commit(c), 0);
    assert_int_equal(fetch_offset(f, "g", "t", true, &error), 3);
    assert_int_equal(error, 0);
    reload_coordinator(f);
    /* Replaying the log gives the same offset. */
    assert_int_equal(fetch_offset(f, "g", "t", true, &error), 3);
    assert_int_equal(await_offset_delete(delete_offset(f, "g", "t")), 0);
    assert_int_equal(fetch_offset(f, "g", "t", true, &error), -1);
    fixture_run(f, 100);
    reload_coordinator(f);
    assert_int_equal(fetch_offset(f, "g", "t", true, &error), -1);
    fixture_free(f);
}

/* A repeated deletion does not respond before the first deletion is committed. */
static void test_delete_twice(void **state)
{
    (void)state;
    struct fixture *f = group_fixture_new(21, NULL);
    assert_int_equal(await_commit(commit(f, "g", "", NO_GENERATION, "t", 1)), 0);
    struct test_call *a[] = {delete_offset(f, "g", "t"), delete_offset(f, "g", "t")};
    assert_false(a[0]->done || a[1]->done);
    assert_int_equal(await_offset_delete(a[1]), 0);
    assert_int_equal(await_offset_delete(a[0]), 0);
    a[0] = delete_group(f, "g");
    a[1] = delete_group(f, "g");
    struct test_call *third = delete_offset(f, "g", "t");
    assert_false(a[0]->done || a[1]->done || third->done);
    assert_int_equal(await_group_delete(a[0]), 0);
    assert_int_equal(await_group_delete(a[1]), KAFKA_GROUP_ID_NOT_FOUND);
    assert_int_equal(await_offset_delete(third), KAFKA_GROUP_ID_NOT_FOUND);
    fixture_free(f);
}

static void test_delete_groups(void **state)
{
    (void)state;
    struct fixture *f = group_fixture_new(5, NULL);
    char id[200];
    snprintf(id, sizeof id, "%s", join_as_only_member(f, (struct member_spec){.group = "g"}));
    assert_int_equal(await_group_delete(delete_group(f, "none")), KAFKA_GROUP_ID_NOT_FOUND);
    assert_int_equal(await_group_delete(delete_group(f, "g")), KAFKA_NON_EMPTY_GROUP);
    assert_int_equal(await_commit(commit(f, "g", id, 1, "t", 5)), 0);
    /* OffsetDelete must fail here: the member's subscription cannot be parsed, so it counts as
     * subscribed to every topic. */
    assert_int_equal(await_offset_delete(delete_offset(f, "g", "t")),
                     KAFKA_GROUP_SUBSCRIBED_TO_TOPIC);
    leave(f, "g", id);
    struct test_call *a = delete_group(f, "g");
    /* The group must be deleted even if the client disconnects before the response. */
    call_free(a);
    fixture_run(f, 100);
    assert_string_equal(state_of(f, "g"), "Dead");
    reload_coordinator(f);
    assert_string_equal(state_of(f, "g"), "Dead");
    /* Delete a group whose tombstones do not fit in one batch. */
    char name[32001];
    memset(name, 'n', 32000);
    name[32000] = '\0';
    struct test_call *wide = call_new(f, WIRE_OFFSET_COMMIT, 9);
    struct offset_commit_request *r = request_of(wide);
    r->group_id = wire_str(name);
    r->member_id = wire_str("");
    r->generation_id_or_member_epoch = -1;
    r->topics.count = 1;
    r->topics.items = arena_array(&wide->arena, 1, sizeof *r->topics.items);
    fixture_topic(f, "wide", 60, &(int32_t){LOCAL_BROKER}, 1);
    r->topics.items[0].name = wire_str("wide");
    r->topics.items[0].partitions.items =
        arena_array(&wide->arena, 30, sizeof *r->topics.items[0].partitions.items);
    for (int round = 0; round < 2; round++) {
        r->topics.items[0].partitions.count = 30;
        for (int i = 0; i < 30; i++) {
            r->topics.items[0].partitions.items[i].partition_index = 30 * round + i;
        }
        wide->done = false;
        call_submit(wide);
        call_wait(wide);
        const struct offset_commit_response *out = wide->call.response;
        assert_int_equal(out->topics.items[0].partitions.items[0].error_code, 0);
    }
    call_free(wide);
    assert_int_equal(await_group_delete(delete_group(f, name)), 0);
    reload_coordinator(f);
    assert_string_equal(state_of(f, name), "Dead");
    fixture_free(f);
}

static void test_topic_deleted(void **state)
{
    (void)state;
    struct fixture *f = group_fixture_new(7, NULL);
    int16_t error = 0;
    struct record_list list = {0};
    assert_int_equal(await_commit(commit(f, "g", "", NO_GENERATION, "t", 5)), 0);
    assert_int_equal(await_commit(commit(f, "g", "", NO_GENERATION, "u", 6)), 0);
    put_remove(&list, topic_id_of(f, "t"));
    fixture_apply(f, &list);
    assert_int_equal(fetch_offset(f, "g", "t", true, &error), -1);
    fixture_run(f, 100);
    reload_coordinator(f);
    assert_int_equal(fetch_offset(f, "g", "t", true, &error), -1);
    assert_int_equal(fetch_offset(f, "g", "u", true, &error), 6);
    static const char *const several[] = {"u", "a", "b"};
    assert_int_equal(await_commit(commit(f, "g", "", NO_GENERATION, "u", 7)), 0);
    groups_topics_deleted(f->groups, several, 3); /* The offset belongs to the current topic. */
    fixture_run(f, 100);
    assert_int_equal(fetch_offset(f, "g", "u", true, &error), 7);
    put_remove(&list, topic_id_of(f, "u"));
    fixture_apply(f, &list);
    fixture_run(f, 100);
    assert_int_equal(fetch_offset(f, "g", "u", true, &error), -1);
    fixture_free(f);
}

/* A topic is deleted while the coordinator is absent or loading. A new topic with the same name
 * must not inherit its offsets. */
static void test_topic_deleted_during_failover(void **state)
{
    (void)state;
    static const int32_t local_only[] = {LOCAL_BROKER};
    struct fixture *f = group_fixture_new(21, NULL);
    struct uuid offsets = topic_id_of(f, "__consumer_offsets");
    int16_t error = 0;
    assert_int_equal(await_commit(commit(f, "g", "", NO_GENERATION, "t", 5)), 0);
    assert_int_equal(await_commit(commit(f, "g", "", NO_GENERATION, "u", 6)), 0);
    struct record_list list = {0};
    put_leader(&list, offsets, 0, 2);
    fixture_apply(f, &list);
    fixture_run(f, 100);
    put_remove(&list, topic_id_of(f, "t"));
    fixture_apply(f, &list);
    put_leader(&list, offsets, 0, 1);
    fixture_apply(f, &list);
    fixture_run(f, 100);
    fixture_topic(f, "t", 1, local_only, 1);
    assert_int_equal(fetch_offset(f, "g", "t", true, &error), -1);
    assert_int_equal(fetch_offset(f, "g", "u", true, &error), 6);
    put_leader(&list, offsets, 0, 1);
    fixture_apply(f, &list);
    while (fetch_offset(f, "g", "u", true, &error), error != KAFKA_COORDINATOR_LOAD_IN_PROGRESS) {
        assert_true(sim_step(f->sim));
    }
    put_remove(&list, topic_id_of(f, "u"));
    fixture_apply(f, &list);
    fixture_topic(f, "u", 1, local_only, 1);
    fixture_run(f, 100);
    assert_int_equal(fetch_offset(f, "g", "u", true, &error), -1);
    assert_int_equal(error, 0);
    fixture_free(f);
}

/* A commit that times out leaves the old offset in effect. A log failure gives NOT_COORDINATOR. */
static void test_commit_fails(void **state)
{
    (void)state;
    struct fixture *f = group_fixture_new(8, NULL);
    int16_t error = 0;
    assert_int_equal(await_commit(commit(f, "g", "", NO_GENERATION, "t", 5)), 0);
    sim_disk_latency(f->node, SIM_SYNC, (struct sim_latency){.min_us = 7000000, .max_us = 7000000});
    struct test_call *slow = commit(f, "g", "", NO_GENERATION, "t", 6);
    assert_int_equal(await_commit(slow), KAFKA_COORDINATOR_NOT_AVAILABLE);
    assert_int_equal(fetch_offset(f, "g", "t", false, &error), 5);
    sim_disk_latency(f->node, SIM_SYNC, (struct sim_latency){.min_us = 100, .max_us = 200});
    fixture_run(f, 20000);
    /* The record stayed in the log, so it takes effect as it would on the next coordinator. */
    assert_int_equal(fetch_offset(f, "g", "t", true, &error), 6);
    sim_disk_fail(f->node, 1U << SIM_WRITE, "__consumer_offsets", 1, ERR_IO, true);
    struct test_call *bad = commit(f, "new", "", NO_GENERATION, "t", 7);
    assert_int_equal(await_commit(bad), KAFKA_NOT_COORDINATOR);
    fetch_offset(f, "g", "t", true, &error);
    assert_int_equal(error, KAFKA_NOT_COORDINATOR); /* The coordinator has resigned. */
    fixture_free(f);
}

static void store(struct fixture *f, struct batch_builder *builder)
{
    struct bytes bytes = {0};
    assert_int_equal(batch_build(builder, &bytes, NULL), ERR_NONE);
    struct buf *buf = buf_copy(bytes.data, bytes.size);
    struct log_append_result result = {0};
    struct replica *replica = fixture_replica(f, topic_id_of(f, "__consumer_offsets"), 0);
    log_append_as_leader(replica_log(replica), buf, 0, buf->size, replica_leader_epoch(replica),
                         &result);
    assert_int_equal(result.error, 0);
    buf_unref(buf);
    bytes_free(&bytes);
    batch_builder_free(builder);
}

static void put_group(struct batch_builder *builder, const char *name, bool whole)
{
    struct wire_out key = {0};
    struct wire_out value = {0};
    struct group_metadata_key k = {.group = wire_str(name)};
    struct group_metadata_value v;
    wire_put_i16(&key, 2);
    assert_int_equal(wire_encode(&wire_group_metadata_key, 0, &k, &key), ERR_NONE);
    wire_defaults(&wire_group_metadata_value, &v);
    struct group_metadata_value_member member;
    memset(&member, 0, sizeof member);
    member.member_id = wire_str("m");
    member.group_instance_id = WIRE_STR_NULL;
    member.client_id = wire_str("c");
    member.client_host = wire_str("/h");
    member.session_timeout = 60000;
    member.rebalance_timeout = 60000;
    v.protocol_type = wire_str("consumer");
    v.generation = 9;
    v.protocol = whole ? wire_str("range") : WIRE_STR_NULL;
    v.leader = whole ? wire_str("m") : WIRE_STR_NULL;
    v.members.items = &member;
    v.members.count = 1;
    wire_put_i16(&value, 3);
    assert_int_equal(wire_encode(&wire_group_metadata_value, 3, &v, &value), ERR_NONE);
    batch_builder_add(builder, 1, (struct wire_bytes){key.bytes.data, (int32_t)key.bytes.size},
                      (struct wire_bytes){value.bytes.data, (int32_t)value.bytes.size}, NULL, 0);
    wire_out_free(&key);
    wire_out_free(&value);
}

/* The loader skips malformed and unknown records and still loads the valid ones. */
static void test_malformed_log(void **state)
{
    (void)state;
    struct fixture *f = group_fixture_new(9, NULL);
    int16_t error = 0;
    assert_int_equal(await_commit(commit(f, "g", "", NO_GENERATION, "t", 5)), 0);
    struct batch_builder builder;
    batch_builder_init(&builder);
    static const uint8_t junk[] = {0, 1, 0xFF, 0xFF, 0xFF};
    static const uint8_t newer[] = {0, 99, 1, 2, 3};
    batch_builder_add(&builder, 1, (struct wire_bytes){junk, 5}, (struct wire_bytes){junk, 5}, NULL,
                      0);
    batch_builder_add(&builder, 1, (struct wire_bytes){newer, 5}, (struct wire_bytes){junk, 5},
                      NULL, 0);
    batch_builder_add(&builder, 1, (struct wire_bytes){junk, 1}, (struct wire_bytes){NULL, -1},
                      NULL, 0);
    put_group(&builder, "half", false);
    put_group(&builder, "whole", true);
    store(f, &builder);
    fixture_run(f, 100);
    reload_coordinator(f);
    assert_int_equal(fetch_offset(f, "g", "t", true, &error), 5);
    assert_string_equal(state_of(f, "half"), "Dead");
    assert_string_equal(state_of(f, "whole"), "Stable");
    assert_int_equal(heartbeat(f, "whole", "m", 9), 0);
    struct test_call *again = join(f, (struct member_spec){.group = "whole", .member = "m"});
    assert_int_equal(await_join(again)->generation_id, 10);
    call_free(again);
    fixture_free(f);
}

/* The coordinator can be freed, or the broker can crash, with requests in flight. */
static void test_shutdown_with_pending_requests(void **state)
{
    (void)state;
    for (uint64_t seed = 20; seed < 40; seed++) {
        struct fixture *f = group_fixture_new(seed, NULL);
        struct test_call *a = commit(f, "g", "", NO_GENERATION, "t", 5);
        struct test_call *b = join(f, (struct member_spec){.group = "h", .version = 3});
        struct test_call *c = delete_group(f, "g");
        sim_run_until(f->sim, NULL, NULL, 1000, 3 * (seed - 20));
        if (seed % 2 == 0) {
            struct record_list list = {0};
            put_leader(&list, topic_id_of(f, "__consumer_offsets"), 0, 1);
            /* The new leader epoch starts a coordinator reload, which fixture_free interrupts by
             * crashing the broker. */
            fixture_apply(f, &list);
            sim_run_until(f->sim, NULL, NULL, 1000, seed % 7);
            call_free(a);
            call_free(b);
            call_free(c);
            fixture_free(f);
            continue;
        }
        groups_free(f->groups);
        f->groups = NULL;
        assert_true(a->done && b->done && c->done);
        a->done = b->done = c->done = true;
        call_free(a);
        call_free(b);
        call_free(c);
        fixture_free(f);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_commit_and_fetch),
        cmocka_unit_test(test_commit_validation),
        cmocka_unit_test(test_no_such_partition),
        cmocka_unit_test(test_fetch_all_versions),
        cmocka_unit_test(test_fetch_repeated_partition),
        cmocka_unit_test(test_delete_under_commit),
        cmocka_unit_test(test_delete_twice),
        cmocka_unit_test(test_delete_groups),
        cmocka_unit_test(test_topic_deleted),
        cmocka_unit_test(test_topic_deleted_during_failover),
        cmocka_unit_test(test_commit_fails),
        cmocka_unit_test(test_malformed_log),
        cmocka_unit_test(test_shutdown_with_pending_requests),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
