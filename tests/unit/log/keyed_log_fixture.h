/* Helpers that append records with one-letter keys and describe a log's contents as a short
 * string. */
#pragma once

#include "tests/unit/log/fixture.h"

enum { HOUR_MS = 3600 * 1000 };

struct batch_spec {
    /* One key character per record; '-' is a null key. With BATCH_CONTROL, '+' is a commit marker
     * and '!' an abort marker. */
    const char *key;
    bool tombstones;
    uint16_t flags;
    enum batch_codec codec;
    int producer; /* Producer index, or -1 for no producer ID. */
    int64_t timestamp;
};

struct buf *build_batch(struct log_fixture *fx, const struct batch_spec *s);
/* These functions append one batch as leader and return a Kafka error code. */
int16_t put_at(struct log_fixture *fx, const char *keys, int64_t timestamp);
int16_t put(struct log_fixture *fx, const char *keys);
int16_t put_by(struct log_fixture *fx, const char *keys, int producer);
int16_t put_tombstones(struct log_fixture *fx, const char *keys);
int16_t put_unreadable(struct log_fixture *fx, int64_t timestamp, enum batch_codec codec);
struct log_fixture *open_keyed_log(bool compacted);
/* Advances time until all records are durable, the active segment has rolled and the cleaner has
 * run. */
void roll_and_compact(struct log_fixture *fx);
/* Describes the log in a static buffer. "a0 B1" is a record with key a at offset 0 and a tombstone
 * for key b at offset 1. "[2-3]" is an empty batch, and "{4-7}" is an undecodable batch. */
const char *describe_log(struct log_fixture *fx);
size_t segment_count(const struct log_fixture *fx);
