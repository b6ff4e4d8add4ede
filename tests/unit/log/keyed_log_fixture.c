#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/crc32c.h"
#include "common/wire/record_iterator.h"
#include "tests/unit/log/keyed_log_fixture.h"

struct buf *build_batch(struct log_fixture *fx, const struct batch_spec *s)
{
    struct batch_builder b;
    struct bytes out = {0};
    batch_builder_init(&b);
    b.codec = s->codec;
    b.flags = s->flags;
    if (s->producer >= 0) {
        b.producer_id = 1000 + s->producer;
        b.producer_epoch = 0;
        b.base_sequence = fx->next_sequence[s->producer];
    }
    for (const char *key = s->key; *key != '\0'; key++) {
        struct wire_bytes k = {(const uint8_t *)key, *key == '-' ? -1 : 1};
        struct wire_bytes v = {(const uint8_t *)"value", s->tombstones ? -1 : 5};
        const uint8_t marker[] = {0, 0, 0, *key == '+' ? CONTROL_COMMIT : CONTROL_ABORT};
        if (s->flags & BATCH_CONTROL) {
            k = (struct wire_bytes){marker, sizeof marker};
        }
        batch_builder_add(&b, s->timestamp, k, v, NULL, 0);
    }
    assert_int_equal(batch_build(&b, &out, NULL), ERR_NONE);
    struct buf *buf = buf_copy(out.data, out.size);
    batch_builder_free(&b);
    bytes_free(&out);
    return buf;
}

static int16_t append_and_unref(struct log_fixture *fx, struct buf *buf)
{
    struct log_append_result result;
    int32_t epoch = log_last_epoch(fx->log);
    log_append_as_leader(fx->log, buf, 0, buf->size, epoch > 0 ? epoch : 0, &result);
    buf_unref(buf);
    return result.error;
}

int16_t put_at(struct log_fixture *fx, const char *keys, int64_t timestamp)
{
    struct batch_spec s = {.key = keys, .producer = -1, .timestamp = timestamp};
    return append_and_unref(fx, build_batch(fx, &s));
}

int16_t put(struct log_fixture *fx, const char *keys)
{
    return put_at(fx, keys, env_wall_ms(fx->env));
}

int16_t put_by(struct log_fixture *fx, const char *keys, int producer)
{
    struct batch_spec s = {.key = keys, .producer = producer, .timestamp = env_wall_ms(fx->env)};
    int16_t error = append_and_unref(fx, build_batch(fx, &s));
    fx->next_sequence[producer] += (int32_t)strlen(keys);
    return error;
}

int16_t put_tombstones(struct log_fixture *fx, const char *keys)
{
    struct batch_spec s = {
        .key = keys, .tombstones = true, .producer = -1, .timestamp = env_wall_ms(fx->env)};
    return append_and_unref(fx, build_batch(fx, &s));
}

/* Appends a batch with a valid CRC but undecodable records. */
int16_t put_unreadable(struct log_fixture *fx, int64_t timestamp, enum batch_codec codec)
{
    struct batch_spec s = {.key = "aaaa", .producer = -1, .timestamp = timestamp};
    struct buf *buf = build_batch(fx, &s);
    buf->data[22] |= (uint8_t)codec;
    memset(buf->data + BATCH_HEADER_BYTES, 0x7f, buf->size - BATCH_HEADER_BYTES);
    uint32_t crc = crc32c(buf->data + BATCH_CRC_START, buf->size - BATCH_CRC_START);
    for (int i = 0; i < 4; i++) {
        buf->data[17 + i] = (uint8_t)(crc >> (24 - 8 * i));
    }
    return append_and_unref(fx, buf);
}

struct log_fixture *open_keyed_log(bool compacted)
{
    struct log_fixture *fx = fixture_new(1);
    fx->config.compacted = compacted;
    fx->config.cleanup_delete = !compacted;
    fx->config.segment_bytes = 1 << 20;
    fx->config.segment_ms = HOUR_MS;
    fx->config.min_cleanable_dirty_ratio = 0.01;
    fx->config.retention_ms = -1;
    assert_true(fixture_open(fx));
    log_begin_epoch(fx->log, 0);
    return fx;
}

void roll_and_compact(struct log_fixture *fx)
{
    assert_true(fixture_wait_durable(fx));
    log_set_high_watermark(fx->log, log_durable_end(fx->log));
    assert_true(fixture_run(fx, 2 * HOUR_MS));
    log_apply_retention(fx->log, log_durable_end(fx->log));
    assert_true(fixture_run(fx, 200000));
}

const char *describe_log(struct log_fixture *fx)
{
    static char text[512];
    size_t at = 0;
    text[0] = '\0';
    for (int64_t offset = log_start(fx->log); offset < log_end(fx->log);) {
        int64_t next = 0;
        struct buf *bytes = fixture_read(fx, offset, 100000, &next);
        assert_int_equal(fx->error, ERR_NONE);
        for (size_t i = 0; bytes != NULL && i < bytes->size;) {
            struct record_iterator iterator;
            struct record record;
            struct batch b;
            size_t before = at;
            assert_int_equal(batch_parse(bytes->data + i, bytes->size - i, &b, NULL), ERR_NONE);
            bool decodable = record_iterator_init(&iterator, bytes->data + i, bytes->size - i,
                                                  1 << 20, NULL) == 0;
            while (decodable && record_iterator_next(&iterator, &record)) {
                int key =
                    (b.attributes & BATCH_CONTROL) ? "!+"[record.key.data[3]] : record.key.data[0];
                at += (size_t)snprintf(text + at, sizeof text - at, "%s%c%lld", at > 0 ? " " : "",
                                       key - (record.value.size < 0 ? 32 : 0),
                                       (long long)record.offset);
            }
            const char *brackets = !decodable || iterator.in.error != ERR_NONE ? "{}" : "[]";
            if (at == before) {
                at += (size_t)snprintf(text + at, sizeof text - at, "%s%c%d-%d%c",
                                       at > 0 ? " " : "", brackets[0], (int)b.base_offset,
                                       (int)batch_last_offset(&b), brackets[1]);
            }
            record_iterator_free(&iterator);
            i += b.size;
        }
        bool more = bytes != NULL && next > offset;
        buf_unref(bytes);
        if (!more) {
            break;
        }
        offset = next;
    }
    return text;
}

size_t segment_count(const struct log_fixture *fx)
{
    size_t count = 0;
    for (int64_t i = 0; i <= log_end(fx->log); i++) {
        char path[128];
        snprintf(path, sizeof path, "/data/logs/topic-3/%020lld.log", (long long)i);
        count += sim_disk_exists(fx->node, path);
    }
    return count;
}
