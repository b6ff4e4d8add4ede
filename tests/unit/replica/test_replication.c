/* Replication rules, tested one at a time on three brokers with a fake controller. */
#include "tests/unit/replica/cluster_fixture.h"

/* Indexes into cluster.parts of two test partitions: HARD has flush.messages=1, and SOFT is not
 * fsynced on append. Broker 1 initially leads HARD, with brokers 2 and 3 in the ISR. */
enum { HARD = 0, SOFT = 2 };

static int64_t expected_acks; /* The number of acknowledged records that all_acked waits for. */

static bool all_acked(struct cluster *c)
{
    return (int64_t)c->acked_count >= expected_acks;
}

/* Produces one batch and waits for its acknowledgement. */
static bool produce_within(struct cluster *c, int part, int64_t within_ms)
{
    uint64_t before = c->next_number;
    expected_acks = (int64_t)c->acked_count;
    assert_true(cluster_produce(c, part));
    expected_acks += (int64_t)(c->next_number - before);
    return cluster_until(c, all_acked, within_ms);
}

static struct replica *leader_of(struct cluster *c, int part)
{
    struct node *node = cluster_leader(c, part);
    assert_non_null(node);
    return cluster_replica(node, part);
}

static struct replica_fetch fetch_of(struct cluster *c, int32_t id, struct replica *replica)
{
    struct log *log = replica_log(replica);
    return (struct replica_fetch){.replica_id = id,
                                  .broker_epoch = c->broker_epochs[id],
                                  .current_leader_epoch = replica_leader_epoch(replica),
                                  .fetch_offset = log_end(log),
                                  .last_fetched_epoch = log_last_epoch(log),
                                  .known_high_watermark = INT64_MAX};
}

static void test_fetch_validation(void **state)
{
    (void)state;
    struct cluster *c = cluster_new(1, false);
    assert_true(produce_within(c, HARD, 1000));
    assert_true(cluster_until(c, cluster_converged, 1000));
    controller_elect(c, HARD, 1); /* Re-elect broker 1 to start leader epoch 1. */
    cluster_run(c, 300);
    assert_true(produce_within(c, HARD, 1000));
    assert_true(cluster_until(c, cluster_converged, 1000));
    struct replica *replica = leader_of(c, HARD);
    int64_t end = log_end(replica_log(replica));
    assert_int_equal(replica_leader_epoch(replica), 1);

    struct replica_fetch fetch = fetch_of(c, 2, replica);
    assert_false(replica_follower_fetch(replica, &fetch));
    assert_int_equal(fetch.error, KAFKA_NONE);
    assert_int_equal(fetch.high_watermark, end);
    assert_false(fetch.offsets_changed);

    fetch = fetch_of(c, 2, replica);
    fetch.fetch_offset = 0;
    fetch.last_fetched_epoch = -1;
    assert_true(replica_follower_fetch(replica, &fetch));
    assert_int_equal(fetch.limit_offset, end);

    fetch = fetch_of(c, 2, replica);
    fetch.current_leader_epoch = 0;
    assert_false(replica_follower_fetch(replica, &fetch));
    assert_int_equal(fetch.error, KAFKA_FENCED_LEADER_EPOCH);
    fetch.current_leader_epoch = 2;
    assert_false(replica_follower_fetch(replica, &fetch));
    assert_int_equal(fetch.error, KAFKA_UNKNOWN_LEADER_EPOCH);

    fetch = fetch_of(c, 2, replica);
    fetch.replica_id = 7;
    assert_false(replica_follower_fetch(replica, &fetch));
    assert_int_equal(fetch.error, KAFKA_UNKNOWN_LEADER_EPOCH);

    fetch = fetch_of(c, 2, replica);
    fetch.broker_epoch--;
    assert_false(replica_follower_fetch(replica, &fetch));
    assert_int_equal(fetch.error, KAFKA_NOT_LEADER_OR_FOLLOWER);

    fetch = fetch_of(c, 2, replica);
    fetch.fetch_offset = end + 1;
    fetch.last_fetched_epoch = -1;
    assert_false(replica_follower_fetch(replica, &fetch));
    assert_int_equal(fetch.error, KAFKA_OFFSET_OUT_OF_RANGE);

    fetch = fetch_of(c, 2, replica);
    fetch.last_fetched_epoch = 5; /* The leader has never seen this epoch. */
    assert_false(replica_follower_fetch(replica, &fetch));
    assert_int_equal(fetch.error, KAFKA_OFFSET_OUT_OF_RANGE);

    fetch = fetch_of(c, 2, replica);
    /* A follower whose whole log is from epoch 0 diverges where the leader's epoch 1 starts. */
    fetch.last_fetched_epoch = 0;
    assert_false(replica_follower_fetch(replica, &fetch));
    assert_int_equal(fetch.error, KAFKA_NONE);
    assert_int_equal(fetch.diverging_epoch, 0);
    assert_in_range(fetch.diverging_end_offset, 1, end - 1);
    cluster_free(c);
}

static void test_min_isr_is_strict(void **state)
{
    (void)state;
    struct cluster *c = cluster_new(2, false);
    assert_true(produce_within(c, HARD, 1000));
    int64_t high_watermark = c->parts[HARD].high_watermark;
    cluster_crash(&c->nodes[2], SIM_POWER, 3000);
    cluster_crash(&c->nodes[3], SIM_POWER, 3000);
    /* With both followers down, the batch must not be acknowledged, even after the ISR shrinks to
     * the leader. */
    assert_false(produce_within(c, HARD, 1500));
    assert_int_equal(c->parts[HARD].isr_count, 1);
    struct replica *replica = leader_of(c, HARD);
    assert_int_equal(replica_isr_count(replica), 1);
    assert_true(log_durable_end(replica_log(replica)) > high_watermark);
    assert_int_equal(replica_high_watermark(replica), c->parts[HARD].high_watermark);
    assert_int_equal(c->counts.failed, 0);
    assert_false(produce_within(c, HARD, 100));
    assert_int_equal(c->counts.failed, 1);
    assert_int_equal(c->last_error, KAFKA_NOT_ENOUGH_REPLICAS);
    assert_true(cluster_until(c, cluster_converged, 10000));
    cluster_check_logs(c);
    cluster_free(c);
}

/* The leader must apply an ISR shrink only when it arrives in the metadata log, not on the
 * AlterPartition response. Otherwise the leader could miss an earlier metadata record that raises
 * min.insync.replicas. */
static void test_isr_shrink_waits_for_metadata(void **state)
{
    (void)state;
    struct cluster *c = cluster_new(2, false);
    assert_true(produce_within(c, HARD, 1000));
    struct replica *replica = leader_of(c, HARD);
    uint64_t pace = c->metadata_one_in;
    c->metadata_one_in = UINT32_MAX;
    cluster_crash(&c->nodes[2], SIM_POWER, 6000);
    assert_false(produce_within(c, HARD, 1500));
    assert_int_equal(c->parts[HARD].isr_count, 2); /* The controller has committed the shrink. */
    cluster_run(c, 500);
    /* The leader must not resend the ISR change, which the controller would reject as stale. */
    assert_int_equal(c->counts.rejected_alters, 0);
    assert_int_equal(replica_isr_count(replica), 3);
    assert_false(produce_within(c, HARD, 100));
    c->metadata_one_in = pace;
    assert_true(produce_within(c, HARD, 1000));
    assert_int_equal(replica_isr_count(replica), 2);
    c->producing = false;
    assert_true(cluster_until(c, cluster_converged, 10000));
    cluster_free(c);
}

static void test_high_watermark_propagates_when_idle(void **state)
{
    (void)state;
    struct cluster *c = cluster_new(3, false);
    for (int i = 0; i < 10; i++) {
        cluster_run(c, 37);
        assert_true(produce_within(c, HARD, 1000));
        /* Followers learn the high watermark well before the 100 ms fetch wait ends. */
        assert_true(cluster_until(c, cluster_converged, 40));
    }
    cluster_free(c);
}

static void test_fenced_are_not_proposed(void **state)
{
    (void)state;
    struct cluster *c = cluster_new(4, false);
    c->fenced_until_us[3] = sim_now_us(c->sim) + 1000000;
    controller_fence(c, 3);
    c->producing = true;
    cluster_run(c, 800);
    assert_int_equal(c->parts[HARD].isr_count, 2);
    assert_int_equal(c->counts.expansions, 0);
    assert_int_equal(c->counts.rejected_alters, 0);
    c->producing = false;
    assert_true(cluster_until(c, cluster_converged, 5000));
    assert_true(c->counts.expansions > 0);
    cluster_free(c);
}

static void test_acks_wait_for_maximal_isr(void **state)
{
    (void)state;
    struct cluster *c = cluster_new(5, false);
    cluster_run(c, 500); /* The logs can converge before broker 3 has been unfenced. */
    assert_false(c->fenced[3]);
    c->reject_alters = true;
    controller_fence(c, 3);
    cluster_run(c, 500); /* Broker 3 is unfenced and caught up, but AlterPartition keeps failing. */
    assert_false(c->fenced[3]);
    assert_int_equal(c->parts[HARD].isr_count, 2);
    cluster_stall(&c->nodes[3], SESSION_MS - 50);
    assert_false(produce_within(c, HARD, SESSION_MS - 60));
    assert_true(cluster_until(c, all_acked, 2 * LAG_MS));
    c->reject_alters = false;
    assert_true(cluster_until(c, cluster_converged, 2000));
    cluster_free(c);
}

static void test_hung_follower_leaves_and_returns(void **state)
{
    (void)state;
    struct cluster *c = cluster_new(6, false);
    c->producing = true;
    cluster_run(c, 200);
    /* Pause broker 3 for long enough to drop out of the ISR, but not to be fenced. */
    cluster_stall(&c->nodes[3], SESSION_MS);
    cluster_run(c, SESSION_MS + 10);
    assert_true(c->counts.shrinks > 0);
    cluster_run(c, 500);
    /* The lagging broker must catch up while the producers keep writing. */
    assert_int_equal(c->parts[HARD].isr_count, 3);
    c->producing = false;
    assert_true(cluster_until(c, cluster_converged, 5000));
    cluster_check_logs(c);
    cluster_free(c);
}

static void slow_syncs(struct cluster *c, int32_t id, int64_t ms)
{
    struct sim_latency latency = {.min_us = ms * 1000, .max_us = ms * 1000};
    sim_disk_latency(c->nodes[id].sim, SIM_SYNC, latency);
}

/* Produces to every partition once, so that the extra fsyncs for creating partition directories do
 * not distort later latency checks. */
static void warm_up(struct cluster *c)
{
    for (int part = 0; part < c->part_count; part++) {
        assert_true(produce_within(c, part, 1000));
    }
    assert_true(cluster_until(c, cluster_converged, 1000));
}

static void test_syncs_overlap(void **state)
{
    (void)state;
    struct cluster *c = cluster_new(7, false);
    warm_up(c);
    for (int32_t id = 1; id <= BROKERS; id++) {
        slow_syncs(c, id, 60);
    }
    for (int i = 0; i < 5; i++) {
        /* The leader's and followers' 60 ms fsyncs must overlap; in sequence they would take 120
         * ms. */
        assert_true(produce_within(c, HARD, 95));
        cluster_run(c, 300);
    }
    cluster_free(c);
}

static void test_soft_topics_do_not_wait_for_syncs(void **state)
{
    (void)state;
    struct cluster *c = cluster_new(8, true);
    warm_up(c);
    slow_syncs(c, 2, 200);
    slow_syncs(c, 3, 200);
    for (int i = 0; i < 5; i++) {
        assert_true(cluster_produce(c, HARD));
        cluster_run(c, 20);
        assert_true(cluster_produce(c, SOFT + 1));
        size_t before = c->acked_count;
        cluster_run(c, 40);
        assert_true(c->acked_count > before);
    }
    cluster_free(c);
}

static void test_late_follower_begins_where_the_leader_does(void **state)
{
    (void)state;
    struct cluster *c = cluster_new(9, false);
    cluster_crash(&c->nodes[3], SIM_POWER, 2000);
    c->producing = true;
    cluster_run(c, 1500);
    c->producing = false;
    cluster_run(c, 300);
    struct replica *replica = leader_of(c, HARD);
    int64_t start = replica_high_watermark(replica) - 5;
    log_advance_start(replica_log(replica), start);
    assert_true(cluster_until(c, cluster_converged, 10000));
    assert_true(c->counts.out_of_range > 0);
    /* Every replica, including the follower that stayed up, must adopt the new log start offset. */
    cluster_run(c, 300);
    for (int32_t id = 1; id <= BROKERS; id++) {
        replica = cluster_replica(&c->nodes[id], HARD);
        assert_int_equal(log_start(replica_log(replica)), start);
    }
    cluster_check_logs(c);
    cluster_free(c);
}

static int64_t trimmed_to;

static bool all_trimmed(struct cluster *c)
{
    return replica_low_watermark(leader_of(c, HARD)) >= trimmed_to;
}

static int fires;

static void count_fire(struct replica_watch *watch)
{
    (void)watch;
    fires++;
}

/* DeleteRecords completes once every live replica has advanced its log start offset. */
static void test_delete_records_waits_for_live_replicas(void **state)
{
    (void)state;
    struct cluster *c = cluster_new(19, false);
    c->producing = true;
    cluster_run(c, 400);
    c->producing = false;
    assert_true(cluster_until(c, cluster_converged, 1000));
    struct replica *replica = leader_of(c, HARD);
    int64_t offset = replica_high_watermark(replica) + 1;
    assert_int_equal(replica_delete_records(replica, &offset), KAFKA_OFFSET_OUT_OF_RANGE);
    assert_int_equal(replica_low_watermark(replica), 0);
    trimmed_to = offset = replica_high_watermark(replica) - 5;
    struct replica_watch watch = {.fire = count_fire};
    fires = 0;
    replica_watch(replica, &watch);
    assert_int_equal(replica_delete_records(replica, &offset), 0);
    /* DeleteRecords must notify the replica's watchers, which wakes delayed fetches. */
    cluster_run(c, 1);
    assert_int_equal(fires, 1);
    replica_watch(replica, &watch);
    assert_int_equal(log_start(replica_log(replica)), offset);
    assert_int_equal(replica_low_watermark(replica), 0);
    /* The followers must advance their log start offsets within 150 ms, since a fetch waits at most
     * 100 ms. */
    assert_true(cluster_until(c, all_trimmed, 150));
    cluster_run(c, 1);
    assert_int_equal(fires, 2);
    struct replica *follower = cluster_replica(&c->nodes[3], HARD);
    assert_int_equal(log_start(replica_log(follower)), offset);
    int64_t from_follower = offset;
    assert_int_equal(replica_delete_records(follower, &from_follower),
                     KAFKA_NOT_LEADER_OR_FOLLOWER);
    /* The low watermark waits for a crashed follower until that follower is fenced. */
    c->parts[HARD].start = offset;
    cluster_crash(&c->nodes[3], SIM_POWER, 1500);
    offset = REPLICA_HIGH_WATERMARK;
    assert_int_equal(replica_delete_records(replica, &offset), 0);
    assert_int_equal(offset, replica_high_watermark(replica));
    c->parts[HARD].start = trimmed_to = offset;
    assert_false(cluster_until(c, all_trimmed, 60));
    assert_true(cluster_until(c, all_trimmed, 1000));
    assert_true(c->fenced[3]);
    assert_true(cluster_until(c, cluster_converged, 5000));
    cluster_run(c, 300);
    assert_int_equal(log_start(replica_log(cluster_replica(&c->nodes[3], HARD))), offset);
    cluster_check_logs(c);
    cluster_free(c);
}

static bool all_have_metadata(struct cluster *c)
{
    for (int32_t id = 1; id <= BROKERS; id++) {
        if (c->nodes[id].image_at < c->batch_count) {
            return false;
        }
    }
    return true;
}

/* When a follower starts replicating another partition from the same leader, it resends its Fetch
 * request instead of waiting up to 100 ms for the pending one to return. */
static void test_new_partition_restarts_fetch(void **state)
{
    (void)state;
    struct cluster *c = cluster_new(10, false);
    warm_up(c);
    for (int i = 0; i < 20; i++) {
        /* Alternate the leader of partition 1 between brokers 1 and 2. The followers always have a
         * Fetch request for partition 0 pending at broker 1. */
        controller_elect(c, HARD + 1, i % 2 == 0 ? 1 : 2);
        assert_true(cluster_until(c, all_have_metadata, 1000));
        cluster_run(c, 5);
        assert_true(produce_within(c, HARD + 1, 60));
        cluster_run(c, 150); /* Wait until the followers' fetches are idle at the leader again. */
    }
    assert_true(cluster_until(c, cluster_converged, 1000));
    cluster_free(c);
}

static bool all_in_sync(struct cluster *c)
{
    return c->parts[HARD].isr_count == BROKERS;
}

/* A leader loses power and returns before the follower's old fetch times out (500 ms). Replication
 * must resume without waiting for that timeout. */
static void test_dead_fetch_is_not_waited_for(void **state)
{
    (void)state;
    struct cluster *c = cluster_new(15, false);
    warm_up(c);
    int64_t start_us = sim_now_us(c->sim);
    cluster_crash(&c->nodes[1], SIM_POWER_CUT, 10);
    controller_fence(c, 1);
    assert_true(cluster_until(c, all_in_sync, 300));
    controller_elect(c, HARD, 1);
    assert_true(cluster_until(c, all_have_metadata, 1000));
    assert_true(produce_within(c, HARD, 50));
    assert_true(sim_now_us(c->sim) - start_us < 450000);
    cluster_free(c);
}

static int64_t end_at(struct cluster *c, int32_t id, int part)
{
    struct replica *replica = cluster_replica(&c->nodes[id], part);
    return replica != NULL ? log_durable_end(replica_log(replica)) : -1;
}

/* The log end offset that has_end() waits for, on the broker given by `wanted_at`. */
static int64_t wanted_end;
static int32_t wanted_at;

static bool has_end(struct cluster *c)
{
    return end_at(c, wanted_at, HARD) >= wanted_end;
}

static void wait_end(struct cluster *c, int32_t id, int64_t end)
{
    wanted_at = id;
    wanted_end = end;
    assert_true(cluster_until(c, has_end, 100));
}

/* A follower must truncate at the divergence point, not at its possibly stale high watermark
 * (KIP-101).
 *
 * Broker 2 has two batches above its high watermark, and only the first was acknowledged to the
 * producer. Broker 3 has just that first batch and becomes leader. Broker 2 must truncate the
 * second batch without ever dropping the first. */
static void test_truncate_at_divergence(void **state)
{
    (void)state;
    struct cluster *c = cluster_new(11, false);
    struct sim_node *one = c->nodes[1].sim;
    assert_true(produce_within(c, HARD, 1000));
    assert_true(cluster_until(c, cluster_converged, 1000));
    int64_t high_watermark = c->parts[HARD].high_watermark;
    struct replica *leader = leader_of(c, HARD);
    /* Block traffic from broker 3 to the leader. Broker 3 still receives the response to its
     * pending fetch, but cannot send another. */
    sim_block(c->nodes[3].sim, one, true);
    assert_true(cluster_produce(c, HARD));
    int64_t shared = log_assigned_end(replica_log(leader));
    wait_end(c, 2, shared);
    wait_end(c, 3, shared);
    assert_true(cluster_produce(c, HARD));
    wait_end(c, 2, log_assigned_end(replica_log(leader)));
    cluster_run(c, 10); /* Let broker 2's next fetch report its new log end offset to the leader. */
    assert_int_equal(end_at(c, 3, HARD), shared);
    sim_partition(one, c->nodes[2].sim, true);
    sim_partition(one, c->nodes[3].sim, true);
    /* Inject the fetch that broker 3 could not send. */
    struct replica_fetch fetch = fetch_of(c, 3, leader);
    fetch.fetch_offset = shared;
    replica_follower_fetch(leader, &fetch);
    cluster_run(c, 2);
    assert_int_equal(replica_high_watermark(leader), shared);
    assert_int_equal(c->parts[HARD].high_watermark, shared); /* The first batch is acknowledged. */
    cluster_crash(&c->nodes[1], SIM_POWER_CUT, 2000);
    controller_fence(c, 1);
    controller_elect(c, HARD, 3);
    struct replica *follower = cluster_replica(&c->nodes[2], HARD);
    assert_int_equal(replica_high_watermark(follower), high_watermark);
    assert_true(end_at(c, 2, HARD) > shared);
    assert_int_equal(c->counts.diverging, 0);
    cluster_heal(c);
    cluster_run(c, 200);
    assert_true(c->counts.diverging > 0);
    assert_int_equal(end_at(c, 2, HARD), shared);
    assert_true(cluster_until(c, cluster_converged, 10000));
    cluster_check_logs(c);
    cluster_free(c);
}

/* Returns the largest lag that broker 1 reports during the next `for_ms`. */
static int64_t largest_lag(struct cluster *c, int64_t for_ms)
{
    int64_t largest = 0;
    for (int64_t at = 0; at < for_ms; at++) {
        cluster_run(c, 1);
        struct replica *replica = cluster_replica(&c->nodes[1], HARD);
        int64_t lag = replica != NULL ? replica_lag(replica) : 0;
        if (lag > 0) {
            assert_int_equal(replica_check(replica, -1, true), KAFKA_NOT_LEADER_OR_FOLLOWER);
            assert_true(log_durable_end(replica_log(replica)) + lag <=
                        c->parts[HARD].high_watermark);
        }
        largest = lag > largest ? lag : largest;
    }
    return largest;
}

/* A broker that missed many records rejoins the ISR soon after it restarts. */
static void test_returning_broker_catches_up(void **state)
{
    (void)state;
    static const enum sim_crash crash_kinds[] = {SIM_KILL, SIM_POWER, SIM_POWER_CUT};
    for (uint64_t i = 0; i < 3; i++) {
        struct cluster *c = cluster_new(12 + i, false);
        warm_up(c);
        /* Crash broker 1, which leads one partition and follows the other. */
        cluster_crash(&c->nodes[1], crash_kinds[i], 1500);
        c->producing = true;
        cluster_run(c, 1400);
        assert_int_equal(c->parts[HARD].isr_count, 2);
        /* The lagging broker must catch up while the producers keep writing. */
        assert_true(largest_lag(c, 1600) > 0);
        assert_int_equal(c->parts[HARD].isr_count, BROKERS);
        assert_int_equal(c->parts[HARD + 1].isr_count, BROKERS);
        c->producing = false;
        assert_true(cluster_until(c, cluster_converged, 1000));
        cluster_check_logs(c);
        for (int32_t id = 1; id <= BROKERS; id++) {
            assert_int_equal(replica_lag(cluster_replica(&c->nodes[id], HARD)), 0);
        }
        cluster_free(c);
    }
}

/* Broker 3 restarts far behind on one partition and up to date on another with the same leader. The
 * catch-up must not delay producers of the second partition, on a slow network or disk. */
static void check_latency_during_catch_up(int64_t bytes_per_ms, int64_t sync_ms, int64_t within_ms)
{
    struct cluster *c = cluster_new(17, false);
    warm_up(c);
    controller_elect(c, HARD + 1, 1);
    cluster_run(c, 200);
    cluster_crash(&c->nodes[3], SIM_POWER, 1000000);
    cluster_run(c, 1000);
    while (log_bytes(replica_log(leader_of(c, HARD + 1))) < 60000) {
        assert_true(produce_within(c, HARD + 1, 1000));
    }
    sim_path_set(
        c->nodes[1].sim, c->nodes[3].sim,
        (struct sim_path){.delay_min_us = 100, .delay_max_us = 100, .bytes_per_ms = bytes_per_ms});
    slow_syncs(c, 3, sync_ms);
    c->nodes[3].restart_at_us = sim_now_us(c->sim);
    while (c->parts[HARD].isr_count < BROKERS) {
        cluster_run(c, 100);
    }
    for (int i = 0; i < 10; i++) {
        assert_true(produce_within(c, HARD, within_ms));
    }
    assert_int_equal(c->parts[HARD + 1].isr_count, BROKERS - 1);
    assert_true(cluster_until(c, cluster_converged, 60000));
    cluster_check_logs(c);
    cluster_free(c);
}

static void test_catch_up_does_not_delay_producers(void **state)
{
    (void)state;
    /* At 20 bytes/ms, a 3000-byte catch-up response takes 150 ms. A produce that completes within
     * 100 ms was therefore not queued behind one. */
    check_latency_during_catch_up(20, 0, 100);
    check_latency_during_catch_up(0, 30, 45);
}

/* Broker 3 restarts 40 kB behind with a quota of 2 kB/s. The throttle stops applying once the
 * broker is in sync. */
static void test_follower_throttle(void **state)
{
    (void)state;
    for (int limited = 0; limited < 2; limited++) {
        struct cluster *c = cluster_new(16, false);
        warm_up(c);
        c->follower_rate = limited ? 2000 : 0;
        assert_int_equal(c->parts[HARD].leader, 1);
        cluster_crash(&c->nodes[3], SIM_POWER, 3000);
        c->producing = true;
        cluster_run(c, 2900);
        c->producing = false;
        assert_true(log_bytes(replica_log(leader_of(c, HARD))) > 40000);
        assert_int_equal(cluster_until(c, cluster_converged, 3000), !limited);
        assert_true(cluster_until(c, cluster_converged, 60000));
        cluster_check_logs(c);
        c->producing = true;
        cluster_run(c, 2000);
        c->producing = false;
        assert_true(cluster_until(c, cluster_converged, 200));
        cluster_free(c);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_fetch_validation),
        cmocka_unit_test(test_min_isr_is_strict),
        cmocka_unit_test(test_isr_shrink_waits_for_metadata),
        cmocka_unit_test(test_high_watermark_propagates_when_idle),
        cmocka_unit_test(test_fenced_are_not_proposed),
        cmocka_unit_test(test_acks_wait_for_maximal_isr),
        cmocka_unit_test(test_hung_follower_leaves_and_returns),
        cmocka_unit_test(test_syncs_overlap),
        cmocka_unit_test(test_soft_topics_do_not_wait_for_syncs),
        cmocka_unit_test(test_late_follower_begins_where_the_leader_does),
        cmocka_unit_test(test_delete_records_waits_for_live_replicas),
        cmocka_unit_test(test_new_partition_restarts_fetch),
        cmocka_unit_test(test_dead_fetch_is_not_waited_for),
        cmocka_unit_test(test_truncate_at_divergence),
        cmocka_unit_test(test_returning_broker_catches_up),
        cmocka_unit_test(test_catch_up_does_not_delay_producers),
        cmocka_unit_test(test_follower_throttle),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
