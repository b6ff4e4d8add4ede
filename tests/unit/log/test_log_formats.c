/* Tests the file formats and in-memory state of indexes, leader epochs, offset checkpoints and
 * producers. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/log_internal.h"
#include "common/wire/kafka_error.h"
#include "tests/support/test_main.h"

static void test_index_floor(void **state)
{
    (void)state;
    struct segment_index index = {0};
    index_add_offset(&index, 100, 109, 500);
    index_add_offset(&index, 100, 119, 900);
    assert_int_equal(index_floor(&index, 100, 100), 0);
    assert_int_equal(index_floor(&index, 100, 108), 0);
    assert_int_equal(index_floor(&index, 100, 109), 500);
    assert_int_equal(index_floor(&index, 100, 118), 500);
    assert_int_equal(index_floor(&index, 100, 5000), 900);
    index_add_time(&index, 100, 1000, 104);
    /* The time index ignores this entry, because its timestamp is not larger than the previous
     * one. */
    index_add_time(&index, 100, 1000, 109);
    index_add_time(&index, 100, 2000, 115);
    assert_int_equal(index.time_count, 2);
    assert_int_equal(index_time_floor(&index, 100, 1000), 100);
    assert_int_equal(index_time_floor(&index, 100, 1001), 104);
    assert_int_equal(index_time_floor(&index, 100, 9999), 115);
    assert_true(index_full(&index, 16));
    assert_false(index_full(&index, 48));
    index_free(&index);
}

static void test_index_bytes(void **state)
{
    (void)state;
    static const uint8_t offset_bytes[] = {0, 0, 0, 9, 0, 0, 1, 0xf4, 0, 0, 0, 19, 0, 0, 3, 0x84};
    static const uint8_t time_bytes[] = {0, 0, 0, 0, 0, 0, 3, 0xe8, 0, 0, 0, 4};
    struct segment_index index = {0};
    struct segment_index back = {0};
    struct bytes offsets = {0};
    struct bytes times = {0};
    index_add_offset(&index, 100, 109, 500);
    index_add_offset(&index, 100, 119, 900);
    index_add_time(&index, 100, 1000, 104);
    index_encode(&index, &offsets, &times);
    assert_int_equal(offsets.size, sizeof offset_bytes);
    assert_memory_equal(offsets.data, offset_bytes, sizeof offset_bytes);
    assert_int_equal(times.size, sizeof time_bytes);
    assert_memory_equal(times.data, time_bytes, sizeof time_bytes);
    assert_int_equal(index_decode(&back, &offsets, &times, 100, 2000, NULL), ERR_NONE);
    assert_int_equal(back.offset_count, 2);
    assert_int_equal(back.offsets[1].position, 900);
    index_free(&back);
    assert_int_equal(index_decode(&back, &offsets, &times, 100, 900, NULL), ERR_CORRUPT);
    offsets.data[11] = 9; /* Corrupt the index: give the second entry the first one's offset. */
    assert_int_equal(index_decode(&back, &offsets, &times, 100, 2000, NULL), ERR_CORRUPT);
    offsets.size--;
    assert_int_equal(index_decode(&back, &offsets, &times, 100, 2000, NULL), ERR_CORRUPT);
    bytes_free(&offsets);
    bytes_free(&times);
    index_free(&index);
}

static void check_end(const struct epochs *e, int32_t epoch, int32_t found, int64_t end)
{
    int32_t got_epoch = 0;
    int64_t got_end = 0;
    epochs_end_of(e, epoch, 100, &got_epoch, &got_end);
    assert_int_equal(got_epoch, found);
    assert_int_equal(got_end, end);
}

static void test_epochs(void **state)
{
    (void)state;
    struct epochs e = {0};
    check_end(&e, 3, -1, -1);
    assert_true(epochs_assign(&e, 2, 10));
    assert_false(epochs_assign(&e, 2, 15));
    assert_true(epochs_assign(&e, 5, 40));
    check_end(&e, 5, 5, 100);
    check_end(&e, 6, -1, -1);
    check_end(&e, 4, 2, 40);
    check_end(&e, 2, 2, 40);
    check_end(&e, 1, 1, 10);
    assert_int_equal(epochs_at(&e, 9), -1);
    assert_int_equal(epochs_at(&e, 39), 2);
    assert_int_equal(epochs_at(&e, 40), 5);
    assert_true(epochs_assign(&e, 6, 40)); /* Replaces epoch 5, which has no records. */
    assert_int_equal(e.count, 2);
    assert_true(epochs_truncate_start(&e, 20));
    assert_int_equal(e.entries[0].start_offset, 20);
    assert_true(epochs_truncate_end(&e, 40));
    assert_int_equal(epochs_last(&e), 2);
    struct bytes text = {0};
    epochs_format(&e, &text);
    assert_int_equal(text.size, 9);
    assert_memory_equal(text.data, "0\n1\n2 20\n", 9);
    struct epochs back = {0};
    assert_int_equal(epochs_parse(text.data, text.size, &back, NULL), ERR_NONE);
    assert_int_equal(back.count, 1);
    epochs_free(&back);
    assert_int_equal(epochs_parse("0\n2\n2 20\n2 30\n", 14, &back, NULL), ERR_CORRUPT);
    /* An empty checkpoint file must be accepted, because Kafka creates the file empty. */
    assert_int_equal(epochs_parse("", 0, &back, NULL), ERR_NONE);
    assert_int_equal(back.count, 0);
    bytes_free(&text);
    epochs_free(&e);
}

static void test_checkpoint(void **state)
{
    (void)state;
    struct offset_checkpoint c = {0};
    struct offset_checkpoint back = {0};
    struct bytes text = {0};
    struct err_text why = {{0}};
    offset_checkpoint_add(&c, "a.topic", 3, 17);
    offset_checkpoint_add(&c, "b", 0, INT64_MAX);
    offset_checkpoint_format(&c, &text);
    static const char expected[] = "0\n2\na.topic 3 17\nb 0 9223372036854775807\n";
    assert_int_equal(text.size, sizeof expected - 1);
    assert_memory_equal(text.data, expected, sizeof expected - 1);
    assert_int_equal(offset_checkpoint_parse(text.data, text.size, &back, &why), ERR_NONE);
    assert_int_equal(back.count, 2);
    assert_string_equal(back.lines[0].topic, "a.topic");
    offset_checkpoint_free(&back);
    /* An empty checkpoint file must be accepted, because Kafka creates the file empty. */
    assert_int_equal(offset_checkpoint_parse("", 0, &back, &why), ERR_NONE);
    assert_int_equal(back.count, 0);
    for (size_t length = 1; length + 1 < text.size; length++) {
        enum err e = offset_checkpoint_parse(text.data, length, &back, &why);
        if (e == ERR_NONE) {
            /* The parser can miss the truncation of a checkpoint file only if the cut falls inside
             * the last offset. */
            assert_true(length > text.size - 20);
            offset_checkpoint_free(&back);
        }
    }
    static const char *const bad[] = {
        "1\n0\n",  "0\n1\n", "0\n1\na b 3\n",     "0\n1\na 1 -3\n", "0\n0\na 1 3\n",
        "0\n-1\n", "\n",     "0\n1\na 1 3 4 x\n0"};
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        assert_int_equal(offset_checkpoint_parse(bad[i], strlen(bad[i]), &back, &why), ERR_CORRUPT);
        assert_non_null(strstr(why.text, "line "));
    }
    offset_checkpoint_free(&c);
    bytes_free(&text);
}

static void test_meta(void **state)
{
    (void)state;
    static const char kafka[] =
        "#\n#Sun Nov 22 20:00:00 UTC 2026\ncluster.id=MkU3OEVBNTcwNTJENDM2Qg\n"
        "directory.id=AAAAAAAAAAAAAAAAAAAAKg\nnode.id=7\nversion=1\n";
    struct log_dir_meta meta;
    struct err_text text = {{0}};
    assert_int_equal(meta_parse(kafka, sizeof kafka - 1, &meta, &text), ERR_NONE);
    assert_int_equal(meta.node_id, 7);
    assert_string_equal(meta.cluster_id, "MkU3OEVBNTcwNTJENDM2Qg");
    struct uuid expected = uuid_from_number(42);
    assert_true(uuid_equal(&meta.directory_id, &expected));
    assert_int_equal(meta_parse("version=1\n", 10, &meta, &text), ERR_CORRUPT);
    assert_string_equal(text.text, "cluster.id is missing");
    static const char of_3_6[] = "version=1\ncluster.id=a\nnode.id=7\n";
    assert_int_equal(meta_parse(of_3_6, sizeof of_3_6 - 1, &meta, &text), ERR_CORRUPT);
    assert_non_null(strstr(text.text, "directory.id (Apache Kafka 3.7 and later add it"));
    static const char of_zookeeper[] = "version=0\nbroker.id=7\n";
    assert_int_equal(meta_parse(of_zookeeper, sizeof of_zookeeper - 1, &meta, &text), ERR_CORRUPT);
    assert_non_null(strstr(text.text, "ZooKeeper"));
    assert_int_equal(meta_parse("node.id=x\n", 10, &meta, &text), ERR_CORRUPT);
    char topic[64];
    int32_t partition = 0;
    assert_true(partition_name_parse("a-b-12", topic, sizeof topic, &partition));
    assert_string_equal(topic, "a-b");
    assert_int_equal(partition, 12);
    assert_false(partition_name_parse("a-b", topic, sizeof topic, &partition));
    assert_false(partition_name_parse("t-0.abc-delete", topic, sizeof topic, &partition));
    assert_false(partition_name_parse("t-0.abc-stray", topic, sizeof topic, &partition));
    assert_int_equal(clean_shutdown_parse("{\"version\":0,\"brokerEpoch\":12}", 30), 12);
    assert_int_equal(clean_shutdown_parse("", 0), -1);
}

static struct producer_append batch_of(int64_t id, int16_t epoch, int32_t sequence, int32_t count,
                                       int64_t offset)
{
    return (struct producer_append){.id = id,
                                    .epoch = epoch,
                                    .first_sequence = sequence,
                                    .record_count = count,
                                    .first_offset = offset,
                                    .last_offset = offset + count - 1,
                                    .timestamp = 1000 + offset};
}

static int16_t check(struct producers *p, struct producer_append a, bool *duplicate)
{
    const struct producer_batch *known = NULL;
    int16_t error = producers_check(p, &a, &known);
    *duplicate = known != NULL;
    return error;
}

static void expire(struct producers *p, int64_t now_ms, int64_t keep_ms)
{
    struct producer_expiry expiry = {.now_ms = now_ms, .keep_ms = keep_ms};
    assert_true(producers_expire(p, &expiry, &(int64_t){0}, &(size_t){1}));
}

static void update(struct producers *p, struct producer_append a)
{
    producers_update(p, &a);
}

static void test_producer_rules(void **state)
{
    (void)state;
    struct producers p = {0};
    bool duplicate = false;
    assert_int_equal(check(&p, batch_of(1, 0, 50, 2, 0), &duplicate), KAFKA_NONE);
    for (int i = 0; i < 7; i++) {
        update(&p, batch_of(1, 3, i * 2, 2, i * 2));
    }
    assert_int_equal(check(&p, batch_of(1, 3, 14, 1, 14), &duplicate), KAFKA_NONE);
    assert_false(duplicate);
    assert_int_equal(check(&p, batch_of(1, 3, 12, 2, 14), &duplicate), KAFKA_NONE);
    assert_true(duplicate);
    assert_int_equal(check(&p, batch_of(1, 3, 4, 2, 14), &duplicate), KAFKA_NONE);
    assert_true(duplicate);
    /* Only the last five batches are cached, so a retry of an older one is out of order. */
    assert_int_equal(check(&p, batch_of(1, 3, 2, 2, 14), &duplicate),
                     KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER);
    assert_int_equal(check(&p, batch_of(1, 3, 15, 1, 14), &duplicate),
                     KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER);
    assert_int_equal(check(&p, batch_of(1, 2, 14, 1, 14), &duplicate),
                     KAFKA_INVALID_PRODUCER_EPOCH);
    assert_int_equal(check(&p, batch_of(1, 4, 14, 1, 14), &duplicate),
                     KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER);
    assert_int_equal(check(&p, batch_of(1, 4, 0, 1, 14), &duplicate), KAFKA_NONE);
    update(&p, batch_of(2, 0, INT32_MAX - 1, 2, 20));
    assert_int_equal(check(&p, batch_of(2, 0, 0, 1, 22), &duplicate), KAFKA_NONE);
    assert_int_equal(check(&p, batch_of(2, 0, 1, 1, 22), &duplicate),
                     KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER);
    /* A producer expires exactly at the timeout, unless it has an open transaction
     * (ProducerStateManager.isProducerExpired). Expiry uses the broker's clock, not record
     * timestamps. */
    expire(&p, 90000, 500);
    assert_int_equal(producers_count(&p), 2);
    update(&p, batch_of(1, 3, 14, 1, 22));
    expire(&p, 90100, 500);
    expire(&p, 90499, 500);
    assert_int_equal(producers_count(&p), 2);
    expire(&p, 90500, 500);
    assert_false(producers_contain(&p, 2));
    assert_int_equal(producers_count(&p), 1);
    expire(&p, 90600, 500);
    assert_int_equal(producers_count(&p), 0);
    struct producer_append open = batch_of(3, 0, 0, 1, 30);
    open.transactional = true;
    update(&p, open);
    expire(&p, 91000, 500);
    expire(&p, 99000, 500);
    assert_int_equal(producers_count(&p), 1);
    producers_free(&p);
}

static void write_txn(struct producers *p, int64_t id, int32_t sequence, int64_t offset,
                      bool aborts)
{
    struct producer_append data = batch_of(id, 0, sequence, 1, offset);
    struct producer_append marker = batch_of(id, 0, -1, 1, offset + 1);
    data.transactional = true;
    marker.control = true;
    marker.aborts = aborts;
    update(p, data);
    update(p, marker);
}

static bool may_have_aborted(const struct producers *p, int32_t sequence, int64_t local_start)
{
    const struct producer_batch *duplicate = NULL;
    struct producer_append append = batch_of(1, 0, sequence, 1, 0);
    assert_int_equal(producers_check(p, &append, &duplicate), KAFKA_NONE);
    assert_non_null(duplicate);
    return producers_may_have_aborted(p, 1, duplicate, local_start);
}

static void test_duplicate_from_before_an_abort(void **state)
{
    (void)state;
    struct producers p = {0};
    write_txn(&p, 1, 0, 0, false);
    write_txn(&p, 1, 1, 2, true);
    write_txn(&p, 1, 2, 4, false);
    write_txn(&p, 2, 0, 6, true);
    struct producer_append open = batch_of(1, 0, 3, 1, 8);
    open.transactional = true;
    update(&p, open);

    LOCAL_BYTES(snapshot);
    struct producers loaded = {0};
    producers_snapshot(&p, &snapshot);
    assert_int_equal(producers_restore(&loaded, snapshot.data, snapshot.size, NULL), ERR_NONE);
    FOR_EACH_ITEM(txn, p.aborted) {
        txns_add(&loaded.aborted, txn);
    }
    for (int32_t sequence = 0; sequence < 4; sequence++) {
        assert_int_equal(may_have_aborted(&p, sequence, 0), sequence < 2);
        assert_int_equal(may_have_aborted(&loaded, sequence, 0), sequence < 2);
    }

    /* Retention removes the entries of aborted transactions, but not the producer's batches. */
    txns_keep(&loaded.aborted, 9, INT64_MAX);
    assert_true(may_have_aborted(&loaded, 1, 9));
    assert_false(may_have_aborted(&loaded, 3, 9));
    /* The search is bounded, and a retry in the open transaction needs none. */
    for (int32_t i = 1; i <= 5000; i++) {
        write_txn(&p, 2, i, 7 + 2 * i, true);
    }
    assert_true(may_have_aborted(&p, 2, 0));
    assert_false(may_have_aborted(&p, 3, 0));
    producers_free(&loaded);
    producers_free(&p);
}

/* A transaction marker sets the producer epoch but has no sequence number. After an epoch bump, the
 * sequence restarts at 0 (ProducerAppendInfo.checkSequence, ProducerStateEntry.update). */
static void test_producer_marker(void **state)
{
    (void)state;
    struct producers p = {0};
    bool duplicate = false;
    struct producer_append data = batch_of(1, 3, 0, 5, 0);
    struct producer_append marker = batch_of(1, 3, -1, 1, 5);
    data.transactional = true;
    marker.transactional = true;
    marker.control = true;
    update(&p, data);
    update(&p, marker);
    assert_int_equal(check(&p, batch_of(1, 3, 0, 5, 6), &duplicate), KAFKA_NONE);
    assert_true(duplicate);
    assert_int_equal(check(&p, batch_of(1, 3, 5, 1, 6), &duplicate), KAFKA_NONE);
    assert_false(duplicate);
    assert_int_equal(check(&p, batch_of(1, 3, 6, 1, 6), &duplicate),
                     KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER);
    marker.epoch = 4;
    marker.last_offset = marker.first_offset = 6;
    update(&p, marker);
    assert_int_equal(check(&p, batch_of(1, 3, 5, 1, 7), &duplicate), KAFKA_INVALID_PRODUCER_EPOCH);
    assert_int_equal(check(&p, batch_of(1, 4, 5, 1, 7), &duplicate),
                     KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER);
    assert_int_equal(check(&p, batch_of(1, 4, 0, 1, 7), &duplicate), KAFKA_NONE);
    marker.epoch = 3;
    assert_int_equal(check(&p, marker, &duplicate), KAFKA_INVALID_PRODUCER_EPOCH);
    producers_free(&p);
}

static struct producer_append in_txn(struct producer_append a)
{
    a.transactional = true;
    return a;
}

static struct producer_append marker_of(int64_t id, int64_t offset, bool aborts)
{
    struct producer_append marker = in_txn(batch_of(id, 0, -1, 1, offset));
    marker.control = true;
    marker.aborts = aborts;
    marker.coordinator_epoch = 3;
    return marker;
}

/* Checks the last stable offset and the .txnindex entries for two interleaved transactions. Source:
 * Kafka's UnifiedLog.lastStableOffset, ProducerStateManager.completeTxn and TransactionIndex. */
static void test_transactions(void **state)
{
    (void)state;
    static const uint8_t bytes[] = {0, 0, 0, 0, 0, 0, 0, 0, 0, 2, 0, 0, 0, 0, 0, 0, 0,
                                    5, 0, 0, 0, 0, 0, 0, 0, 7, 0, 0, 0, 0, 0, 0, 0, 0};
    struct producers p = {0};
    struct bytes out = {0};
    struct txns back = {0};
    update(&p, in_txn(batch_of(1, 0, 0, 5, 0)));
    update(&p, in_txn(batch_of(2, 0, 0, 2, 5)));
    assert_int_equal(producers_stable_offset(&p, 7), 0);
    update(&p, marker_of(2, 7, true));
    /* The last stable offset stays at 0, because producer 1's transaction is still open. */
    assert_int_equal(producers_stable_offset(&p, 8), 0);
    update(&p, marker_of(1, 8, false));
    /* The last stable offset does not advance until the high watermark passes the commit marker. */
    assert_int_equal(producers_stable_offset(&p, 8), 0);
    assert_int_equal(producers_stable_offset(&p, 9), 9);
    producers_on_high_watermark(&p, 9);
    assert_int_equal(producers_stable_offset(&p, 9), 9);
    txns_encode(&p.aborted, 0, 100, &out);
    assert_int_equal(out.size, sizeof bytes);
    assert_memory_equal(out.data, bytes, sizeof bytes);
    assert_int_equal(txns_decode(out.data, out.size, 7, &back, NULL), ERR_NONE);
    assert_int_equal(back.count, 0);
    assert_int_equal(txns_decode(out.data, out.size, 8, &back, NULL), ERR_NONE);
    assert_int_equal(back.count, 1);
    assert_int_equal(txns_decode(out.data, out.size - 1, 8, &back, NULL), ERR_CORRUPT);
    /* Truncating a transaction marker returns false: the producer state must be rebuilt from the
     * log. */
    assert_false(producers_truncate(&p, 8));
    txns_free(&back);
    bytes_free(&out);
    producers_free(&p);
}

static void test_producer_truncate(void **state)
{
    (void)state;
    struct producers p = {0};
    bool duplicate = false;
    for (int i = 0; i < 4; i++) {
        update(&p, batch_of(1, 0, i, 1, i));
    }
    assert_true(producers_truncate(&p, 2));
    assert_int_equal(check(&p, batch_of(1, 0, 2, 1, 2), &duplicate), KAFKA_NONE);
    assert_false(duplicate);
    for (int i = 2; i < 12; i++) {
        update(&p, batch_of(1, 0, i, 1, i));
    }
    /* Only the batches at offsets 7 to 11 are cached, so the producer state cannot be rolled back
     * to offset 5. */
    assert_false(producers_truncate(&p, 5));
    assert_int_equal(producers_count(&p), 0);
    update(&p, batch_of(9, 0, 0, 1, 20));
    assert_true(producers_truncate(&p, 20));
    assert_int_equal(producers_count(&p), 0);
    update(&p, batch_of(8, 0, 0, 5, 20));
    update(&p, in_txn(batch_of(8, 0, 5, 1, 25)));
    assert_int_equal(producers_stable_offset(&p, 30), 25);
    assert_true(producers_truncate(&p, 25));
    assert_int_equal(producers_stable_offset(&p, 30), 30);
    producers_free(&p);
}

static void test_snapshot_bytes(void **state)
{
    (void)state;
    /* The expected producer snapshot, without its version and CRC. It has one entry: producer ID
     * 1000, epoch 2, last sequence 9, last offset 99, offset delta 4, timestamp 5000, no
     * coordinator epoch and no open transaction. */
    static const uint8_t body[] = {
        0, 0, 0,    1,    0,    0,    0,    0,    0,    0,    3,    0xe8, 0,    2,    0,    0,   0,
        9, 0, 0,    0,    0,    0,    0,    0,    99,   0,    0,    0,    4,    0,    0,    0,   0,
        0, 0, 0x13, 0x88, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff};
    struct producers p = {0};
    struct bytes out = {0};
    struct producer_append a = batch_of(1000, 2, 5, 5, 95);
    a.timestamp = 5000;
    producers_update(&p, &a);
    producers_snapshot(&p, &out);
    assert_int_equal(out.size, 6 + sizeof body);
    assert_int_equal(out.data[1], 1);
    assert_memory_equal(out.data + 6, body, sizeof body);
    struct producers back = {0};
    assert_int_equal(producers_restore(&back, out.data, out.size, NULL), ERR_NONE);
    bool duplicate = false;
    assert_int_equal(check(&back, batch_of(1000, 2, 5, 5, 100), &duplicate), KAFKA_NONE);
    assert_true(duplicate);
    assert_int_equal(check(&back, batch_of(1000, 2, 10, 5, 100), &duplicate), KAFKA_NONE);
    assert_false(duplicate);
    producers_free(&back);
    for (size_t i = 0; i < out.size; i++) {
        out.data[i] ^= 4;
        assert_int_not_equal(producers_restore(&back, out.data, out.size, NULL), ERR_NONE);
        out.data[i] ^= 4;
        assert_int_not_equal(producers_restore(&back, out.data, i, NULL), ERR_NONE);
    }
    bytes_free(&out);
    producers_free(&p);
}

/* A producer snapshot must keep each producer's last five batches, because the producer may retry
 * all five after a broker restart. */
static void test_snapshot_keeps_five(void **state)
{
    (void)state;
    struct producers p = {0};
    struct producers back = {0};
    struct bytes out = {0};
    bool duplicate = false;
    for (int i = 0; i < 7; i++) {
        update(&p, batch_of(1000, 2, i * 5, 5, i * 5));
    }
    producers_snapshot(&p, &out);
    assert_int_equal(producers_restore(&back, out.data, out.size, NULL), ERR_NONE);
    assert_int_equal(producers_count(&back), 1);
    for (int i = 2; i < 7; i++) {
        assert_int_equal(check(&back, batch_of(1000, 2, i * 5, 5, 100), &duplicate), KAFKA_NONE);
        assert_true(duplicate);
    }
    assert_int_equal(check(&back, batch_of(1000, 2, 5, 5, 100), &duplicate),
                     KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER);
    assert_int_equal(check(&back, batch_of(1000, 2, 35, 5, 100), &duplicate), KAFKA_NONE);
    assert_false(duplicate);
    bytes_free(&out);
    producers_free(&back);
    producers_free(&p);
}

static void snapshot_and_restore(struct producers *p)
{
    struct producers back = {0};
    struct bytes out = {0};
    producers_snapshot(p, &out);
    assert_int_equal(producers_restore(&back, out.data, out.size, NULL), ERR_NONE);
    producers_swap(p, &back);
    producers_free(&back);
    bytes_free(&out);
}

/* The producer expiry timer starts again after a restart. Otherwise a retry that arrives after a
 * long downtime would be written twice. */
static void test_restart_resets_expiry(void **state)
{
    (void)state;
    struct producers p = {0};
    bool duplicate = false;
    update(&p, batch_of(1, 0, INT32_MAX - 1, 5, 0)); /* The sequence wraps to 0. */
    snapshot_and_restore(&p);
    expire(&p, 90000, 500);
    assert_int_equal(check(&p, batch_of(1, 0, INT32_MAX - 1, 5, 5), &duplicate), KAFKA_NONE);
    assert_true(duplicate);
    assert_int_equal(check(&p, batch_of(1, 0, 3, 5, 5), &duplicate), KAFKA_NONE);
    assert_false(duplicate);
    expire(&p, 90500, 500);
    assert_int_equal(producers_count(&p), 0);
    producers_free(&p);
}

/* 0.12.0 stores neither a batch nor a coordinator epoch for a producer whose epoch
 * was raised by an operator's abort. Its entry still fences the older epochs. */
static void test_producer_without_batches_does_not_expire_at_once(UNUSED void **state)
{
    struct producers p = {0};
    producer_table_edit(&p.table, 7, -1)->epoch = 3;
    snapshot_and_restore(&p);
    producers_remove_expired(&p, 9, 10);
    assert_int_equal(producers_count(&p), 1);
    producers_remove_expired(&p, 10, 10);
    assert_int_equal(producers_count(&p), 0);
    producers_free(&p);
}

/* Producer state that was loaded from a producer snapshot cannot be rolled back in memory.
 * producers_truncate() must then return false, so that the caller rebuilds the state from the
 * log. */
static void test_truncate_after_restart(void **state)
{
    (void)state;
    struct producers p = {0};
    update(&p, batch_of(1, 0, 0, 5, 0));
    snapshot_and_restore(&p);
    update(&p, batch_of(1, 0, 5, 5, 5));
    assert_true(producers_truncate(&p, 5));
    assert_false(producers_truncate(&p, 2));
    producers_free(&p);
    update(&p, in_txn(batch_of(2, 0, 0, 5, 0)));
    update(&p, marker_of(2, 5, true));
    snapshot_and_restore(&p);
    /* Truncating the abort marker reopens the transaction, which requires a log replay. */
    assert_false(producers_truncate(&p, 5));
    producers_free(&p);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_index_floor),
        cmocka_unit_test(test_index_bytes),
        cmocka_unit_test(test_epochs),
        cmocka_unit_test(test_checkpoint),
        cmocka_unit_test(test_meta),
        cmocka_unit_test(test_producer_rules),
        cmocka_unit_test(test_duplicate_from_before_an_abort),
        cmocka_unit_test(test_producer_marker),
        cmocka_unit_test(test_transactions),
        cmocka_unit_test(test_producer_truncate),
        cmocka_unit_test(test_snapshot_bytes),
        cmocka_unit_test(test_snapshot_keeps_five),
        cmocka_unit_test(test_producer_without_batches_does_not_expire_at_once),
        cmocka_unit_test(test_restart_resets_expiry),
        cmocka_unit_test(test_truncate_after_restart),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
