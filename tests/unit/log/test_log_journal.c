/* The write-ahead journal: what goes through it, what replay restores, and what it must leave
 * alone. test_log_crash_points and test_log_random_ops add crashes and faults at arbitrary moments.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/format/checked_file.h"
#include "broker/log/log_internal.h"
#include "tests/support/test_main.h"
#include "tests/unit/log/dir_save_restore.h"
#include "tests/unit/log/fixture.h"

#define DIR       "/data/logs"
#define JOURNAL   DIR "/.barnabas-journal"
#define PARTITION DIR "/topic-3"
#define ID_FILE   PARTITION "/" PARTITION_METADATA_FILE
#define SEGMENT   PARTITION "/00000000000000000000.log"

enum { JOURNAL_BYTES = 256 << 10, SEEDS = 12, BROKER_EPOCH = 5 };
enum { CHECKPOINT_MS = 61000 }; /* A checkpoint that nothing needs has ended by then. */

static void commit(struct log_fixture *fx, int count, size_t value_bytes)
{
    for (int i = 0; i < count; i++) {
        assert_int_equal(fixture_append(fx, 1, value_bytes, -1), 0);
        assert_true(fixture_wait_durable(fx));
    }
}

static int64_t journal_commits(const struct log_fixture *fx)
{
    return log_dir_journal_stats(fx->dir).commits;
}

/* Returns a log with one synced record, whose next small commit goes through the journal. */
static struct log_fixture *open_log(uint64_t seed)
{
    struct log_fixture *fx = fixture_new(seed);
    fx->repairs_damage = true;
    fx->journal_bytes = JOURNAL_BYTES;
    fx->config.segment_bytes = 64 << 20;
    assert_true(fixture_open(fx));
    log_dir_write_durability(fx->dir, &(struct durability_file){.broker_epoch = BROKER_EPOCH}, NULL,
                             NULL);
    log_begin_epoch(fx->log, fx->epoch);
    commit(fx, 1, 100);
    assert_true(fixture_run(fx, 500));
    return fx;
}

static size_t file_size(const struct log_fixture *fx, const char *path)
{
    const uint8_t *data = NULL;
    size_t size = 0;
    assert_true(sim_disk_peek(fx->node, path, &data, &size));
    return size;
}

static void cut_file(struct log_fixture *fx, const char *path, size_t size)
{
    struct bytes content = {0};
    assert_true(sim_disk_get(fx->node, path, &content) && content.size >= size);
    sim_disk_put(fx->node, path, content.data, size);
    bytes_free(&content);
}

/* Journals five records, and crashes so that the segment loses all of them. */
static void lose_five_records(struct log_fixture *fx)
{
    size_t synced_size = file_size(fx, SEGMENT);
    int64_t before = journal_commits(fx);
    commit(fx, 5, 100);
    assert_int_equal(journal_commits(fx), before + 5);
    fixture_crash(fx, SIM_KILL);
    cut_file(fx, SEGMENT, synced_size);
}

static void reopen(struct log_fixture *fx)
{
    fixture_restart(fx);
    assert_true(fixture_open(fx));
}

static void check_after_power_loss(struct log_fixture *fx)
{
    fixture_crash(fx, SIM_POWER);
    reopen(fx);
    assert_true(fixture_check(fx));
    assert_int_equal(fx->found.intact.broker_epoch, BROKER_EPOCH);
}

static void test_small_commit_is_one_synced_write(void **state)
{
    (void)state;
    for (int has_followers = 0; has_followers < 2; has_followers++) {
        struct log_fixture *fx = open_log(1);
        log_set_has_followers(fx->log, has_followers);
        uint64_t ops = sim_disk_ops(fx->node);
        commit(fx, 10, 100);
        /* The segment's write, the journal's write, and the sync that is part of it. */
        assert_int_equal(sim_disk_ops(fx->node) - ops, 30);
        assert_int_equal(journal_commits(fx), 10);
        assert_int_equal(sim_disk_stored_byte(fx->node, SEGMENT, 400), -1);
        check_after_power_loss(fx);
        fixture_free(fx);
    }
}

static void test_bulk_data_is_written_once(void **state)
{
    (void)state;
    struct log_fixture *fx = open_log(2);
    sim_disk_latency(fx->node, SIM_SYNC, (struct sim_latency){100, 100, 0, 0});
    commit(fx, 60, 500 << 10);
    /* Beside bulk data, only the smallest commits use the journal. */
    commit(fx, 5, 20 << 10);
    assert_int_equal(journal_commits(fx), 0);
    commit(fx, 1, 100);
    assert_int_equal(journal_commits(fx), 1);
    assert_true(fixture_run(fx, 2000));
    commit(fx, 2, 20 << 10); /* The first one ends the policy's period. */
    assert_int_equal(journal_commits(fx), 2);
    check_after_power_loss(fx);
    fixture_free(fx);
}

static void test_ring_wraps(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct log_fixture *fx = open_log(seed);
        for (int i = 0; i < 100 + 7 * (int)seed; i++) {
            commit(fx, 1, rng_below(&fx->rng, 12000));
        }
        assert_true(log_dir_journal_stats(fx->dir).written_bytes > 2 * JOURNAL_BYTES);
        assert_int_equal(file_size(fx, JOURNAL), JOURNAL_BYTES);
        check_after_power_loss(fx);
        fixture_free(fx);
    }
}

static void test_released_entries_are_erased_in_time(void **state UNUSED)
{
    static const uint8_t zeros[JOURNAL_BYTES - JOURNAL_RING_POSITION];
    struct log_fixture *fx = open_log(1);
    for (int count = 3; count < 300; count *= 6) {
        LOCAL_BYTES(content);
        int64_t before = journal_commits(fx);
        commit(fx, count, 5000);
        assert_true(journal_commits(fx) > before);
        assert_true(fixture_run(fx, 610000));
        assert_true(sim_disk_get(fx->node, JOURNAL, &content));
        assert_memory_equal(content.data + JOURNAL_RING_POSITION, zeros, sizeof zeros);
    }
    check_after_power_loss(fx);
    fixture_free(fx);
}

/* The erasure is slow with some seeds, so that the commits catch up with it. */
static void test_erasure_spares_unreleased_entries(void **state UNUSED)
{
    for (uint64_t seed = 1; seed <= 4 * SEEDS; seed++) {
        struct log_fixture *fx = open_log(seed);
        commit(fx, 1 + (int)rng_below(&fx->rng, 100), 3000);
        sim_disk_hang(fx->node, 1U << SIM_OPEN, JOURNAL, seed % 2 == 0 ? 50000 : 1);
        fx->dir->journal.erasure.removed_commits = journal_commits(fx);
        journal_erase_removed_logs(fx->dir);
        commit(fx, (int)rng_below(&fx->rng, 8), 3000);
        assert_true(fixture_run(fx, (int64_t)rng_below(&fx->rng, seed % 2 == 0 ? 70 : 5)));
        check_after_power_loss(fx);
        fixture_free(fx);
    }
}

/* No checkpoint ends, so the ring fills up and commits sync the segment instead. */
static void test_full_ring_is_not_overwritten(void **state)
{
    (void)state;
    struct log_fixture *fx = open_log(3);
    sim_disk_hang(fx->node, 1U << SIM_OPEN, JOURNAL, 10000000);
    commit(fx, 100, 100);
    assert_true(fx->dir->journal.checkpoint_running);
    assert_in_range(journal_commits(fx), 40, JOURNAL_BYTES / ENV_BLOCK_BYTES - 2);
    check_after_power_loss(fx);
    fixture_free(fx);
}

/* Kafka must find an ordinary unclean shutdown if it opens the directory without the journal. */
static void test_recovery_points_do_not_rely_on_journal(void **state)
{
    (void)state;
    struct log_fixture *fx = open_log(4);
    fixture_write_deferred_files(fx);
    size_t synced_size = file_size(fx, SEGMENT);
    commit(fx, 5, 100);
    log_set_high_watermark(fx->log, 6);
    dir_request_offset_checkpoint(fx->dir, CHECKPOINT_ALL);
    assert_true(fixture_run(fx, 1000));
    assert_int_equal(fx->log->entry->checkpointed_high_watermark, 6);
    assert_int_equal(fx->log->entry->checkpointed_recovery_point, 1);
    assert_true(fixture_run(fx, 2 * CHECKPOINT_MS));
    assert_int_equal(fx->log->entry->checkpointed_recovery_point, 6);
    assert_true(sim_disk_stored_byte(fx->node, SEGMENT, (int64_t)synced_size + 500) >= 0);
    fixture_free(fx);
}

static void count_journal_files(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    (void)data;
    (void)size;
    *(int *)ctx += strstr(path, JOURNAL_FILE) != NULL;
}

static void test_clean_close_leaves_no_trace(void **state)
{
    (void)state;
    struct log_fixture *fx = open_log(5);
    int count = 0;
    commit(fx, 5, 100);
    sim_disk_walk(fx->node, DIR, count_journal_files, &count);
    assert_int_equal(count, 2);
    assert_true(fixture_close(fx));
    fixture_crash(fx, SIM_POWER);
    sim_disk_walk(fx->node, DIR, count_journal_files, &count);
    assert_int_equal(count, 2);
    reopen(fx);
    assert_true(fx->found.clean_shutdown && fixture_check_exact(fx));
    fixture_free(fx);
}

static void test_truncated_records_do_not_return(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct log_fixture *fx = open_log(seed);
        commit(fx, 8, 100);
        fixture_truncate(fx, 4);
        commit(fx, 3, 10);
        fixture_crash(fx, SIM_POWER);
        reopen(fx);
        assert_true(fixture_check_exact(fx));
        assert_int_equal(fx->found.intact.broker_epoch, BROKER_EPOCH);
        fixture_free(fx);
    }
}

static void test_repeated_truncation_leaves_no_old_commit_point(void **state UNUSED)
{
    struct log_fixture *fx = open_log(1);
    int count = 0;
    commit(fx, 8, 100);
    sim_disk_fail(fx->node, 1U << SIM_UNLINK, JOURNAL_FILE "-", 1, ERR_NO_SPACE, false);
    fixture_truncate(fx, 4);
    assert_true(fixture_run(fx, 5000));
    assert_int_equal(sim_disk_failed(fx->node), 1);
    sim_disk_walk(fx->node, PARTITION, count_journal_files, &count);
    assert_int_equal(count, 1);
    check_after_power_loss(fx);
    fixture_free(fx);
}

static void test_replay_survives_power_loss(void **state)
{
    (void)state;
    for (uint64_t op = 1; op < 60; op++) {
        struct log_fixture *fx = open_log(op);
        lose_five_records(fx);
        fixture_restart(fx);
        fixture_crash_at(fx, op, SIM_POWER);
        if (!fixture_open(fx)) {
            reopen(fx);
        }
        fixture_crash_at(fx, 0, SIM_POWER);
        assert_false(sim_disk_exists(fx->node, JOURNAL)); /* The next commit creates a new one. */
        assert_int_equal(log_end(fx->log), 6);
        assert_true(fixture_check_exact(fx));
        fixture_free(fx);
    }
}

static void expect_unclean_end(struct log_fixture *fx, int64_t end_offset)
{
    reopen(fx);
    assert_int_equal(log_end(fx->log), end_offset);
    assert_int_equal(fx->found.intact.broker_epoch, -1);
    fixture_free(fx);
}

static void count_set_aside(void *count, const char *path, UNUSED const uint8_t *data,
                            UNUSED size_t size)
{
    *(int *)count += journal_is_set_aside(strrchr(path, '/') + 1);
}

static int set_aside_journals(const struct log_fixture *fx)
{
    int count = 0;
    sim_disk_walk(fx->node, DIR, count_set_aside, &count);
    return count;
}

static struct log_fixture *lose_records_and_tag(uint64_t seed)
{
    struct log_fixture *fx = open_log(seed);
    AUTO_FREE char *tag = journal_tag_path(PARTITION, fx->log->journal_tag);
    assert_string_equal(strrchr(tag, '.'), ".deleted");
    lose_five_records(fx);
    sim_disk_remove(fx->node, tag);
    return fx;
}

static void test_journal_of_missing_segment_is_set_aside(void **state)
{
    (void)state;
    struct log_fixture *fx = open_log(6);
    lose_five_records(fx);
    sim_disk_remove(fx->node, PARTITION "/00000000000000000000.log");
    fixture_restart(fx);
    assert_true(fixture_open_dir(fx));
    assert_int_equal(set_aside_journals(fx), 1);
    fixture_free(fx);
}

/* In Apache Kafka, files named *.deleted are garbage, so a cleanup job may remove them. */
static void test_replay_after_cleanup_job(void **state)
{
    (void)state;
    struct log_fixture *fx = lose_records_and_tag(6);
    reopen(fx);
    assert_int_equal(log_end(fx->log), 6);
    assert_true(fixture_check_exact(fx));
    assert_int_equal(fx->found.intact.broker_epoch, BROKER_EPOCH);
    assert_int_equal(set_aside_journals(fx), 0);
    fixture_free(fx);
}

/* A new log has no copy of the file yet. */
static void test_replay_with_damaged_topic_id(void **state)
{
    (void)state;
    for (int way = 0; way < 4; way++) {
        struct log_fixture *fx = lose_records_and_tag(6);
        size_t batch_bytes = file_size(fx, SEGMENT);
        sim_disk_remove(fx->node, ID_FILE CHECKED_COPY_SUFFIX);
        if (way == 0) { /* The id is still well-formed. */
            assert_true(sim_disk_flip(fx->node, ID_FILE, 38, 2));
        } else if (way == 1) {
            assert_true(sim_disk_flip(fx->node, ID_FILE, 38, 0x80));
        } else if (way == 2) {
            cut_file(fx, ID_FILE, 30);
        } else {
            sim_disk_remove(fx->node, ID_FILE);
        }
        fixture_restart(fx);
        assert_true(fixture_open_dir(fx));
        assert_int_equal(fx->found.intact.broker_epoch, BROKER_EPOCH);
        assert_int_equal(set_aside_journals(fx), 0);
        assert_int_equal(file_size(fx, SEGMENT), 6 * batch_bytes);
        fixture_free(fx);
    }
}

/* The entries' topic id shows that no other broker has created the topic again. */
static void test_replay_without_commit_points(void **state)
{
    (void)state;
    for (int has_id_copy = 0; has_id_copy < 2; has_id_copy++) {
        struct log_fixture *fx = open_log(6);
        fixture_write_deferred_files(fx);
        dir_request_offset_checkpoint(fx->dir, CHECKPOINT_ALL);
        assert_true(fixture_run(fx, 100));
        AUTO_FREE char *tag = journal_tag_path(PARTITION, fx->log->journal_tag);
        lose_five_records(fx);
        sim_disk_remove(fx->node, tag);
        sim_disk_remove(fx->node, DIR "/" COMMIT_POINTS_FILE);
        sim_disk_remove(fx->node, DIR "/recovery-point-offset-checkpoint" CHECKED_COPY_SUFFIX);
        if (!has_id_copy) {
            sim_disk_remove(fx->node, ID_FILE CHECKED_COPY_SUFFIX);
        }
        reopen(fx);
        assert_int_equal(log_end(fx->log), 6);
        assert_int_equal(set_aside_journals(fx), 0);
        fixture_free(fx);
    }
}

static void test_replay_before_the_first_checkpoint(void **state)
{
    (void)state;
    struct log_fixture *fx = open_log(6);
    AUTO_FREE char *tag = journal_tag_path(PARTITION, fx->log->journal_tag);
    lose_five_records(fx);
    assert_false(sim_disk_exists(fx->node, DIR "/recovery-point-offset-checkpoint"));
    sim_disk_remove(fx->node, tag);
    sim_disk_remove(fx->node, DIR "/" COMMIT_POINTS_FILE);
    reopen(fx);
    assert_int_equal(log_end(fx->log), 6);
    assert_int_equal(set_aside_journals(fx), 0);
    fixture_free(fx);
}

static void test_failed_read_without_tag_keeps_journal(void **state)
{
    (void)state;
    static const char *const files[] = {SEGMENT, ID_FILE};
    for (size_t i = 0; i < ARRAY_LENGTH(files); i++) {
        for (uint64_t nth = 1; nth <= 2; nth++) {
            struct log_fixture *fx = lose_records_and_tag(6);
            fixture_restart(fx);
            sim_disk_fail(fx->node, 1U << SIM_READ, files[i], nth, ERR_IO, true);
            (void)fixture_open_dir(fx);
            assert_int_equal(set_aside_journals(fx), 0);
            sim_disk_heal(fx->node);
            fixture_crash(fx, SIM_POWER);
            reopen(fx);
            assert_int_equal(log_end(fx->log), 6);
            fixture_free(fx);
        }
    }
}

/* Leaves the files of another broker's new topic, whose first record is as long as the old one. */
static void recreate_topic(struct log_fixture *fx)
{
    LOCAL_BYTES(content);
    fx->topic_id = uuid_from_random(0x9e3779b97f4a7c15, 0xc2b2ae3d27d4eb4f);
    partition_metadata_format(&fx->topic_id, &content);
    sim_disk_remove(fx->node, ID_FILE CHECKED_COPY_SUFFIX);
    sim_disk_put(fx->node, ID_FILE, content.data, content.size);
    sim_disk_remove(fx->node, DIR "/recovery-point-offset-checkpoint" CHECKED_COPY_SUFFIX);
    sim_disk_put(fx->node, DIR "/recovery-point-offset-checkpoint", "0\n0\n", 4);
}

/* Kafka 4.4.0 removes a partition's .deleted files when it loads the log. Each case is one more
 * trace that it can leave. */
static void test_no_replay_after_another_broker(void **state)
{
    (void)state;
    static const char clean[] = "{\"version\":0,\"brokerEpoch\":-1}";
    for (int trace = 0; trace < 6; trace++) {
        struct log_fixture *fx = lose_records_and_tag(6);
        if (trace == 0) {
            sim_disk_put(fx->node, DIR "/" DIR_CLEAN_FILE, clean, strlen(clean));
        } else if (trace == 1) { /* It has rolled the log. */
            sim_disk_put(fx->node, PARTITION "/00000000000000000001.log", "", 0);
        } else if (trace == 2) { /* It has created the topic again, with one record as long. */
            recreate_topic(fx);
        } else if (trace == 3) {
            recreate_topic(fx);
            cut_file(fx, ID_FILE, 30);
        } else if (trace == 4) {
            recreate_topic(fx);
            sim_disk_remove(fx->node, DIR "/" COMMIT_POINTS_FILE);
        } else { /* It has replaced the record with one from a later leader epoch. */
            assert_true(sim_disk_flip(fx->node, SEGMENT, 14, 1));
        }
        reopen(fx);
        assert_int_equal(log_end(fx->log), 1);
        assert_int_equal(fx->found.intact.broker_epoch, -1);
        assert_int_equal(set_aside_journals(fx), 1);
        fixture_free(fx);
    }
}

/* An entry has no room for the topic id if the partition's name is very long. */
static void test_entries_without_topic_id_need_its_copy(void **state)
{
    (void)state;
    for (int is_recreated = 0; is_recreated < 2; is_recreated++) {
        struct log_fixture *fx = open_log(6);
        fixture_write_deferred_files(fx);
        AUTO_FREE char *tag = journal_tag_path(PARTITION, fx->log->journal_tag);
        fx->log->topic_id = uuid_zero();
        lose_five_records(fx);
        sim_disk_remove(fx->node, tag);
        sim_disk_remove(fx->node, DIR "/" COMMIT_POINTS_FILE);
        if (is_recreated) {
            recreate_topic(fx);
        }
        reopen(fx);
        assert_int_equal(log_end(fx->log), is_recreated ? 1 : 6);
        assert_int_equal(set_aside_journals(fx), is_recreated);
        fixture_free(fx);
    }
}

static void check_damage(const struct log_fixture *fx, int64_t first_offset, int64_t next_offset)
{
    assert_int_equal(log_damage_count(fx->log), 1);
    assert_int_equal(log_damage_at(fx->log, 0)->first_offset, first_offset);
    assert_int_equal(log_damage_at(fx->log, 0)->next_offset, next_offset);
}

/* The journal no longer has the records, and no offset checkpoint has passed them yet. */
static void test_loss_after_release_is_damage(void **state)
{
    (void)state;
    struct log_fixture *fx = open_log(19);
    size_t synced_size = file_size(fx, SEGMENT);
    while (!fx->dir->journal.checkpoint_running) { /* The end of a commit starts the checkpoint. */
        commit(fx, 1, 100);
    }
    int64_t end_offset = log_end(fx->log);
    assert_true(fixture_run(fx, 1000));
    fixture_crash(fx, SIM_POWER);
    cut_file(fx, SEGMENT, synced_size);
    reopen(fx);
    check_damage(fx, 1, end_offset);
    fixture_free(fx);
}

/* A commit whose own write finds the disk full still makes earlier writes durable. Without a commit
 * point for them, their loss would go unnoticed, and their offsets would be used again. */
static void test_commit_on_full_disk_has_commit_point(void **state)
{
    (void)state;
    for (int is_large = 0; is_large < 2; is_large++) { /* A large write bypasses the journal. */
        struct log_fixture *fx = open_log(20);
        fx->config.flush_messages = 1000;
        log_configure(fx->log, &fx->config);
        assert_int_equal(fixture_append(fx, 1, 100, -1), 0);
        assert_true(fixture_wait_written(fx));
        sim_disk_limit(fx->node, sim_disk_used(fx->node));
        fx->config.flush_messages = 1;
        log_configure(fx->log, &fx->config);
        assert_int_equal(fixture_append(fx, 1, is_large ? 200000 : 10000, -1), 0);
        assert_true(fixture_run(fx, 500));
        assert_int_equal(log_durable_end(fx->log), 2);
        fixture_crash(fx, SIM_KILL);
        sim_disk_limit(fx->node, INT64_C(1) << 40);
        cut_file(fx, SEGMENT, 0);
        reopen(fx);
        assert_int_equal(log_end(fx->log), 2);
        fixture_free(fx);
    }
}

static void test_older_copy_has_damage(void **state)
{
    (void)state;
    struct log_fixture *fx = open_log(7);
    struct dir_image copy;
    dir_image_save(&copy, fx->node, PARTITION);
    commit(fx, 3, 100);
    assert_true(fixture_run(fx, CHECKPOINT_MS));
    lose_five_records(fx);
    dir_image_restore(&copy);
    dir_image_free(&copy);
    fixture_restart(fx);
    assert_true(fixture_open(fx));
    assert_int_equal(fx->opened.truncated_bytes, 0);
    fixture_crash(fx, SIM_KILL);
    reopen(fx);
    assert_int_equal(log_end(fx->log), 9);
    check_damage(fx, 1, 4);
    fixture_free(fx);
}

static void test_no_replay_over_other_batches(void **state)
{
    (void)state;
    struct log_fixture *fx = open_log(8);
    struct bytes content = {0};
    struct buf *other = fixture_build(fx, 2, 30, -1, 1000);
    lose_five_records(fx);
    batch_set_base_offset(other->data, 1);
    batch_set_leader_epoch(other->data, 0);
    assert_true(sim_disk_get(fx->node, SEGMENT, &content));
    bytes_append(&content, other->data, other->size);
    sim_disk_put(fx->node, SEGMENT, content.data, content.size);
    bytes_free(&content);
    buf_unref(other);
    expect_unclean_end(fx, 3);
}

/* A file system may expose stale blocks at the end of a file after a crash. */
static void test_replay_overwrites_garbage(void **state)
{
    (void)state;
    struct log_fixture *fx = open_log(9);
    struct bytes content = {0};
    lose_five_records(fx);
    assert_true(sim_disk_get(fx->node, SEGMENT, &content));
    memset(bytes_extend(&content, 300), 0xA5, 300);
    sim_disk_put(fx->node, SEGMENT, content.data, content.size);
    bytes_free(&content);
    reopen(fx);
    assert_true(fixture_check_exact(fx));
    fixture_free(fx);
}

/* A backup has copied the journal long before the segments. */
static void test_old_journal_does_not_undo_compaction(void **state)
{
    (void)state;
    struct log_fixture *fx = open_log(10);
    struct bytes journal = {0};
    fx->keyed = true;
    fx->keys = 1;
    fx->tombstones_may_expire = true;
    commit(fx, 20, 100);
    assert_true(sim_disk_get(fx->node, JOURNAL, &journal));
    fx->config.compacted = true;
    fx->config.min_cleanable_dirty_ratio = 0.01;
    log_configure(fx->log, &fx->config);
    log_roll(fx->log);
    commit(fx, 1, 100);
    log_set_high_watermark(fx->log, log_durable_end(fx->log));
    assert_true(fixture_run(fx, 130000));
    size_t compacted_size = file_size(fx, SEGMENT);
    assert_true(compacted_size < 1000);
    fixture_crash(fx, SIM_KILL);
    sim_disk_put(fx->node, JOURNAL, journal.data, journal.size);
    bytes_free(&journal);
    reopen(fx);
    assert_int_equal(file_size(fx, SEGMENT), compacted_size);
    assert_int_equal(fx->found.intact.broker_epoch, BROKER_EPOCH);
    fixture_free(fx);
}

static void test_damaged_journal(void **state)
{
    (void)state;
    static const struct {
        int blocks[2]; /* the blocks that get a flipped bit; -1 for none */
        int64_t end_offset;
        int64_t intact_broker_epoch;
    } cases[] = {
        {{0, -1}, 6, BROKER_EPOCH},
        {{1, -1}, 6, BROKER_EPOCH},
        {{0, 1}, 1, -1},
        {{2, -1}, 6, -1},
        {{4, -1}, 6, -1},
        {{6, -1}, 5, BROKER_EPOCH}, /* like a torn write */
        {{20, -1}, 6, BROKER_EPOCH},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct log_fixture *fx = open_log(11);
        lose_five_records(fx);
        for (int k = 0; k < 2 && cases[i].blocks[k] >= 0; k++) {
            int64_t block = cases[i].blocks[k];
            int64_t at = block * ENV_BLOCK_BYTES + (block < JOURNAL_HEADER_COPIES ? 28 : 150);
            assert_true(sim_disk_flip(fx->node, JOURNAL, at, 4));
        }
        reopen(fx);
        assert_int_equal(log_end(fx->log), cases[i].end_offset);
        assert_int_equal(fx->found.intact.broker_epoch, cases[i].intact_broker_epoch);
        if (cases[i].intact_broker_epoch < 0 && cases[i].end_offset == 6) {
            check_damage(fx, cases[i].blocks[0] - 1, cases[i].blocks[0]);
        }
        fixture_free(fx);
    }
}

static void test_unreadable_journal(void **state)
{
    (void)state;
    static const struct {
        int64_t first_block;
        int64_t blocks;
        int64_t end_offset; /* -1 if the directory does not open */
    } cases[] = {{0, 1, 6}, {20, 4, 6}, {4, 1, 6}, {0, 2, -1}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct log_fixture *fx = open_log(17);
        lose_five_records(fx);
        sim_disk_make_unreadable(fx->node, JOURNAL, cases[i].first_block * ENV_BLOCK_BYTES,
                                 cases[i].blocks * ENV_BLOCK_BYTES);
        if (cases[i].end_offset >= 0) {
            expect_unclean_end(fx, cases[i].end_offset);
            continue;
        }
        fixture_restart(fx);
        assert_true(!fixture_open_dir(fx) && sim_disk_exists(fx->node, JOURNAL));
        fixture_free(fx);
    }
}

static void test_removed_journal_is_replaced(void **state)
{
    (void)state;
    struct log_fixture *fx = open_log(18);
    commit(fx, 3, 100);
    sim_disk_remove(fx->node, JOURNAL);
    assert_true(fixture_run(fx, CHECKPOINT_MS + 65000));
    commit(fx, 1, 100);
    assert_true(fixture_run(fx, 500) && sim_disk_exists(fx->node, JOURNAL));
    commit(fx, 3, 100);
    check_after_power_loss(fx);
    fixture_free(fx);
}

static void test_failed_replay_keeps_journal(void **state)
{
    (void)state;
    static const enum err errors[] = {ERR_NO_SPACE, ERR_IO};
    for (size_t i = 0; i < sizeof errors / sizeof *errors; i++) {
        struct log_fixture *fx = open_log(12);
        lose_five_records(fx);
        fixture_restart(fx);
        sim_disk_fail(fx->node, 1U << SIM_WRITE, ".log", 1, errors[i], true);
        assert_false(fixture_open_dir(fx));
        assert_non_null(strstr(fx->found.text.text, "cannot replay " JOURNAL_FILE));
        sim_disk_heal(fx->node);
        fixture_crash(fx, SIM_POWER);
        reopen(fx);
        assert_true(fixture_check_exact(fx));
        fixture_free(fx);
    }
}

static void test_failed_commit_is_not_acknowledged(void **state)
{
    (void)state;
    struct log_fixture *fx = open_log(13);
    commit(fx, 3, 100);
    sim_disk_fail(fx->node, 1U << SIM_SYNC, JOURNAL_FILE, 1, ERR_IO, false);
    assert_int_equal(fixture_append(fx, 1, 100, -1), 0);
    assert_false(fixture_wait_durable(fx));
    assert_true(log_dir_failed(fx->dir) && log_durable_end(fx->log) == 4);
    check_after_power_loss(fx);
    fixture_free(fx);
}

/* The kernel drops the segment's pages, and reports that only to the checkpoint. */
static void test_failed_writeback_releases_nothing(void **state)
{
    (void)state;
    struct log_fixture *fx = open_log(14);
    commit(fx, 5, 100);
    log_dir_limit_open_files(fx->dir, OPEN_FILES_MIN);
    assert_true(list_empty(&fx->dir->files.idle));
    sim_disk_fail_writeback(fx->node, SEGMENT);
    assert_true(fixture_run(fx, CHECKPOINT_MS) && log_dir_failed(fx->dir));
    check_after_power_loss(fx);
    assert_int_equal(log_end(fx->log), 6);
    fixture_free(fx);
}

/* On a full copy-on-write file system, an overwrite of a commit or of a header can fail. */
static void test_overwrite_without_space(void **state)
{
    (void)state;
    for (int in_checkpoint = 0; in_checkpoint < 2; in_checkpoint++) {
        struct log_fixture *fx = open_log(15);
        commit(fx, 3, 100);
        sim_disk_fail(fx->node, 1U << SIM_WRITE, JOURNAL_FILE, 1, ERR_NO_SPACE, true);
        commit(fx, in_checkpoint ? 0 : 1, 100);
        assert_true(in_checkpoint || sim_disk_stored_byte(fx->node, SEGMENT, 600) >= 0);
        assert_true(fixture_run(fx, in_checkpoint ? CHECKPOINT_MS : 6000) &&
                    !sim_disk_exists(fx->node, JOURNAL));
        commit(fx, 2, 100);
        assert_int_equal(journal_commits(fx), 3);
        sim_disk_heal(fx->node);
        assert_true(fixture_run(fx, 60000));
        commit(fx, 1, 100);
        assert_true(fixture_run(fx, 500));
        commit(fx, 2, 100);
        assert_int_equal(journal_commits(fx), 5);
        check_after_power_loss(fx);
        fixture_free(fx);
    }
}

/* The broker crashes at any point of its next start, before it has registered. */
static void test_loss_is_reported_after_second_crash(void **state)
{
    (void)state;
    for (uint64_t op = 1; op < 60; op++) {
        struct log_fixture *fx = open_log(op);
        lose_five_records(fx);
        assert_true(sim_disk_flip(fx->node, JOURNAL, JOURNAL_RING_POSITION + 28, 4));
        fixture_restart(fx);
        fixture_crash_at(fx, op, SIM_POWER);
        if (fixture_open(fx)) {
            fixture_crash_at(fx, 0, SIM_POWER);
            fixture_crash(fx, SIM_POWER);
        }
        expect_unclean_end(fx, 6);
    }
}

static void test_rare_high_watermark_checkpoints(void **state)
{
    (void)state;
    struct log_fixture *fx = open_log(18);
    fixture_write_deferred_files(fx);
    log_dir_configure_offset_checkpoints(fx->dir, 24 * 3600 * 1000, 1000);
    commit(fx, 5, 100);
    assert_true(fixture_run(fx, 8000));
    assert_int_equal(fx->log->entry->checkpointed_recovery_point, 6);
    fixture_free(fx);
}

/* An operator runs "find -name '*.deleted' -delete" while the broker is running. */
static void test_removed_tag_is_restored(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct log_fixture *fx = open_log(seed);
        char *tag = journal_tag_path(PARTITION, fx->log->journal_tag);
        sim_disk_remove(fx->node, tag);
        mem_free(tag);
        commit(fx, 1, 100);
        assert_true(fixture_run(fx, CHECKPOINT_MS));
        commit(fx, 5, 100);
        assert_int_equal(journal_commits(fx), 6);
        check_after_power_loss(fx);
        fixture_free(fx);
    }
}

static void test_journal_needs_free_space(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(16);
    fx->journal_bytes = JOURNAL_BYTES;
    sim_disk_limit(fx->node, 3 * LOG_JOURNAL_MIN_BYTES);
    assert_true(fixture_open(fx));
    commit(fx, 5, 100);
    assert_true(fixture_run(fx, 500) && !sim_disk_exists(fx->node, JOURNAL));
    fixture_free(fx);
}

/* The first crash may leave an unsynced commit in the journal, which the second one removes. */
static void test_power_loss_while_replaying_an_unsynced_commit(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 24; seed++) {
        bool opened = false;
        for (uint64_t operation = 1; !opened; operation++) {
            struct log_fixture *fx = open_log(seed);
            /* With four partitions, one syncfs call covers the replayed segments. */
            sim_disk_mkdir(fx->node, DIR "/other-0");
            sim_disk_mkdir(fx->node, DIR "/other-1");
            sim_disk_mkdir(fx->node, DIR "/other-2");
            fixture_crash_at(fx, 2 + seed % 2, SIM_KILL);
            assert_int_equal(fixture_append(fx, 1, 100, -1), 0);
            assert_false(fixture_run(fx, 10000));
            fixture_restart(fx);
            fixture_crash_at(fx, operation, SIM_POWER);
            opened = fixture_open_dir(fx);
            if (!opened) {
                reopen(fx);
                assert_int_equal(log_damage_count(fx->log), 0);
            }
            fixture_free(fx);
        }
    }
}

static int64_t checkpoints(const struct log_fixture *fx)
{
    return log_dir_journal_stats(fx->dir).checkpoints;
}

static void test_quiet_log_is_synced_once_a_minute(void **state UNUSED)
{
    struct log_fixture *fx = open_log(1);
    log_dir_configure_offset_checkpoints(fx->dir, 5000, 3600000);
    for (int i = 1; i <= 20; i++) {
        commit(fx, 1, 100);
        log_set_high_watermark(fx->log, i + 1);
        assert_true(fixture_run(fx, 6200));
        assert_int_equal(fx->log->entry->checkpointed_high_watermark, i + 1);
        assert_int_equal(checkpoints(fx), i / 10);
    }
    fixture_free(fx);
}

static void test_high_watermark_reveals_lost_journal(void **state UNUSED)
{
    for (int is_lost = 0; is_lost < 2; is_lost++) {
        struct log_fixture *fx = open_log(2);
        size_t synced_size = file_size(fx, SEGMENT);
        commit(fx, 5, 100);
        log_set_high_watermark(fx->log, 6);
        assert_true(fixture_run(fx, 5500));
        fixture_crash(fx, SIM_POWER);
        cut_file(fx, SEGMENT, synced_size);
        if (is_lost) {
            sim_disk_remove(fx->node, JOURNAL);
        }
        reopen(fx);
        assert_int_equal(log_recovered_high_watermark(fx->log), 6);
        assert_int_equal(log_damage_count(fx->log), is_lost);
        fixture_free(fx);
    }
}

static void test_missing_replica_is_noticed_before_release(void **state UNUSED)
{
    struct log_fixture *fx = open_log(3);
    fixture_truncate(fx, 0);
    assert_true(fixture_run(fx, 1000));
    commit(fx, 3, 100);
    log_set_high_watermark(fx->log, 3);
    assert_true(fixture_run(fx, 5500));
    assert_true(journal_commits(fx) > 0 && checkpoints(fx) == 0);
    fixture_crash(fx, SIM_POWER);
    sim_disk_remove(fx->node, PARTITION);
    fixture_restart(fx);
    assert_true(fixture_open_dir(fx));
    assert_true(log_dir_is_missing_partition(fx->dir, "topic", 3));
    fixture_free(fx);
}

/* Without a journal, only the commit point shows records that are newer than the checkpoint. */
static void test_commit_point_reveals_missing_replica(void **state UNUSED)
{
    static const char checkpoint[] = "0\n1\ntopic 3 0\n";
    struct log_fixture *fx = fixture_new(3);
    fx->repairs_damage = true;
    fx->journal_bytes = 0;
    assert_true(fixture_open(fx));
    log_dir_write_durability(fx->dir, &(struct durability_file){.broker_epoch = BROKER_EPOCH}, NULL,
                             NULL);
    log_begin_epoch(fx->log, fx->epoch);
    commit(fx, 3, 100);
    assert_true(fixture_run(fx, 100));
    fixture_crash(fx, SIM_KILL);
    sim_disk_put(fx->node, DIR "/replication-offset-checkpoint", checkpoint, strlen(checkpoint));
    sim_disk_remove(fx->node, PARTITION);
    fixture_restart(fx);
    assert_true(fixture_open_dir(fx));
    assert_int_equal(fx->found.intact.broker_epoch, -1);
    assert_false(
        log_dir_is_missing_partition(fx->dir, "topic", 3)); /* No offset is checkpointed. */
    fixture_free(fx);
}

static void test_rolled_segment_is_released_soon(void **state UNUSED)
{
    for (int rolls_first = 0; rolls_first < 2; rolls_first++) {
        struct log_fixture *fx = open_log(4);
        assert_int_equal(fixture_append(fx, 1, 100, -1), 0);
        assert_true(rolls_first || fixture_wait_durable(fx));
        log_roll(fx->log);
        assert_true(fixture_run(fx, 5500));
        assert_int_equal(journal_commits(fx), 1);
        assert_int_equal(log_recoverable_end(fx->log), 2);
        commit(fx, 3, 100);
        assert_true(fixture_run(fx, 50000));
        assert_int_equal(checkpoints(fx), 1);
        fixture_free(fx);
    }
}

static void test_purge_does_not_wait_for_the_clock(void **state UNUSED)
{
    static const uint8_t zeros[JOURNAL_BYTES - JOURNAL_RING_POSITION];
    struct log_fixture *fx = open_log(6);
    LOCAL_BYTES(content);
    commit(fx, 3, 100);
    dir_purge_offset_checkpoints(fx->dir);
    journal_erase_removed_logs(fx->dir);
    assert_true(fixture_run(fx, 1000) && sim_disk_get(fx->node, JOURNAL, &content));
    assert_memory_equal(content.data + JOURNAL_RING_POSITION, zeros, sizeof zeros);
    fixture_free(fx);
}

static void test_commit_notices_removed_journal(void **state UNUSED)
{
    struct log_fixture *fx = open_log(7);
    sim_disk_remove(fx->node, JOURNAL);
    commit(fx, 1, 100);
    assert_true(fixture_run(fx, 1000));
    assert_int_equal(log_recoverable_end(fx->log), 2);
    fixture_free(fx);
}

/* Three batches share a request of 1 MiB, or one that exceeds the journal's memory. */
static void test_buffers_are_shared_and_charged(void **state UNUSED)
{
    for (int fits = 0; fits < 2; fits++) {
        struct log_fixture *fx = open_log(8);
        size_t synced_size = file_size(fx, SEGMENT);
        struct buf *batch = fixture_build(fx, 1, 100, -1, 1000);
        struct buf *request = buf_new(fits ? 1 << 20 : 20 << 20);
        for (int i = 0; i < 3; i++, request->size += batch->size) {
            memcpy(request->data + request->size, batch->data, batch->size);
        }
        struct log_append_result result;
        log_set_has_followers(fx->log, true);
        sim_disk_hang(fx->node, 1U << SIM_WRITE, JOURNAL_FILE, 1000000);
        log_append_as_leader(fx->log, request, 0, request->size, fx->epoch, &result);
        assert_true(fixture_run(fx, 500));
        assert_int_equal(request->refs, fits ? 4 : 1);
        assert_in_range(fx->dir->journal.charged_bytes - (fits << 20), 300, 3000);
        assert_true(fixture_run(fx, 1000));
        assert_int_equal(request->refs, 1);
        assert_int_equal(fx->dir->journal.charged_bytes, 0);
        fixture_crash(fx, SIM_KILL);
        cut_file(fx, SEGMENT, synced_size);
        reopen(fx);
        LOCAL_BYTES(content);
        assert_true(sim_disk_get(fx->node, SEGMENT, &content));
        assert_int_equal(content.size, synced_size + request->size);
        assert_memory_equal(content.data + synced_size, request->data, request->size);
        buf_unref(request);
        buf_unref(batch);
        fixture_free(fx);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        SLOW_TEST(cmocka_unit_test(test_power_loss_while_replaying_an_unsynced_commit)),
        cmocka_unit_test(test_small_commit_is_one_synced_write),
        SLOW_TEST(cmocka_unit_test(test_bulk_data_is_written_once)),
        cmocka_unit_test(test_ring_wraps),
        cmocka_unit_test(test_released_entries_are_erased_in_time),
        cmocka_unit_test(test_erasure_spares_unreleased_entries),
        cmocka_unit_test(test_full_ring_is_not_overwritten),
        cmocka_unit_test(test_recovery_points_do_not_rely_on_journal),
        cmocka_unit_test(test_clean_close_leaves_no_trace),
        cmocka_unit_test(test_truncated_records_do_not_return),
        cmocka_unit_test(test_repeated_truncation_leaves_no_old_commit_point),
        cmocka_unit_test(test_replay_survives_power_loss),
        cmocka_unit_test(test_journal_of_missing_segment_is_set_aside),
        cmocka_unit_test(test_replay_after_cleanup_job),
        cmocka_unit_test(test_replay_with_damaged_topic_id),
        cmocka_unit_test(test_replay_without_commit_points),
        cmocka_unit_test(test_replay_before_the_first_checkpoint),
        cmocka_unit_test(test_failed_read_without_tag_keeps_journal),
        cmocka_unit_test(test_no_replay_after_another_broker),
        cmocka_unit_test(test_entries_without_topic_id_need_its_copy),
        cmocka_unit_test(test_commit_on_full_disk_has_commit_point),
        cmocka_unit_test(test_older_copy_has_damage),
        cmocka_unit_test(test_loss_after_release_is_damage),
        cmocka_unit_test(test_no_replay_over_other_batches),
        cmocka_unit_test(test_replay_overwrites_garbage),
        cmocka_unit_test(test_old_journal_does_not_undo_compaction),
        cmocka_unit_test(test_damaged_journal),
        cmocka_unit_test(test_unreadable_journal),
        cmocka_unit_test(test_removed_journal_is_replaced),
        cmocka_unit_test(test_failed_replay_keeps_journal),
        cmocka_unit_test(test_failed_commit_is_not_acknowledged),
        cmocka_unit_test(test_failed_writeback_releases_nothing),
        cmocka_unit_test(test_overwrite_without_space),
        cmocka_unit_test(test_loss_is_reported_after_second_crash),
        cmocka_unit_test(test_rare_high_watermark_checkpoints),
        cmocka_unit_test(test_removed_tag_is_restored),
        cmocka_unit_test(test_journal_needs_free_space),
        cmocka_unit_test(test_quiet_log_is_synced_once_a_minute),
        cmocka_unit_test(test_high_watermark_reveals_lost_journal),
        cmocka_unit_test(test_missing_replica_is_noticed_before_release),
        cmocka_unit_test(test_commit_point_reveals_missing_replica),
        cmocka_unit_test(test_rolled_segment_is_released_soon),
        cmocka_unit_test(test_purge_does_not_wait_for_the_clock),
        cmocka_unit_test(test_commit_notices_removed_journal),
        cmocka_unit_test(test_buffers_are_shared_and_charged),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
