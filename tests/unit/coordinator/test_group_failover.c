/* Replication and failover of a __consumer_offsets partition with two replicas. The test acts as
 * the follower, broker 2. */
#include "broker/coordinator/group/group_internal.h"
#include "common/wire/messages/offset_commit_key.h"
#include "common/wire/messages/offset_commit_value.h"
#include "tests/support/test_main.h"
#include "tests/unit/coordinator/request_helpers.h"

enum { NO_GENERATION = -1 };

static struct fixture *pair_new(uint64_t seed)
{
    static const int32_t both[] = {LOCAL_BROKER, 2};
    struct fixture *f = fixture_new(seed);
    struct groups_config quick = quick_config();
    f->groups = groups_new(f->env, &quick);
    fixture_topic(f, "__consumer_offsets", 1, both, 2);
    fixture_topic(f, "t", 1, both, 1);
    return f;
}

static struct replica *offsets_replica(struct fixture *f)
{
    return fixture_replica(f, topic_id_of(f, "__consumer_offsets"), 0);
}

/* Fetches as broker 2 from the log end offset, which advances the high watermark. */
static void replicate_to_follower(struct fixture *f)
{
    struct replica *replica = offsets_replica(f);
    struct log *log = replica_log(replica);
    fixture_run(f, 100); /* Let the leader finish its own write. */
    struct replica_fetch fetch = {.replica_id = 2,
                                  .broker_epoch = -1,
                                  .current_leader_epoch = replica_leader_epoch(replica),
                                  .fetch_offset = log_end(log),
                                  .last_fetched_epoch = log_last_epoch(log),
                                  .known_high_watermark = INT64_MAX};
    replica_follower_fetch(replica, &fetch);
    assert_int_equal(fetch.error, KAFKA_NONE);
    fixture_run(f, 100);
}

static void set_leader(struct fixture *f, int32_t leader)
{
    struct record_list list = {0};
    put_leader(&list, topic_id_of(f, "__consumer_offsets"), 0, leader);
    fixture_apply(f, &list);
}

/* A stable OffsetFetch would show this too, but only after asking broker 2. */
static bool has_pending_commit(struct fixture *f)
{
    enum kafka_error error;
    struct group_shard *shard = groups_find_shard(f->groups, wire_str("g"), &error);
    assert_int_equal(error, KAFKA_NONE);
    const struct group *group = group_find(shard, wire_str("g"));
    const struct committed_offset *offset =
        group != NULL ? offsets_find(&group->offsets, wire_str("t"), 0) : NULL;
    return offset != NULL && offset->pending != NULL;
}

/* Returns the group-level error of OffsetFetch. */
static int16_t group_error(struct fixture *f)
{
    int16_t error = 0;
    fetch_offset(f, "g", "t", false, &error);
    return error;
}

/* A commit is acknowledged and visible only once all in-sync replicas have it. */
static void test_commit_waits_for_all(void **state)
{
    (void)state;
    struct fixture *f = pair_new(1);
    int16_t error = 0;
    struct test_call *a = commit(f, "g", "", NO_GENERATION, "t", 5);
    /* The leader finishes its own write in this time, but the commit must still wait for the
     * follower. */
    fixture_run(f, 1000);
    assert_false(a->done);
    assert_int_equal(fetch_offset(f, "g", "t", false, &error), -1);
    replicate_to_follower(f);
    assert_true(a->done);
    assert_int_equal(await_commit(a), KAFKA_NONE);
    assert_int_equal(fetch_offset(f, "g", "t", false, &error), 5);
    /* Without replication, a commit times out with COORDINATOR_NOT_AVAILABLE. If leadership moves
     * while it waits, it fails with NOT_COORDINATOR. */
    a = commit(f, "g", "", NO_GENERATION, "t", 6);
    assert_int_equal(await_commit(a), KAFKA_COORDINATOR_NOT_AVAILABLE);
    a = commit(f, "g", "", NO_GENERATION, "t", 7);
    fixture_run(f, 100);
    set_leader(f, 2);
    assert_int_equal(await_commit(a), KAFKA_NOT_COORDINATOR);
    assert_int_equal(group_error(f), KAFKA_NOT_COORDINATOR);
    fixture_free(f);
}

/* A new coordinator stays in the loading state until all in-sync replicas have its whole log, so it
 * never serves a commit that could be lost. */
static void test_load_waits_for_all(void **state)
{
    (void)state;
    struct fixture *f = pair_new(2);
    int16_t error = 0;
    struct test_call *a = commit(f, "g", "", NO_GENERATION, "t", 5);
    fixture_run(f, 100);
    set_leader(f, 2);
    call_free(a);
    fixture_run(f, 100);
    set_leader(f, 1);
    fixture_run(f, 1000);
    assert_int_equal(group_error(f), KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
    a = commit(f, "g", "", NO_GENERATION, "t", 6);
    assert_int_equal(await_commit(a), KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
    replicate_to_follower(f);
    assert_int_equal(fetch_offset(f, "g", "t", false, &error), 5);
    assert_int_equal(error, KAFKA_NONE);
    /* If the coordinator loses leadership while it is loading, requests get NOT_COORDINATOR. */
    a = commit(f, "g", "", NO_GENERATION, "t", 8);
    fixture_run(f, 100);
    set_leader(f, 1);
    fixture_run(f, 100);
    assert_true(a->done);
    assert_int_equal(group_error(f), KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
    set_leader(f, 2);
    fixture_run(f, 100);
    assert_int_equal(group_error(f), KAFKA_NOT_COORDINATOR);
    call_free(a);
    fixture_free(f);
}

/* Builds a batch with one offset commit, as a follower would receive it. */
static struct buf *batch_of_commit(struct fixture *f, int64_t base_offset, int32_t epoch,
                                   int64_t value)
{
    struct coordinator_shard shard = {.coordinator = groups_coordinator(f->groups)};
    struct coordinator_batch batch = coordinator_batch_of(&shard);
    struct offset_commit_key key = {wire_str("g"), wire_str("t"), 0};
    struct bytes bytes = {0};
    offset_record_add(&batch, &key, &(struct offset_commit_value){.offset = value});
    assert_int_equal(batch_build(&batch.builder, &bytes, NULL), ERR_NONE);
    batch_set_base_offset(bytes.data, base_offset);
    batch_set_leader_epoch(bytes.data, epoch);
    struct buf *buf = buf_copy(bytes.data, bytes.size);
    bytes_free(&bytes);
    coordinator_batch_discard(&batch);
    return buf;
}

/* A new coordinator must also load the batches that it fetched as a follower but has not written to
 * disk yet. */
static void test_load_waits_for_the_disk(void **state)
{
    (void)state;
    struct fixture *f = pair_new(3);
    int16_t error = 0;
    struct err_text text = {""};
    int64_t next = 0;
    replicate_to_follower(f);
    set_leader(f, 2);
    fixture_run(f, 100);
    struct replica *replica = offsets_replica(f);
    int32_t epoch = replica_leader_epoch(replica);
    struct buf *first = batch_of_commit(f, 0, epoch, 41);
    struct buf *second = batch_of_commit(f, 1, epoch, 42);
    assert_int_equal(
        log_append_as_follower(replica_log(replica), first, 0, first->size, &next, &text),
        ERR_NONE);
    fixture_run(f, 100);
    sim_disk_stall(f->node, 500000);
    assert_int_equal(
        log_append_as_follower(replica_log(replica), second, 0, second->size, &next, &text),
        ERR_NONE);
    assert_int_equal(next, 2);
    set_leader(f, 1);
    fixture_run(f, 200);
    assert_int_equal(log_end(replica_log(replica)), 1);
    assert_int_equal(group_error(f), KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
    fixture_run(f, 500);
    replicate_to_follower(f);
    assert_int_equal(fetch_offset(f, "g", "t", false, &error), 42);
    assert_int_equal(error, KAFKA_NONE);
    buf_unref(first);
    buf_unref(second);
    fixture_free(f);
}

/* After a failover the group keeps its members and generation, without a rebalance. */
static void test_group_survives_failover(void **state)
{
    (void)state;
    struct fixture *f = pair_new(4);
    char id[200];
    int16_t error = 0;
    struct test_call *one = join(f, (struct member_spec){.group = "g", .version = 3});
    snprintf(id, sizeof id, "%.*s", await_join(one)->member_id.size,
             await_join(one)->member_id.data);
    call_free(one);
    struct test_call *sync = sync_group(f, "g", id, 1, NULL);
    fixture_run(f, 100);
    assert_false(sync->done); /* SyncGroup waits for the assignment to be replicated. */
    replicate_to_follower(f);
    assert_true(sync->done);
    call_free(sync);
    struct test_call *a = commit(f, "g", id, 1, "t", 9);
    replicate_to_follower(f);
    assert_int_equal(await_commit(a), KAFKA_NONE);
    set_leader(f, 2);
    fixture_run(f, 100);
    assert_int_equal(heartbeat(f, "g", id, 1), KAFKA_NOT_COORDINATOR);
    set_leader(f, 1);
    fixture_run(f, 100);
    replicate_to_follower(f);
    assert_string_equal(state_of(f, "g"), "Stable");
    assert_int_equal(heartbeat(f, "g", id, 1), KAFKA_NONE);
    assert_int_equal(heartbeat(f, "g", id, 2), KAFKA_ILLEGAL_GENERATION);
    assert_int_equal(fetch_offset(f, "g", "t", false, &error), 9);
    a = commit(f, "g", id, 1, "t", 10);
    replicate_to_follower(f);
    assert_int_equal(await_commit(a), KAFKA_NONE);
    /* A member restored from the log is still removed if it sends no heartbeat. */
    fixture_run(f, 11000);
    replicate_to_follower(f);
    assert_string_equal(state_of(f, "g"), "Empty");
    fixture_free(f);
}

static const struct member_spec static_member = {.group = "g", .instance = "i"};

/* A restarted static member gets its new member ID only after the ID is replicated, because the
 * next coordinator could otherwise fence it. */
static void test_static_member_waits_for_all(void **state)
{
    (void)state;
    struct fixture *f = pair_new(5);
    char id[200];
    struct test_call *one = join(f, static_member);
    snprintf(id, sizeof id, "%.*s", await_join(one)->member_id.size,
             await_join(one)->member_id.data);
    call_free(one);
    struct test_call *sync = sync_group(f, "g", id, 1, NULL);
    replicate_to_follower(f);
    assert_true(sync->done);
    call_free(sync);
    one = join(f, static_member);
    fixture_run(f, 1000);
    assert_false(one->done);
    replicate_to_follower(f);
    assert_int_equal(await_join(one)->error_code, KAFKA_NONE);
    assert_int_equal(await_join(one)->generation_id, 1);
    snprintf(id, sizeof id, "%.*s", await_join(one)->member_id.size,
             await_join(one)->member_id.data);
    call_free(one);
    assert_int_equal(heartbeat(f, "g", id, 1), KAFKA_NONE);
    /* JoinGroup fails with COORDINATOR_NOT_AVAILABLE if the new member ID is not replicated in
     * time, and with NOT_COORDINATOR if leadership moves while it waits. */
    one = join(f, static_member);
    assert_int_equal(await_join(one)->error_code, KAFKA_COORDINATOR_NOT_AVAILABLE);
    call_free(one);
    one = join(f, static_member);
    fixture_run(f, 100);
    set_leader(f, 2);
    assert_int_equal(await_join(one)->error_code, KAFKA_NOT_COORDINATOR);
    call_free(one);
    fixture_free(f);
}

/* A static member takes part in a rebalance that starts while its new member ID is being
 * written. */
static void test_static_member_in_rebalance(void **state)
{
    (void)state;
    struct fixture *f = pair_new(6);
    char id[200];
    struct test_call *one = join(f, static_member);
    snprintf(id, sizeof id, "%.*s", await_join(one)->member_id.size,
             await_join(one)->member_id.data);
    call_free(one);
    struct test_call *sync = sync_group(f, "g", id, 1, NULL);
    replicate_to_follower(f);
    call_free(sync);
    one = join(f, static_member);
    struct test_call *two =
        join(f, (struct member_spec){.group = "g", .version = 3, .rebalance_ms = 500});
    struct test_call *restarted = join(f, static_member);
    assert_int_equal(await_join(one)->error_code, KAFKA_FENCED_INSTANCE_ID);
    assert_int_equal(await_join(two)->generation_id, 2);
    assert_int_equal(await_join(restarted)->generation_id, 2);
    replicate_to_follower(f);
    call_free(one);
    call_free(two);
    call_free(restarted);
    fixture_free(f);
}

static void set_isr_size(struct fixture *f, int count)
{
    static const int32_t both[] = {LOCAL_BROKER, 2};
    struct record_list list = {0};
    put_isr(&list, topic_id_of(f, "__consumer_offsets"), 0, both, count);
    fixture_apply(f, &list);
}

/* Commits offset 5 for group "g", then shrinks the ISR so that further writes are rejected. */
static struct fixture *pair_below_min_isr(uint64_t seed)
{
    struct fixture *f = pair_new(seed);
    struct test_call *a = commit(f, "g", "", NO_GENERATION, "t", 5);
    replicate_to_follower(f);
    assert_int_equal(await_commit(a), KAFKA_NONE);
    f->min_isr = 2;
    replicas_reconfigure(f->replicas);
    set_isr_size(f, 1);
    return f;
}

static void restore_isr(struct fixture *f)
{
    set_isr_size(f, 2);
}

/* A deletion succeeds only once it is replicated. A rejected deletion keeps the offset. */
static void test_deletion_waits_for_all(void **state)
{
    (void)state;
    struct fixture *f = pair_below_min_isr(7);
    int16_t error = 0;
    assert_int_equal(await_offset_delete(delete_offset(f, "g", "t")),
                     KAFKA_COORDINATOR_NOT_AVAILABLE);
    assert_int_equal(fetch_offset(f, "g", "t", false, &error), 5);
    assert_int_equal(await_group_delete(delete_group(f, "g")), KAFKA_COORDINATOR_NOT_AVAILABLE);
    assert_int_equal(fetch_offset(f, "g", "t", false, &error), 5);
    restore_isr(f);
    struct test_call *a = delete_offset(f, "g", "t");
    fixture_run(f, 1000);
    assert_false(a->done);
    replicate_to_follower(f);
    assert_int_equal(await_offset_delete(a), KAFKA_NONE);
    assert_int_equal(fetch_offset(f, "g", "t", false, &error), -1);
    fixture_free(f);
}

/* A static member gets a new member ID during a rebalance, and the coordinator fails over before
 * that ID is written to the log. The new coordinator must tell the member to rejoin instead of
 * fencing it. */
static void test_static_member_after_rebalance(void **state)
{
    (void)state;
    struct fixture *f = pair_new(10);
    char id[200];
    struct member_spec known = static_member;
    struct test_call *one = join(f, static_member);
    snprintf(id, sizeof id, "%.*s", await_join(one)->member_id.size,
             await_join(one)->member_id.data);
    call_free(one);
    struct test_call *sync = sync_group(f, "g", id, 1, NULL);
    replicate_to_follower(f);
    call_free(sync);
    struct test_call *two = join(f, (struct member_spec){.group = "g", .version = 3});
    one = join(f, static_member);
    assert_int_equal(await_join(one)->generation_id, 2);
    snprintf(id, sizeof id, "%.*s", await_join(one)->member_id.size,
             await_join(one)->member_id.data);
    call_free(one);
    call_free(two);
    set_leader(f, 2);
    set_leader(f, 1);
    replicate_to_follower(f);
    known.member = id;
    one = join(f, known);
    assert_int_equal(await_join(one)->error_code, KAFKA_UNKNOWN_MEMBER_ID);
    call_free(one);
    one = join(f, static_member);
    replicate_to_follower(f);
    assert_int_equal(await_join(one)->error_code, KAFKA_NONE);
    call_free(one);
    one = join(f, known);
    assert_int_equal(await_join(one)->error_code, KAFKA_FENCED_INSTANCE_ID);
    call_free(one);
    fixture_free(f);
}

/* A commit that timed out may still be in the log. It must not reappear after OffsetDelete. */
static void test_late_commit_deleted(void **state)
{
    (void)state;
    struct fixture *f = pair_new(9);
    int16_t error = 0;
    assert_int_equal(await_commit(commit(f, "g", "", NO_GENERATION, "t", 5)),
                     KAFKA_COORDINATOR_NOT_AVAILABLE);
    assert_int_equal(fetch_offset(f, "g", "t", false, &error), -1);
    assert_true(has_pending_commit(f));
    struct test_call *a = delete_offset(f, "g", "t");
    replicate_to_follower(f);
    assert_int_equal(await_offset_delete(a), KAFKA_NONE);
    set_leader(f, 2);
    set_leader(f, 1);
    replicate_to_follower(f);
    assert_int_equal(fetch_offset(f, "g", "t", false, &error), -1);
    assert_int_equal(error, KAFKA_NONE);
    assert_false(has_pending_commit(f));
    fixture_free(f);
}

/* A topic is deleted and recreated while __consumer_offsets is below min ISR, so the tombstones for
 * its committed offsets cannot be written. The next coordinator must still not serve the old
 * topic's offsets. */
static void test_topic_recreated(void **state)
{
    (void)state;
    struct fixture *f = pair_below_min_isr(8);
    struct record_list list = {0};
    int16_t error = 0;
    put_remove(&list, topic_id_of(f, "t"));
    fixture_apply(f, &list);
    fixture_topic(f, "t", 1, (int32_t[]){LOCAL_BROKER}, 1);
    assert_int_equal(fetch_offset(f, "g", "t", false, &error), -1);
    restore_isr(f);
    set_leader(f, 2);
    set_leader(f, 1);
    replicate_to_follower(f);
    assert_int_equal(fetch_offset(f, "g", "t", false, &error), -1);
    assert_int_equal(error, KAFKA_NONE);
    /* Offsets committed for the new topic survive a reload. */
    struct test_call *a = commit(f, "g", "", NO_GENERATION, "t", 3);
    replicate_to_follower(f);
    assert_int_equal(await_commit(a), KAFKA_NONE);
    set_leader(f, 2);
    set_leader(f, 1);
    replicate_to_follower(f);
    assert_int_equal(fetch_offset(f, "g", "t", false, &error), 3);
    fixture_free(f);
}

/* A member loaded from the log keeps its rebalance timeout. */
static void test_time_to_rejoin(void **state)
{
    (void)state;
    struct fixture *f = group_fixture_new(11, NULL);
    char id[200];
    snprintf(id, sizeof id, "%s", join_as_only_member(f, (struct member_spec){.group = "g"}));
    reload_coordinator(f);
    struct test_call *two =
        join(f, (struct member_spec){.group = "g", .version = 3, .rebalance_ms = 500});
    for (int i = 0; i < 3; i++) {
        fixture_run(f, 6000);
        assert_int_equal(heartbeat(f, "g", id, 1), KAFKA_REBALANCE_IN_PROGRESS);
    }
    assert_false(two->done);
    fixture_run(f, 2500);
    assert_true(two->done);
    call_free(two);
    fixture_free(f);
}

/* Commits offset 1, and returns with offsets 2 to 4 in the log and 5 and 6 in a shared batch. */
static struct fixture *start_lingering(struct test_call *calls[5])
{
    struct fixture *f = pair_new(1);
    f->min_isr = 2;
    struct record_list list = {0};
    put_config(&list, IMAGE_RESOURCE_TOPIC, "__consumer_offsets", "min.insync.replicas", "2");
    fixture_apply(f, &list);
    struct test_call *first = commit(f, "g", "", NO_GENERATION, "t", 1);
    replicate_to_follower(f);
    assert_int_equal(await_commit(first), KAFKA_NONE);
    for (int i = 0; i < 5; i++) {
        f->groups->coordinator.linger_ms = i < 3 ? 0 : 1000;
        calls[i] = commit(f, "g", "", NO_GENERATION, "t", 2 + i);
        assert_int_equal(log_assigned_end(replica_log(offsets_replica(f))), MIN(2 + i, 4));
    }
    return f;
}

static void assert_commits(struct test_call **calls, int count, enum kafka_error error)
{
    for (int i = 0; i < count; i++) {
        assert_true(calls[i]->done);
        assert_int_equal(await_commit(calls[i]), error);
    }
}

/* Checks the stable offset in memory and in the log, and frees the fixture. */
static void finish_with_offset(struct fixture *f, int64_t offset)
{
    for (int loads = 0; loads < 2; loads++) {
        int16_t error = 0;
        replicate_to_follower(f);
        assert_int_equal(fetch_offset(f, "g", "t", false, &error), offset);
        assert_int_equal(error, KAFKA_NONE);
        assert_false(has_pending_commit(f));
        reload_coordinator(f);
    }
    fixture_free(f);
}

static void assert_committed(struct coordinator_wait *wait UNUSED, enum kafka_error error)
{
    assert_int_equal(error, KAFKA_NONE);
}

static void test_adaptive_linger(void **state UNUSED)
{
    struct fixture *f = group_fixture_new(1, NULL);
    const struct log *log = replica_log(offsets_replica(f));
    struct test_call *calls[12];
    assert_int_equal(await_commit(commit(f, "g", "", NO_GENERATION, "t", 0)), KAFKA_NONE);
    for (int i = 0; i < 12; i++) {
        calls[i] = commit(f, "g", "", NO_GENERATION, "t", i);
    }
    assert_int_equal(log_assigned_end(log), 1 + 8);
    /* A heartbeat waits for the shared batch, so the linger must not wait for the heartbeat. */
    struct coordinator_wait heartbeat = {.done = assert_committed};
    coordinator_await(f->groups->coordinator.shards, &heartbeat);
    call_wait(calls[7]);
    fixture_run(f, 1);
    assert_int_equal(log_assigned_end(log), 1 + 12);
    call_wait(calls[11]);
    assert_commits(calls, 12, KAFKA_NONE);
    fixture_free(f);
}

static void test_shared_batch_ends_after_the_linger(void **state UNUSED)
{
    struct test_call *calls[5];
    struct fixture *f = start_lingering(calls);
    int16_t error = 0;
    replicate_to_follower(f);
    assert_commits(calls, 3, KAFKA_NONE);
    fixture_run(f, 1000);
    assert_false(calls[3]->done || calls[4]->done);
    assert_int_equal(fetch_offset(f, "g", "t", false, &error), 4);
    replicate_to_follower(f);
    assert_commits(calls + 3, 2, KAFKA_NONE);
    finish_with_offset(f, 6);
}

static void test_tombstone_follows_the_shared_batch(void **state UNUSED)
{
    struct test_call *calls[5];
    struct fixture *f = start_lingering(calls);
    struct test_call *deletion = delete_offset(f, "g", "t");
    replicate_to_follower(f);
    assert_commits(calls, 5, KAFKA_NONE);
    assert_int_equal(await_offset_delete(deletion), KAFKA_NONE);
    finish_with_offset(f, -1);
}

static void test_rejected_shared_batch_is_undone(void **state UNUSED)
{
    struct test_call *calls[5];
    struct fixture *f = start_lingering(calls);
    set_isr_size(f, 1);
    fixture_run(f, 1100);
    assert_commits(calls + 3, 2, KAFKA_COORDINATOR_NOT_AVAILABLE);
    struct group *group = group_find(group_shard_of(f->groups->coordinator.shards), wire_str("g"));
    assert_int_equal(group->events.refused.error, KAFKA_NOT_ENOUGH_REPLICAS);
    assert_int_equal(f->groups->refused_write_count, 1);
    for (int i = 0; i < 3; i++) {
        call_free(calls[i]);
    }
    set_isr_size(f, 2);
    finish_with_offset(f, 4);
}

static void test_shared_batch_ends_with_the_leadership(void **state UNUSED)
{
    struct test_call *calls[5];
    struct fixture *f = start_lingering(calls);
    reload_coordinator(f);
    assert_commits(calls, 5, KAFKA_NOT_COORDINATOR);
    finish_with_offset(f, 4);
}

TEST_MAIN()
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
        cmocka_unit_test(test_adaptive_linger),
        cmocka_unit_test(test_shared_batch_ends_after_the_linger),
        cmocka_unit_test(test_tombstone_follows_the_shared_batch),
        cmocka_unit_test(test_rejected_shared_batch_is_undone),
        cmocka_unit_test(test_shared_batch_ends_with_the_leadership),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
