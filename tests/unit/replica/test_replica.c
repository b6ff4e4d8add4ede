/* Appends, acknowledgements and the replica lifecycle on a single broker. */
#include "common/base/mem.h"
#include "tests/support/test_main.h"
#include "tests/unit/replica/fixture.h"

static const int32_t local_only[] = {1};
static const int32_t pair[] = {1, 2};

struct wait {
    struct replica_append append;
    bool done;
    int order; /* The position of this append in completion order. */
    int *counter;
    struct wait *cancels; /* An append to cancel from this append's callback. */
};

static void on_done(struct replica_append *append)
{
    struct wait *wait = CONTAINER_OF(append, struct wait, append);
    assert_false(wait->done);
    wait->done = true;
    wait->order = ++*wait->counter;
    if (wait->cancels != NULL) {
        replica_append_cancel(&wait->cancels->append);
    }
}

static int counter;

/* Appends one record. Returns true if the append completed immediately. */
static bool append(struct replica *replica, struct wait *wait, int16_t acks, int64_t producer,
                   int32_t sequence)
{
    *wait = (struct wait){.append.done = on_done, .counter = &counter};
    struct buf *buf = fixture_batch(producer, sequence, "a value");
    bool now = replica_append(replica, buf, 0, buf->size, acks, &wait->append);
    buf_unref(buf);
    return now;
}

struct watcher {
    struct replica_watch watch;
    int fired;
};

static void on_watch(struct replica_watch *watch)
{
    CONTAINER_OF(watch, struct watcher, watch)->fired++;
}

static void set_leader(struct fixture *f, struct uuid id, int32_t leader)
{
    struct record_list list = {0};
    put_leader(&list, id, 0, leader);
    fixture_apply(f, &list);
}

static void set_isr(struct fixture *f, struct uuid id, const int32_t *isr, int32_t count)
{
    struct record_list list = {0};
    put_isr(&list, id, 0, isr, count);
    fixture_apply(f, &list);
}

static void test_acks(void **state)
{
    (void)state;
    struct fixture *f = fixture_new(1);
    struct uuid id = fixture_topic(f, "orders", 1, local_only, 1);
    struct replica *replica = fixture_replica(f, id, 0);
    struct wait none;
    struct wait one;
    struct wait acks_all;
    assert_true(append(replica, &none, 0, -1, -1));
    assert_int_equal(none.append.error, 0);
    assert_int_equal(none.append.base_offset, 0);
    assert_false(append(replica, &one, 1, -1, -1));
    assert_false(append(replica, &acks_all, -1, -1, -1));
    assert_false(one.done);
    assert_int_equal(replica_high_watermark(replica), 0);
    fixture_wait(f, &acks_all.done);
    assert_true(one.done);
    assert_true(one.order < acks_all.order);
    assert_int_equal(one.append.base_offset, 1);
    assert_int_equal(acks_all.append.base_offset, 2);
    assert_int_equal(acks_all.append.log_start_offset, 0);
    assert_int_equal(acks_all.append.log_append_time_ms, -1);
    assert_int_equal(log_durable_end(replica_log(replica)), 3);
    assert_int_equal(replica_high_watermark(replica), 3);
    replica_append_cancel(&acks_all.append); /* Cancelling a completed append does nothing. */
    fixture_free(f);
}

/* Gives the queued append a write job of its own, so that it is written but unsynced for a time. */
static void write_before_sync(struct replica *replica)
{
    log_set_has_followers(replica_log(replica), true);
}

/* With flush.messages=1 an append waits for the fsync; otherwise it waits only for the write. */
static void test_durability(void **state)
{
    (void)state;
    struct fixture *f = fixture_new(2);
    struct replica *hard = fixture_replica(f, fixture_topic(f, "hard", 1, local_only, 1), 0);
    struct replica *soft = fixture_replica(f, fixture_topic(f, "soft", 1, local_only, 1), 0);
    struct wait a;
    struct wait b;
    /* Append to both topics before slowing the disk, because the first append also creates the
     * partition directory. */
    assert_false(append(hard, &a, -1, -1, -1));
    assert_false(append(soft, &b, -1, -1, -1));
    fixture_wait(f, &a.done);
    fixture_wait(f, &b.done);
    sim_disk_latency(f->node, SIM_SYNC, (struct sim_latency){.min_us = 900000, .max_us = 900000});
    assert_false(append(hard, &a, -1, -1, -1));
    write_before_sync(hard);
    assert_false(append(soft, &b, -1, -1, -1));
    fixture_run(f, 500);
    assert_true(b.done);
    assert_int_equal(replica_high_watermark(soft), 2);
    assert_int_equal(log_durable_end(replica_log(soft)), 0);
    assert_int_equal(log_end(replica_log(hard)), 2);
    assert_false(a.done);
    assert_int_equal(replica_high_watermark(hard), 1);
    fixture_wait(f, &a.done);
    assert_int_equal(log_durable_end(replica_log(hard)), 2);
    fixture_free(f);
}

static void set_flush_messages(struct fixture *f, int64_t flush_messages)
{
    struct record_list list = {0};
    f->flush_messages = flush_messages;
    put_config(&list, IMAGE_RESOURCE_TOPIC, "any", "flush.messages", "x");
    fixture_apply(f, &list);
}

/* Changes flush.messages at run time. Setting it to 1 keeps the high watermark, fsyncs the existing
 * records and makes new appends wait for an fsync. Raising it completes the appends that were
 * waiting. */
static void test_durability_changed(void **state)
{
    (void)state;
    struct fixture *f = fixture_new(9);
    f->flush_messages = INT64_MAX;
    struct replica *any = fixture_replica(f, fixture_topic(f, "any", 1, local_only, 1), 0);
    struct wait a;
    assert_false(append(any, &a, -1, -1, -1));
    fixture_wait(f, &a.done);
    assert_int_equal(replica_high_watermark(any), 1);
    assert_int_equal(log_durable_end(replica_log(any)), 0);
    sim_disk_latency(f->node, SIM_SYNC, (struct sim_latency){.min_us = 900000, .max_us = 900000});
    sim_disk_latency(f->node, SIM_SYNC_DIR,
                     (struct sim_latency){.min_us = 900000, .max_us = 900000});
    set_flush_messages(f, 1);
    assert_false(append(any, &a, -1, -1, -1));
    write_before_sync(any);
    fixture_run(f, 500);
    assert_int_equal(log_end(replica_log(any)), 2);
    assert_int_equal(log_durable_end(replica_log(any)), 0);
    assert_int_equal(replica_high_watermark(any), 1);
    assert_false(a.done);
    fixture_wait(f, &a.done);
    assert_int_equal(a.append.error, 0);
    assert_true(log_durable_end(replica_log(any)) >= 2);
    assert_int_equal(replica_high_watermark(any), 2);
    assert_false(append(any, &a, -1, -1, -1));
    write_before_sync(any);
    fixture_run(f, 500);
    assert_false(a.done);
    set_flush_messages(f, INT64_MAX);
    fixture_run(f, 10);
    assert_true(a.done);
    assert_int_equal(a.append.error, 0);
    assert_int_equal(replica_high_watermark(any), 3);
    assert_int_equal(log_durable_end(replica_log(any)), 2);
    assert_false(append(any, &a, -1, -1, -1));
    fixture_run(f, 100);
    assert_true(a.done);
    assert_int_equal(replica_high_watermark(any), 4);
    fixture_run(f, 5000);
    /* Setting flush.messages=1 must fsync the existing records, even without another append. */
    set_flush_messages(f, 1);
    fixture_run(f, 5000);
    assert_int_equal(log_durable_end(replica_log(any)), 4);
    assert_int_equal(replica_high_watermark(any), 4);
    fixture_free(f);
}

/* A config change takes effect even if it arrives while the log is opening. */
static void test_durability_changed_while_opening(void **state)
{
    (void)state;
    struct fixture *f = fixture_new(10);
    struct wait a;
    f->flush_messages = INT64_MAX;
    struct uuid id = fixture_topic(f, "any", 1, local_only, 1);
    fixture_close(f);
    fixture_open(f);
    fixture_apply_all(f);
    assert_int_equal(replica_check(fixture_replica(f, id, 0), -1, true),
                     KAFKA_NOT_LEADER_OR_FOLLOWER);
    set_flush_messages(f, 1);
    fixture_run(f, 1000);
    assert_false(append(fixture_replica(f, id, 0), &a, -1, -1, -1));
    fixture_wait(f, &a.done);
    assert_int_equal(a.append.error, 0);
    fixture_free(f);
}

/* A duplicate batch is not acknowledged before the original is on disk. */
static void test_duplicate(void **state)
{
    (void)state;
    struct fixture *f = fixture_new(3);
    struct replica *replica = fixture_replica(f, fixture_topic(f, "orders", 1, local_only, 1), 0);
    struct wait first;
    struct wait again;
    struct wait late;
    assert_false(append(replica, &first, -1, 7, 0));
    assert_false(append(replica, &again, -1, 7, 0));
    assert_false(again.done);
    /* Cancel the first append, as if its client had disconnected. Its record stays in the log. */
    replica_append_cancel(&first.append);
    fixture_wait(f, &again.done);
    assert_false(first.done);
    assert_int_equal(again.append.error, 0);
    assert_int_equal(again.append.base_offset, 0);
    assert_int_equal(log_end(replica_log(replica)), 1);
    sim_disk_stall(f->node, 100000);
    assert_false(append(replica, &first, -1, -1, -1));
    /* This duplicate must be acknowledged despite the stalled disk, because the original batch is
     * already written. */
    assert_false(append(replica, &late, -1, 7, 0));
    fixture_run(f, 10);
    assert_true(late.done && !first.done);
    assert_int_equal(late.append.base_offset, 0);
    assert_int_equal(log_end(replica_log(replica)), 1);
    fixture_free(f);
}

/* An append's callback may cancel the append that would complete next. */
static void test_cancel_from_callback(void **state)
{
    (void)state;
    struct fixture *f = fixture_new(4);
    struct replica *replica = fixture_replica(f, fixture_topic(f, "orders", 1, local_only, 1), 0);
    struct wait a;
    struct wait b;
    struct wait c;
    assert_false(append(replica, &a, -1, -1, -1));
    assert_false(append(replica, &b, -1, -1, -1));
    assert_false(append(replica, &c, -1, -1, -1));
    a.cancels = &b;
    fixture_wait(f, &c.done);
    assert_true(a.done);
    assert_false(b.done);
    fixture_free(f);
}

static void test_epoch_change(void **state)
{
    (void)state;
    struct fixture *f = fixture_new(5);
    struct uuid id = fixture_topic(f, "orders", 1, pair, 2);
    struct replica *replica = fixture_replica(f, id, 0);
    struct wait wait;
    struct watcher watcher = {.watch.fire = on_watch};
    set_isr(f, id, local_only, 1);
    fixture_run(f, 10);
    int led = f->elected;
    int32_t epoch = replica_leader_epoch(replica);
    assert_false(append(replica, &wait, -1, -1, -1));
    replica_watch(replica, &watcher.watch);
    set_leader(f, id, 2);
    assert_true(wait.done);
    assert_int_equal(wait.append.error, KAFKA_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(wait.append.base_offset, -1);
    assert_int_equal(f->lost, 1);
    fixture_run(f, 100);
    assert_int_equal(watcher.fired, 1);
    assert_int_equal(replica_check(replica, -1, true), KAFKA_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(replica_check(replica, -1, false), 0);
    assert_int_equal(replica_check(replica, epoch, false), KAFKA_FENCED_LEADER_EPOCH);
    assert_int_equal(replica_check(replica, epoch + 2, false), KAFKA_UNKNOWN_LEADER_EPOCH);
    assert_true(append(replica, &wait, -1, -1, -1));
    assert_int_equal(wait.append.error, KAFKA_NOT_LEADER_OR_FOLLOWER);
    set_leader(f, id, 1);
    fixture_run(f, 100);
    assert_int_equal(f->elected, led + 1);
    assert_int_equal(log_last_epoch(replica_log(replica)), replica_leader_epoch(replica));
    /* As in Apache Kafka 4.4.0, a leader that stays keeps its appends until they are replicated. */
    set_isr(f, id, pair, 2);
    assert_false(append(replica, &wait, -1, -1, -1));
    set_leader(f, id, 1);
    assert_int_equal(f->lost, 2);
    fixture_run(f, 100);
    assert_false(wait.done);
    set_isr(f, id, local_only, 1);
    fixture_wait(f, &wait.done);
    assert_int_equal(wait.append.error, KAFKA_NONE);
    assert_int_equal(wait.append.base_offset, replica_high_watermark(replica) - 1);
    assert_int_equal(f->elected, led + 2);
    fixture_free(f);
}

static void test_min_isr(void **state)
{
    (void)state;
    struct fixture *f = fixture_new(6);
    f->min_isr = 2;
    struct uuid id = fixture_topic(f, "orders", 1, pair, 2);
    struct replica *replica = fixture_replica(f, id, 0);
    struct wait wait;
    struct wait leader_only;
    set_isr(f, id, local_only, 1);
    fixture_run(f, 10);
    assert_true(append(replica, &wait, -1, -1, -1));
    assert_int_equal(wait.append.error, KAFKA_NOT_ENOUGH_REPLICAS);
    assert_int_equal(log_assigned_end(replica_log(replica)), 0); /* Nothing was appended. */
    assert_false(append(replica, &leader_only, 1, -1, -1));
    fixture_wait(f, &leader_only.done);
    /* The high watermark does not advance below min.insync.replicas (KIP-966). */
    assert_int_equal(replica_high_watermark(replica), 0);
    /* min.insync.replicas is capped at the replication factor. */
    struct replica *lone = fixture_replica(f, fixture_topic(f, "lone", 1, local_only, 1), 0);
    assert_false(append(lone, &wait, -1, -1, -1));
    fixture_wait(f, &wait.done);
    assert_int_equal(wait.append.error, 0);
    fixture_free(f);
}

/* One metadata update raises min.insync.replicas and makes this broker the only ISR member. The
 * high watermark must not advance under the old config. */
static void test_min_isr_before_leading(void **state)
{
    (void)state;
    struct fixture *f = fixture_new(21);
    struct uuid id = fixture_topic(f, "orders", 1, pair, 2);
    struct replica *replica = fixture_replica(f, id, 0);
    struct record_list list = {0};
    struct wait wait;
    assert_false(append(replica, &wait, 1, -1, -1));
    fixture_wait(f, &wait.done);
    assert_int_equal(replica_high_watermark(replica), 0);
    f->min_isr = 2;
    put_config(&list, IMAGE_RESOURCE_TOPIC, "orders", "min.insync.replicas", "2");
    put_leader(&list, id, 0, 2);
    put_isr(&list, id, 0, local_only, 1);
    put_leader(&list, id, 0, 1);
    fixture_apply(f, &list);
    fixture_run(f, 1000);
    assert_int_equal(replica_leader_epoch(replica), 2);
    assert_int_equal(replica_high_watermark(replica), 0);
    fixture_free(f);
}

/* One metadata update lowers min.insync.replicas, and takes the leadership from this broker or only
 * changes the partition epoch. The event loop runs between the slices of the update. */
static void test_lower_min_isr_waits_for_the_role(void **state)
{
    (void)state;
    for (int is_replaced = 0; is_replaced < 2; is_replaced++) {
        struct fixture *f = fixture_new(22);
        f->min_isr = 2;
        struct uuid id = fixture_topic(f, "orders", 1, pair, 2);
        struct replica *replica = fixture_replica(f, id, 0);
        struct record_list list = {0};
        struct image_delta delta = {0};
        struct wait wait;
        put_isr(&list, id, 0, local_only, 1);
        fixture_apply(f, &list);
        assert_false(append(replica, &wait, 1, -1, -1));
        fixture_wait(f, &wait.done);

        put_isr(&list, id, 0, &pair[is_replaced], 1);
        if (is_replaced) {
            put_leader(&list, id, 0, 2);
        }
        f->min_isr = 1;
        put_config(&list, IMAGE_RESOURCE_TOPIC, "orders", "min.insync.replicas", "1");
        struct bytes batch = batch_of(&list, f->next_record, 1, false);
        assert_int_equal(image_apply_batches(f->image, &delta, batch.data, batch.size, NULL),
                         ERR_NONE);
        replicas_begin_update(f->replicas, f->image, &delta);
        do {
            fixture_run(f, 10);
        } while (!replicas_continue_update(f->replicas, &(int64_t){1}));
        fixture_run(f, 10);
        assert_int_equal(replica_high_watermark(replica),
                         is_replaced ? 0 : log_end(replica_log(replica)));
        image_delta_clear(&delta);
        bytes_free(&batch);
        record_list_free(&list);
        fixture_free(f);
    }
}

/* If the ISR shrinks after the append, the error is NOT_ENOUGH_REPLICAS_AFTER_APPEND, because the
 * record is in the log and a retry could duplicate it. */
static void test_min_isr_after_append(void **state)
{
    (void)state;
    struct fixture *f = fixture_new(13);
    f->min_isr = 2;
    struct uuid id = fixture_topic(f, "orders", 1, pair, 2);
    struct replica *replica = fixture_replica(f, id, 0);
    struct wait after;
    struct wait before;
    assert_false(append(replica, &after, -1, -1, -1));
    fixture_run(f, 1000);
    assert_false(after.done);
    struct replica_fetch fetch = {.replica_id = 2,
                                  .broker_epoch = -1,
                                  .current_leader_epoch = -1,
                                  .fetch_offset = 1,
                                  .last_fetched_epoch = -1,
                                  .known_high_watermark = INT64_MAX};
    assert_false(replica_follower_fetch(replica, &fetch));
    assert_int_equal(replica_high_watermark(replica), 1);
    set_isr(f, id, local_only, 1); /* The ISR shrinks before the append's callback runs. */
    fixture_wait(f, &after.done);
    assert_int_equal(after.append.error, KAFKA_NOT_ENOUGH_REPLICAS_AFTER_APPEND);
    assert_true(append(replica, &before, -1, -1, -1));
    assert_int_equal(before.append.error, KAFKA_NOT_ENOUGH_REPLICAS);
    assert_int_equal(log_assigned_end(replica_log(replica)), 1);
    fixture_free(f);
}

static void test_deletion(void **state)
{
    (void)state;
    struct fixture *f = fixture_new(7);
    struct uuid id = fixture_topic(f, "orders", 1, local_only, 1);
    struct replica *replica = fixture_replica(f, id, 0);
    struct wait wait;
    struct watcher watcher = {.watch.fire = on_watch};
    struct record_list list = {0};
    assert_false(append(replica, &wait, -1, -1, -1));
    replica_watch(replica, &watcher.watch);
    put_remove(&list, id);
    fixture_apply(f, &list);
    assert_true(wait.done);
    assert_int_equal(wait.append.error, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(watcher.fired, 1);
    assert_int_equal(f->lost, 1);
    assert_null(replicas_find(f->replicas, &id, 0));
    replica_watch_cancel(&watcher.watch);
    fixture_run(f, 1000);
    assert_false(sim_disk_exists(f->node, "/data/logs/orders-0"));
    fixture_free(f);
}

/* A topic is deleted while its log is opening, and recreated at once with the same name. */
static void test_delete_and_recreate(void **state)
{
    (void)state;
    for (uint64_t seed = 10; seed < 30; seed++) {
        struct fixture *f = fixture_new(seed);
        struct record_list list = {0};
        struct uuid first = uuid_from_number(1);
        struct uuid second = uuid_from_number(2);
        put_topic(&list, "orders", first);
        put_partition(&list, first, 0, 1, local_only, 1);
        fixture_apply(f, &list);
        sim_run_until(f->sim, NULL, NULL, 1000, seed - 10);
        put_remove(&list, first);
        put_topic(&list, "orders", second);
        put_partition(&list, second, 0, 1, local_only, 1);
        fixture_apply(f, &list);
        assert_null(replicas_find(f->replicas, &first, 0));
        fixture_run(f, 2000);
        struct replica *replica = fixture_replica(f, second, 0);
        assert_int_equal(replica_check(replica, -1, true), 0);
        struct wait wait;
        assert_false(append(replica, &wait, -1, -1, -1));
        fixture_wait(f, &wait.done);
        assert_int_equal(wait.append.error, 0);
        assert_int_equal(wait.append.base_offset, 0);
        fixture_free(f);
    }
}

/* Recreates thousands of topics in one metadata update. A quadratic lookup would time out. */
static void test_delete_and_recreate_many(void **state)
{
    (void)state;
    enum { MANY = 10000 };
    struct fixture *f = fixture_new(31);
    struct record_list list = {0};
    for (uint64_t generation = 0; generation < 2; generation++) {
        for (uint64_t i = 0; i < MANY; i++) {
            char name[32];
            struct uuid id = uuid_from_number(1000 + generation * MANY + i);
            snprintf(name, sizeof name, "orders-%d", (int)i);
            if (generation > 0) {
                put_remove(&list, uuid_from_number(1000 + i));
            }
            put_topic(&list, name, id);
            put_partition(&list, id, 0, 1, local_only, 1);
        }
        fixture_apply(f, &list);
        fixture_run(f, 5000);
        assert_true(replicas_logs_opened(f->replicas));
    }
    assert_int_equal(f->lost, MANY);
    assert_int_equal(f->elected, 2 * MANY);
    fixture_free(f);
}

/* A topic is deleted and recreated while the broker is down, so the old directory is still
 * there. */
static void test_stray(void **state)
{
    (void)state;
    for (int stuck = 0; stuck < 2; stuck++) {
        struct fixture *f = fixture_new(40);
        struct record_list list = {0};
        struct wait wait;
        struct uuid old = fixture_topic(f, "orders", 1, local_only, 1);
        append(fixture_replica(f, old, 0), &wait, -1, -1, -1);
        fixture_wait(f, &wait.done);
        fixture_close(f);
        put_remove(&list, old);
        struct uuid id = uuid_from_number(5);
        put_topic(&list, "orders", id);
        put_partition(&list, id, 0, 1, local_only, 1);
        fixture_open(f);
        if (stuck) {
            sim_disk_fail(f->node, 1U << SIM_RENAME, "orders-0", 1, ERR_IO, true);
        }
        fixture_apply(f, &list);
        fixture_run(f, 3000);
        assert_true(replicas_logs_opened(f->replicas));
        struct replica *replica = fixture_replica(f, id, 0);
        /* If the old directory cannot be renamed to "-stray", the new replica stays offline. */
        if (stuck) {
            assert_int_equal(replica_check(replica, -1, true), KAFKA_KAFKA_STORAGE_ERROR);
        } else {
            assert_int_equal(replica_check(replica, -1, true), 0);
            assert_int_equal(log_end(replica_log(replica)), 0);
            fixture_close(f);
        }
        fixture_free(f);
    }
}

static void test_failed_log(void **state)
{
    (void)state;
    struct fixture *f = fixture_new(8);
    struct uuid id = fixture_topic(f, "orders", 1, local_only, 1);
    struct replica *replica = fixture_replica(f, id, 0);
    struct wait wait;
    struct watcher watcher = {.watch.fire = on_watch};
    sim_disk_fail(f->node, 1U << SIM_WRITE, "orders-0", 1, ERR_IO, true);
    assert_false(append(replica, &wait, -1, -1, -1));
    replica_watch(replica, &watcher.watch);
    fixture_wait(f, &wait.done);
    assert_int_equal(wait.append.error, KAFKA_KAFKA_STORAGE_ERROR);
    assert_int_equal(watcher.fired, 1); /* The log failure must wake delayed fetches. */
    assert_int_equal(f->lost, 1);       /* The failure must be reported as lost leadership. */
    assert_int_equal(replica_check(replica, -1, false), KAFKA_KAFKA_STORAGE_ERROR);
    assert_true(append(replica, &wait, 1, -1, -1));
    assert_int_equal(wait.append.error, KAFKA_KAFKA_STORAGE_ERROR);
    fixture_free(f);
}

/* A partition whose log cannot be opened returns KAFKA_STORAGE_ERROR. */
static void test_unopenable(void **state)
{
    (void)state;
    struct fixture *f = fixture_new(9);
    struct uuid bad = fixture_topic(f, "bad", 1, local_only, 1);
    struct wait wait;
    assert_false(append(fixture_replica(f, bad, 0), &wait, -1, -1, -1));
    fixture_wait(f, &wait.done);
    fixture_close(f);
    fixture_open(f);
    sim_disk_fail(f->node, SIM_ANY_OP, "bad-0", 1, ERR_IO, true);
    fixture_apply_all(f);
    fixture_run(f, 1000);
    assert_int_equal(replica_check(fixture_replica(f, bad, 0), -1, true),
                     KAFKA_KAFKA_STORAGE_ERROR);
    assert_null(replica_log(fixture_replica(f, bad, 0)));
    fixture_free(f);
}

static void test_high_watermark_survives(void **state)
{
    (void)state;
    struct fixture *f = fixture_new(31);
    struct uuid id = fixture_topic(f, "orders", 1, local_only, 1);
    struct wait wait;
    for (int i = 0; i < 5; i++) {
        append(fixture_replica(f, id, 0), &wait, -1, -1, -1);
        fixture_wait(f, &wait.done);
    }
    fixture_close(f);
    fixture_open(f);
    fixture_apply_all(f);
    fixture_run(f, 1000);
    struct replica *replica = fixture_replica(f, id, 0);
    assert_int_equal(replica_high_watermark(replica), 5);
    assert_true(replica_high_watermark_known(replica));
    /* Shutdown fails waiting appends and reports the lost leadership. */
    append(replica, &wait, -1, -1, -1);
    int lost = f->lost;
    f->completed = false;
    fixture_close(f);
    assert_true(wait.done);
    assert_int_equal(wait.append.error, KAFKA_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(f->lost, lost + 1);
    fixture_free(f);
}

/* A sole replica exposes the correct high watermark at once, even without an offset checkpoint
 * file. */
static void test_sole_replica_restores_high_watermark(void **state)
{
    (void)state;
    struct fixture *f = fixture_new(32);
    struct uuid id = fixture_topic(f, "orders", 1, local_only, 1);
    struct wait wait;
    for (int i = 0; i < 3; i++) {
        append(fixture_replica(f, id, 0), &wait, -1, -1, -1);
        fixture_wait(f, &wait.done);
    }
    fixture_close(f);
    sim_disk_remove(f->node, "/data/logs/replication-offset-checkpoint");
    sim_disk_remove(f->node, "/data/logs/replication-offset-checkpoint.tmp");
    fixture_open(f);
    fixture_apply_all(f);
    const struct replica *replica = fixture_replica(f, id, 0);
    while (replica_check(replica, -1, true) != KAFKA_NONE) {
        assert_true(sim_step(f->sim));
    }
    assert_int_equal(replica_high_watermark(replica), 3);
    fixture_free(f);
}

/* The second topic is deleted before its replica finds the directory of the first, or after a full
 * disk has prevented the rename. */
static void test_stray_of_deleted_replica(void **state)
{
    (void)state;
    for (int has_failed = 0; has_failed < 2; has_failed++) {
        struct fixture *f = fixture_new(40);
        struct record_list list = {0};
        struct wait wait;
        struct uuid old = fixture_topic(f, "orders", 1, local_only, 1);
        append(fixture_replica(f, old, 0), &wait, -1, -1, -1);
        fixture_wait(f, &wait.done);
        fixture_close(f);
        put_remove(&list, old);
        struct uuid id = uuid_from_number(5);
        put_topic(&list, "orders", id);
        put_partition(&list, id, 0, 1, local_only, 1);
        fixture_open(f);
        fixture_apply(f, &list);
        if (has_failed) {
            sim_disk_fail(f->node, 1U << SIM_RENAME, "orders-0", 1, ERR_NO_SPACE, true);
            fixture_run(f, 3000);
            sim_disk_heal(f->node);
        }
        assert_true(sim_disk_exists(f->node, "/data/logs/orders-0"));
        put_remove(&list, id);
        fixture_apply(f, &list);
        fixture_run(f, 3000);
        assert_false(sim_disk_exists(f->node, "/data/logs/orders-0"));
        fixture_close(f);
        fixture_free(f);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_acks),
        cmocka_unit_test(test_durability),
        cmocka_unit_test(test_durability_changed),
        cmocka_unit_test(test_durability_changed_while_opening),
        cmocka_unit_test(test_duplicate),
        cmocka_unit_test(test_cancel_from_callback),
        cmocka_unit_test(test_epoch_change),
        cmocka_unit_test(test_min_isr),
        cmocka_unit_test(test_min_isr_before_leading),
        cmocka_unit_test(test_lower_min_isr_waits_for_the_role),
        cmocka_unit_test(test_min_isr_after_append),
        cmocka_unit_test(test_deletion),
        cmocka_unit_test(test_delete_and_recreate),
        SLOW_TEST(cmocka_unit_test(test_delete_and_recreate_many)),
        cmocka_unit_test(test_stray),
        cmocka_unit_test(test_stray_of_deleted_replica),
        cmocka_unit_test(test_failed_log),
        cmocka_unit_test(test_unopenable),
        cmocka_unit_test(test_high_watermark_survives),
        cmocka_unit_test(test_sole_replica_restores_high_watermark),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
