/* Helpers that append records with one-letter keys and describe a log's contents as a short
 * string. */
#ifndef TESTS_UNIT_LOG_RULES_H
#define TESTS_UNIT_LOG_RULES_H

#include "tests/unit/log/rig.h"

enum { HOUR_MS = 3600 * 1000 };

struct shape {
    const char *key; /* One key character per record; '-' is a null key. */
    bool tombstones;
    uint16_t flags;
    enum batch_codec codec;
    int producer; /* Producer index, or -1 for no producer ID. */
    int64_t timestamp;
};

struct buf *build(struct rig *r, const struct shape *s);
/* These functions append one batch as leader and return a Kafka error code. */
int16_t put_at(struct rig *r, const char *keys, int64_t timestamp);
int16_t put(struct rig *r, const char *keys);
int16_t put_by(struct rig *r, const char *keys, int producer);
int16_t put_tombstones(struct rig *r, const char *keys);
int16_t put_unreadable(struct rig *r, int64_t timestamp, enum batch_codec codec);
struct rig *rules_rig(bool compacted);
/* Advances time until all records are durable, the active segment has rolled and the cleaner has
 * run. */
void settle(struct rig *r);
/* Describes the log in a static buffer. "a0 B1" is a record with key a at offset 0 and a tombstone
 * for key b at offset 1. "[2-3]" is an empty batch, and "{4-7}" is an undecodable batch. */
const char *holds(struct rig *r);
size_t segment_count(const struct rig *r);

#endif
