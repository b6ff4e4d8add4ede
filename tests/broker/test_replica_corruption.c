/* Tests how brokers handle replicas with corrupt files, and partition directories that are not in
 * the cluster metadata. */
#include "broker/history/node_history.h"
#include "broker/log/format/gap_index.h"
#include "broker/log/repair/damage.h"
#include "broker/log/log_internal.h"
#include "broker/replica/replica_internal.h"
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/produce.h"
#include "tests/broker/transaction_fixture.h"
#include "tests/support/replica_access.h"
#include "tests/support/test_main.h"

enum { RECORDS = 20, CHECKPOINT_MS = 6000, IN_EPOCH = 13, IN_BODY = 70 };

/* Also releases the journals' entries, whose replay would undo the damage that a test makes. */
static void await_checkpoints(struct three_brokers *t)
{
    for (int32_t id = 1; id <= t->count; id++) {
        struct broker *broker = brokers_get(t, id)->broker;
        for (int i = 0; broker != NULL && i < broker->all_dir_count; i++) {
            journal_request_checkpoint(broker->dirs[i]);
        }
    }
    brokers_run(t, CHECKPOINT_MS);
}

static int32_t other_than(int32_t a, int32_t b)
{
    int32_t id = 1;
    while (id == a || id == b) {
        id++;
    }
    return id;
}

static void flip_segment_bit(struct three_brokers *t, int32_t id, const char *topic, int64_t at)
{
    char path[128];
    assert_true(brokers_segment(t, id, topic, path, sizeof path));
    assert_true(sim_disk_flip(brokers_get(t, id)->node, path, at, 0x40));
}

/* Flips a bit in each of the batches [first, end) of topic "t", and has the broker look for it. */
static void damage_batches(struct three_brokers *t, int32_t id, int64_t first, int64_t end)
{
    struct log *log = replica_log(brokers_replica(t, id, "t"));
    for (int64_t offset = first; offset < end; offset++) {
        flip_segment_bit(t, id, "t", offset * log_bytes(log) / RECORDS + IN_BODY);
    }
    log_check_segment(log, 0);
}

static struct log_damage_stats stats_of(struct three_brokers *t, int32_t id)
{
    return log_dir_damage_stats(replica_dir(brokers_replica(t, id, "t")));
}

static char removed_path[128];

/* Empties the directory of topic "t", so that the log does not open, and saves its only segment. */
static void remove_segment(struct three_brokers *t, int32_t id)
{
    struct bytes content = {0};
    assert_true(brokers_segment(t, id, "t", removed_path, sizeof removed_path));
    assert_true(sim_disk_get(brokers_get(t, id)->node, removed_path, &content));
    sim_disk_put(brokers_get(t, id)->node, "/segment", content.data, content.size);
    brokers_empty_partition(t, id, removed_path);
    bytes_free(&content);
}

static void restore_segment(struct three_brokers *t, int32_t id)
{
    struct bytes content = {0};
    assert_true(sim_disk_get(brokers_get(t, id)->node, "/segment", &content));
    sim_disk_put(brokers_get(t, id)->node, removed_path, content.data, content.size);
    bytes_free(&content);
}

static bool same_log(struct three_brokers *t, int32_t a, int32_t b, const char *topic)
{
    char path_a[128];
    char path_b[128];
    struct bytes x = {0};
    struct bytes y = {0};
    int64_t size = log_bytes(replica_log(brokers_replica(t, a, topic)));
    assert_int_equal(log_bytes(replica_log(brokers_replica(t, b, topic))), size);
    assert_true(brokers_segment(t, a, topic, path_a, sizeof path_a));
    assert_true(brokers_segment(t, b, topic, path_b, sizeof path_b));
    assert_true(sim_disk_get(brokers_get(t, a)->node, path_a, &x));
    assert_true(sim_disk_get(brokers_get(t, b)->node, path_b, &y));
    assert_true(size > 0 && x.size >= (size_t)size && y.size >= (size_t)size);
    bool same = memcmp(x.data, y.data, (size_t)size) == 0;
    bytes_free(&x);
    bytes_free(&y);
    return same;
}

static bool is_lost(struct three_brokers *t, int32_t seen_by, const char *topic, int32_t id)
{
    struct uuid lost = uuid_from_number(DIRECTORY_LOST);
    const struct image_partition *partition = brokers_partition(t, seen_by, topic);
    for (int32_t i = 0; i < partition->replicas.count; i++) {
        if (partition->replicas.ids[i] == id) {
            return uuid_equal(&partition->directories[i], &lost);
        }
    }
    fail_msg("broker %d has no replica of the partition", id);
    return false;
}

/* Returns true if broker `id` is in the ISR, the ELR or the last known ELR. */
static bool is_in_isr_or_elr(const struct image_partition *partition, int32_t id)
{
    const struct image_ids *sets[] = {&partition->isr, &partition->elr, &partition->last_known_elr};
    for (int i = 0; i < 3; i++) {
        for (int32_t k = 0; k < sets[i]->count; k++) {
            if (sets[i]->ids[k] == id) {
                return true;
            }
        }
    }
    return false;
}

/* Checks that all three replicas are in sync, identical, and in their assigned log directories. */
static void check_fully_replicated(struct three_brokers *t, const char *topic, int64_t records)
{
    int32_t leader = brokers_leader(t, topic);
    brokers_await_isr(t, leader, topic, 3);
    brokers_run(t, 2000);
    assert_int_equal(brokers_read(t, leader, topic, 0), records);
    for (int32_t id = 1; id <= 3; id++) {
        assert_true(same_log(t, leader, id, topic));
        struct uuid own = *log_dir_id(replica_dir(brokers_replica(t, id, topic)));
        const struct image_partition *partition = brokers_partition(t, leader, topic);
        for (int32_t i = 0; i < 3; i++) {
            if (partition->replicas.ids[i] == id) {
                assert_true(uuid_equal(&partition->directories[i], &own));
            }
        }
    }
}

/* A follower that finds damage at startup keeps its log, and fetches only the damaged batch. */
static void test_corruption_found_at_startup(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(1, THREE_BROKERS);
    brokers_create_topic(t, "t");
    brokers_produce(t, "t", RECORDS);
    await_checkpoints(t);
    int32_t leader = brokers_leader(t, "t");
    int32_t victim = other_than(leader, 0);
    brokers_kill(t, victim);
    flip_segment_bit(t, victim, "t", IN_BODY);
    brokers_start(t, victim);
    brokers_run(t, 5000);
    check_fully_replicated(t, "t", RECORDS);
    assert_int_equal(brokers_stray_files(t, victim, "t"), 0);
    assert_int_equal(stats_of(t, victim).repaired_bytes * RECORDS,
                     log_bytes(replica_log(brokers_replica(t, victim, "t"))));
    brokers_produce(t, "t", 3);
    check_fully_replicated(t, "t", RECORDS + 3);
    three_brokers_free(t);
}

/* The damage hides the start of the last leader epoch, so the log seems to diverge from the
 * leader's below the high watermark, and no other replica's batch seems to fit. */
static void check_damaged_tail(bool loses_epoch_files)
{
    struct three_brokers *t = three_brokers_new(1, THREE_BROKERS);
    brokers_create_topic(t, "t");
    brokers_produce(t, "t", RECORDS);
    int32_t first_leader = brokers_leader(t, "t");
    int64_t batch_bytes = log_bytes(replica_log(brokers_replica(t, first_leader, "t"))) / RECORDS;
    brokers_kill(t, first_leader);
    brokers_start(t, first_leader);
    brokers_run(t, 5000);
    brokers_produce(t, "t", 1);
    await_checkpoints(t);
    brokers_run(t, CHECKPOINT_MS);
    int32_t victim = other_than(brokers_leader(t, "t"), first_leader);
    char path[128];
    struct bytes content = {0};
    assert_true(brokers_segment(t, victim, "t", path, sizeof path));
    brokers_kill(t, victim);
    assert_true(sim_disk_get(brokers_get(t, victim)->node, path, &content));
    size_t from = (size_t)((RECORDS - 1) * batch_bytes + IN_BODY);
    memset(content.data + from, 0, content.size - from);
    sim_disk_put(brokers_get(t, victim)->node, path, content.data, content.size);
    bytes_free(&content);
    static const char *const files[] = {".barnabas-commits", "t-0/leader-epoch-checkpoint",
                                        "t-0/leader-epoch-checkpoint.tmp"};
    for (size_t i = 0; loses_epoch_files && i < sizeof files / sizeof *files; i++) {
        char file[128];
        snprintf(file, sizeof file, "%.*s%s", (int)strlen("/data/a/"), path, files[i]);
        sim_disk_remove(brokers_get(t, victim)->node, file);
    }
    brokers_start(t, victim);
    brokers_run(t, 10000);
    check_fully_replicated(t, "t", RECORDS + 1);
    three_brokers_free(t);
}

/* The epoch is hidden only if neither its checkpoint nor a commit point has it. */
static void test_damaged_tail_hides_leader_epoch(void **state)
{
    (void)state;
    check_damaged_tail(false);
    check_damaged_tail(true);
}

struct loss_query {
    struct three_brokers *t;
    int32_t victim;
};

static bool is_loss_reported(void *ctx)
{
    struct loss_query *query = ctx;
    bool known = false;
    for (int32_t id = 1; id <= 3; id++) {
        known = known || (id != query->victim && is_lost(query->t, id, "t", query->victim));
    }
    return known;
}

/* Renaming a corrupt log to -stray fails on a full disk and is retried until it succeeds. */
static void test_corruption_on_full_disk(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(1, THREE_BROKERS);
    brokers_create_topic(t, "t");
    brokers_produce(t, "t", RECORDS);
    await_checkpoints(t);
    int32_t leader = brokers_leader(t, "t");
    int32_t victim = other_than(leader, 0);
    brokers_kill(t, victim);
    remove_segment(t, victim);
    brokers_start_async(t, victim);
    assert_true(sim_run_until(t->sim, is_loss_reported, &(struct loss_query){t, victim}, 5000, 0));
    sim_disk_fail(brokers_get(t, victim)->node, 1U << SIM_RENAME, "/t-0", 1, ERR_NO_SPACE, true);
    brokers_run(t, 40000);
    assert_true(is_lost(t, leader, "t", victim));
    assert_int_equal(brokers_stray_files(t, victim, "t"), 0);
    sim_disk_heal(brokers_get(t, victim)->node);
    brokers_await_isr(t, leader, "t", 3);
    assert_true(brokers_stray_files(t, victim, "t") > 0);
    three_brokers_free(t);
}

/* A directory with the partition's name and invalid contents appears before the broker has created
 * its own. The broker must rename it to -stray and replicate normally. */
static void test_foreign_directory(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(1, THREE_BROKERS);
    brokers_create_topic(t, "t");
    int32_t victim = other_than(brokers_leader(t, "t"), 0);
    const char *path = log_dir_path(replica_dir(brokers_replica(t, victim, "t")));
    char name[128];
    snprintf(name, sizeof name, "%s/t-0", path);
    sim_disk_mkdir(brokers_get(t, victim)->node, name);
    snprintf(name, sizeof name, "%s/t-0/00000000000000000000.log", path);
    sim_disk_put(brokers_get(t, victim)->node, name, "abc", 3);
    brokers_produce(t, "t", RECORDS);
    brokers_run(t, 20000);
    check_fully_replicated(t, "t", RECORDS);
    assert_true(brokers_stray_files(t, victim, "t") > 0);
    three_brokers_free(t);
}

/* A follower reports its corrupt log to the controller and crashes before it can replace the log.
 * After a restart, it must replace the log and catch up by itself. */
static void test_crash_after_reporting_corruption(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(7, THREE_BROKERS);
    brokers_create_topic(t, "t");
    brokers_produce(t, "t", RECORDS);
    await_checkpoints(t);
    int32_t leader = brokers_leader(t, "t");
    int32_t victim = other_than(leader, 0);
    brokers_kill(t, victim);
    remove_segment(t, victim);
    brokers_start_async(t, victim);
    assert_true(sim_run_until(t->sim, is_loss_reported, &(struct loss_query){t, victim}, 5000, 0));
    brokers_kill(t, victim);
    assert_int_equal(brokers_stray_files(t, victim, "t"), 0);
    brokers_start(t, victim);
    brokers_run(t, 5000);
    check_fully_replicated(t, "t", RECORDS);
    assert_true(brokers_stray_files(t, victim, "t") > 0);
    three_brokers_free(t);
}

/* A leader repairs damage that a fetch finds, in any part of a batch, and the consumer only waits.
 */
static void test_leader_repairs_during_fetch(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(2, THREE_BROKERS);
    brokers_create_topic(t, "t");
    brokers_produce(t, "t", RECORDS);
    int32_t leader = brokers_leader(t, "t");
    int64_t batch_bytes = log_bytes(replica_log(brokers_replica(t, leader, "t"))) / RECORDS;
    for (int64_t at = 0; at < batch_bytes; at++) {
        brokers_run(t, 5000); /* The batch cache forgets the batches. */
        flip_segment_bit(t, leader, "t", at % RECORDS * batch_bytes + at);
        assert_true(brokers_read(t, leader, "t", 0) >= 0);
        brokers_run(t, 500);
        assert_int_equal(brokers_read(t, leader, "t", 0), RECORDS);
        assert_true(same_log(t, leader, other_than(leader, 0), "t"));
    }
    assert_int_equal(brokers_leader(t, "t"), leader);
    assert_int_equal(stats_of(t, leader).repaired_bytes, batch_bytes * batch_bytes);
    three_brokers_free(t);
}

/* Each replica has lost other batches, and the leader's range overlaps both followers' ranges. */
static void test_damage_on_every_replica(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(2, THREE_BROKERS);
    brokers_create_topic(t, "t");
    brokers_produce(t, "t", RECORDS);
    int32_t leader = brokers_leader(t, "t");
    int32_t second = other_than(leader, 0);
    damage_batches(t, leader, 2, 12);
    damage_batches(t, second, 0, 7);
    damage_batches(t, other_than(leader, second), 7, RECORDS);
    brokers_run(t, 1000);
    check_fully_replicated(t, "t", RECORDS);
    for (int32_t id = 1; id <= 3; id++) {
        assert_int_equal(brokers_stray_files(t, id, "t"), 0);
    }
    three_brokers_free(t);
}

static void on_skipped(void *ctx, enum err error, const struct err_text *text)
{
    (void)text;
    *(enum err *)ctx = error;
}

static void check_only_damage(struct three_brokers *t, int32_t id, int64_t offset,
                              enum log_damage_state state)
{
    const struct log *log = replica_log(brokers_replica(t, id, "t"));
    assert_int_equal(log_damage_count(log), 1);
    assert_int_equal(log_damage_at(log, 0)->first_offset, offset);
    assert_int_equal(log_damage_at(log, 0)->next_offset, offset + 1);
    assert_int_equal(log_damage_at(log, 0)->state, state);
}

/* Only the batch that every replica has lost stays damaged. When the operator skips it on one
 * replica, the others follow. */
static void test_batch_without_copy(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(2, THREE_BROKERS);
    brokers_create_topic(t, "t");
    brokers_produce(t, "t", RECORDS);
    int32_t leader = brokers_leader(t, "t");
    int32_t second = other_than(leader, 0);
    damage_batches(t, leader, 3, 12);
    damage_batches(t, second, 7, 8);
    damage_batches(t, other_than(leader, second), 5, 9);
    brokers_run(t, 6000);
    for (int32_t id = 1; id <= 3; id++) {
        check_only_damage(t, id, 7, LOG_DAMAGE_NO_COPY);
    }
    assert_int_equal(brokers_read(t, leader, "t", 7), -KAFKA_CORRUPT_MESSAGE);
    assert_int_equal(brokers_read(t, leader, "t", 8), RECORDS - 8);
    brokers_produce(t, "t", 1);
    enum err result = ERR_TIMEOUT;
    log_skip_damage(replica_log(brokers_replica(t, leader, "t")), 7, 8, on_skipped, &result);
    brokers_run(t, 6000);
    assert_int_equal(node_history_loss_count(brokers_get(t, leader)->broker->history), 1);
    assert_int_equal(result, ERR_NONE);
    check_fully_replicated(t, "t", RECORDS);
    three_brokers_free(t);
}

static void produce_sequences(struct txn_fixture *f, uint16_t flags, int32_t first, int32_t end)
{
    for (int32_t sequence = first; sequence < end; sequence++) {
        struct produce_request *request = txn_produce_request(f, 0, sequence, flags);
        assert_int_equal(produce_error(call_leader(f, "t", WIRE_PRODUCE, 9, request)), KAFKA_NONE);
    }
}

/* Broker 1 forgets the last two batches, and stores their retries while broker 2 is offline. */
static void check_retries_of_forgotten_batches(uint16_t flags, bool skips)
{
    struct txn_fixture *f = txn_fixture_new(THREE_BROKERS);
    struct three_brokers *t = f->cluster;
    brokers_set_min_isr(t, "t", "1");
    brokers_reassign(t, "t", (int32_t[]){1, 2}, 2);
    brokers_run(t, 3000);
    assert_int_equal(add_partition(f, 0), KAFKA_NONE);
    produce_sequences(f, flags, 0, RECORDS);
    brokers_stop(t, 2);
    await_checkpoints(t);
    struct log *log = replica_log(brokers_replica(t, 1, "t"));
    if (skips) {
        enum err result = ERR_TIMEOUT;
        damage_batches(t, 1, RECORDS - 2, RECORDS);
        brokers_run(t, 11000);
        log_skip_damage(log, RECORDS - 2, RECORDS, on_skipped, &result);
        brokers_run(t, 1000);
        assert_int_equal(result, ERR_NONE);
    }
    /* A replay of the producer state across the damage has this effect. */
    producer_table_edit(&log_edit_producers(log)->table, f->id, INT64_MAX)->count -= 2;
    produce_sequences(f, flags, RECORDS - 2, RECORDS);
    assert_int_equal(log_end(log), RECORDS + 2);
    brokers_start(t, 2);
    brokers_await_isr(t, 1, "t", 2);
    assert_int_equal(stats_of(t, 2).found, 0);
    brokers_cycle_power(t);
    brokers_await_isr(t, 1, "t", 2);
    brokers_stop(t, 1);
    brokers_run(t, 1000);
    assert_int_equal(brokers_read(t, 2, "t", 0), skips ? RECORDS : RECORDS + 2);
    txn_fixture_free(f);
}

static void test_retry_of_a_skipped_batch_is_stored_once(void **state UNUSED)
{
    check_retries_of_forgotten_batches(0, true);
    check_retries_of_forgotten_batches(BATCH_TRANSACTIONAL, true);
}

static void test_repeated_batch_stays_if_the_leader_has_it(void **state UNUSED)
{
    check_retries_of_forgotten_batches(0, false);
}

/* While the only intact copy is offline, consumers get a retriable error. */
static void test_source_unavailable(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(2, THREE_BROKERS);
    brokers_create_topic(t, "t");
    brokers_produce(t, "t", RECORDS);
    int32_t leader = brokers_leader(t, "t");
    int32_t second = other_than(leader, 0);
    brokers_kill(t, other_than(leader, second));
    damage_batches(t, leader, 4, 5);
    damage_batches(t, second, 4, 5);
    brokers_run(t, 20000);
    check_only_damage(t, leader, 4, LOG_DAMAGE_SOURCE_UNAVAILABLE);
    assert_int_equal(brokers_read(t, leader, "t", 4), -KAFKA_KAFKA_STORAGE_ERROR);
    brokers_start(t, other_than(leader, second));
    brokers_run(t, 12000);
    check_fully_replicated(t, "t", RECORDS);
    three_brokers_free(t);
}

/* Makes broker `id` report that it has removed tombstones without waiting for the others. */
static void pretend_compaction(struct three_brokers *t, int32_t id)
{
    struct log *log = replica_log(brokers_replica(t, id, "t"));
    removal_destroy(log);
    log->removal.state = mem_zalloc(sizeof *log->removal.state);
    log->removal.state->record.removed_offset = RECORDS / 2;
}

/* A damaged leader that has missed a compaction hands over, and copies the partition again. */
static void test_damage_after_missed_compaction(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(2, THREE_BROKERS);
    brokers_create_topic(t, "t");
    brokers_produce(t, "t", RECORDS);
    int32_t damaged = brokers_leader(t, "t");
    pretend_compaction(t, other_than(damaged, 0));
    pretend_compaction(t, other_than(damaged, other_than(damaged, 0)));
    damage_batches(t, damaged, 4, 5);
    brokers_run(t, 3000);
    assert_int_not_equal(brokers_leader(t, "t"), damaged);
    brokers_produce(t, "t", 1);
    check_fully_replicated(t, "t", RECORDS + 1);
    assert_int_equal(stats_of(t, damaged).repaired, 0);
    assert_int_equal(brokers_stray_files(t, damaged, "t"), 0);
    three_brokers_free(t);
}

/* A follower that min.insync.replicas needs keeps its log until another replica is in sync. */
static void test_needed_follower_is_not_copied_again(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(2, THREE_BROKERS);
    brokers_create_topic(t, "t");
    brokers_produce(t, "t", RECORDS);
    int32_t leader = brokers_leader(t, "t");
    int32_t damaged = other_than(leader, 0);
    int32_t third = other_than(leader, damaged);
    brokers_set_min_isr(t, "t", "2");
    brokers_stop(t, third);
    pretend_compaction(t, leader);
    brokers_await_isr(t, leader, "t", 2);
    int32_t epoch = brokers_partition(t, leader, "t")->partition_epoch;
    damage_batches(t, damaged, 4, 5);
    brokers_run(t, 20000);
    check_only_damage(t, damaged, 4, LOG_DAMAGE_SOURCE_UNAVAILABLE);
    assert_int_equal(brokers_partition(t, leader, "t")->partition_epoch, epoch); /* The same ISR. */
    brokers_produce(t, "t", 1);
    brokers_start(t, third);
    pretend_compaction(t, third);
    brokers_run(t, 3000);
    check_fully_replicated(t, "t", RECORDS + 1);
    three_brokers_free(t);
}

/* With one replica, the partition stays online around the damage, also after restarts. Apache Kafka
 * 4.4.0 also keeps serving writes and the later offsets. */
static void test_only_replica_damaged(void **state)
{
    (void)state;
    for (int clean = 0; clean < 2; clean++) {
        struct three_brokers *t = three_brokers_new(3, ONE_BROKER);
        brokers_create_topic(t, "t");
        brokers_produce(t, "t", RECORDS);
        await_checkpoints(t);
        (clean ? brokers_stop : brokers_kill)(t, 1);
        flip_segment_bit(t, 1, "t", IN_BODY);
        brokers_start(t, 1);
        assert_true(brokers_read(t, 1, "t", 0) <= 0);
        for (int run = 0; run < 2; run++) {
            brokers_run(t, 1000);
            check_only_damage(t, 1, 0, LOG_DAMAGE_NO_COPY);
            assert_int_equal(brokers_read(t, 1, "t", 0), -KAFKA_CORRUPT_MESSAGE);
            assert_int_equal(brokers_read(t, 1, "t", 1), RECORDS - 1 + run);
            brokers_produce(t, "t", 1);
            (clean ? brokers_stop : brokers_kill)(t, 1);
            brokers_start(t, 1);
        }
        flip_segment_bit(t, 1, "t", IN_BODY); /* The operator restores the bytes. */
        brokers_run(t, 6000);
        assert_int_equal(brokers_read(t, 1, "t", 0), RECORDS + 2);
        three_brokers_free(t);
    }
}

/* A follower rejects a batch that was damaged in the leader's page cache, where it is trusted. The
 * repeated fetch makes the leader check it at once. */
static void test_follower_makes_leader_recheck(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(2, THREE_BROKERS);
    brokers_create_topic(t, "t");
    brokers_respond_early(t, "t");
    int32_t leader = brokers_leader(t, "t");
    int32_t late = other_than(leader, 0);
    brokers_produce(t, "t", 1);
    brokers_run(t, 2000); /* An idle follower has one Fetch waiting, for the next batch. */
    sim_node_stall(brokers_get(t, late)->node, 200000);
    assert_int_equal(brokers_produce_bytes(t, leader, "t", 100), KAFKA_NONE);
    assert_int_equal(brokers_produce_bytes(t, leader, "t", 100000), KAFKA_NONE);
    brokers_run(t, 50);
    flip_segment_bit(t, leader, "t", 50000);
    brokers_run(t, 1000);
    assert_int_equal(stats_of(t, leader).repaired, 1);
    check_fully_replicated(t, "t", 3);
    three_brokers_free(t);
}

/* If the only replica has lost all its segments, the partition goes offline and its files stay in
 * place. The replica leads again once they are restored. */
static void test_only_replica_unreadable(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(3, ONE_BROKER);
    brokers_create_topic(t, "t");
    brokers_create_topic(t, "other");
    brokers_produce(t, "t", RECORDS);
    brokers_produce(t, "other", RECORDS);
    await_checkpoints(t);
    brokers_kill(t, 1);
    remove_segment(t, 1);
    brokers_start(t, 1);
    for (int run = 0; run < 2; run++) {
        brokers_run(t, 3000);
        assert_true(is_lost(t, 1, "t", 1));
        assert_int_equal(brokers_partition(t, 1, "t")->leader, -1);
        assert_true(is_in_isr_or_elr(brokers_partition(t, 1, "t"), 1));
        assert_int_equal(brokers_produce_at(t, 1, "t"), KAFKA_KAFKA_STORAGE_ERROR);
        assert_int_equal(brokers_stray_files(t, 1, "t"), 0);
        assert_int_equal(brokers_read(t, 1, "other", 0), RECORDS);
        brokers_stop(t, 1);
        if (run == 1) {
            restore_segment(t, 1);
        }
        brokers_start(t, 1);
    }
    brokers_await_leader(t, 1, "t", true);
    assert_false(is_lost(t, 1, "t", 1));
    assert_int_equal(brokers_read(t, 1, "t", 0), RECORDS);
    brokers_produce(t, "t", 1);
    three_brokers_free(t);
}

/* Release 0.10.0 led such a partition with an empty log. */
static void test_only_replica_loses_directory(void **state)
{
    (void)state;
    for (int is_restored = 0; is_restored < 2; is_restored++) {
        struct three_brokers *t = three_brokers_new(3, ONE_BROKER);
        struct sim_node *node = brokers_get(t, 1)->node;
        brokers_create_topic(t, "t");
        brokers_produce(t, "t", RECORDS);
        brokers_stop(t, 1);
        sim_disk_rename(node, "/data/b/t-0", "/t-0");
        /* The first start ends before the controller has heard of the loss. */
        brokers_start_async(t, 1);
        while (sim_disk_exists(node, "/data/b/.kafka_cleanshutdown")) {
            brokers_run(t, 1);
        }
        brokers_run(t, 20);
        for (int starts = 0; starts < 2; starts++) {
            brokers_kill(t, 1);
            brokers_start(t, 1);
            await_checkpoints(t);
            assert_int_equal(brokers_partition(t, 1, "t")->leader, -1);
            assert_false(sim_disk_exists(node, "/data/b/t-0"));
        }
        if (is_restored) {
            brokers_stop(t, 1);
            sim_disk_rename(node, "/t-0", "/data/b/t-0");
            brokers_start(t, 1);
        } else {
            assert_int_equal(brokers_elect_unclean(t, 1, "t"), KAFKA_NONE);
        }
        brokers_await_leader(t, 1, "t", true);
        brokers_run(t, 2000);
        brokers_produce(t, "t", 1);
        brokers_cycle_power(t);
        brokers_await_leader(t, 1, "t", true);
        assert_int_equal(brokers_read(t, 1, "t", 0), is_restored ? RECORDS + 1 : 1);
        three_brokers_free(t);
    }
}

/* The topic has no files and no directory in the metadata when a disk is absent for one start. */
static void test_new_replica_returns_with_the_disk(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(3, ONE_BROKER);
    struct one_broker *server = brokers_get(t, 1);
    server->broker->replicas->config.misplaced = NULL; /* The crash precedes the report. */
    brokers_create_topic(t, "t");
    struct uuid unassigned = uuid_from_number(DIRECTORY_UNASSIGNED);
    assert_true(uuid_equal(brokers_partition(t, 1, "t")->directories, &unassigned));
    brokers_kill(t, 1);
    sim_disk_fail(server->node, 1U << SIM_OPEN, "/data/b", 1, ERR_IO, true);
    brokers_start(t, 1);
    brokers_run(t, 3000);
    assert_int_not_equal(brokers_produce_at(t, 1, "t"), KAFKA_NONE);
    brokers_kill(t, 1);
    sim_disk_heal(server->node);
    brokers_start(t, 1);
    brokers_await_leader(t, 1, "t", true);
    brokers_produce(t, "t", 1);
    three_brokers_free(t);
}

/* An unclean election of the only, corrupt replica starts an empty log and keeps the old files in a
 * -stray directory. */
static void test_unclean_election_resets_log(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(4, ONE_BROKER);
    brokers_create_topic(t, "t");
    brokers_produce(t, "t", RECORDS);
    await_checkpoints(t);
    brokers_kill(t, 1);
    remove_segment(t, 1);
    brokers_start(t, 1);
    brokers_run(t, 3000);
    assert_int_equal(brokers_partition(t, 1, "t")->leader, -1);
    assert_int_equal(brokers_elect_unclean(t, 1, "t"), KAFKA_NONE);
    brokers_run(t, 2000);
    assert_int_equal(brokers_partition(t, 1, "t")->leader, 1);
    assert_true(brokers_stray_files(t, 1, "t") > 0);
    assert_int_equal(brokers_read(t, 1, "t", 0), 0);
    brokers_produce(t, "t", 2);
    assert_int_equal(brokers_read(t, 1, "t", 0), 2);
    three_brokers_free(t);
}

/* After an unclean election, a full disk prevents the rename to -stray. The broker must not reopen
 * the corrupt log and append to it in the meantime. */
static void test_unclean_election_on_full_disk(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(4, ONE_BROKER);
    brokers_create_topic(t, "t");
    brokers_produce(t, "t", RECORDS);
    await_checkpoints(t);
    brokers_stop(t, 1);
    remove_segment(t, 1);
    brokers_start(t, 1);
    assert_int_equal(brokers_read(t, 1, "t", 0), -KAFKA_KAFKA_STORAGE_ERROR);
    brokers_run(t, 3000);
    sim_disk_fail(brokers_get(t, 1)->node, 1U << SIM_RENAME, "/t-0", 1, ERR_NO_SPACE, true);
    assert_int_equal(brokers_elect_unclean(t, 1, "t"), KAFKA_NONE);
    brokers_run(t, 100000);
    assert_int_equal(brokers_produce_at(t, 1, "t"), KAFKA_KAFKA_STORAGE_ERROR);
    sim_disk_heal(brokers_get(t, 1)->node);
    brokers_run(t, 40000);
    assert_true(brokers_stray_files(t, 1, "t") > 0);
    assert_int_equal(brokers_read(t, 1, "t", 0), 0);
    brokers_produce(t, "t", 2);
    three_brokers_free(t);
}

/* Shrinks the ISR to the leader alone, then corrupts the leader's log. */
static void corrupt_last_isr_member(struct three_brokers *t, int32_t *last, int32_t *broken)
{
    brokers_create_topic(t, "t");
    brokers_produce(t, "t", RECORDS);
    int32_t leader = brokers_leader(t, "t");
    int32_t away = other_than(leader, 0);
    int32_t third = other_than(leader, away);
    *last = leader;
    *broken = third;
    brokers_kill(t, away);
    brokers_await_isr(t, leader, "t", 2);
    sim_disk_fail(brokers_get(t, third)->node, 1U << SIM_WRITE, "/data/b/t-0", 1, ERR_IO, true);
    brokers_produce(t, "t", 2);
    brokers_await_isr(t, leader, "t", 1);
    brokers_produce(t, "t", 2);
    await_checkpoints(t);
    brokers_kill(t, leader);
    /* Restart this node so that the metadata quorum has a majority again. */
    brokers_start(t, away);
    brokers_run(t, 5000);
    remove_segment(t, leader);
    brokers_start(t, leader);
    brokers_run(t, 5000);
    for (int32_t id = 1; id <= 3; id++) {
        assert_true(is_lost(t, id, "t", leader));
        assert_int_equal(brokers_partition(t, id, "t")->leader, -1);
        assert_true(is_in_isr_or_elr(brokers_partition(t, id, "t"), leader));
        assert_int_equal(brokers_stray_files(t, id, "t"), 0);
    }
    assert_int_equal(brokers_produce_at(t, leader, "t"), KAFKA_KAFKA_STORAGE_ERROR);
}

/* If the last in-sync replica is corrupt, the partition stays offline until it is repaired.
 * Out-of-sync replicas are not elected. */
static void test_last_isr_member_corrupt(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(5, THREE_BROKERS);
    int32_t leader = 0;
    int32_t third = 0;
    corrupt_last_isr_member(t, &leader, &third);
    brokers_stop(t, leader);
    restore_segment(t, leader);
    brokers_start(t, leader);
    brokers_await_isr(t, leader, "t", 2);
    assert_int_equal(brokers_partition(t, leader, "t")->leader, leader);
    assert_int_equal(brokers_read(t, leader, "t", 0), RECORDS + 4);
    sim_disk_heal(brokers_get(t, third)->node);
    brokers_stop(t, third);
    brokers_start(t, third);
    check_fully_replicated(t, "t", RECORDS + 4);
    three_brokers_free(t);
}

/* If the last in-sync replica loses its directory, it must not lead with an empty log. Only an
 * unclean election brings the partition back. */
static void test_last_isr_member_loses_directory(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(7, THREE_BROKERS);
    int32_t leader = 0;
    int32_t third = 0;
    corrupt_last_isr_member(t, &leader, &third);
    brokers_stop(t, leader);
    sim_disk_remove(brokers_get(t, leader)->node, "/data/b/t-0");
    brokers_start(t, leader);
    brokers_run(t, 5000);
    assert_int_equal(brokers_partition(t, leader, "t")->leader, -1);
    assert_true(is_lost(t, leader, "t", leader));
    assert_null(replica_dir(brokers_replica(t, leader, "t")));
    assert_int_equal(brokers_produce_at(t, leader, "t"), KAFKA_KAFKA_STORAGE_ERROR);
    int32_t away = other_than(leader, third);
    brokers_stop(t, leader); /* Stop this broker so that the election picks another replica. */
    brokers_await_leader(t, away, "t", false);
    assert_int_equal(brokers_elect_unclean(t, away, "t"), KAFKA_NONE);
    brokers_await_leader(t, away, "t", true);
    assert_int_equal(brokers_partition(t, away, "t")->leader, away);
    brokers_start(t, leader); /* The old leader rejoins as a follower with an empty log. */
    brokers_await_isr(t, away, "t", 2);
    assert_int_equal(brokers_read(t, away, "t", 0), RECORDS);
    assert_true(same_log(t, away, leader, "t"));
    assert_false(is_lost(t, away, "t", leader));
    three_brokers_free(t);
}

/* A topic is deleted, and optionally recreated, while a broker is down. On restart, the broker
 * renames the old partition directory to -stray. */
static void test_topic_deleted_while_down(void **state)
{
    (void)state;
    for (int recreated = 0; recreated < 2; recreated++) {
        struct three_brokers *t = three_brokers_new_with(
            6, THREE_BROKERS, (const char *[]){"deleted.topic.retention.ms=0", NULL});
        brokers_create_topic(t, "t");
        brokers_create_topic(t, "kept");
        brokers_produce(t, "t", RECORDS);
        brokers_produce(t, "kept", RECORDS);
        brokers_kill(t, 3);
        brokers_run(t, 4000);
        brokers_delete_topic(t, "t");
        if (recreated) {
            brokers_create_topic(t, "t");
            brokers_produce(t, "t", 2);
        }
        brokers_start(t, 3);
        brokers_run(t, 3000);
        assert_true(brokers_stray_files(t, 3, "t") > 0);
        assert_int_equal(brokers_stray_files(t, 3, "kept"), 0);
        int strays = brokers_stray_files(t, 3, "t");
        check_fully_replicated(t, "kept", RECORDS);
        /* The recreated topic must not inherit the deleted topic's checkpointed offsets. */
        if (recreated) {
            check_fully_replicated(t, "t", 2);
            brokers_kill(t, 3);
            brokers_start(t, 3);
            check_fully_replicated(t, "t", 2);
            assert_int_equal(brokers_stray_files(t, 3, "t"), strays);
        }
        brokers_stop(t, 3); /* Stray directories survive a restart. */
        brokers_start(t, 3);
        brokers_run(t, 120000);
        assert_int_equal(brokers_stray_files(t, 3, "t"), strays);
        /* A topic that is deleted while the broker is running leaves no stray directory. */
        brokers_delete_topic(t, "kept");
        brokers_run(t, 120000);
        char path[128];
        assert_false(brokers_segment(t, 3, "kept", path, sizeof path));
        assert_int_equal(brokers_stray_files(t, 3, "kept"), 0);
        three_brokers_free(t);
    }
}

static void copy_to_node(void *node, const char *path, const uint8_t *data, size_t size)
{
    sim_disk_put(node, path, data, size);
}

/* Restores the leader, broker 1, with only its first record, while broker 2 is down. */
static struct three_brokers *restore_leader(void (*stop_follower)(struct three_brokers *t,
                                                                  int32_t id))
{
    const char *const settings[] = {"replica.high.watermark.checkpoint.interval.ms=600000",
                                    "log.journal.bytes=0", NULL};
    struct three_brokers *t = three_brokers_new_with(2, THREE_BROKERS, settings);
    int32_t ids[] = {1, 2};
    brokers_create_topic(t, "t");
    brokers_reassign(t, "t", ids, 2);
    brokers_run(t, 1000);
    brokers_produce(t, "t", 1);
    sim_disk_mkdir(t->client, "/data/b");
    sim_disk_mkdir(t->client, "/data/b/t-0");
    sim_disk_walk(brokers_get(t, 1)->node, "/data/b", copy_to_node, t->client);
    brokers_produce(t, "t", RECORDS - 1);
    stop_follower(t, 2);
    brokers_run(t, 3000);
    brokers_kill(t, 1);
    sim_disk_walk(t->client, "/data/b", copy_to_node, brokers_get(t, 1)->node);
    brokers_start(t, 1);
    brokers_await_isr(t, 1, "t", 1);
    return t;
}

/* The leader was restored from a backup. The partition waits for a replica that has its records. */
static void test_reassignment_waits_for_recovering_leader(void **state)
{
    (void)state;
    for (int returns = 0; returns < 2; returns++) {
        struct three_brokers *t = restore_leader(brokers_stop);
        brokers_reassign(t, "t", (int32_t[]){1}, 1);
        if (returns) {
            brokers_start(t, 2);
        }
        brokers_run(t, 12000);
        assert_int_equal(brokers_partition(t, 1, "t")->replicas.count, 1);
        assert_int_equal(brokers_read(t, 1, "t", 0), returns ? RECORDS : 1);
        three_brokers_free(t);
    }
}

/* Returns a cluster in which broker 1 leads, and has removed tombstones beyond the log end offset
 * of the stopped broker 2. */
static struct three_brokers *outdate_follower(void)
{
    struct three_brokers *t = three_brokers_new(2, THREE_BROKERS);
    brokers_create_topic(t, "t");
    brokers_reassign(t, "t", (int32_t[]){1, 2}, 2);
    brokers_run(t, 1000);
    brokers_produce(t, "t", RECORDS / 4);
    brokers_stop(t, 2);
    brokers_run(t, 3000);
    brokers_produce(t, "t", RECORDS - RECORDS / 4);
    pretend_compaction(t, 1);
    await_checkpoints(t);
    return t;
}

static bool has_begun_copy(void *ctx)
{
    return brokers_stray_files(ctx, 2, "t") > 0;
}

/* The leader finds its damage before the follower returns, or only when the follower copies it. */
static void test_outdated_follower_has_only_intact_copy(void **state)
{
    (void)state;
    for (int run = 0; run < 4; run++) {
        bool is_known = run % 2;
        struct three_brokers *t = outdate_follower();
        struct log *log = replica_log(brokers_replica(t, 1, "t"));
        brokers_start_async(t, 2);
        if (!is_known) {
            assert_true(sim_run_until(t->sim, has_begun_copy, t, 20000, 0));
        }
        flip_segment_bit(t, 1, "t", run / 2 * (log_bytes(log) / RECORDS) + IN_BODY);
        if (is_known) {
            log_check_segment(log, 0);
        }
        brokers_await_isr(t, 1, "t", 2);
        brokers_run(t, 2000);
        assert_int_equal(brokers_read(t, 1, "t", 0), RECORDS);
        assert_true(same_log(t, 1, 2, "t"));
        assert_int_equal(replica_recreate_count(brokers_replica(t, 2, "t")), is_known ? 1 : 3);
        assert_int_equal(brokers_stray_files(t, 2, "t"), 0);
        three_brokers_free(t);
    }
}

static void test_leader_fails_during_copy(void **state)
{
    (void)state;
    struct three_brokers *t = outdate_follower();
    brokers_start_async(t, 2);
    assert_true(sim_run_until(t->sim, has_begun_copy, t, 20000, 0));
    brokers_kill(t, 1);
    brokers_run(t, 20000);
    assert_int_equal(log_end(replica_log(brokers_replica(t, 2, "t"))), RECORDS / 4);
    three_brokers_free(t);
}

/* The leader has no space for its repair. One follower has the same problem. */
static void test_complete_replica_takes_over(void **state)
{
    (void)state;
    for (int32_t shift = 0; shift < 2; shift++) {
        struct three_brokers *t = three_brokers_new(2, THREE_BROKERS);
        brokers_create_topic(t, "t");
        brokers_produce(t, "t", RECORDS);
        int32_t leader = brokers_leader(t, "t");
        int32_t complete = (leader + shift) % THREE_BROKERS + 1;
        int32_t epoch = brokers_partition(t, leader, "t")->leader_epoch;
        for (int32_t id = 1; id <= THREE_BROKERS; id++) {
            if (id != complete) {
                sim_disk_fail(brokers_get(t, id)->node, 1U << SIM_WRITE,
                              "/t-0/00000000000000000000.log", 1, ERR_NO_SPACE, true);
                damage_batches(t, id, id, id + 1);
            }
        }
        brokers_run(t, 20000);
        assert_int_equal(brokers_leader(t, "t"), complete);
        assert_int_equal(brokers_partition(t, leader, "t")->leader_epoch, epoch + 1);
        assert_int_equal(brokers_read(t, complete, "t", 0), RECORDS);
        three_brokers_free(t);
    }
}

/* The leader has rebuilt its epochs without the damaged last batch, which began an epoch. The
 * follower has that batch above its checkpointed high watermark. */
static void test_damaged_leader_causes_no_truncation(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(2, THREE_BROKERS);
    char path[160];
    struct bytes content = {0};
    brokers_create_topic(t, "t");
    brokers_produce(t, "t", RECORDS);
    size_t intact_bytes = (size_t)log_bytes(replica_log(brokers_replica(t, 1, "t")));
    brokers_reassign(t, "t", (int32_t[]){1, 2}, 2);
    brokers_run(t, 1000);
    brokers_produce(t, "t", 1);
    brokers_kill(t, 2);
    brokers_run(t, 15000);
    await_checkpoints(t);
    assert_true(brokers_segment(t, 1, "t", path, sizeof path));
    brokers_kill(t, 1);
    struct sim_node *node = brokers_get(t, 1)->node;
    assert_true(sim_disk_get(node, path, &content));
    memset(content.data + intact_bytes, 0, content.size - intact_bytes);
    sim_disk_put(node, path, content.data, content.size);
    bytes_free(&content);
    sim_disk_remove(node, "/data/b/t-0/leader-epoch-checkpoint");
    sim_disk_remove(node, "/data/b/t-0/leader-epoch-checkpoint.tmp");
    sim_disk_remove(node, "/data/b/.barnabas-commits");
    brokers_start(t, 1);
    brokers_run(t, 15000);
    assert_true(log_damage_hides_epochs(replica_log(brokers_replica(t, 1, "t")), RECORDS + 1));
    brokers_produce(t, "t", 1);
    brokers_start(t, 2);
    brokers_await_isr(t, 1, "t", 2);
    assert_int_equal(brokers_read(t, 1, "t", 0), RECORDS + 2);
    three_brokers_free(t);
}

/* The leader's first segment is gone, and the follower's is unreadable for a while. */
static void test_missing_segment_is_not_deleted_elsewhere(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(2, THREE_BROKERS);
    brokers_create_topic(t, "t");
    brokers_reassign(t, "t", (int32_t[]){1, 2}, 2);
    brokers_run(t, 1000);
    brokers_produce(t, "t", 1);
    log_roll(replica_log(brokers_replica(t, 1, "t")));
    brokers_produce(t, "t", RECORDS - 1);
    brokers_stop(t, 2);
    await_checkpoints(t);
    brokers_stop(t, 1);
    assert_true(brokers_segment(t, 1, "t", removed_path, sizeof removed_path));
    sim_disk_remove(brokers_get(t, 1)->node, removed_path);
    flip_segment_bit(t, 2, "t", IN_BODY);
    brokers_start(t, 1);
    brokers_start(t, 2);
    brokers_run(t, 15000);
    check_only_damage(t, 1, 0, LOG_DAMAGE_NO_COPY);
    flip_segment_bit(t, 2, "t", IN_BODY);
    brokers_run(t, 15000);
    assert_int_equal(brokers_read(t, brokers_leader(t, "t"), "t", 0), RECORDS);
    three_brokers_free(t);
}

/* Returns a cluster in which broker 1 leads the compacted topic "t", with segments of 5 records. */
static void produce_batch_of_three(struct three_brokers *t)
{
    LOCAL_ARENA(arena);
    LOCAL_BYTES(batch);
    struct batch_builder builder;
    struct wire_bytes none = {NULL, -1};
    batch_builder_init(&builder);
    for (int i = 0; i < 3; i++) {
        batch_builder_add(&builder, 1000, none, none, NULL, 0);
    }
    assert_int_equal(batch_build(&builder, &batch, NULL), ERR_NONE);
    batch_builder_free(&builder);
    struct produce_request *request = new_produce_request(&arena, -1, 1);
    request->topic_data.items->partition_data.items->records.data = batch.data;
    request->topic_data.items->partition_data.items->records.size = (int32_t)batch.size;
    struct raw_conn *c = raw_conn_new(brokers_get(t, brokers_leader(t, "t")));
    assert_int_equal(produce_error(raw_conn_call(c, WIRE_PRODUCE, 9, request, &arena)), KAFKA_NONE);
    raw_conn_free(c);
}

/* The placeholder of the lost segment begins at offset 1, so the batch of the offsets 0 to 2 cannot
 * go into it. Seed 109700112 of "sim --disaster --transactions" left that damage for ever. */
static void test_lost_first_segment_with_the_log_start_inside_a_batch(void **state UNUSED)
{
    struct three_brokers *t = three_brokers_new(2, THREE_BROKERS);
    brokers_create_topic(t, "t");
    produce_batch_of_three(t);
    int32_t id = brokers_leader(t, "t");
    log_roll(replica_log(brokers_replica(t, id, "t")));
    brokers_produce(t, "t", 1);
    log_advance_start(replica_log(brokers_replica(t, id, "t")), 1);
    brokers_produce(t, "t", 1);
    await_checkpoints(t);
    brokers_stop(t, id);
    assert_true(brokers_segment(t, id, "t", removed_path, sizeof removed_path));
    sim_disk_remove(brokers_get(t, id)->node, removed_path);
    brokers_start(t, id);
    brokers_run(t, 30000);
    const struct log *log = replica_log(brokers_replica(t, id, "t"));
    assert_int_equal(log_damage_count(log), 0);
    assert_int_equal(log_start(log), 1);
    assert_true(same_log(t, id, other_than(id, id), "t"));
    three_brokers_free(t);
}

static struct three_brokers *create_compacted_topic(int broker_count, int32_t replica_count)
{
    struct three_brokers *t = three_brokers_new(2, broker_count);
    brokers_create_topic(t, "t");
    brokers_reassign(t, "t", (int32_t[]){1, 2}, replica_count);
    brokers_run(t, 1000);
    for (int offset = 0; offset < RECORDS; offset += 5) {
        brokers_produce(t, "t", 5);
        log_roll(replica_log(brokers_replica(t, 1, "t")));
    }
    brokers_set_topic_config(t, "t", "min.compaction.lag.ms", "9000000000000");
    brokers_set_topic_config(t, "t", "cleanup.policy", "compact");
    await_checkpoints(t);
    return t;
}

/* Crashes broker 1, and restarts it without the segment with the offsets 5 to 9 and without the
 * files that could tell that loss from compaction. */
static void lose_compacted_segment(struct three_brokers *t)
{
    LOCAL_ARENA(arena);
    char dir[128];
    assert_true(brokers_segment(t, 1, "t", dir, sizeof dir));
    *strrchr(dir, '/') = '\0';
    brokers_kill(t, 1);
    for (int offset = 0; offset <= RECORDS; offset += 5) {
        FOR_EACH(kind, segment_file_kinds, segment_file_kind_count) {
            if (offset == 5 || strcmp(kind->suffix, GAP_INDEX_SUFFIX) == 0) {
                sim_disk_remove(brokers_get(t, 1)->node,
                                arena_printf(&arena, "%s/%020d%s", dir, offset, kind->suffix));
            }
        }
    }
    brokers_start(t, 1);
}

/* Release 0.10.0 led such a partition with 15 of its 20 records, and with a full ISR. */
static void test_unexplained_gap_waits_for_a_silent_replica(void **state)
{
    (void)state;
    struct three_brokers *t = create_compacted_topic(THREE_BROKERS, 2);
    brokers_stop(t, 2);
    lose_compacted_segment(t);
    brokers_run(t, 60000);
    assert_int_equal(log_damage_count(replica_log(brokers_replica(t, 1, "t"))), 1);
    brokers_start(t, 2);
    brokers_await_isr(t, 1, "t", 2);
    brokers_run(t, 15000);
    brokers_stop(t, 2);
    brokers_await_isr(t, 1, "t", 1);
    assert_int_equal(brokers_read(t, 1, "t", 0), RECORDS);
    three_brokers_free(t);
}

/* A directory from Kafka has such gaps, and must open without an operator. */
static void test_sole_replica_takes_unexplained_gap_for_compaction(void **state)
{
    (void)state;
    struct three_brokers *t = create_compacted_topic(ONE_BROKER, 1);
    lose_compacted_segment(t);
    brokers_run(t, 15000);
    assert_int_equal(log_damage_count(replica_log(brokers_replica(t, 1, "t"))), 0);
    assert_int_equal(brokers_read(t, 1, "t", 0), RECORDS - 5);
    three_brokers_free(t);
}

static void add_unless_records(void *ctx, const char *path, UNUSED const uint8_t *data,
                               UNUSED size_t size)
{
    if (strstr(path, "00000000000000000000.") != NULL || strstr(path, "checkpoint") != NULL ||
        strstr(path, "/.") != NULL) {
        bytes_append(ctx, path, strlen(path) + 1);
    }
}

/* Removes the first segment, and every file that shows how far the log was synced. */
static void remove_start_and_checkpoints(struct sim_node *node, const char *dir, bool keeps_epochs)
{
    LOCAL_BYTES(paths);
    sim_disk_walk(node, dir, add_unless_records, &paths);
    for (size_t at = 0; at < paths.size; at += strlen((char *)paths.data + at) + 1) {
        const char *path = (char *)paths.data + at;
        if (!keeps_epochs || strstr(path, "leader-epoch") == NULL) {
            sim_disk_remove(node, path);
        }
    }
}

static void lose_start_and_checkpoints(int lost_records, bool keeps_epochs)
{
    struct three_brokers *t = three_brokers_new(2, THREE_BROKERS);
    struct sim_node *node = brokers_get(t, 1)->node;
    brokers_create_topic(t, "t");
    brokers_reassign(t, "t", (int32_t[]){1, 2}, 2);
    brokers_run(t, 1000);
    brokers_produce(t, "t", lost_records);
    log_roll(replica_log(brokers_replica(t, 1, "t")));
    if (lost_records < RECORDS) {
        brokers_produce(t, "t", RECORDS - lost_records);
    }
    brokers_run(t, 1000);
    if (lost_records == RECORDS) { /* Broker 1 must return as the leader. */
        brokers_stop(t, 2);
    }
    brokers_stop(t, 1);
    remove_start_and_checkpoints(node, "/data/b", keeps_epochs);
    if (lost_records == RECORDS) { /* The first write to the new segment has failed. */
        sim_disk_put(node, "/data/b/t-0/00000000000000000020.log", "", 0);
    }
    brokers_start(t, 1);
    if (lost_records == RECORDS) {
        brokers_start(t, 2);
    }
    brokers_await_isr(t, 1, "t", 2);
    brokers_run(t, 2000);
    brokers_stop(t, 2);
    brokers_await_isr(t, 1, "t", 1);
    assert_int_equal(brokers_read(t, 1, "t", 0), RECORDS);
    three_brokers_free(t);
}

/* The first segment is lost with every file that shows where the log began. All that another
 * replica has survives. */
static void test_unknown_start_is_not_adopted_by_followers(void **state)
{
    (void)state;
    lose_start_and_checkpoints(5, false);
}

static void test_start_before_empty_segment_is_repaired(void **state)
{
    (void)state;
    lose_start_and_checkpoints(RECORDS, true);
}

static void test_start_before_empty_segment_is_repaired_without_epochs(void **state)
{
    (void)state;
    lose_start_and_checkpoints(RECORDS, false);
}

/* Returns a cluster whose leader 1 has only an empty segment at offset RECORDS, and no file that
 * shows why. Either all records were deleted, or broker 2 has lost them in the same way. */
static struct three_brokers *forget_start_of_empty_log(bool is_deleted)
{
    struct three_brokers *t = three_brokers_new(2, THREE_BROKERS);
    LOCAL_ARENA(arena);
    brokers_create_topic(t, "t");
    brokers_reassign(t, "t", (int32_t[]){1, 2}, 2);
    brokers_run(t, 1000);
    brokers_produce(t, "t", RECORDS);
    if (is_deleted) {
        struct replica *leader = brokers_replica(t, brokers_leader(t, "t"), "t");
        assert_int_equal(replica_delete_records(leader, &(int64_t){RECORDS}), KAFKA_NONE);
    }
    brokers_run(t, 1000);
    for (int32_t id = 2; id >= 1; id--) {
        struct sim_node *node = brokers_get(t, id)->node;
        const char *dir = arena_strdup(&arena, log_dir_path(brokers_replica(t, id, "t")->dir));
        brokers_stop(t, id);
        if (id == 1 || !is_deleted) {
            remove_start_and_checkpoints(node, dir, false);
            sim_disk_put(node, arena_printf(&arena, "%s/t-0/%020d.log", dir, RECORDS), "", 0);
        }
    }
    brokers_start(t, 1);
    brokers_start(t, 2);
    brokers_run(t, 2000); /* A leader that is still damaged hands over after five seconds. */
    assert_int_equal(brokers_leader(t, "t"), 1);
    return t;
}

/* Found by sim --healing --unsynced --seed 106. */
static void test_empty_log_learns_its_start_from_another_replica(void **state UNUSED)
{
    struct three_brokers *t = forget_start_of_empty_log(true);
    const struct log *log = replica_log(brokers_replica(t, 1, "t"));
    assert_int_equal(log_damage_count(log), 0);
    assert_int_equal(log_start(log), RECORDS);
    brokers_produce(t, "t", 1);
    assert_int_equal(brokers_read(t, 1, "t", RECORDS), 1);
    three_brokers_free(t);
}

static void test_loss_of_all_records_on_all_replicas_is_reported(void **state UNUSED)
{
    struct three_brokers *t = forget_start_of_empty_log(false);
    const struct log *log = replica_log(brokers_replica(t, 1, "t"));
    assert_int_equal(log_start(log), 0);
    assert_int_equal(log_damage_count(log), 1);
    assert_int_equal(log_damage_at(log, 0)->state, LOG_DAMAGE_NO_COPY);
    three_brokers_free(t);
}

/* The copy that replaces a removed one must survive a power failure. */
static void test_new_copy_of_meta_properties_is_durable(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(1, ONE_BROKER);
    struct sim_node *node = brokers_get(t, 1)->node;
    brokers_stop(t, 1);
    sim_disk_remove(node, "/data/b/meta.properties.tmp");
    brokers_start(t, 1);
    sim_node_crash(node, SIM_POWER_CUT);
    RELEASE_AND_NULL(broker_free, brokers_get(t, 1)->broker);
    assert_true(sim_disk_flip(node, "/data/b/meta.properties", 35, 0x40));
    brokers_start(t, 1);
    assert_false(brokers_get(t, 1)->stopped);
    assert_true(brokers_get(t, 1)->broker->found[1].formatted);
    three_brokers_free(t);
}

/* A follower that crashes while it copies the partition again keeps its old log. */
static void test_follower_restarts_during_copy(void **state)
{
    (void)state;
    struct three_brokers *t = outdate_follower();
    brokers_start_async(t, 2);
    assert_true(sim_run_until(t->sim, has_begun_copy, t, 20000, 0));
    brokers_kill(t, 2);
    flip_segment_bit(t, 1, "t", IN_BODY);
    brokers_start(t, 2);
    brokers_await_isr(t, 1, "t", 2);
    brokers_run(t, 2000);
    assert_int_equal(brokers_read(t, 1, "t", 0), RECORDS);
    assert_int_equal(brokers_stray_files(t, 2, "t"), 0);
    three_brokers_free(t);
}

/* The source has crashed, so it does not know that its records were committed. */
static void test_recovering_leader_meets_damaged_source(void **state)
{
    (void)state;
    for (int64_t offset = RECORDS - 2; offset < RECORDS; offset++) {
        struct three_brokers *t = restore_leader(brokers_kill);
        flip_segment_bit(t, 2, "t",
                         offset * log_bytes(replica_log(brokers_replica(t, 1, "t"))) + IN_BODY);
        brokers_start(t, 2);
        brokers_run(t, 60000);
        if (offset < RECORDS - 1) { /* An intact record follows the damage. */
            enum err result = ERR_TIMEOUT;
            assert_int_equal(brokers_read(t, 1, "t", 0), -KAFKA_NOT_LEADER_OR_FOLLOWER);
            log_skip_damage(replica_log(brokers_replica(t, 2, "t")), offset, offset + 1, on_skipped,
                            &result);
            brokers_run(t, 6000);
            assert_int_equal(result, ERR_NONE);
        }
        assert_int_equal(brokers_read(t, 1, "t", 0), RECORDS - 1);
        brokers_await_isr(t, 1, "t", 2);
        three_brokers_free(t);
    }
}

/* No election is unclean, and the replica that would report the truncation never returns. */
static void test_recovering_leader_reports_an_accepted_loss(UNUSED void **state)
{
    struct three_brokers *t = restore_leader(brokers_stop);
    flip_segment_bit(t, 2, "t", 5 * log_bytes(replica_log(brokers_replica(t, 1, "t"))) + IN_BODY);
    brokers_start(t, 2);
    brokers_run(t, 20000);
    brokers_kill(t, 2);
    brokers_run(t, 20000);
    const struct node_history *history = brokers_get(t, 1)->broker->history;
    assert_int_equal(node_history_loss_count(history), 0);
    brokers_set_topic_config(t, "t", "unclean.leader.election.enable", "true");
    brokers_run(t, 60000);
    assert_in_range(brokers_read(t, 1, "t", 0), 1, 5);
    assert_int_equal(node_history_loss_count(history), 1);
    three_brokers_free(t);
}

/* Both topics have their records in leader epoch 0, so the logs would not seem to diverge. */
static void a_log_without_a_topic_id_does_not_join_a_recreated_topic(void **state)
{
    (void)state;
    struct three_brokers *t =
        three_brokers_new_with(1, THREE_BROKERS, (const char *[]){"log.dirs=/data/a", NULL});
    char path[256];
    brokers_create_topic(t, "t");
    brokers_produce(t, "t", 3);
    assert_true(brokers_segment(t, 3, "t", path, sizeof path));
    brokers_stop(t, 3);
    struct sim_node *node = brokers_get(t, 3)->node;
    char *name = strrchr(path, '/');
    snprintf(name, sizeof path - (size_t)(name - path), "/partition.metadata.tmp");
    sim_disk_remove(node, path);
    *strrchr(path, '.') = '\0';
    sim_disk_remove(node, path);
    brokers_run(t, 3000);
    brokers_set_topic_config(t, "t", "deleted.topic.retention.ms", "0");
    brokers_delete_topic(t, "t");
    brokers_create_topic(t, "t");
    brokers_produce(t, "t", 5);
    brokers_start(t, 3);
    brokers_await_isr(t, 1, "t", THREE_BROKERS);
    assert_true(brokers_stray_files(t, 3, "t") > 0);
    three_brokers_free(t);
}

/* If min.insync.replicas needs every replica, waiting for a spare one would never end. */
static void test_copy_without_spare_replica(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(2, THREE_BROKERS);
    brokers_create_topic(t, "t");
    brokers_produce(t, "t", RECORDS);
    int32_t leader = brokers_leader(t, "t");
    int32_t damaged = other_than(leader, 0);
    brokers_set_min_isr(t, "t", "3");
    pretend_compaction(t, leader);
    pretend_compaction(t, other_than(leader, damaged));
    damage_batches(t, damaged, 4, 5);
    brokers_run(t, 10000);
    check_fully_replicated(t, "t", RECORDS);
    brokers_produce(t, "t", 1);
    three_brokers_free(t);
}

/* With simulator seed 69100001, a local repair gave an epoch's first batch the previous epoch.
 * Only a replica that has no other source may make that guess. */
static void test_unknown_epoch_is_not_guessed(void **state)
{
    (void)state;
    for (int32_t replicas = 1; replicas <= 2; replicas++) {
        struct three_brokers *t = three_brokers_new(2, THREE_BROKERS);
        brokers_create_topic(t, "t");
        brokers_produce(t, "t", RECORDS);
        int64_t first_epoch_bytes = log_bytes(replica_log(brokers_replica(t, 1, "t")));
        brokers_reassign(t, "t", (int32_t[]){1, 2}, replicas);
        brokers_run(t, 1000);
        brokers_produce(t, "t", 3);
        await_checkpoints(t);
        brokers_kill(t, 1);
        struct sim_node *node = brokers_get(t, 1)->node;
        flip_segment_bit(t, 1, "t", first_epoch_bytes + IN_EPOCH);
        sim_disk_remove(node, "/data/b/t-0/leader-epoch-checkpoint");
        sim_disk_remove(node, "/data/b/t-0/leader-epoch-checkpoint.tmp");
        sim_disk_remove(node, "/data/b/.barnabas-commits");
        brokers_start(t, 1);
        brokers_run(t, 15000);
        assert_int_equal(stats_of(t, 1).repaired, 1);
        assert_true(same_log(t, 1, replicas, "t"));
        assert_int_equal(brokers_read(t, replicas, "t", 0), RECORDS + 3);
        three_brokers_free(t);
    }
}

/* Both replicas have lost the first batch of an epoch, and the leader its epochs too. It therefore
 * skips that batch in the previous epoch, which the follower knows to be wrong. */
static void test_follower_takes_skip_with_guessed_epoch(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(2, THREE_BROKERS);
    brokers_create_topic(t, "t");
    brokers_produce(t, "t", RECORDS);
    int64_t first_epoch_bytes = log_bytes(replica_log(brokers_replica(t, 1, "t")));
    brokers_reassign(t, "t", (int32_t[]){1, 2}, 2);
    brokers_run(t, 1000);
    brokers_produce(t, "t", 3);
    await_checkpoints(t);
    brokers_kill(t, 2);
    brokers_run(t, 15000);
    brokers_kill(t, 1);
    flip_segment_bit(t, 1, "t", first_epoch_bytes + IN_EPOCH);
    flip_segment_bit(t, 1, "t", first_epoch_bytes + IN_BODY);
    flip_segment_bit(t, 2, "t", first_epoch_bytes + IN_BODY);
    struct sim_node *node = brokers_get(t, 1)->node;
    sim_disk_remove(node, "/data/b/t-0/leader-epoch-checkpoint");
    sim_disk_remove(node, "/data/b/t-0/leader-epoch-checkpoint.tmp");
    sim_disk_remove(node, "/data/b/.barnabas-commits");
    brokers_start(t, 1);
    brokers_run(t, 15000);
    brokers_start(t, 2);
    brokers_await_isr(t, 1, "t", 2);
    struct log *leader = replica_log(brokers_replica(t, 1, "t"));
    struct log *follower = replica_log(brokers_replica(t, 2, "t"));
    log_check_segment(follower, 0);
    brokers_run(t, 6000);
    check_only_damage(t, 2, RECORDS, LOG_DAMAGE_NO_COPY);
    enum err result = ERR_TIMEOUT;
    log_skip_damage(leader, RECORDS, RECORDS + 1, on_skipped, &result);
    brokers_run(t, 6000);
    assert_int_equal(result, ERR_NONE);
    assert_true(log_epoch_at(leader, RECORDS) < log_epoch_at(follower, RECORDS));
    assert_int_equal(log_damage_count(follower), 0);
    int64_t found = stats_of(t, 2).found;
    log_check_segment(follower, 0);
    brokers_kill(t, 1);
    brokers_run(t, 15000);
    assert_int_equal(stats_of(t, 2).found, found);
    assert_int_equal(brokers_read(t, 2, "t", 0), RECORDS + 2);
    three_brokers_free(t);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        SLOW_TEST(cmocka_unit_test(test_retry_of_a_skipped_batch_is_stored_once)),
        SLOW_TEST(cmocka_unit_test(test_repeated_batch_stays_if_the_leader_has_it)),
        cmocka_unit_test(test_corruption_found_at_startup),
        SLOW_TEST(cmocka_unit_test(test_damaged_tail_hides_leader_epoch)),
        cmocka_unit_test(test_corruption_on_full_disk),
        cmocka_unit_test(test_foreign_directory),
        cmocka_unit_test(test_crash_after_reporting_corruption),
        SLOW_TEST(cmocka_unit_test(test_leader_repairs_during_fetch)),
        cmocka_unit_test(test_damage_on_every_replica),
        cmocka_unit_test(test_batch_without_copy),
        cmocka_unit_test(test_source_unavailable),
        cmocka_unit_test(test_damage_after_missed_compaction),
        cmocka_unit_test(test_needed_follower_is_not_copied_again),
        cmocka_unit_test(test_only_replica_damaged),
        cmocka_unit_test(test_follower_makes_leader_recheck),
        cmocka_unit_test(test_only_replica_unreadable),
        cmocka_unit_test(test_new_replica_returns_with_the_disk),
        cmocka_unit_test(test_only_replica_loses_directory),
        cmocka_unit_test(test_unclean_election_resets_log),
        cmocka_unit_test(test_unclean_election_on_full_disk),
        cmocka_unit_test(test_last_isr_member_corrupt),
        SLOW_TEST(cmocka_unit_test(test_topic_deleted_while_down)),
        cmocka_unit_test(test_last_isr_member_loses_directory),
        cmocka_unit_test(test_reassignment_waits_for_recovering_leader),
        SLOW_TEST(cmocka_unit_test(test_outdated_follower_has_only_intact_copy)),
        cmocka_unit_test(test_leader_fails_during_copy),
        cmocka_unit_test(test_complete_replica_takes_over),
        cmocka_unit_test(test_damaged_leader_causes_no_truncation),
        cmocka_unit_test(test_unknown_epoch_is_not_guessed),
        cmocka_unit_test(test_follower_takes_skip_with_guessed_epoch),
        cmocka_unit_test(test_missing_segment_is_not_deleted_elsewhere),
        cmocka_unit_test(test_unexplained_gap_waits_for_a_silent_replica),
        cmocka_unit_test(test_sole_replica_takes_unexplained_gap_for_compaction),
        cmocka_unit_test(test_unknown_start_is_not_adopted_by_followers),
        cmocka_unit_test(test_start_before_empty_segment_is_repaired),
        cmocka_unit_test(test_start_before_empty_segment_is_repaired_without_epochs),
        cmocka_unit_test(test_empty_log_learns_its_start_from_another_replica),
        cmocka_unit_test(test_loss_of_all_records_on_all_replicas_is_reported),
        cmocka_unit_test(test_new_copy_of_meta_properties_is_durable),
        cmocka_unit_test(test_follower_restarts_during_copy),
        SLOW_TEST(cmocka_unit_test(test_recovering_leader_meets_damaged_source)),
        SLOW_TEST(cmocka_unit_test(test_recovering_leader_reports_an_accepted_loss)),
        cmocka_unit_test(a_log_without_a_topic_id_does_not_join_a_recreated_topic),
        cmocka_unit_test(test_copy_without_spare_replica),
        cmocka_unit_test(test_lost_first_segment_with_the_log_start_inside_a_batch),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
