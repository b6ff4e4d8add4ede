/* Tests logs that hold batches whose header has no maximum timestamp, as Sarama up to 1.45.0 sends
 * them. As in Apache Kafka 4.4.0, retention and ListOffsets must use the records' own
 * timestamps. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "tests/support/test_main.h"
#include "tests/unit/log/keyed_log_fixture.h"

static struct buf *unset_batch(struct log_fixture *fx, int64_t timestamp)
{
    struct buf *buf =
        build_batch(fx, &(struct batch_spec){.key = "n", .producer = -1, .timestamp = timestamp});
    struct batch header;
    assert_int_equal(batch_parse(buf->data, buf->size, &header, NULL), ERR_NONE);
    header.base_offset = log_assigned_end(fx->log);
    header.partition_leader_epoch = 1;
    header.max_timestamp = -1;
    batch_write_header(buf->data, &header);
    return buf;
}

static void append_unset(struct log_fixture *fx, int64_t timestamp)
{
    struct buf *buf = unset_batch(fx, timestamp);
    int64_t end = 0;
    assert_int_equal(log_append_as_follower(fx->log, buf, 0, buf->size, &end, NULL), ERR_NONE);
    buf_unref(buf);
}

static int64_t log_start_after(struct log_fixture *fx, int64_t delay_ms)
{
    fx->config.retention_ms = HOUR_MS;
    log_configure(fx->log, &fx->config);
    assert_true(fixture_wait_durable(fx) && fixture_run(fx, delay_ms));
    log_apply_retention(fx->log, log_end(fx->log));
    assert_true(fixture_run(fx, 1000));
    return log_start(fx->log);
}

static void on_lookup(struct log_lookup *lookup)
{
    ((struct log_fixture *)lookup->ctx)->completed = true;
}

static int64_t offset_for_time(struct log_fixture *fx, int64_t timestamp)
{
    struct log_lookup lookup = {
        .timestamp_ms = timestamp, .limit_offset = INT64_MAX, .done = on_lookup, .ctx = fx};
    fx->completed = false;
    log_lookup(fx->log, &lookup);
    assert_true(fixture_wait(fx));
    return lookup.offset;
}

/* A recent record in a batch without a maximum timestamp is followed by expired records. Retention
 * must keep the segment until the recent record expires too. */
static void test_stored_batch_does_not_expire_early(void **state)
{
    (void)state;
    for (int with_unset = 0; with_unset <= 1; with_unset++) {
        struct log_fixture *fx = open_keyed_log(false);
        int64_t now = env_wall_ms(fx->env);
        if (with_unset) {
            append_unset(fx, now);
        }
        for (int i = 0; i < 200; i++) {
            assert_int_equal(put_at(fx, "o", now - 2 * HOUR_MS + i), 0);
        }
        assert_true(fixture_close(fx) && fixture_open(fx));
        assert_int_equal(log_start_after(fx, HOUR_MS / 2), with_unset ? 0 : 200);
        assert_int_equal(log_start_after(fx, HOUR_MS / 2), 200 + with_unset);
        fixture_free(fx);
    }
}

static void test_stored_batch_is_indexed_on_load(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(false);
    int64_t now = env_wall_ms(fx->env);
    for (int i = 0; i < 200; i++) {
        append_unset(fx, now + i);
    }
    for (int i = 0; i < 200; i++) {
        assert_int_equal(put_at(fx, "o", now - 1000 + i), 0);
    }
    assert_true(fixture_close(fx));
    sim_disk_put(fx->node, "/data/logs/.barnabas-segments", "", 0);
    assert_true(fixture_open(fx));
    assert_int_equal(offset_for_time(fx, now + 150), 150);
    assert_int_equal(offset_for_time(fx, LOG_MAX_TIMESTAMP), 199);
    fixture_free(fx);
}

static void test_follower_indexes_replicated_batch(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(false);
    int64_t now = env_wall_ms(fx->env);
    assert_int_equal(put_at(fx, "o", now - HOUR_MS + 1), 0);
    append_unset(fx, now);
    assert_int_equal(log_start_after(fx, HOUR_MS / 2), 0);
    assert_int_equal(offset_for_time(fx, now), 1);
    fixture_free(fx);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_stored_batch_does_not_expire_early),
        cmocka_unit_test(test_stored_batch_is_indexed_on_load),
        cmocka_unit_test(test_follower_indexes_replicated_batch),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
