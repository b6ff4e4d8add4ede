/* Tests the bounds on the work and the files that many producers and frequent rolls can cause. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/log_internal.h"
#include "broker/memory/budget.h"
#include "common/wire/kafka_error.h"
#include "tests/support/test_main.h"
#include "tests/unit/log/keyed_log_fixture.h"
#include "tests/unit/log/txn_batches.h"

enum { PRODUCERS = 300 };

static void add_producer(struct producers *p, int64_t id, int64_t offset)
{
    producers_update(
        p, &(struct producer_append){
               .id = id, .record_count = 1, .first_offset = offset, .last_offset = offset});
}

static void assert_table_holds(const struct producer_table *table, const int64_t *offsets,
                               int64_t ids)
{
    struct producer_iterator iterator = {0};
    size_t count = 0;
    for (int64_t id = 0; id < ids; id++) {
        const struct producer *found = producer_table_find(table, id);
        assert_int_equal(found != NULL ? found->batches[found->count - 1].last_offset : 0,
                         offsets[id]);
        if (found != NULL) {
            assert_ptr_equal(producer_table_next(table, &iterator), found);
            count++;
        }
    }
    assert_null(producer_table_next(table, &iterator));
    assert_int_equal(table->count, count);
}

static void test_shared_table_ignores_later_changes(void **state)
{
    (void)state;
    enum { IDS = 2000 };
    static int64_t offsets[IDS], shared_offsets[IDS];
    struct rng rng;
    rng_seed(&rng, 1);
    struct producers p = {0};
    int64_t offset = 0;
    for (int64_t round = 0; round < 20; round++) {
        struct producer_table shared = producer_table_share(&p.table);
        memcpy(shared_offsets, offsets, sizeof offsets);
        memset(offsets, 0, sizeof offsets); /* Only the producers of this round survive. */
        for (int i = round % 2 == 0 ? IDS : 50; i > 0; i--) {
            int64_t id = (int64_t)rng_below(&rng, IDS);
            offsets[id] = ++offset;
            add_producer(&p, id, offset);
        }
        int64_t next_id = 0;
        struct producer_expiry expiry = {.now_ms = round * 10, .keep_ms = 10};
        while (!producers_expire(&p, &expiry, &next_id, &(size_t){3})) {
        }
        assert_table_holds(&p.table, offsets, IDS);
        assert_table_holds(&shared, shared_offsets, IDS);
        assert_true(p.table.page_count <= 1 + p.table.count / (PRODUCERS_PER_PAGE / 4));
        producer_table_free(&shared);
    }
    producers_free(&p);
}

static void test_truncation_visits_only_affected_pages(void **state)
{
    (void)state;
    enum { COUNT = 20000 };
    struct producers p = {0};
    for (int64_t id = 0; id < COUNT; id++) {
        add_producer(&p, id, id);
    }
    assert_true(producers_truncate(&p, COUNT - 100));
    assert_int_equal(producers_count(&p), COUNT - 100);
    assert_false(producers_truncate(&p, 0));
    assert_true(producers_count(&p) > COUNT / 2);
    producers_free(&p);
}

struct files {
    const char *suffix;
    size_t count;
    size_t bytes;
};

static void add_file(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    struct files *files = ctx;
    (void)data;
    if (strcmp(path + strlen(path) - strlen(files->suffix), files->suffix) == 0) {
        files->count++;
        files->bytes += size;
    }
}

static struct files files_named(const struct log_fixture *fx, const char *suffix)
{
    struct files files = {.suffix = suffix};
    sim_disk_walk(fx->node, "/data/logs/topic-3", add_file, &files);
    return files;
}

static void append_from(struct log_fixture *fx, int64_t first_id, int count, int repeats)
{
    for (int i = 0; i < count * repeats; i++) {
        assert_int_equal(txn_append(fx->log, first_id + i % count, TXN_NONE, env_wall_ms(fx->env)),
                         ERR_NONE);
    }
}

static void settle(struct log_fixture *fx)
{
    assert_true(fixture_wait_durable(fx));
    log_set_high_watermark(fx->log, log_end(fx->log));
    assert_true(fixture_run(fx, 100000));
}

static struct log_fixture *open_with_producers(int32_t segment_bytes)
{
    struct log_fixture *fx = open_keyed_log(false);
    fx->config.segment_bytes = segment_bytes;
    log_configure(fx->log, &fx->config);
    assert_int_equal(txn_append(fx->log, PRODUCERS, TXN_DATA, env_wall_ms(fx->env)), ERR_NONE);
    append_from(fx, 0, PRODUCERS, 1);
    settle(fx);
    return fx;
}

static void crash_and_check_producers(struct log_fixture *fx, int64_t txn_first_offset)
{
    fixture_crash(fx, SIM_POWER);
    fixture_restart(fx);
    assert_true(fixture_open(fx));
    assert_int_equal(log_producers(fx->log, NULL), PRODUCERS + 1);
    assert_int_equal(log_find_producer(fx->log, 7).last_sequence, 8);
    assert_int_equal(log_find_producer(fx->log, PRODUCERS).txn_first_offset, txn_first_offset);
}

static void test_snapshots_are_smaller_than_the_log(void **state)
{
    (void)state;
    struct log_fixture *fx = open_with_producers(4096);
    append_from(fx, 0, 1, 4000);
    int pending = 0;
    for (size_t i = 0; i < fx->log->segment_count; i++) {
        pending += fx->log->segments[i]->snapshot == SNAPSHOT_PENDING;
    }
    assert_int_equal(pending, 1);
    settle(fx);
    assert_true(files_named(fx, ".log").count > 50);
    assert_in_range(files_named(fx, ".snapshot").bytes, 1, log_bytes(fx->log));
    crash_and_check_producers(fx, 0);
    fixture_free(fx);
}

/* The active segment is in turn not empty, just rolled, and empty after a flushed segment. */
static void test_deletion_waits_for_a_snapshot(void **state)
{
    (void)state;
    for (int variant = 0; variant < 3; variant++) {
        struct log_fixture *fx = open_with_producers(4096);
        append_from(fx, 0, 1, 100);
        settle(fx);
        log_advance_start(fx->log, PRODUCERS + 90);
        settle(fx);
        assert_int_equal(fx->log->segments[0]->base_offset, 0);
        if (variant > 0) {
            log_roll(fx->log);
        }
        if (variant > 1) {
            settle(fx);
        }
        /* The deletion is checkpointed before the snapshot is on disk. */
        sim_disk_latency(fx->node, SIM_OPEN, (struct sim_latency){.min_us = 5000, .max_us = 5000});
        log_apply_retention(fx->log, log_end(fx->log));
        settle(fx);
        assert_true(fx->log->segments[0]->base_offset > PRODUCERS);
        crash_and_check_producers(fx, 0);
        fixture_free(fx);
    }
}

static void test_compaction_removes_superseded_snapshots(void **state)
{
    (void)state;
    struct log_fixture *fx = open_with_producers(1 << 20);
    assert_int_equal(txn_append(fx->log, PRODUCERS, TXN_COMMIT, env_wall_ms(fx->env)), ERR_NONE);
    fx->config.compacted = true;
    fx->config.cleanup_delete = false;
    log_configure(fx->log, &fx->config);
    for (int round = 0; round < 20; round++) {
        append_from(fx, 0, 1, 300);
        log_roll(fx->log);
        settle(fx);
        assert_true(files_named(fx, ".snapshot").count <= 2);
    }
    assert_true(files_named(fx, ".snapshot").count > 0);
    assert_true(files_named(fx, ".log").count <= 3);
    crash_and_check_producers(fx, -1);
    fixture_free(fx);
}

static void test_expiry_runs_in_steps(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(false);
    append_from(fx, 0, 5000, 1);
    settle(fx);
    log_apply_retention(fx->log, 0);
    assert_true(fixture_run(fx, 1000));
    fx->config.producer_id_expiration_ms = 500;
    log_configure(fx->log, &fx->config);
    append_from(fx, 9, 1, 1);
    log_apply_retention(fx->log, 0);
    assert_true(fixture_run(fx, 2));
    assert_in_range(log_producers(fx->log, NULL), 1000, 4999);
    assert_true(fixture_run(fx, 100));
    assert_int_equal(log_producers(fx->log, NULL), 1);
    fixture_free(fx);
}

static int16_t append_for(struct log_fixture *fx, struct memory_account *account, int64_t id,
                          uint16_t flags)
{
    struct batch_builder builder;
    struct bytes bytes = {0};
    struct log_append_result result;
    batch_builder_init(&builder);
    builder.producer_id = id;
    builder.producer_epoch = 0;
    builder.base_sequence = log_find_producer(fx->log, id).last_sequence + 1;
    builder.flags = flags;
    batch_builder_add(&builder, env_wall_ms(fx->env), (struct wire_bytes){NULL, -1},
                      (struct wire_bytes){NULL, -1}, NULL, 0);
    assert_int_equal(batch_build(&builder, &bytes, NULL), ERR_NONE);
    struct buf *buf = buf_copy(bytes.data, bytes.size);
    log_append_for_client(fx->log, buf, 0, buf->size, 1, account, &result);
    buf_unref(buf);
    bytes_free(&bytes);
    batch_builder_free(&builder);
    return result.error;
}

static int64_t charged(const struct memory_account *account)
{
    return memory_account_bytes(account, MEMORY_PRODUCER_STATE);
}

static void test_producer_state_is_charged(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(false);
    memory_budget_configure(fx->env, (struct memory_limits){.budget_bytes = 1 << 30});
    struct memory_account *alice = memory_account_of(fx->env, "User:alice", "10.0.0.7");
    struct memory_account *bob = memory_account_of(fx->env, "User:bob", "10.0.0.7");
    append_from(fx, 0, 1, 1);
    int64_t each = charged(memory_unowned(fx->env));
    assert_true(each >= (int64_t)sizeof(struct producer));
    assert_int_equal(append_for(fx, alice, 1, 0), KAFKA_NONE);
    struct memory_charge full = {0};
    memory_charge_set(&full, alice, MEMORY_GROUPS, 1 << 30);
    assert_int_equal(append_for(fx, alice, 2, 0), KAFKA_THROTTLING_QUOTA_EXCEEDED);
    assert_int_equal(append_for(fx, bob, 3, 0), KAFKA_NONE);
    assert_int_equal(append_for(fx, alice, 0, 0),
                     KAFKA_NONE); /* She takes over the replicated one. */
    assert_int_equal(charged(alice), 2 * each);
    assert_int_equal(charged(memory_unowned(fx->env)), 0);
    int aborted = 0;
    for (; aborted < 1000 && append_for(fx, alice, 1, BATCH_TRANSACTIONAL) == KAFKA_NONE;
         aborted++) {
        assert_int_equal(txn_append(fx->log, 1, TXN_ABORT, env_wall_ms(fx->env)), ERR_NONE);
    }
    assert_int_equal(aborted, 64);
    assert_true(charged(alice) > 2 * each);
    memory_charge_release(&full);
    fx->config.producer_id_expiration_ms = 500;
    fx->config.retention_ms = 0;
    log_configure(fx->log, &fx->config);
    for (int check = 0; check < 3; check++) {
        settle(fx);
        log_apply_retention(fx->log, log_end(fx->log));
    }
    assert_int_equal(memory_budget_usage(fx->env, MEMORY_PRODUCER_STATE).bytes, 0);
    memory_account_unref(alice);
    memory_account_unref(bob);
    memory_budget_close(fx->env);
    fixture_free(fx);
}

static void check_producers_for(struct log_fixture *fx, int minutes)
{
    assert_true(fixture_wait_written(fx));
    log_set_high_watermark(fx->log, log_end(fx->log));
    for (int i = 0; i < minutes; i++) {
        log_expire_producers(fx->log);
        fixture_run(fx, 60000);
    }
}

/* Returns the number of new producers that were admitted. */
static int leak_producers(struct log_fixture *fx, struct memory_account *account, int64_t *next_id)
{
    int count = 0;
    while (append_for(fx, account, (*next_id)++, 0) == KAFKA_NONE) {
        count++;
    }
    return count;
}

static struct log_fixture *open_log_for_eviction(struct memory_limits limits)
{
    struct log_fixture *fx = open_keyed_log(false);
    fx->config.producer_id_expiration_ms = 86400000;
    fx->config.segment_bytes = 1 << 20;
    log_configure(fx->log, &fx->config);
    memory_budget_configure(fx->env, limits);
    return fx;
}

/* The expected values are those of broker/memory/account.c. */
static void test_idle_producers_are_evicted(void **state)
{
    (void)state;
    enum { REPLICATED, OF_BOB, IN_TRANSACTION, ACTIVE, FIRST_LEAKED };
    struct log_fixture *fx = open_log_for_eviction(
        (struct memory_limits){.budget_bytes = 1 << 30, .share_bytes = 1 << 20});
    struct memory_account *alice = memory_account_of(fx->env, "User:alice", "10.0.0.7");
    struct memory_account *bob = memory_account_of(fx->env, "User:bob", "10.0.0.7");
    append_from(fx, REPLICATED, 1, 1);
    assert_int_equal(append_for(fx, bob, OF_BOB, 0), KAFKA_NONE);
    assert_int_equal(append_for(fx, alice, IN_TRANSACTION, BATCH_TRANSACTIONAL), KAFKA_NONE);
    assert_int_equal(append_for(fx, alice, ACTIVE, 0), KAFKA_NONE);
    int64_t next_id = FIRST_LEAKED;
    int share = leak_producers(fx, alice, &next_id);

    check_producers_for(fx, 7);
    sim_node_wall_offset(fx->node, 3600000);
    check_producers_for(fx, 7);
    assert_int_equal(leak_producers(fx, alice, &next_id), 0);
    assert_false(memory_admit(alice, MEMORY_GROUPS, 8192));
    assert_int_equal(append_for(fx, alice, ACTIVE, 0), KAFKA_NONE);

    check_producers_for(fx, 4);
    for (int64_t id = 0; id <= FIRST_LEAKED; id++) {
        assert_int_equal(log_has_producer(fx->log, id), id < FIRST_LEAKED);
    }
    assert_int_equal(charged(memory_unowned(fx->env)), PRODUCER_BYTES);
    assert_true(memory_admit(alice, MEMORY_GROUPS, 8192));
    assert_in_range(leak_producers(fx, alice, &next_id), share / 17, share / 15);

    /* Followers keep evicted producers, so a leak that continues for 12 hours gains only 5 %. */
    int admitted = 0;
    for (int hour = 0; hour < 12; hour++) {
        check_producers_for(fx, 60);
        admitted += leak_producers(fx, alice, &next_id);
    }
    assert_in_range(admitted, share / 22, share / 18);

    /* That rate does not delay the recovery of a principal that is far beyond its limit. */
    memory_budget_configure(
        fx->env, (struct memory_limits){.budget_bytes = 1 << 30, .share_bytes = 1 << 19});
    check_producers_for(fx, 60);
    assert_true(leak_producers(fx, alice, &next_id) > 0);
    memory_account_unref(alice);
    memory_account_unref(bob);
    memory_budget_close(fx->env);
    fixture_free(fx);
}

static void test_eviction_is_kept_for_the_end_of_a_leak(void **state)
{
    (void)state;
    struct log_fixture *fx = open_log_for_eviction((struct memory_limits){.budget_bytes = 4 << 20});
    struct memory_account *alice = memory_account_of(fx->env, "User:alice", "10.0.0.7");
    int64_t next_id = 0;
    int share = leak_producers(fx, alice, &next_id);
    for (int minute = 0; minute < 180; minute++) {
        for (int i = 0; i < 60; i++) {
            (void)leak_producers(fx, alice, &next_id);
        }
        check_producers_for(fx, 1);
    }
    for (int minute = 0; minute < 6; minute++) { /* The corrected application retries. */
        for (int i = 0; i < 600; i++) {
            (void)append_for(fx, alice, next_id + i % 20, 0);
        }
        check_producers_for(fx, 1);
    }
    assert_in_range(leak_producers(fx, alice, &next_id), share / 20, share / 15);
    memory_account_unref(alice);
    memory_budget_close(fx->env);
    fixture_free(fx);
}

static void test_eviction_after_outage_and_restart(void **state)
{
    (void)state;
    struct log_fixture *fx = open_log_for_eviction((struct memory_limits){.budget_bytes = 4 << 20});
    struct memory_account *alice = memory_account_of(fx->env, "User:alice", "10.0.0.7");
    int64_t next_id = 0;
    int share = leak_producers(fx, alice, &next_id);

    /* While the high watermark stands still, and just afterwards, the producers may be retrying. */
    for (int i = 0; i < 4; i++) {
        log_expire_producers(fx->log);
        fixture_run(fx, 600000);
    }
    check_producers_for(fx, 14);
    assert_true(log_has_producer(fx->log, 0));

    /* Loaded producers have no owner, like those of a new leader, and end up filling the pool. */
    for (int restart = 0; restart < 3; restart++) {
        for (int minutes = 0; minutes < 180; minutes += 5) {
            check_producers_for(fx, 5);
            (void)leak_producers(fx, alice, &next_id);
        }
        check_producers_for(fx, 25);
        assert_true(leak_producers(fx, alice, &next_id) >= share / 10 * 20 / (24 * 60));
        assert_true(fixture_close(fx) && fixture_open(fx));
        assert_int_equal(charged(alice), 0);
    }
    memory_account_unref(alice);
    memory_budget_close(fx->env);
    fixture_free(fx);
}

static void test_small_rolls_are_limited(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(false);
    fx->config.segment_index_bytes = 24;
    fx->config.index_interval_bytes = 0;
    log_configure(fx->log, &fx->config);
    append_from(fx, 0, 1, 500);
    assert_int_equal(fx->log->segment_count, 100);
    assert_int_equal(log_active_segment(fx->log)->index.offset_count, 1);
    settle(fx);
    /* The directory has ten rolls of its burst left. */
    token_bucket_charge(&fx->dir->appends.small_rolls, 0, env_now_ms(fx->env));
    fx->dir->appends.small_rolls.balance = 10;
    append_from(fx, 0, 1, 500);
    assert_int_equal(fx->log->segment_count, 110);
    assert_true(fixture_run(fx, 500));
    append_from(fx, 0, 1, 500);
    assert_in_range(fx->log->segment_count, 114, 115);
    fixture_free(fx);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_shared_table_ignores_later_changes),
        cmocka_unit_test(test_truncation_visits_only_affected_pages),
        cmocka_unit_test(test_snapshots_are_smaller_than_the_log),
        cmocka_unit_test(test_deletion_waits_for_a_snapshot),
        cmocka_unit_test(test_compaction_removes_superseded_snapshots),
        cmocka_unit_test(test_expiry_runs_in_steps),
        cmocka_unit_test(test_producer_state_is_charged),
        cmocka_unit_test(test_idle_producers_are_evicted),
        cmocka_unit_test(test_eviction_is_kept_for_the_end_of_a_leak),
        SLOW_TEST(cmocka_unit_test(test_eviction_after_outage_and_restart)),
        cmocka_unit_test(test_small_rolls_are_limited),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
