/* Replica deletion, creation and shutdown on a full disk. */
#include "tests/unit/replica/world.h"

static const int32_t alone[] = {1};

static void on_appended(struct replica_append *append)
{
    *(bool *)append->ctx = true;
}

static void append(struct world *w, struct uuid id)
{
    bool done = false;
    struct replica_append one = {.done = on_appended, .ctx = &done};
    struct buf *buf = world_batch(-1, -1, "a value");
    assert_false(replica_append(world_replica(w, id, 0), buf, 0, buf->size, 1, &one));
    buf_unref(buf);
    world_wait(w, &done);
    assert_int_equal(one.error, 0);
}

static void on_closed(void *ctx)
{
    *(bool *)ctx = true;
}

static void stop(struct world *w)
{
    bool closed = false;
    replicas_close(w->replicas, on_closed, &closed);
    world_wait(w, &closed);
}

/* Shutdown completes even if deleting a file needs free space, as it can on btrfs. */
static void test_deletion_on_full_disk(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct uuid id = world_topic(w, "orders", 1, alone, 1);
    struct record_list list = {0};
    append(w, id);
    sim_disk_fail(w->node, 1U << SIM_RENAME | 1U << SIM_UNLINK, "orders-0", 1, ERR_NO_SPACE, true);
    put_remove(&list, id);
    world_apply(w, &list);
    world_run(w, 3000);
    assert_true(log_dir_full(w->dir));
    stop(w);
    assert_false(log_dir_failed(w->dir));
    world_free(w);
}

/* A new partition waits until a deleted one is removed from the checkpoint files. Shutdown
 * completes even if a full disk blocks that write. */
static void test_opening_waits_for_a_checkpoint(void **state)
{
    (void)state;
    for (int late = 0; late < 2; late++) { /* The disk fills before or during shutdown. */
        struct world *w = world_new(2);
        struct uuid id = world_topic(w, "orders", 1, alone, 1);
        struct record_list list = {0};
        append(w, id);
        sim_disk_fail(w->node, 1U << SIM_WRITE, "checkpoint", 1, ERR_NO_SPACE, true);
        put_remove(&list, id);
        world_apply(w, &list);
        world_run(w, late == 0 ? 3000 : 0);
        put_topic(&list, "payments", uuid_from_number(5));
        put_partition(&list, uuid_from_number(5), 0, 1, alone, 1);
        world_apply(w, &list);
        world_run(w, late == 0 ? 3000 : 0);
        assert_int_equal(log_dir_full(w->dir), late == 0);
        stop(w);
        assert_false(log_dir_failed(w->dir));
        world_free(w);
    }
}

/* A recreated partition stays offline until there is space to rename the old topic's directory. */
static void test_stray_rename_on_full_disk(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct uuid old = world_topic(w, "orders", 1, alone, 1);
    struct uuid id = uuid_from_number(5);
    struct record_list list = {0};
    append(w, old);
    world_close(w);
    put_remove(&list, old);
    put_topic(&list, "orders", id);
    put_partition(&list, id, 0, 1, alone, 1);
    world_open(w);
    sim_disk_fail(w->node, 1U << SIM_RENAME, "orders-0", 1, ERR_NO_SPACE, true);
    world_apply(w, &list);
    world_run(w, 100000);
    assert_int_equal(replica_check(world_replica(w, id, 0), -1, true), KAFKA_KAFKA_STORAGE_ERROR);
    sim_disk_heal(w->node);
    world_run(w, 100000);
    assert_int_equal(replica_check(world_replica(w, id, 0), -1, true), 0);
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_deletion_on_full_disk),
        cmocka_unit_test(test_opening_waits_for_a_checkpoint),
        cmocka_unit_test(test_stray_rename_on_full_disk),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
