/* Replication and failover of a __consumer_offsets partition with two replicas. The test acts as
 * the follower, broker 2. */
#include "broker/coordinator/group_internal.h"
#include "tests/unit/coordinator/requests.h"

enum { NOBODY = -1 };

static struct world *pair_new(uint64_t seed)
{
    static const int32_t both[] = {WORLD_BROKER, 2};
    struct world *w = world_new(seed);
    struct groups_config quick = quick_config();
    w->groups = groups_new(w->env, &quick);
    world_topic(w, "__consumer_offsets", 1, both, 2);
    world_topic(w, "t", 1, both, 1);
    return w;
}

static struct replica *offsets_replica(struct world *w)
{
    return world_replica(w, house_topic(w, "__consumer_offsets"), 0);
}

/* Fetches as broker 2 from the log end offset, which advances the high watermark. */
static void second_has_all(struct world *w)
{
    struct replica *replica = offsets_replica(w);
    struct log *log = replica_log(replica);
    world_run(w, 100); /* Let the leader finish its own write. */
    struct replica_fetch fetch = {.replica_id = 2,
                                  .broker_epoch = -1,
                                  .current_leader_epoch = replica_leader_epoch(replica),
                                  .fetch_offset = log_end(log),
                                  .last_fetched_epoch = log_last_epoch(log),
                                  .known_high_watermark = INT64_MAX};
    replica_follower_fetch(replica, &fetch);
    assert_int_equal(fetch.error, KAFKA_NONE);
    world_run(w, 100);
}

static void set_leader(struct world *w, int32_t leader)
{
    struct record_list list = {0};
    put_leader(&list, house_topic(w, "__consumer_offsets"), 0, leader);
    world_apply(w, &list);
}

/* Returns the group-level error of OffsetFetch. */
static int16_t group_error(struct world *w)
{
    int16_t error = 0;
    fetch_offset(w, "g", "t", false, &error);
    return error;
}

/* A commit is acknowledged and visible only once all in-sync replicas have it. */
static void test_commit_waits_for_all(void **state)
{
    (void)state;
    struct world *w = pair_new(1);
    int16_t error = 0;
    struct ask *a = commit(w, "g", "", NOBODY, "t", 5);
    world_run(w, 1000); /* The leader's own write has finished by now. */
    assert_false(a->done);
    assert_int_equal(fetch_offset(w, "g", "t", false, &error), -1);
    second_has_all(w);
    assert_true(a->done);
    assert_int_equal(commit_error_of(a), KAFKA_NONE);
    assert_int_equal(fetch_offset(w, "g", "t", false, &error), 5);
    /* One commit times out, and leadership is lost during the next. */
    a = commit(w, "g", "", NOBODY, "t", 6);
    assert_int_equal(commit_error_of(a), KAFKA_COORDINATOR_NOT_AVAILABLE);
    a = commit(w, "g", "", NOBODY, "t", 7);
    world_run(w, 100);
    set_leader(w, 2);
    assert_int_equal(commit_error_of(a), KAFKA_NOT_COORDINATOR);
    assert_int_equal(group_error(w), KAFKA_NOT_COORDINATOR);
    world_free(w);
}

/* A new coordinator stays in the loading state until all in-sync replicas have its whole log, so it
 * never serves a commit that could be lost. */
static void test_load_waits_for_all(void **state)
{
    (void)state;
    struct world *w = pair_new(2);
    int16_t error = 0;
    struct ask *a = commit(w, "g", "", NOBODY, "t", 5);
    world_run(w, 100);
    set_leader(w, 2);
    ask_free(a);
    world_run(w, 100);
    set_leader(w, 1);
    world_run(w, 1000);
    assert_int_equal(group_error(w), KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
    a = commit(w, "g", "", NOBODY, "t", 6);
    assert_int_equal(commit_error_of(a), KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
    second_has_all(w);
    assert_int_equal(fetch_offset(w, "g", "t", false, &error), 5);
    assert_int_equal(error, KAFKA_NONE);
    /* Leadership is lost during a load. */
    a = commit(w, "g", "", NOBODY, "t", 8);
    world_run(w, 100);
    set_leader(w, 1);
    world_run(w, 100);
    assert_true(a->done);
    assert_int_equal(group_error(w), KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
    set_leader(w, 2);
    world_run(w, 100);
    assert_int_equal(group_error(w), KAFKA_NOT_COORDINATOR);
    ask_free(a);
    world_free(w);
}

/* Builds a batch with one offset commit, as a follower would receive it. */
static struct buf *batch_of_commit(int64_t base_offset, int32_t epoch, int64_t value)
{
    struct group_record record = {0};
    char no_metadata[] = "";
    struct offset_value offset = {.metadata = no_metadata, .commit_timestamp_ms = 1000};
    struct batch_builder builder;
    struct bytes bytes = {0};
    offset.offset = value;
    offset.leader_epoch = -1;
    group_record_of_offset("g", "t", 0, &offset, &record);
    batch_builder_init(&builder);
    batch_builder_add(&builder, 1000,
                      (struct wire_bytes){record.key.data, (int32_t)record.key.size},
                      (struct wire_bytes){record.value.data, (int32_t)record.value.size}, NULL, 0);
    assert_int_equal(batch_build(&builder, &bytes, NULL), ERR_NONE);
    batch_set_base_offset(bytes.data, base_offset);
    batch_set_leader_epoch(bytes.data, epoch);
    struct buf *buf = buf_copy(bytes.data, bytes.size);
    bytes_free(&bytes);
    batch_builder_free(&builder);
    group_record_free(&record);
    return buf;
}

/* The load includes batches that the broker fetched as a follower and has not written yet. */
static void test_load_waits_for_the_disk(void **state)
{
    (void)state;
    struct world *w = pair_new(3);
    int16_t error = 0;
    struct err_text text = {""};
    int64_t next = 0;
    second_has_all(w);
    set_leader(w, 2);
    world_run(w, 100);
    struct replica *replica = offsets_replica(w);
    int32_t epoch = replica_leader_epoch(replica);
    struct buf *first = batch_of_commit(0, epoch, 41);
    struct buf *second = batch_of_commit(1, epoch, 42);
    assert_int_equal(
        log_append_as_follower(replica_log(replica), first, 0, first->size, &next, &text),
        ERR_NONE);
    world_run(w, 100);
    sim_disk_stall(w->node, 500000);
    assert_int_equal(
        log_append_as_follower(replica_log(replica), second, 0, second->size, &next, &text),
        ERR_NONE);
    assert_int_equal(next, 2);
    set_leader(w, 1);
    world_run(w, 200);
    assert_int_equal(log_end(replica_log(replica)), 1);
    assert_int_equal(group_error(w), KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
    world_run(w, 500);
    second_has_all(w);
    assert_int_equal(fetch_offset(w, "g", "t", false, &error), 42);
    assert_int_equal(error, KAFKA_NONE);
    buf_unref(first);
    buf_unref(second);
    world_free(w);
}

/* After a failover the group keeps its members and generation, without a rebalance. */
static void test_group_survives_failover(void **state)
{
    (void)state;
    struct world *w = pair_new(4);
    char id[200];
    int16_t error = 0;
    struct ask *one = join(w, (struct member_spec){.group = "g", .version = 3});
    snprintf(id, sizeof id, "%.*s", joined(one)->member_id.size, joined(one)->member_id.data);
    ask_free(one);
    struct ask *sync = sync_group(w, "g", id, 1, NULL);
    world_run(w, 100);
    assert_false(sync->done); /* SyncGroup waits for the assignment to be replicated. */
    second_has_all(w);
    assert_true(sync->done);
    ask_free(sync);
    struct ask *a = commit(w, "g", id, 1, "t", 9);
    second_has_all(w);
    assert_int_equal(commit_error_of(a), KAFKA_NONE);
    set_leader(w, 2);
    world_run(w, 100);
    assert_int_equal(heartbeat(w, "g", id, 1), KAFKA_NOT_COORDINATOR);
    set_leader(w, 1);
    world_run(w, 100);
    second_has_all(w);
    assert_string_equal(state_of(w, "g"), "Stable");
    assert_int_equal(heartbeat(w, "g", id, 1), KAFKA_NONE);
    assert_int_equal(heartbeat(w, "g", id, 2), KAFKA_ILLEGAL_GENERATION);
    assert_int_equal(fetch_offset(w, "g", "t", false, &error), 9);
    a = commit(w, "g", id, 1, "t", 10);
    second_has_all(w);
    assert_int_equal(commit_error_of(a), KAFKA_NONE);
    /* A loaded member still expires if it sends no heartbeat. */
    world_run(w, 11000);
    second_has_all(w);
    assert_string_equal(state_of(w, "g"), "Empty");
    world_free(w);
}

static const struct member_spec static_member = {.group = "g", .instance = "i"};

/* A restarted static member gets its new member ID only after the ID is replicated, because the
 * next coordinator could otherwise fence it. */
static void test_static_member_waits_for_all(void **state)
{
    (void)state;
    struct world *w = pair_new(5);
    char id[200];
    struct ask *one = join(w, static_member);
    snprintf(id, sizeof id, "%.*s", joined(one)->member_id.size, joined(one)->member_id.data);
    ask_free(one);
    struct ask *sync = sync_group(w, "g", id, 1, NULL);
    second_has_all(w);
    assert_true(sync->done);
    ask_free(sync);
    one = join(w, static_member);
    world_run(w, 1000);
    assert_false(one->done);
    second_has_all(w);
    assert_int_equal(joined(one)->error_code, KAFKA_NONE);
    assert_int_equal(joined(one)->generation_id, 1);
    snprintf(id, sizeof id, "%.*s", joined(one)->member_id.size, joined(one)->member_id.data);
    ask_free(one);
    assert_int_equal(heartbeat(w, "g", id, 1), KAFKA_NONE);
    /* One write times out, and leadership is lost during the next. */
    one = join(w, static_member);
    assert_int_equal(joined(one)->error_code, KAFKA_COORDINATOR_NOT_AVAILABLE);
    ask_free(one);
    one = join(w, static_member);
    world_run(w, 100);
    set_leader(w, 2);
    assert_int_equal(joined(one)->error_code, KAFKA_NOT_COORDINATOR);
    ask_free(one);
    world_free(w);
}

/* A static member takes part in a rebalance that starts while its new member ID is being
 * written. */
static void test_static_member_in_rebalance(void **state)
{
    (void)state;
    struct world *w = pair_new(6);
    char id[200];
    struct ask *one = join(w, static_member);
    snprintf(id, sizeof id, "%.*s", joined(one)->member_id.size, joined(one)->member_id.data);
    ask_free(one);
    struct ask *sync = sync_group(w, "g", id, 1, NULL);
    second_has_all(w);
    ask_free(sync);
    one = join(w, static_member);
    struct ask *two =
        join(w, (struct member_spec){.group = "g", .version = 3, .rebalance_ms = 500});
    struct ask *restarted = join(w, static_member);
    assert_int_equal(joined(one)->error_code, KAFKA_FENCED_INSTANCE_ID);
    assert_int_equal(joined(two)->generation_id, 2);
    assert_int_equal(joined(restarted)->generation_id, 2);
    second_has_all(w);
    ask_free(one);
    ask_free(two);
    ask_free(restarted);
    world_free(w);
}

static void set_isr_size(struct world *w, int count)
{
    static const int32_t both[] = {WORLD_BROKER, 2};
    struct record_list list = {0};
    put_isr(&list, house_topic(w, "__consumer_offsets"), 0, both, count);
    world_apply(w, &list);
}

/* Commits offset 5 for group "g", then shrinks the ISR so that further writes are rejected. */
static struct world *pair_below_min_isr(uint64_t seed)
{
    struct world *w = pair_new(seed);
    struct ask *a = commit(w, "g", "", NOBODY, "t", 5);
    second_has_all(w);
    assert_int_equal(commit_error_of(a), KAFKA_NONE);
    w->min_isr = 2;
    replicas_reconfigure(w->replicas);
    set_isr_size(w, 1);
    return w;
}

static void restore_isr(struct world *w)
{
    set_isr_size(w, 2);
}

/* A deletion succeeds only once it is replicated. A rejected deletion keeps the offset. */
static void test_deletion_waits_for_all(void **state)
{
    (void)state;
    struct world *w = pair_below_min_isr(7);
    int16_t error = 0;
    assert_int_equal(offset_deleted(delete_offset(w, "g", "t")), KAFKA_COORDINATOR_NOT_AVAILABLE);
    assert_int_equal(fetch_offset(w, "g", "t", false, &error), 5);
    assert_int_equal(group_deleted(delete_group(w, "g")), KAFKA_COORDINATOR_NOT_AVAILABLE);
    assert_int_equal(fetch_offset(w, "g", "t", false, &error), 5);
    restore_isr(w);
    struct ask *a = delete_offset(w, "g", "t");
    world_run(w, 1000);
    assert_false(a->done);
    second_has_all(w);
    assert_int_equal(offset_deleted(a), KAFKA_NONE);
    assert_int_equal(fetch_offset(w, "g", "t", false, &error), -1);
    world_free(w);
}

/* The coordinator fails over during a rebalance, so the log has a static member's old ID. The
 * member is told to rejoin, and its previous ID is fenced only after that. */
static void test_static_member_after_rebalance(void **state)
{
    (void)state;
    struct world *w = pair_new(10);
    char id[200];
    struct member_spec known = static_member;
    struct ask *one = join(w, static_member);
    snprintf(id, sizeof id, "%.*s", joined(one)->member_id.size, joined(one)->member_id.data);
    ask_free(one);
    struct ask *sync = sync_group(w, "g", id, 1, NULL);
    second_has_all(w);
    ask_free(sync);
    struct ask *two = join(w, (struct member_spec){.group = "g", .version = 3});
    one = join(w, static_member);
    assert_int_equal(joined(one)->generation_id, 2);
    snprintf(id, sizeof id, "%.*s", joined(one)->member_id.size, joined(one)->member_id.data);
    ask_free(one);
    ask_free(two);
    set_leader(w, 2);
    set_leader(w, 1);
    second_has_all(w);
    known.member = id;
    one = join(w, known);
    assert_int_equal(joined(one)->error_code, KAFKA_UNKNOWN_MEMBER_ID);
    ask_free(one);
    one = join(w, static_member);
    second_has_all(w);
    assert_int_equal(joined(one)->error_code, KAFKA_NONE);
    ask_free(one);
    one = join(w, known);
    assert_int_equal(joined(one)->error_code, KAFKA_FENCED_INSTANCE_ID);
    ask_free(one);
    world_free(w);
}

/* A commit that timed out may still be in the log. It must not reappear after OffsetDelete. */
static void test_late_commit_deleted(void **state)
{
    (void)state;
    struct world *w = pair_new(9);
    int16_t error = 0;
    assert_int_equal(commit_error_of(commit(w, "g", "", NOBODY, "t", 5)),
                     KAFKA_COORDINATOR_NOT_AVAILABLE);
    assert_int_equal(fetch_offset(w, "g", "t", true, &error), -1);
    assert_int_equal(error, KAFKA_NONE);
    struct ask *a = delete_offset(w, "g", "t");
    second_has_all(w);
    assert_int_equal(offset_deleted(a), KAFKA_NONE);
    set_leader(w, 2);
    set_leader(w, 1);
    second_has_all(w);
    assert_int_equal(fetch_offset(w, "g", "t", true, &error), -1);
    assert_int_equal(error, KAFKA_NONE);
    world_free(w);
}

/* The tombstones for a deleted topic are rejected and the topic is recreated. The next coordinator
 * must not serve the old topic's offsets. */
static void test_topic_recreated(void **state)
{
    (void)state;
    struct world *w = pair_below_min_isr(8);
    struct record_list list = {0};
    int16_t error = 0;
    put_remove(&list, house_topic(w, "t"));
    world_apply(w, &list);
    world_topic(w, "t", 1, (int32_t[]){WORLD_BROKER}, 1);
    assert_int_equal(fetch_offset(w, "g", "t", false, &error), -1);
    restore_isr(w);
    set_leader(w, 2);
    set_leader(w, 1);
    second_has_all(w);
    assert_int_equal(fetch_offset(w, "g", "t", false, &error), -1);
    assert_int_equal(error, KAFKA_NONE);
    /* Offsets committed for the new topic survive a reload. */
    struct ask *a = commit(w, "g", "", NOBODY, "t", 3);
    second_has_all(w);
    assert_int_equal(commit_error_of(a), KAFKA_NONE);
    set_leader(w, 2);
    set_leader(w, 1);
    second_has_all(w);
    assert_int_equal(fetch_offset(w, "g", "t", false, &error), 3);
    world_free(w);
}

/* A member loaded from the log keeps its rebalance timeout. */
static void test_time_to_rejoin(void **state)
{
    (void)state;
    struct world *w = house_new(11, NULL);
    char id[200];
    snprintf(id, sizeof id, "%s", member_of(w, (struct member_spec){.group = "g"}));
    house_move(w);
    struct ask *two =
        join(w, (struct member_spec){.group = "g", .version = 3, .rebalance_ms = 500});
    for (int i = 0; i < 3; i++) {
        world_run(w, 6000);
        assert_int_equal(heartbeat(w, "g", id, 1), KAFKA_REBALANCE_IN_PROGRESS);
    }
    assert_false(two->done);
    world_run(w, 2500);
    assert_true(two->done);
    ask_free(two);
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_commit_waits_for_all),
        cmocka_unit_test(test_load_waits_for_all),
        cmocka_unit_test(test_load_waits_for_the_disk),
        cmocka_unit_test(test_group_survives_failover),
        cmocka_unit_test(test_static_member_waits_for_all),
        cmocka_unit_test(test_static_member_in_rebalance),
        cmocka_unit_test(test_deletion_waits_for_all),
        cmocka_unit_test(test_static_member_after_rebalance),
        cmocka_unit_test(test_late_commit_deleted),
        cmocka_unit_test(test_topic_recreated),
        cmocka_unit_test(test_time_to_rejoin),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
