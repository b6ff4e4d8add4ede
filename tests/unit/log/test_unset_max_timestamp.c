/* Logs that already hold batches without a maximum timestamp, as Sarama up to 1.45.0 sends them.
 * Apache Kafka 4.4.0 retains and finds such records by their own timestamps. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "tests/unit/log/rules.h"

static struct buf *unset_batch(struct rig *r, int64_t timestamp)
{
    struct buf *buf = build(r, &(struct shape){.key = "n", .producer = -1, .timestamp = timestamp});
    struct batch header;
    assert_int_equal(batch_parse(buf->data, buf->size, &header, NULL), ERR_NONE);
    header.base_offset = log_assigned_end(r->log);
    header.partition_leader_epoch = 1;
    header.max_timestamp = -1;
    batch_write_header(buf->data, &header);
    return buf;
}

/* Skips validation, and so indexes the batch as earlier versions did. */
static void append_unset(struct rig *r, int64_t timestamp)
{
    struct buf *buf = unset_batch(r, timestamp);
    struct log_append_result result;
    log_append_as_leader(r->log, buf, 0, buf->size, 1, &result);
    assert_int_equal(result.error, 0);
    buf_unref(buf);
}

static int64_t log_start_after(struct rig *r, int64_t delay_ms)
{
    r->config.retention_ms = HOUR_MS;
    log_configure(r->log, &r->config);
    assert_true(rig_wait_durable(r) && rig_run(r, delay_ms));
    log_tend(r->log, log_end(r->log));
    assert_true(rig_run(r, 1000));
    return log_start(r->log);
}

static void on_lookup(struct log_lookup *lookup)
{
    ((struct rig *)lookup->ctx)->answered = true;
}

static int64_t offset_for_time(struct rig *r, int64_t timestamp)
{
    struct log_lookup lookup = {
        .timestamp_ms = timestamp, .limit_offset = INT64_MAX, .done = on_lookup, .ctx = r};
    r->answered = false;
    log_lookup(r->log, &lookup);
    assert_true(rig_wait_answer(r));
    return lookup.offset;
}

/* The new record precedes the last index entry, so loading the segment does not notice it. */
static void test_stored_batch_does_not_expire_early(void **state)
{
    (void)state;
    for (int with_unset = 0; with_unset <= 1; with_unset++) {
        struct rig *r = rules_rig(false);
        int64_t now = env_wall_ms(r->env);
        for (int i = 0; i < 200; i++) {
            assert_int_equal(put_at(r, "o", now - 2 * HOUR_MS + i), 0);
            if (i == 0 && with_unset) {
                append_unset(r, now);
            }
        }
        assert_true(rig_close(r) && rig_open(r));
        assert_int_equal(log_start_after(r, HOUR_MS / 2), with_unset ? 0 : 200);
        assert_int_equal(log_start_after(r, HOUR_MS / 2), 200 + with_unset);
        rig_free(r);
    }
}

static void test_stored_batch_is_indexed_on_load(void **state)
{
    (void)state;
    struct rig *r = rules_rig(false);
    int64_t now = env_wall_ms(r->env);
    for (int i = 0; i < 200; i++) {
        append_unset(r, now + i);
    }
    for (int i = 0; i < 200; i++) {
        assert_int_equal(put_at(r, "o", now - 1000 + i), 0);
    }
    assert_true(rig_close(r));
    static const char old_manifest[] = "segments at the stop of broker epoch 1\n";
    sim_disk_put(r->node, "/data/logs/.barnabas-segments", old_manifest, sizeof old_manifest - 1);
    assert_true(rig_open(r));
    assert_int_equal(offset_for_time(r, now + 150), 150);
    assert_int_equal(offset_for_time(r, LOG_MAX_TIMESTAMP), 199);
    rig_free(r);
}

static void test_follower_indexes_replicated_batch(void **state)
{
    (void)state;
    struct rig *r = rules_rig(false);
    int64_t now = env_wall_ms(r->env);
    int64_t end = 0;
    assert_int_equal(put_at(r, "o", now - HOUR_MS + 1), 0);
    struct buf *buf = unset_batch(r, now);
    assert_int_equal(log_append_as_follower(r->log, buf, 0, buf->size, &end, NULL), ERR_NONE);
    buf_unref(buf);
    assert_int_equal(log_start_after(r, HOUR_MS / 2), 0);
    assert_int_equal(offset_for_time(r, now), 1);
    rig_free(r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_stored_batch_does_not_expire_early),
        cmocka_unit_test(test_stored_batch_is_indexed_on_load),
        cmocka_unit_test(test_follower_indexes_replicated_batch),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
