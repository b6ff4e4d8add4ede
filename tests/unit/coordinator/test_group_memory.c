/* The memory that groups charge to their clients, and what a client at its share can still do. The
 * errors suit the Java client of Kafka 4.3.1 and librdkafka 2.15; see common/docs/tenants.md. */
#include <malloc.h>
#include <stdio.h>

#include "broker/coordinator/group/group_internal.h"
#include "broker/memory/budget.h"
#include "common/wire/messages/consumer_group_heartbeat.h"
#include "common/wire/messages/offset_commit.h"
#include "common/wire/messages/sync_group.h"
#include "tests/support/test_main.h"
#include "tests/unit/coordinator/request_helpers.h"

enum { BUDGET_BYTES = 64 << 20, SMALL_SHARE_BYTES = 400000, PARTITIONS = 40, NAME_BYTES = 100 };

static struct memory_account *alice;
static struct memory_account *bob;

static void set_share(struct fixture *f, int64_t bytes)
{
    memory_budget_configure(
        f->env, (struct memory_limits){.budget_bytes = BUDGET_BYTES, .share_bytes = bytes});
}

static struct fixture *start(int64_t share_bytes, const struct groups_config *config)
{
    struct fixture *f = group_fixture_new(1, config);
    struct record_list list = {0};
    put_feature(&list, "group.version", 1);
    fixture_apply(f, &list);
    fixture_topic(f, "wide", PARTITIONS, (int32_t[]){LOCAL_BROKER}, 1);
    set_share(f, share_bytes);
    alice = memory_account_of(f->env, "User:alice", "10.0.0.9");
    bob = memory_account_of(f->env, "User:bob", "10.0.0.9");
    client_account = alice;
    return f;
}

static int64_t bytes_of(const struct memory_account *account)
{
    return memory_account_bytes(account, MEMORY_GROUPS) +
           memory_account_bytes(account, MEMORY_MEMBERS) +
           memory_account_bytes(account, MEMORY_OFFSETS) +
           memory_account_bytes(account, MEMORY_STATE_GROWTH);
}

static void finish(struct fixture *f)
{
    coordinator_close(groups_coordinator(f->groups));
    assert_int_equal(bytes_of(alice) + bytes_of(bob) + bytes_of(memory_unowned(f->env)), 0);
    client_account = NULL;
    memory_account_unref(alice);
    memory_account_unref(bob);
    memory_budget_close(f->env);
    fixture_free(f);
}

/* Returns a static buffer. */
static const char *numbered(int number)
{
    static char name[NAME_BYTES];
    snprintf(name, sizeof name, "name-%d", number);
    return name;
}

/* Commits the first partitions of "wide", and returns how many were accepted. */
static int commit_wide(struct fixture *f, const char *group, int32_t count, const char *metadata)
{
    struct test_call *a = call_new(f, WIRE_OFFSET_COMMIT, 9);
    struct offset_commit_request *r = request_of(a);
    r->group_id = wire_str(group);
    ALLOC_ITEMS(&a->arena, r->topics, 1);
    r->topics.items[0].name = wire_str("wide");
    ALLOC_ITEMS(&a->arena, r->topics.items[0].partitions, count);
    for (int32_t i = 0; i < count; i++) {
        r->topics.items[0].partitions.items[i].partition_index = i;
        r->topics.items[0].partitions.items[i].committed_metadata = wire_str(metadata);
    }
    call_submit(a);
    call_wait(a);
    const struct offset_commit_response *response = a->call.response;
    int accepted = 0;
    for (int32_t i = 0; i < count; i++) {
        int16_t error = response->topics.items[0].partitions.items[i].error_code;
        assert_true(error == KAFKA_NONE || error == KAFKA_INVALID_COMMIT_OFFSET_SIZE);
        accepted += error == KAFKA_NONE;
    }
    call_free(a);
    return accepted;
}

static int16_t join_error(struct fixture *f, struct member_spec spec)
{
    struct test_call *a = join(f, spec);
    int16_t error = await_join(a)->error_code;
    call_free(a);
    return error;
}

struct heartbeat_result {
    int16_t error;
    int32_t epoch;
    int32_t partitions;
};

static bool may_describe(struct coordinator_call *call, struct wire_str topic)
{
    (void)call;
    return topic.size > 0;
}

/* A `topic` that starts with ^ is a regular expression. */
static struct heartbeat_result consumer_heartbeat(struct fixture *f, const char *group,
                                                  const char *member, int32_t epoch,
                                                  const char *topic)
{
    struct test_call *a = call_new(f, WIRE_CONSUMER_GROUP_HEARTBEAT, 1);
    struct consumer_group_heartbeat_request *r = request_of(a);
    r->group_id = wire_str(group);
    r->member_id = wire_str(member);
    r->member_epoch = epoch;
    r->rebalance_timeout_ms = 20000;
    r->topic_partitions.count = 0;
    if (topic[0] == '^') {
        r->subscribed_topic_regex = wire_str(topic);
    } else {
        ALLOC_ITEMS(&a->arena, r->subscribed_topic_names, 1);
        r->subscribed_topic_names.items[0] = wire_str(topic);
    }
    a->call.may_describe_topic = may_describe;
    call_submit(a);
    call_wait(a);
    const struct consumer_group_heartbeat_response *out = a->call.response;
    struct heartbeat_result result = {out->error_code, out->member_epoch, 0};
    for (int32_t i = 0; out->assignment != NULL && i < out->assignment->topic_partitions.count;
         i++) {
        result.partitions += out->assignment->topic_partitions.items[i].partitions.count;
    }
    assert_true(out->error_code != KAFKA_COORDINATOR_LOAD_IN_PROGRESS ||
                out->error_message.size > 0);
    call_free(a);
    return result;
}

static void add_offsets(struct fixture *f, int i)
{
    assert_int_equal(commit_wide(f, numbered(i), 1 + i % PARTITIONS, i % 2 ? "" : "metadata"),
                     1 + i % PARTITIONS);
}

static void add_classic_group(struct fixture *f, int i)
{
    join_as_only_member(f, (struct member_spec){.group = numbered(i), .session_ms = 600000});
}

static void add_pending_member(struct fixture *f, int i)
{
    struct member_spec spec = {.group = numbered(i % 3), .session_ms = 600000};
    assert_int_equal(join_error(f, spec), KAFKA_MEMBER_ID_REQUIRED);
}

static void add_consumer_group(struct fixture *f, int i)
{
    assert_int_equal(consumer_heartbeat(f, numbered(i), "m", 0, "wide").partitions, PARTITIONS);
}

static void add_consumer_member(struct fixture *f, int i)
{
    assert_int_equal(consumer_heartbeat(f, "g", numbered(i), 0, numbered(i)).error, KAFKA_NONE);
}

static void add_pattern(struct fixture *f, int i)
{
    assert_int_equal(consumer_heartbeat(f, numbered(i), "m", 0, "^[tuw].*").error, KAFKA_NONE);
}

static void test_charges_match_the_heap(void **state)
{
    (void)state;
    void (*const adders[])(struct fixture *, int) = {add_offsets,         add_classic_group,
                                                     add_pending_member,  add_consumer_group,
                                                     add_consumer_member, add_pattern};
    if (mallinfo2().uordblks == 0) {
        skip(); /* A sanitizer has replaced the allocator. CI also runs the release build. */
    }
    for (size_t kind = 0; kind < sizeof adders / sizeof adders[0]; kind++) {
        struct fixture *f = start(BUDGET_BYTES, NULL);
        for (int i = 0; i < 300; i++) {
            adders[kind](f, i);
        }
        int64_t charged = bytes_of(alice);
        size_t before = mallinfo2().uordblks;
        coordinator_close(groups_coordinator(f->groups));
        size_t freed = before - mallinfo2().uordblks;
        assert_in_range(charged, freed / 100 * 85, freed / 100 * 120);
        finish(f);
    }
}

static void test_offsets_at_the_share(void **state)
{
    (void)state;
    struct fixture *f = start(SMALL_SHARE_BYTES, NULL);
    assert_int_equal(commit_wide(f, "old", 2, "a"), 2);
    int groups = 0;
    while (commit_wide(f, numbered(groups), PARTITIONS, "") == PARTITIONS) {
        assert_true(++groups < 100);
    }
    assert_true(groups > 10);
    set_share(f, SMALL_SHARE_BYTES / 2);
    assert_int_equal(commit_wide(f, "new", 1, ""), 0);
    assert_string_equal(state_of(f, "new"), "Dead");
    assert_int_equal(commit_wide(f, "old", 3, "b"), 2);
    assert_int_equal(commit_wide(f, "old", 3, "metadata that needs a larger allocation"), 2);

    /* Another client takes over what it enlarges, and nothing else. */
    client_account = bob;
    assert_int_equal(commit_wide(f, numbered(0), PARTITIONS, ""), PARTITIONS);
    assert_int_equal(bytes_of(bob), 0);
    assert_int_equal(commit_wide(f, "old", 3, ""), 3);
    assert_true(bytes_of(bob) > 0);
    assert_int_equal(commit_wide(f, "of bob", PARTITIONS, ""), PARTITIONS);

    client_account = alice;
    for (int i = 0; i < groups; i++) {
        assert_int_equal(await_group_delete(delete_group(f, numbered(i))), KAFKA_NONE);
    }
    assert_int_equal(commit_wide(f, "new", 1, ""), 1);
    finish(f);
}

static void test_loaded_state_keeps_its_owner(void **state)
{
    (void)state;
    struct fixture *f = start(SMALL_SHARE_BYTES, NULL);
    assert_int_equal(commit_wide(f, "g", PARTITIONS, "a"), PARTITIONS);
    assert_string_equal(state_of(f, "g"), "Empty");
    int64_t charged = bytes_of(alice);
    set_share(f, 1);
    client_account = NULL; /* These records name no owner, like those of Kafka. */
    assert_int_equal(commit_wide(f, "h", PARTITIONS, "a"), PARTITIONS);
    client_account = alice;
    reload_coordinator(f);
    assert_int_equal(bytes_of(alice), charged);
    assert_int_equal(bytes_of(memory_unowned(f->env)), charged);
    assert_int_equal(commit_wide(f, "h", PARTITIONS, "b"), PARTITIONS);
    assert_int_equal(bytes_of(memory_unowned(f->env)), 0);
    finish(f);
}

/* Leaves Alice with more state than her share allows. */
static void exceed_share(struct fixture *f)
{
    for (int i = 0; i < 60; i++) {
        assert_int_equal(commit_wide(f, numbered(i), PARTITIONS, ""), PARTITIONS);
    }
    set_share(f, SMALL_SHARE_BYTES);
}

static void test_classic_members_at_the_share(void **state)
{
    (void)state;
    static char metadata[SMALL_SHARE_BYTES];
    struct fixture *f = start(BUDGET_BYTES, NULL);
    const char *id = join_as_only_member(f, (struct member_spec){.group = "g"});
    exceed_share(f);
    assert_int_equal(join_error(f, (struct member_spec){.group = "g"}),
                     KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
    assert_int_equal(join_error(f, (struct member_spec){.group = "new", .instance = "i"}),
                     KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
    assert_string_equal(state_of(f, "new"), "Dead");
    assert_int_equal(heartbeat(f, "g", id, 1), KAFKA_NONE);

    /* The member can rebalance with more metadata and commit a new partition, within a limit. */
    struct member_spec rejoin = {.group = "g", .member = id, .metadata = metadata};
    memset(metadata, 'm', sizeof metadata - 1);
    assert_int_equal(join_error(f, rejoin), KAFKA_COORDINATOR_NOT_AVAILABLE);
    metadata[1000] = '\0';
    assert_int_equal(join_error(f, rejoin), KAFKA_NONE);
    char plan[NAME_BYTES * 20];
    snprintf(plan, sizeof plan, "%.100s=%.1000s", id, metadata);
    struct test_call *a = sync_group(f, "g", id, 2, plan);
    call_wait(a);
    assert_int_equal(((struct sync_group_response *)a->call.response)->assignment.size, 1000);
    call_free(a);
    assert_int_equal(await_commit(commit(f, "g", id, 2, "t", 5)), KAFKA_NONE);
    assert_true(memory_account_bytes(alice, MEMORY_STATE_GROWTH) > 1900);

    client_account = bob;
    join_as_only_member(f, (struct member_spec){.group = "new"});
    finish(f);
}

static void test_consumer_members_at_the_share(void **state)
{
    (void)state;
    struct fixture *f = start(BUDGET_BYTES, NULL);
    struct heartbeat_result result = consumer_heartbeat(f, "g", "m", 0, "t");
    assert_int_equal(result.partitions, 1);
    struct member_spec classic = {.group = "classic", .topic = "t", .version = 3};
    assert_int_equal(join_error(f, classic), KAFKA_NONE);
    exceed_share(f);
    assert_int_equal(consumer_heartbeat(f, "g", "n", 0, "t").error,
                     KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
    assert_int_equal(consumer_heartbeat(f, "new", "n", 0, "t").error,
                     KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
    assert_int_equal(consumer_heartbeat(f, "classic", "n", 0, "t").error,
                     KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
    assert_string_equal(state_of(f, "classic"), "CompletingRebalance");

    /* Without any memory for growth, the member stays, but its new assignment has to wait. */
    result = consumer_heartbeat(f, "g", "m", result.epoch, "wide");
    set_share(f, 1);
    fixture_run(f, 2000);
    result = consumer_heartbeat(f, "g", "m", result.epoch, "wide");
    assert_int_equal(result.error, KAFKA_NONE);
    assert_int_equal(result.partitions, 0);
    set_share(f, SMALL_SHARE_BYTES);
    assert_int_equal(consumer_heartbeat(f, "g", "m", result.epoch, "wide").partitions, PARTITIONS);

    client_account = bob;
    assert_int_equal(consumer_heartbeat(f, "new", "n", 0, "wide").partitions, PARTITIONS);
    finish(f);
}

static void test_matches_of_a_pattern_need_admission(void **state)
{
    (void)state;
    struct fixture *f = start(BUDGET_BYTES, NULL);
    struct heartbeat_result result = consumer_heartbeat(f, "g", "m", 0, "^w.*");
    fixture_run(f, 2000);
    result = consumer_heartbeat(f, "g", "m", result.epoch, "^w.*");
    assert_int_equal(result.partitions, PARTITIONS);
    set_share(f, 1);
    fixture_topic(f, "west", 1, (int32_t[]){LOCAL_BROKER}, 1);
    for (int i = 0; i < 6; i++) {
        if (i == 3) {
            assert_int_equal(result.partitions, PARTITIONS);
            set_share(f, BUDGET_BYTES);
            fixture_topic(f, "work", 1, (int32_t[]){LOCAL_BROKER}, 1);
        }
        fixture_run(f, 11000);
        result = consumer_heartbeat(f, "g", "m", result.epoch, "^w.*");
        assert_int_equal(result.error, KAFKA_NONE);
    }
    assert_int_equal(result.partitions, PARTITIONS + 2);
    finish(f);
}

static void test_pending_member_ids_are_limited(void **state)
{
    (void)state;
    struct groups_config config = quick_config();
    config.max_size = 3;
    struct fixture *f = start(SMALL_SHARE_BYTES, &config);
    struct member_spec spec = {.group = "g"};
    for (int i = 0; i < config.max_size; i++) {
        assert_int_equal(join_error(f, spec), KAFKA_MEMBER_ID_REQUIRED);
    }
    assert_int_equal(join_error(f, spec), KAFKA_GROUP_MAX_SIZE_REACHED);
    fixture_run(f, 11000);
    assert_int_equal(bytes_of(alice), 0);
    join_as_only_member(f, spec);
    finish(f);
}

static void test_metadata_must_fit_the_record(void **state)
{
    (void)state;
    struct fixture *f = start(BUDGET_BYTES, NULL);
    size_t limit = coordinator_max_batch_bytes(groups_coordinator(f->groups)->shards);
    char *metadata = mem_zalloc(limit + 1);
    memset(metadata, 'm', limit);
    struct member_spec spec = {.group = "g", .metadata = metadata};
    assert_int_equal(join_error(f, spec), KAFKA_MESSAGE_TOO_LARGE);
    assert_int_equal(bytes_of(alice), 0);
    metadata[limit - 1000] = '\0';
    join_as_only_member(f, spec);
    mem_free(metadata);
    finish(f);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_charges_match_the_heap),
        cmocka_unit_test(test_offsets_at_the_share),
        cmocka_unit_test(test_loaded_state_keeps_its_owner),
        cmocka_unit_test(test_classic_members_at_the_share),
        cmocka_unit_test(test_consumer_members_at_the_share),
        cmocka_unit_test(test_matches_of_a_pattern_need_admission),
        cmocka_unit_test(test_pending_member_ids_are_limited),
        cmocka_unit_test(test_metadata_must_fit_the_record),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
