#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/crc32c.h"
#include "tests/unit/log/rules.h"

struct buf *build(struct rig *r, const struct shape *s)
{
    struct batch_builder b;
    struct bytes out = {0};
    batch_builder_init(&b);
    b.codec = s->codec;
    b.flags = s->flags;
    if (s->producer >= 0) {
        b.producer_id = 1000 + s->producer;
        b.producer_epoch = 0;
        b.base_sequence = r->next_sequence[s->producer];
    }
    for (const char *key = s->key; *key != '\0'; key++) {
        struct wire_bytes k = {(const uint8_t *)key, *key == '-' ? -1 : 1};
        struct wire_bytes v = {(const uint8_t *)"value", s->tombstones ? -1 : 5};
        batch_builder_add(&b, s->timestamp, k, v, NULL, 0);
    }
    assert_int_equal(batch_build(&b, &out, NULL), ERR_NONE);
    struct buf *buf = buf_copy(out.data, out.size);
    batch_builder_free(&b);
    bytes_free(&out);
    return buf;
}

static int16_t append_and_unref(struct rig *r, struct buf *buf)
{
    struct log_append_result result;
    log_append_as_leader(r->log, buf, 0, buf->size, 1, &result);
    buf_unref(buf);
    return result.error;
}

int16_t put_at(struct rig *r, const char *keys, int64_t timestamp)
{
    struct shape s = {.key = keys, .producer = -1, .timestamp = timestamp};
    return append_and_unref(r, build(r, &s));
}

int16_t put(struct rig *r, const char *keys)
{
    return put_at(r, keys, env_wall_ms(r->env));
}

int16_t put_by(struct rig *r, const char *keys, int producer)
{
    struct shape s = {.key = keys, .producer = producer, .timestamp = env_wall_ms(r->env)};
    int16_t error = append_and_unref(r, build(r, &s));
    r->next_sequence[producer] += (int32_t)strlen(keys);
    return error;
}

int16_t put_tombstones(struct rig *r, const char *keys)
{
    struct shape s = {
        .key = keys, .tombstones = true, .producer = -1, .timestamp = env_wall_ms(r->env)};
    return append_and_unref(r, build(r, &s));
}

/* Appends a batch with a valid CRC but undecodable records. */
int16_t put_unreadable(struct rig *r, int64_t timestamp, enum batch_codec codec)
{
    struct shape s = {.key = "aaaa", .producer = -1, .timestamp = timestamp};
    struct buf *buf = build(r, &s);
    buf->data[22] |= (uint8_t)codec;
    memset(buf->data + BATCH_HEADER_BYTES, 0x7f, buf->size - BATCH_HEADER_BYTES);
    uint32_t crc = crc32c(buf->data + BATCH_CRC_START, buf->size - BATCH_CRC_START);
    for (int i = 0; i < 4; i++) {
        buf->data[17 + i] = (uint8_t)(crc >> (24 - 8 * i));
    }
    return append_and_unref(r, buf);
}

struct rig *rules_rig(bool compacted)
{
    struct rig *r = rig_new(1);
    r->config.compacted = compacted;
    r->config.cleanup_delete = !compacted;
    r->config.segment_bytes = 1 << 20;
    r->config.segment_ms = HOUR_MS;
    r->config.min_cleanable_dirty_ratio = 0.01;
    r->config.retention_ms = -1;
    assert_true(rig_open(r));
    log_begin_epoch(r->log, 1);
    return r;
}

void settle(struct rig *r)
{
    assert_true(rig_wait_durable(r));
    log_note_high_watermark(r->log, log_durable_end(r->log));
    assert_true(rig_run(r, 2 * HOUR_MS));
    log_tend(r->log, log_durable_end(r->log));
    assert_true(rig_run(r, 200000));
}

const char *holds(struct rig *r)
{
    static char text[512];
    size_t at = 0;
    text[0] = '\0';
    for (int64_t offset = log_start(r->log); offset < log_end(r->log);) {
        int64_t next = 0;
        struct buf *bytes = rig_read(r, offset, 100000, &next);
        assert_int_equal(r->error, ERR_NONE);
        for (size_t i = 0; bytes != NULL && i < bytes->size;) {
            struct record_walk iterator;
            struct record record;
            struct batch b;
            size_t before = at;
            assert_int_equal(batch_parse(bytes->data + i, bytes->size - i, &b, NULL), ERR_NONE);
            bool decodable =
                record_walk_init(&iterator, bytes->data + i, bytes->size - i, 1 << 20, NULL) == 0;
            while (decodable && record_walk_next(&iterator, &record)) {
                at += (size_t)snprintf(text + at, sizeof text - at, "%s%c%lld", at > 0 ? " " : "",
                                       record.key.data[0] - (record.value.size < 0 ? 32 : 0),
                                       (long long)record.offset);
            }
            const char *brackets = !decodable || iterator.in.error != ERR_NONE ? "{}" : "[]";
            if (at == before) {
                at += (size_t)snprintf(text + at, sizeof text - at, "%s%c%d-%d%c",
                                       at > 0 ? " " : "", brackets[0], (int)b.base_offset,
                                       (int)batch_last_offset(&b), brackets[1]);
            }
            record_walk_free(&iterator);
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

size_t segment_count(const struct rig *r)
{
    size_t count = 0;
    for (int64_t i = 0; i <= log_end(r->log); i++) {
        char path[128];
        snprintf(path, sizeof path, "/data/logs/topic-3/%020lld.log", (long long)i);
        count += sim_disk_exists(r->node, path);
    }
    return count;
}
