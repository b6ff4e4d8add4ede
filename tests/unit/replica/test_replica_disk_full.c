/* Replica deletion, creation and shutdown on a full disk. */
#include "tests/support/test_main.h"
#include "tests/unit/replica/fixture.h"

static const int32_t local_only[] = {1};

static void on_appended(struct replica_append *append)
{
    *(bool *)append->ctx = true;
}

static void append(struct fixture *f, struct uuid id)
{
    bool done = false;
    struct replica_append one = {.done = on_appended, .ctx = &done};
    struct buf *buf = fixture_batch(-1, -1, "a value");
    assert_false(replica_append(fixture_replica(f, id, 0), buf, 0, buf->size, 1, &one));
    buf_unref(buf);
    fixture_wait(f, &done);
    assert_int_equal(one.error, 0);
}

static void on_closed(void *ctx)
{
    *(bool *)ctx = true;
}

static void stop(struct fixture *f)
{
    bool closed = false;
    replicas_close(f->replicas, on_closed, &closed);
    fixture_wait(f, &closed);
}

/* Shutdown completes even if deleting a file needs free space, as it can on btrfs. */
static void test_deletion_on_full_disk(void **state)
{
    (void)state;
    struct fixture *f = fixture_new(1);
    struct uuid id = fixture_topic(f, "orders", 1, local_only, 1);
    struct record_list list = {0};
    append(f, id);
    sim_disk_fail(f->node, 1U << SIM_RENAME | 1U << SIM_UNLINK, "orders-0", 1, ERR_NO_SPACE, true);
    put_remove(&list, id);
    fixture_apply(f, &list);
    fixture_run(f, 3500);
    assert_true(log_dir_full(f->dir));
    stop(f);
    assert_false(log_dir_failed(f->dir));
    fixture_free(f);
}

/* A new partition cannot open until a deleted partition has been removed from the offset checkpoint
 * files. Shutdown must complete even if a full disk prevents rewriting those files. */
static void test_opening_waits_for_a_checkpoint(void **state)
{
    (void)state;
    /* The broker notices the full disk before shutdown (late=0) or during it (late=1). */
    for (int late = 0; late < 2; late++) {
        struct fixture *f = fixture_new(2);
        struct uuid id = fixture_topic(f, "orders", 1, local_only, 1);
        struct record_list list = {0};
        append(f, id);
        sim_disk_fail(f->node, 1U << SIM_WRITE, "checkpoint", 1, ERR_NO_SPACE, true);
        put_remove(&list, id);
        fixture_apply(f, &list);
        fixture_run(f, late == 0 ? 3000 : 0);
        put_topic(&list, "payments", uuid_from_number(5));
        put_partition(&list, uuid_from_number(5), 0, 1, local_only, 1);
        fixture_apply(f, &list);
        fixture_run(f, late == 0 ? 3000 : 0);
        assert_int_equal(log_dir_full(f->dir), late == 0);
        stop(f);
        assert_false(log_dir_failed(f->dir));
        fixture_free(f);
    }
}

/* A recreated partition stays offline until there is space to rename the old topic's directory. */
static void test_stray_rename_on_full_disk(void **state)
{
    (void)state;
    struct fixture *f = fixture_new(3);
    struct uuid old = fixture_topic(f, "orders", 1, local_only, 1);
    struct uuid id = uuid_from_number(5);
    struct record_list list = {0};
    append(f, old);
    fixture_close(f);
    put_remove(&list, old);
    put_topic(&list, "orders", id);
    put_partition(&list, id, 0, 1, local_only, 1);
    fixture_open(f);
    sim_disk_fail(f->node, 1U << SIM_RENAME, "orders-0", 1, ERR_NO_SPACE, true);
    fixture_apply(f, &list);
    fixture_run(f, 100000);
    assert_int_equal(replica_check(fixture_replica(f, id, 0), -1, true), KAFKA_KAFKA_STORAGE_ERROR);
    sim_disk_heal(f->node);
    fixture_run(f, 100000);
    assert_int_equal(replica_check(fixture_replica(f, id, 0), -1, true), 0);
    fixture_free(f);
}

/* Starts a broker that finds the directory of a topic that was deleted while it was down, on a disk
 * that refuses to rename it. */
static struct fixture *start_with_refused_stray(struct uuid *id)
{
    struct fixture *f = fixture_new(4);
    struct record_list list = {0};
    *id = fixture_topic(f, "orders", 1, local_only, 1);
    append(f, *id);
    fixture_close(f);
    put_remove(&list, *id);
    fixture_open(f);
    sim_disk_fail(f->node, 1U << SIM_RENAME, "orders-0", 1, ERR_NO_SPACE, true);
    fixture_apply(f, &list);
    replicas_rename_strays(f->replicas);
    fixture_run(f, 100000);
    assert_true(sim_disk_exists(f->node, "/data/logs/orders-0"));
    sim_disk_heal(f->node);
    return f;
}

/* In seed 102001194 of --tiering, the directory stayed until the next start, and was not counted.
 */
static void test_refused_stray_is_renamed_later(void **state)
{
    (void)state;
    struct uuid id;
    struct fixture *f = start_with_refused_stray(&id);
    fixture_run(f, 100000);
    assert_false(sim_disk_exists(f->node, "/data/logs/orders-0"));
    assert_false(log_dir_failed(f->dir));
    fixture_free(f);
}

static void test_refused_stray_that_is_assigned_again_stays(void **state)
{
    (void)state;
    struct uuid id;
    struct fixture *f = start_with_refused_stray(&id);
    struct record_list list = {0};
    put_topic(&list, "orders", id);
    put_partition(&list, id, 0, 1, local_only, 1);
    fixture_apply(f, &list);
    fixture_run(f, 100000);
    assert_true(sim_disk_exists(f->node, "/data/logs/orders-0"));
    assert_int_equal(log_end(replica_log(fixture_replica(f, id, 0))), 1);
    fixture_free(f);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_deletion_on_full_disk),
        cmocka_unit_test(test_opening_waits_for_a_checkpoint),
        cmocka_unit_test(test_stray_rename_on_full_disk),
        cmocka_unit_test(test_refused_stray_is_renamed_later),
        cmocka_unit_test(test_refused_stray_that_is_assigned_again_stays),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
