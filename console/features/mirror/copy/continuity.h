/* Decides whether the source still has the last thing that was copied from it. No I/O.
 *
 * After an unclean election or a restore, the source may have other records at the offsets 90 to
 * 99 than the copy. A mirror that just went on at 100 would build a log that never existed. */
#pragma once

#include "common/wire/wire.h"

/* Identifies the last record or marker of a copy. */
struct fingerprint {
    enum { FINGERPRINT_NONE, FINGERPRINT_RECORD, FINGERPRINT_MARKER } kind;
    int64_t offset;
    uint64_t digest; /* Of a record's timestamp, key, value and headers; a marker's timestamp. */
};

enum continuity {
    CONTINUITY_NO_BATCH, /* The response has no whole batch, so the fetch must be repeated. */
    CONTINUITY_SAME,
    CONTINUITY_ABSENT, /* The source has nothing at that offset, as after a compaction. */
    CONTINUITY_DIFFERENT
};

/* `records` are the destination's from end_offset - 1 on. Returns false if they have no whole
 * batch. The kind is FINGERPRINT_NONE if the copy ends in a gap. */
bool continuity_take_fingerprint(struct wire_records records, int64_t end_offset,
                                 struct fingerprint *out);
/* `records` are the source's from fingerprint->offset on. */
enum continuity continuity_compare(const struct fingerprint *fingerprint,
                                   struct wire_records records);
