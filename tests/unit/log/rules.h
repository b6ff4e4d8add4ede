/* What the tests of Kafka's rules share: a log and few words to fill it and to say what it holds.
 */
#ifndef TESTS_UNIT_LOG_RULES_H
#define TESTS_UNIT_LOG_RULES_H

#include "tests/unit/log/rig.h"

enum { HOUR_MS = 3600 * 1000 };

struct shape {
    const char *key; /* one character a record; - is none */
    bool tombstones;
    uint16_t flags;
    enum batch_codec codec;
    int producer; /* -1 none */
    int64_t timestamp;
};

struct buf *build(struct rig *r, const struct shape *s);
/* Each appends one batch as leader, now or at the time given, and returns Kafka's code. */
int16_t put_at(struct rig *r, const char *keys, int64_t timestamp);
int16_t put(struct rig *r, const char *keys);
int16_t put_by(struct rig *r, const char *keys, int producer);
int16_t put_tombstones(struct rig *r, const char *keys);
int16_t put_unreadable(struct rig *r, int64_t timestamp, enum batch_codec codec);
struct rig *rules_rig(bool compacted);
/* Waits until all is durable, the present segment is rolled by its age and the rest compacted. */
void settle(struct rig *r);
/* What the log holds, in words: "a0 b1" are records of keys a and b at offsets 0 and 1, small or
 * capital for value or tombstone, "[2-3]" is a batch without records, "{4-7}" one that cannot be
 * read. */
const char *holds(struct rig *r);
size_t segment_count(const struct rig *r);

#endif
