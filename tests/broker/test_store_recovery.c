/* An uncleanly elected leader loads what only the object store has. Brokers 1 and 2 host topic "t".
 * tests/integration/test_store_recovery.py replaces whole disks. */
#include "broker/backup/backup.h"
#include "broker/log/cleaner/removal.h"
#include "broker/log/repair/damage.h"
#include "broker/log/repair/local_start.h"
#include "broker/log/trim/tiering.h"
#include "broker/replica/replica_internal.h"
#include "broker/replica/statistics.h"
#include "broker/tier/tier_internal.h"
#include "common/wire/messages/produce.h"
#include "common/wire/messages/purge_backup.h"
#include "console/core/poller/stored_copies.h"
#include "tests/broker/tiered_fixture.h"
#include "tests/broker/transaction_fixture.h"
#include "tests/support/test_main.h"

enum { OLD = 5, STORED = 15, BACKUP_MS = 5000, TIMEOUT_MS = 10000 };
#define LAST_SEGMENT "/00000000000000000010-"

static struct txn_fixture f;
static struct three_brokers *t;

static void configure(const char *name, const char *value)
{
    brokers_set_topic_config(t, "t", name, value);
}

static int start_cluster(void **state UNUSED)
{
    t = tiered_brokers_new(1, THREE_BROKERS,
                           (const char *[]){"remote.backup.target.min.ms=1",
                                            "log.cleaner.backoff.ms=200",
                                            "log.cleaner.replica.timeout.ms=0", NULL});
    f = (struct txn_fixture){.cluster = t, .timeout_ms = 600000};
    brokers_create_topic(t, "t");
    brokers_set_min_isr(t, "t", "1");
    brokers_reassign(t, "t", (int32_t[]){1, 2}, 2);
    configure("remote.backup.target.ms", "2000");
    brokers_run(t, 3000);
    return 0;
}

static int end_cluster(void **state UNUSED)
{
    three_brokers_free(t);
    arena_free(&f.arena);
    return 0;
}

static void back_up(int count)
{
    brokers_produce(t, "t", count);
    brokers_run(t, BACKUP_MS);
}

/* A NULL value gives a tombstone. */
static void back_up_batch(const char *key, const char *value, int count)
{
    struct produce_request *request = new_produce_request(&f.arena, -1, 1);
    struct batch_builder builder;
    LOCAL_BYTES(batch);
    batch_builder_init(&builder);
    for (int i = 0; i < count; i++) {
        batch_builder_add(&builder, env_wall_ms(brokers_replica(t, 1, "t")->manager->env),
                          (struct wire_bytes){(const uint8_t *)key, wire_str(key).size},
                          (struct wire_bytes){(const uint8_t *)value, wire_str(value).size}, NULL,
                          0);
    }
    assert_int_equal(batch_build(&builder, &batch, NULL), ERR_NONE);
    request->topic_data.items->partition_data.items->records.data = batch.data;
    request->topic_data.items->partition_data.items->records.size = (int32_t)batch.size;
    assert_int_equal(produce_error(call_leader(&f, "t", WIRE_PRODUCE, 9, request)), KAFKA_NONE);
    batch_builder_free(&builder);
    brokers_run(t, BACKUP_MS);
}

static void back_up_key(const char *key, const char *value)
{
    back_up_batch(key, value, 1);
}

static void stop_follower(void)
{
    brokers_stop(t, 2);
    brokers_await_isr(t, 1, "t", 1);
    brokers_run(t, 1000);
}

static void fall_behind(void)
{
    back_up(OLD);
    stop_follower();
    back_up(5);
    back_up_batch("key", "value", 5); /* A roll between two batches would split LAST_SEGMENT. */
}

/* Kills the leader, and elects the stopped replica. */
static void elect(int32_t id, struct sim_store_fault fault)
{
    brokers_kill(t, 3 - id);
    brokers_start(t, id);
    brokers_await_leader(t, id, "t", false);
    sim_store_set_fault(t->sim, fault);
    assert_int_equal(brokers_elect_unclean(t, 3, "t"), KAFKA_NONE);
    brokers_await_leader(t, id, "t", true);
    brokers_run(t, BACKUP_MS);
}

static const struct sim_store_fault NO_FAULT;
static const struct sim_store_fault HANG = {.op_mask = SIM_STORE_ANY_OP, .hangs = true};
static const struct sim_store_fault LATE_FAILURE = {
    .op_mask = 1U << SIM_STORE_GET, .key_part = LAST_SEGMENT, .error = ERR_UNREACHABLE};

static struct log *log_of(int32_t id)
{
    return brokers_replica(t, id, "t")->log;
}

static void a_stale_log_is_extended(void **state UNUSED)
{
    fall_behind();
    elect(2, NO_FAULT);
    assert_int_equal(brokers_read(t, 2, "t", 0), STORED);
    brokers_start(t, 1);
    brokers_await_isr(t, 1, "t", 2);
}

static void a_tiered_log_restarts_after_the_remote_segments(void **state UNUSED)
{
    configure("remote.storage.enable", "true");
    fall_behind();
    elect(2, NO_FAULT);
    assert_int_equal(log_local_start(log_of(2)), STORED);
    assert_int_equal(brokers_read(t, 2, "t", 0), STORED);
}

static void remote_records_are_committed_below_the_minimum_isr(void **state UNUSED)
{
    configure("remote.storage.enable", "true");
    fall_behind();
    brokers_set_min_isr(t, "t", "2");
    elect(2, NO_FAULT);
    assert_int_equal(fetch_committed(&f, STORED)->last_stable_offset, STORED);
}

/* The leader notices the loss only after the store recovery. */
static void a_lost_first_segment_does_not_count_as_committed(void **state UNUSED)
{
    const struct sim_store_fault no_uploads = {
        .op_mask = 1U << SIM_STORE_PUT, .key_part = ".log", .error = ERR_UNREACHABLE};
    sim_store_set_fault(t->sim, no_uploads);
    configure("remote.storage.enable", "true");
    configure("segment.ms", "1000");
    back_up(OLD);
    back_up(OLD);
    log_set_high_watermark(log_of(2), 1); /* The checkpoint lags, as after a crash. */
    stop_follower();
    brokers_set_min_isr(t, "t", "2");
    brokers_kill(t, 1);
    brokers_start(t, 2);
    brokers_await_leader(t, 2, "t", false);
    brokers_run(t, 2 * TIMEOUT_MS);
    log_advance_local_start(log_of(2), OLD);
    log_set_high_watermark(log_of(2), 1); /* Unlike retention, a loss does not raise it. */
    assert_int_equal(brokers_elect_unclean(t, 3, "t"), KAFKA_NONE);
    brokers_run(t, 2 * TIMEOUT_MS);
    int64_t stable_offset = fetch_committed(&f, OLD)->last_stable_offset;
    assert_true(log_restore_first_segments(log_of(2), 0));
    brokers_run(t, 1000);
    assert_int_equal(log_damage_count(log_of(2)), 1);
    assert_int_equal(fetch_committed(&f, OLD)->last_stable_offset, stable_offset);
    assert_int_equal(fetch_committed(&f, OLD)->high_watermark, 1);
}

static void a_tiered_segment_without_indexes_is_downloaded(void **state UNUSED)
{
    configure("remote.storage.enable", "true");
    fall_behind();
    struct bytes *indexes = sim_store_peek(t->sim, tiered_find_object(t, LAST_SEGMENT, ".indexes"));
    memset(indexes->data, 0xff, indexes->size);
    elect(2, NO_FAULT);
    assert_int_equal(log_local_start(log_of(2)), 10);
    assert_int_equal(brokers_read(t, 2, "t", 0), STORED);
}

static void deleted_records_do_not_return(void **state UNUSED)
{
    fall_behind();
    assert_int_equal(replica_delete_records(brokers_replica(t, 1, "t"), &(int64_t){7}), KAFKA_NONE);
    brokers_run(t, BACKUP_MS);
    elect(2, NO_FAULT);
    assert_int_equal(log_start(log_of(2)), 7);
    assert_int_equal(brokers_read(t, 2, "t", 7), STORED - 7);
}

static void compact_at_once(void)
{
    configure("cleanup.policy", "compact");
    configure("min.cleanable.dirty.ratio", "0");
    configure("delete.retention.ms", "0");
}

static void a_deleted_key_does_not_return(void **state UNUSED)
{
    compact_at_once();
    back_up_key("deleted", "1");
    stop_follower();
    back_up_key("deleted", NULL);
    back_up_key("a", "1");
    back_up_key("b", "1");
    assert_int_equal(brokers_read(t, 1, "t", 0), 2);
    elect(2, NO_FAULT);
    assert_int_equal(brokers_read(t, 2, "t", 0), 2);
    assert_true(log_removed_offset(log_of(2)) > 1); /* Another stale replica must copy again. */
}

/* Broker 2 has the keys a and b. The store has a compacted log with a, b, c and d. */
static void miss_compaction(void)
{
    compact_at_once();
    back_up_key("a", "1");
    back_up_key("b", "1");
    stop_follower();
    back_up_key("b", "2");
    back_up_key("c", "1");
    back_up_key("d", "1");
}

static const struct sim_store_fault DOWNLOAD_HANG = {
    .op_mask = 1U << SIM_STORE_GET, .key_part = ".log", .hangs = true};

static void a_stalled_replacement_keeps_the_log(void **state UNUSED)
{
    miss_compaction();
    elect(2, DOWNLOAD_HANG);
    configure("unclean.leader.election.enable", "true");
    brokers_run(t, TIMEOUT_MS);
    assert_int_equal(brokers_read(t, 2, "t", 0), 2);
}

static void damage_first_segment(void *ctx UNUSED, struct sim_node *node UNUSED,
                                 enum sim_store_op op, const char *key)
{
    if (op == SIM_STORE_PUT && strstr(key, "/00000000000000000000-") != NULL &&
        strstr(key, ".log") != NULL) {
        sim_store_peek(t->sim, key)->data[BATCH_HEADER_BYTES - 1] ^= 0x40;
    }
}

static void a_damaged_replacement_keeps_the_log(void **state UNUSED)
{
    sim_store_watch(t->sim, damage_first_segment, NULL);
    miss_compaction();
    elect(2, NO_FAULT);
    assert_int_equal(brokers_read(t, 2, "t", 0), 2);
}

static void stall_after_truncation(void)
{
    miss_compaction();
    elect(2, DOWNLOAD_HANG);
    configure("unclean.leader.election.enable", "true");
    sim_store_set_fault(t->sim, NO_FAULT);
    for (int ms = 0; ms < TIMEOUT_MS && log_end(log_of(2)) > 0; ms++) {
        brokers_run(t, 1);
    }
    sim_store_set_fault(t->sim, HANG);
    brokers_run(t, 2 * TIMEOUT_MS);
    assert_int_equal(log_end(log_of(2)), 0);
    assert_int_equal(brokers_produce_at(t, 2, "t"), KAFKA_NOT_LEADER_OR_FOLLOWER);
}

static void a_truncated_log_waits_for_the_store_across_a_crash(void **state UNUSED)
{
    stall_after_truncation();
    brokers_kill(t, 2);
    brokers_start(t, 2);
    brokers_run(t, 4 * TIMEOUT_MS);
    assert_true(brokers_replica(t, 2, "t")->role == REPLICA_LOADING);
    sim_store_set_fault(t->sim, NO_FAULT);
    brokers_run(t, TIMEOUT_MS);
    assert_int_equal(brokers_read(t, 2, "t", 0), 4);
}

static void an_operator_can_give_up_a_replacement(void **state UNUSED)
{
    stall_after_truncation();
    brokers_set_config(t, IMAGE_RESOURCE_BROKER, "", "remote.backup.election.timeout.ms", "0");
    brokers_run(t, BACKUP_MS);
    assert_true(brokers_replica(t, 2, "t")->role == REPLICA_LEADER);
}

static void damage_in_every_compacted_replica_is_repaired(void **state UNUSED)
{
    compact_at_once();
    back_up_key("a", "1");
    back_up_key("b", "1");
    back_up_key("b", "2");
    for (int32_t id = 1; id <= 2; id++) {
        char path[128];
        assert_true(brokers_segment(t, id, "t", path, sizeof path));
        assert_true(sim_disk_flip(brokers_get(t, id)->node, path, BATCH_HEADER_BYTES + 3, 0x40));
    }
    brokers_cycle_power(t);
    brokers_await_isr(t, 1, "t", 2);
    (void)brokers_read(t, brokers_leader(t, "t"), "t", 0);
    brokers_run(t, BACKUP_MS);
    assert_int_equal(brokers_read(t, brokers_leader(t, "t"), "t", 0), 2);
    struct replica *repaired = brokers_replica(t, brokers_leader(t, "t"), "t");
    assert_int_equal(log_dir_damage_stats(replica_dir(repaired)).repaired, 1);
}

static void an_outdated_copy_repairs_nothing(void **state UNUSED)
{
    char path[128];
    brokers_reassign(t, "t", (int32_t[]){1}, 1);
    brokers_run(t, 3000);
    back_up_key("deleted", "1");
    sim_store_set_fault(
        t->sim, (struct sim_store_fault){.op_mask = 1U << SIM_STORE_PUT, .error = ERR_UNREACHABLE});
    back_up_key("deleted", NULL);
    compact_at_once();
    for (int i = 0; i < 3; i++) {
        back_up_key("a", "1");
        log_delay_compaction(log_of(1), 0); /* The cleaner would wait an hour for the uploads. */
        log_delay_compaction(log_of(1), 1);
    }
    assert_true(log_removed_offset(log_of(1)) > 1);
    assert_true(brokers_segment(t, 1, "t", path, sizeof path));
    brokers_stop(t, 1);
    sim_disk_remove(brokers_get(t, 1)->node, path);
    brokers_start(t, 1);
    brokers_run(t, 2 * TIMEOUT_MS);
    assert_int_equal(log_damage_from(log_of(1), 0)->first_offset, 0);
}

static void count_discarded(void *ctx, const char *path, const uint8_t *data UNUSED, size_t size)
{
    *(size_t *)ctx +=
        strstr(path, "/t-0/") != NULL && strstr(path, ".discarded") != NULL ? size : 0;
}

static void accept_loss(void)
{
    configure("unclean.leader.election.enable", "true");
    brokers_run(t, TIMEOUT_MS);
    configure("unclean.leader.election.enable", "false");
}

static void a_leader_waits_for_a_silent_store_but_not_after_its_next_start(void **state UNUSED)
{
    fall_behind();
    elect(2, HANG);
    brokers_run(t, 2 * TIMEOUT_MS);
    assert_true(replica_statistics(brokers_replica(t, 2, "t")).is_recovering);
    tiered_set_outage(t, false);
    brokers_run(t, TIMEOUT_MS);
    assert_int_equal(brokers_read(t, 2, "t", 0), STORED);
    brokers_kill(t, 2);
    sim_store_set_fault(t->sim, HANG);
    brokers_start(t, 2);
    brokers_run(t, TIMEOUT_MS + BACKUP_MS);
    assert_int_equal(brokers_produce_at(t, 2, "t"), KAFKA_NONE);
}

static void an_operator_can_end_the_wait_and_a_diverged_tail_is_set_aside(void **state UNUSED)
{
    fall_behind();
    elect(2, HANG);
    assert_int_equal(brokers_produce_at(t, 2, "t"), KAFKA_NOT_LEADER_OR_FOLLOWER);
    accept_loss();
    assert_int_equal(brokers_read(t, 2, "t", 0), OLD);
    tiered_set_outage(t, false);
    back_up(2);
    brokers_run(t, BACKUP_MS);
    elect(1, NO_FAULT);
    assert_int_equal(brokers_read(t, 1, "t", 0), OLD + 2);
    size_t discarded_bytes = 0;
    sim_disk_walk(brokers_get(t, 1)->node, "/data", count_discarded, &discarded_bytes);
    assert_true(discarded_bytes > 0);
}

static void a_load_survives_a_failing_store_and_a_crash(void **state UNUSED)
{
    fall_behind();
    elect(2, LATE_FAILURE);
    brokers_run(t, 2 * TIMEOUT_MS);
    assert_int_equal(log_end(log_of(2)), 10);
    assert_int_equal(brokers_produce_at(t, 2, "t"), KAFKA_NOT_LEADER_OR_FOLLOWER);
    brokers_kill(t, 2);
    tiered_set_outage(t, false);
    brokers_start(t, 2);
    brokers_run(t, TIMEOUT_MS); /* The restarted leader first waits for broker 1. */
    accept_loss();
    assert_int_equal(brokers_read(t, 2, "t", 0), STORED);
}

/* Seed 68006920: the replica that returned had to give up records that the store lacked. */
static void a_replica_that_returns_during_the_load_is_copied(void **state UNUSED)
{
    fall_behind();
    tiered_set_outage(t, true);
    brokers_produce(t, "t", 3);
    elect(2, LATE_FAILURE);
    brokers_start(t, 1);
    brokers_run(t, TIMEOUT_MS);
    assert_int_equal(log_end(log_of(2)), 10);
    tiered_set_outage(t, false);
    brokers_run(t, 4 * TIMEOUT_MS);
    assert_int_equal(brokers_read(t, 2, "t", 0), STORED + 3);
    brokers_await_isr(t, 1, "t", 2);
}

static void an_operator_can_give_up_a_load(void **state UNUSED)
{
    fall_behind();
    elect(2, LATE_FAILURE);
    configure("unclean.leader.election.enable", "true");
    brokers_run(t, TIMEOUT_MS);
    assert_int_equal(brokers_read(t, 2, "t", 0), 10);
}

static void a_load_ends_at_the_first_needed_object_that_is_missing(void **state UNUSED)
{
    fall_behind();
    sim_store_remove(
        t->sim, arena_strdup(&f.arena, tiered_find_object(t, "/00000000000000000000-", ".log")));
    sim_store_remove(t->sim, arena_strdup(&f.arena, tiered_find_object(t, LAST_SEGMENT, ".log")));
    elect(2, NO_FAULT);
    assert_int_equal(brokers_read(t, 2, "t", 0), 10);
}

static void lose_marker(bool commits)
{
    configure("remote.backup.target.ms", "3600000");
    brokers_create_topic(t, "__transaction_state");
    stop_follower();
    assert_int_equal(init_producer(&f, -1), KAFKA_NONE);
    assert_int_equal(add_partition(&f, 0), KAFKA_NONE);
    assert_int_equal(produce(&f, 9, 0, 0), KAFKA_NONE);
    log_roll(log_of(1));
    assert_int_equal(end_txn(&f, 3, 0, commits), KAFKA_NONE);
    brokers_run(t, BACKUP_MS);
    elect(2, NO_FAULT);
    assert_int_equal(list_committed(&f, -1), 2);
    assert_int_equal(log_each_aborted_txn(log_of(2), 0, 2, NULL, NULL), !commits);
}

static void a_lost_commit_marker_is_replaced(void **state UNUSED)
{
    lose_marker(true);
}

static void a_lost_abort_marker_is_replaced(void **state UNUSED)
{
    lose_marker(false);
}

static void an_uploaded_open_transaction_can_still_commit(void **state UNUSED)
{
    configure("remote.storage.enable", "true");
    brokers_create_topic(t, "__transaction_state");
    stop_follower();
    assert_int_equal(init_producer(&f, -1), KAFKA_NONE);
    assert_int_equal(add_partition(&f, 0), KAFKA_NONE);
    assert_int_equal(produce(&f, 9, 0, 0), KAFKA_NONE);
    brokers_set_min_isr(t, "t", "2");
    brokers_run(t, 3 * BACKUP_MS);
    elect(2, NO_FAULT);
    assert_int_equal(log_end(log_of(2)), 1);
    brokers_start(t, 1);
    brokers_run(t, 4 * BACKUP_MS);
    assert_int_equal(end_txn(&f, 3, 0, true), KAFKA_NONE);
    assert_string_equal(txn_state(&f), "CompleteCommit");
    assert_int_equal(list_committed(&f, -1), 2);
    assert_int_equal(log_each_aborted_txn(log_of(2), 0, 2, NULL, NULL), 0);
}

static void a_clean_election_does_not_wait(void **state UNUSED)
{
    back_up(OLD);
    sim_store_set_fault(t->sim, HANG);
    int32_t next = 3 - brokers_leader(t, "t");
    brokers_stop(t, 3 - next);
    brokers_run(t, 1000);
    assert_int_equal(brokers_produce_at(t, next, "t"), KAFKA_NONE);
}

/* The review cancels an upload from a log that leader recovery may truncate. */
static void a_paused_leader_wakes_the_tier(void **state UNUSED)
{
    struct replica *leader = brokers_replica(t, brokers_leader(t, "t"), "t");
    assert_true(list_empty(&leader->remote->review_node));
    replica_change_role(leader, ROLE_PAUSE);
    assert_false(list_empty(&leader->remote->review_node));
}

static void a_sole_replica_waits_only_once(void **state UNUSED)
{
    char path[128];
    brokers_reassign(t, "t", (int32_t[]){2}, 1);
    brokers_run(t, 3000);
    back_up(OLD);
    assert_true(brokers_segment(t, 2, "t", path, sizeof path));
    brokers_stop(t, 2);
    brokers_empty_partition(t, 2, path);
    brokers_start(t, 2);
    configure("unclean.leader.election.enable", "true");
    (void)brokers_elect_unclean(t, 3, "t");
    brokers_run(t, 2 * TIMEOUT_MS);
    assert_int_equal(brokers_read(t, 2, "t", 0), OLD);
    brokers_stop(t, 2);
    sim_store_set_fault(t->sim, HANG);
    brokers_start(t, 2);
    brokers_run(t, 1000);
    assert_int_equal(brokers_produce_at(t, 2, "t"), KAFKA_NONE);
}

static void remove_history(void)
{
    configure("remote.backup.history.ms", "0");
    struct purge_backup_request purge = {brokers_replica(t, 1, "t")->key.topic_id,
                                         .before_ms = INT64_MAX};
    call_leader(&f, "t", WIRE_PURGE_BACKUP, 0, &purge);
}

/* In release 0.10.0, the backup shrank to the stale leader's log. */
static void the_point_before_a_loss_stays_until_it_is_purged(void **state UNUSED)
{
    remove_history();
    fall_behind();
    elect(2, HANG);
    accept_loss();
    back_up(2 * STORED); /* Only the leader epochs now reveal the loss. */
    tiered_set_outage(t, false);
    brokers_run(t, 6 * TIMEOUT_MS);
    brokers_stop(t, 2);
    brokers_start(t, 2);
    brokers_run(t, 3 * TIMEOUT_MS);
    assert_non_null(tiered_find_object(t, "archive-", ""));
    assert_non_null(tiered_find_object(t, LAST_SEGMENT, ".log"));
    struct purge_backup_request purge = {brokers_replica(t, 2, "t")->key.topic_id,
                                         .before_ms = INT64_MAX};
    call_leader(&f, "t", WIRE_PURGE_BACKUP, 0, &purge);
    brokers_run(t, TIMEOUT_MS);
    assert_null(tiered_find_object(t, "archive-", ""));
    assert_null(tiered_find_object(t, LAST_SEGMENT, ".log"));
}

static void the_preview_of_a_second_election_matches_the_load(void **state UNUSED)
{
    fall_behind();
    elect(2, HANG);
    accept_loss();
    tiered_set_outage(t, false);
    brokers_run(t, 6 * TIMEOUT_MS);
    assert_non_null(tiered_find_object(t, "archive-", ""));
    struct stored_copies *copies = stored_copies_new(&(struct model){0}, &f.arena);
    copies->items[copies->count++].topic_id = brokers_replica(t, 2, "t")->key.topic_id;
    const struct describe_backup_response *page;
    do {
        page = call_leader(&f, "t", WIRE_DESCRIBE_BACKUP, 0, &copies->request);
    } while (stored_copies_advance(copies, page));
    assert_int_equal(copies->items->end_offset, OLD);
    assert_int_equal(copies->items->last_epoch, log_epoch_at(log_of(2), OLD - 1));
    assert_false(copies->items->has_problem);
    char path[128];
    assert_true(brokers_segment(t, 1, "t", path, sizeof path));
    brokers_empty_partition(t, 1, path);
    elect(1, NO_FAULT);
    assert_int_equal(brokers_read(t, 1, "t", 0), OLD);
}

static void a_loss_is_recognized_after_the_descriptions_return(void **state UNUSED)
{
    struct bytes objects[2] = {{0}};
    const char *keys[2];
    remove_history();
    fall_behind();
    const char *folder =
        arena_printf(&f.arena, "/%s/0/", UUID_TEXT(&brokers_replica(t, 1, "t")->key.topic_id));
    for (int i = 0; i < 2; i++) {
        keys[i] = arena_strdup(&f.arena, tiered_find_object(t, folder, ""));
        bytes_append(&objects[i], sim_store_peek(t->sim, keys[i])->data,
                     sim_store_peek(t->sim, keys[i])->size);
        sim_store_remove(t->sim, keys[i]);
    }
    elect(2, NO_FAULT);
    back_up(1);
    brokers_run(t, TIMEOUT_MS);
    const struct tiered_partition *backup = brokers_replica(t, 2, "t")->remote;
    assert_int_equal(backup_health(backup).state, BACKUP_STATE_DAMAGED);
    for (int i = 0; i < 2; i++) {
        sim_store_put(t->sim, keys[i], objects[i].data, objects[i].size);
        bytes_free(&objects[i]);
    }
    brokers_run(t, 3 * TIMEOUT_MS);
    struct backup_health health = backup_health(backup);
    assert_int_equal(health.state, BACKUP_STATE_PASSED);
    assert_int_equal(health.loss_end_offset, STORED);
    assert_non_null(tiered_find_object(t, LAST_SEGMENT, ".log"));
    struct purge_backup_request purge = {brokers_replica(t, 2, "t")->key.topic_id,
                                         .before_ms = health.loss_point_ms + 1};
    call_leader(&f, "t", WIRE_PURGE_BACKUP, 0, &purge);
    brokers_run(t, TIMEOUT_MS);
    assert_null(tiered_find_object(t, LAST_SEGMENT, ".log"));
    assert_true(sim_store_peek(t->sim, keys[0]) == NULL && sim_store_peek(t->sim, keys[1]) == NULL);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, start_cluster, end_cluster)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        TEST(a_stale_log_is_extended),
        TEST(a_tiered_log_restarts_after_the_remote_segments),
        TEST(remote_records_are_committed_below_the_minimum_isr),
        TEST(a_lost_first_segment_does_not_count_as_committed),
        TEST(a_tiered_segment_without_indexes_is_downloaded),
        TEST(deleted_records_do_not_return),
        TEST(a_deleted_key_does_not_return),
        TEST(a_stalled_replacement_keeps_the_log),
        TEST(a_damaged_replacement_keeps_the_log),
        SLOW_TEST(TEST(a_truncated_log_waits_for_the_store_across_a_crash)),
        TEST(an_operator_can_give_up_a_replacement),
        TEST(damage_in_every_compacted_replica_is_repaired),
        SLOW_TEST(TEST(an_outdated_copy_repairs_nothing)),
        SLOW_TEST(TEST(an_operator_can_end_the_wait_and_a_diverged_tail_is_set_aside)),
        SLOW_TEST(TEST(a_load_survives_a_failing_store_and_a_crash)),
        SLOW_TEST(TEST(a_replica_that_returns_during_the_load_is_copied)),
        TEST(an_operator_can_give_up_a_load),
        SLOW_TEST(TEST(a_leader_waits_for_a_silent_store_but_not_after_its_next_start)),
        TEST(a_load_ends_at_the_first_needed_object_that_is_missing),
        TEST(a_lost_commit_marker_is_replaced),
        TEST(a_lost_abort_marker_is_replaced),
        TEST(an_uploaded_open_transaction_can_still_commit),
        SLOW_TEST(TEST(the_point_before_a_loss_stays_until_it_is_purged)),
        SLOW_TEST(TEST(the_preview_of_a_second_election_matches_the_load)),
        TEST(a_loss_is_recognized_after_the_descriptions_return),
        TEST(a_clean_election_does_not_wait),
        TEST(a_paused_leader_wakes_the_tier),
        TEST(a_sole_replica_waits_only_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
