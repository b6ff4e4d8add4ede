#include "tests/sim/checkers/client_history.h"

#include <stdio.h>
#include <string.h>

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/base/prelude.h"
#include "tests/sim/checkers/client_history_internal.h"
#include "tests/sim/checkers/exemptions.h"

enum { VALUE_HEAD_BYTES = 16, OFFSETS_MAX = 1 << 24 };

struct client_history *client_history_new(struct run_status *status)
{
    struct client_history *history = mem_zalloc(sizeof *history);
    history->status = status;
    return history;
}

void client_history_free(struct client_history *history)
{
    for (int i = 0; i < history->part_count; i++) {
        for (int checker = 0; checker < CLIENT_HISTORY_WRITERS_MAX; checker++) {
            mem_free(history->parts[i].streams[checker].numbers);
        }
        mem_free(history->parts[i].entries);
        mem_free(history->parts[i].commits);
    }
    mem_free(history);
}

int client_history_add_part(struct client_history *history, const char *topic, int32_t partition)
{
    ASSERT(history->part_count < CLIENT_HISTORY_PARTS_MAX);
    struct client_history_part *part = &history->parts[history->part_count];
    snprintf(part->name, sizeof part->name, "%s-%d", topic, partition);
    part->divergence = INT64_MAX;
    /* Model the initial state, no committed offset, as an acknowledged commit of -1. */
    struct client_history_commit *none =
        MEM_PUSH(part->commits, part->commit_count, part->commit_capacity);
    *none = (struct client_history_commit){
        .offset = -1, .sent_us = -1, .end_us = -1, .acked = true, .superseded_us = INT64_MAX};
    return history->part_count++;
}

void client_history_allow_early_response(struct client_history *history, int part)
{
    history->parts[part].responds_early = true;
}

static bool is_answered_early(const struct client_history *history, int writer, int part)
{
    return history->has_acks_one[writer] && history->parts[part].responds_early;
}

int client_history_add_producer(struct client_history *history, bool idempotent, bool has_acks_one)
{
    ASSERT(history->writer_count < CLIENT_HISTORY_WRITERS_MAX);
    history->has_acks_one[history->writer_count] = has_acks_one;
    history->idempotent[history->writer_count] = idempotent;
    return history->writer_count++;
}

void client_history_producer_id(struct client_history *history, int64_t id)
{
    for (int i = 0; i < history->producer_id_count; i++) {
        if (history->producer_ids[i] == id) {
            report_violation(history->status, "producer ID %lld was assigned twice", (long long)id);
        }
    }
    if (history->producer_id_count < CLIENT_HISTORY_WRITERS_MAX * 2) {
        history->producer_ids[history->producer_id_count++] = id;
    }
}

int client_history_partition_count(const struct client_history *history)
{
    return history->part_count;
}

const char *client_history_part_name(const struct client_history *history, int part)
{
    return history->parts[part].name;
}

static uint64_t mix_bits(uint64_t v)
{
    v = (v ^ (v >> 31)) * 0x9E3779B97F4A7C15ULL;
    v = (v ^ (v >> 29)) * 0xBF58476D1CE4E5B9ULL;
    return v ^ (v >> 32);
}

/* Most record values are small; one in sixteen is padded by up to 2 KiB. */
static size_t filler_bytes(uint64_t hash)
{
    return (hash & 15) == 0 ? (hash >> 8) % 2048 : (hash >> 8) % 64;
}

/* The padding for record values. The alphabet appears twice, so that 26 consecutive letters can be
 * copied starting from any letter. */
static const char letters[] = "abcdefghijklmnopqrstuvwxyzabcdefghijklmnopqrstuvwxyz";

void client_history_value(int writer, int part, int64_t number, struct bytes *out)
{
    uint64_t hash = mix_bits((uint64_t)number * 256 + (uint64_t)writer * 16 + (uint64_t)part + 1);
    size_t filler = filler_bytes(hash);
    uint8_t *at = bytes_extend(out, VALUE_HEAD_BYTES + filler);
    int32_t head[2] = {writer, part};
    memcpy(at, head, sizeof head);
    memcpy(at + 8, &number, sizeof number);
    for (size_t i = 0; i < filler; i += 26) {
        size_t left = filler - i;
        memcpy(at + VALUE_HEAD_BYTES + i, letters + hash % 26, left < 26 ? left : 26);
    }
}

/* Returns the offset of the producer's nearest surviving record before (step -1) or after (step 1)
 * this one, or -1. Every copy of the records 75 and 76 may be lost when only 76 is acknowledged.
 * The retry of 75 then follows 76, but it must still precede a 77 that a consumer can read. */
static int64_t find_surviving_offset(const struct client_history_part *p, int writer,
                                     int64_t number, int step)
{
    const struct client_history_stream *stream = &p->streams[writer];
    for (number += step; number >= 0 && (size_t)number < stream->count; number += step) {
        int64_t offset = stream->numbers[number].offset;
        if (offset >= 0 && !exempt(EXEMPT_ORDER_OF_LOST_RECORD, p->entries[offset].is_lost)) {
            return offset;
        }
    }
    return -1;
}

/* Checks that an idempotent producer's record is stored once and in send order. */
static void check_stream(struct client_history *history, int part, int writer, int64_t number,
                         int64_t offset)
{
    struct client_history_part *p = &history->parts[part];
    struct client_history_record *n = &p->streams[writer].numbers[number];
    const char *name = p->name;
    if (n->offset >= 0 && n->offset != offset) {
        report_violation(history->status,
                         "duplicate: record %lld of producer %d is at offsets %lld and %lld of %s",
                         (long long)number, writer, (long long)n->offset, (long long)offset, name);
        return;
    }
    n->offset = offset;
    int64_t previous = find_surviving_offset(p, writer, number, -1);
    int64_t next = find_surviving_offset(p, writer, number, 1);
    bool late = previous >= offset;
    if (late || (next >= 0 && next <= offset)) {
        report_violation(
            history->status,
            "reordering: record %lld of producer %d is at offset %lld of %s, but its %s is at %lld",
            (long long)number, writer, (long long)offset, name, late ? "predecessor" : "successor",
            (long long)(late ? previous : next));
    }
}

static struct client_history_entry *entry_at(struct client_history_part *p, int64_t offset)
{
    while (p->count <= (size_t)offset) {
        struct client_history_entry *entry = MEM_PUSH(p->entries, p->count, p->capacity);
        *entry = (struct client_history_entry){.writer = -1};
    }
    return &p->entries[offset];
}

static void record_offset(struct client_history *history, int part, int64_t offset, int writer,
                          int64_t number, int32_t leader_epoch, const char *source)
{
    struct client_history_part *p = &history->parts[part];
    if (offset < 0 || offset >= OFFSETS_MAX) {
        report_violation(history->status, "%s reported the impossible offset %lld for %s", source,
                         (long long)offset, p->name);
        return;
    }
    if (exempt(EXEMPT_LOST_OFFSETS, offset >= p->divergence && leader_epoch < p->history_epoch)) {
        return;
    }
    struct client_history_entry *entry = entry_at(p, offset);
    if (entry->writer >= 0 && (entry->writer != writer || entry->number != number)) {
        report_violation(history->status,
                         "data loss: offset %lld of %s held record %lld of producer %d, but %s "
                         "reports record %lld of producer %d",
                         (long long)offset, p->name, (long long)entry->number, entry->writer,
                         source, (long long)number, writer);
        return;
    }
    struct client_history_record *n = &p->streams[writer].numbers[number];
    n->copies += entry->writer < 0;
    if (n->copies > n->attempts) {
        report_violation(history->status,
                         "rejected write was stored: record %lld of producer %d is at offset %lld "
                         "of %s (copies in the log: %d, attempts not rejected: %d)",
                         (long long)number, writer, (long long)offset, p->name, n->copies,
                         n->attempts);
    }
    entry->writer = writer;
    entry->number = number;
    p->high = MAX(p->high, MIN(offset + 1, p->divergence));
    if (history->idempotent[writer]) {
        check_stream(history, part, writer, number, offset);
    } else {
        n->offset = offset;
    }
}

void client_history_sent(struct client_history *history, int writer, int part, int64_t first,
                         int32_t count)
{
    struct client_history_stream *stream = &history->parts[part].streams[writer];
    ASSERT(first == (int64_t)stream->count && count > 0);
    for (int32_t i = 0; i < count; i++) {
        struct client_history_record *n =
            MEM_PUSH(stream->numbers, stream->count, stream->capacity);
        *n = (struct client_history_record){.offset = -1};
    }
}

void client_history_acked(struct client_history *history, int writer, int part, int64_t first,
                          int32_t count, int64_t base_offset, int32_t leader_epoch)
{
    struct client_history_stream *stream = &history->parts[part].streams[writer];
    ASSERT(first >= 0 && (size_t)first + (size_t)count <= stream->count);
    for (int32_t i = 0; i < count; i++) {
        history->acked += !stream->numbers[first + i].acked;
        stream->numbers[first + i].acked = true;
        if (base_offset >= 0 &&
            !exempt(EXEMPT_EARLY_RESPONSE_OFFSET, is_answered_early(history, writer, part))) {
            record_offset(history, part, base_offset + i, writer, first + i, leader_epoch,
                          "an acknowledgement");
        }
    }
}

static void count_attempt(struct client_history *history, int writer, int part, int64_t first,
                          int32_t count, int32_t by)
{
    struct client_history_stream *stream = &history->parts[part].streams[writer];
    ASSERT(first >= 0 && (size_t)first + (size_t)count <= stream->count);
    for (int32_t i = 0; i < count; i++) {
        stream->numbers[first + i].attempts += by;
    }
}

void client_history_attempted(struct client_history *history, int writer, int part, int64_t first,
                              int32_t count)
{
    count_attempt(history, writer, part, first, count, 1);
}

void client_history_rejected(struct client_history *history, int writer, int part, int64_t first,
                             int32_t count)
{
    count_attempt(history, writer, part, first, count, -1);
}

void client_history_read(struct client_history *history, int part, int64_t offset,
                         const uint8_t *value, int32_t size, int32_t leader_epoch)
{
    struct client_history_part *p = &history->parts[part];
    int32_t head[2] = {-1, -1};
    int64_t number = -1;
    history->reads++;
    if (value != NULL && size >= VALUE_HEAD_BYTES) {
        memcpy(head, value, sizeof head);
        memcpy(&number, value + 8, sizeof number);
    }
    bool sent = head[0] >= 0 && head[0] < history->writer_count && head[1] == part && number >= 0 &&
                (size_t)number < p->streams[head[0]].count;
    struct bytes expected = {0};
    if (sent) {
        client_history_value(head[0], part, number, &expected);
        sent = expected.size == (size_t)size && memcmp(expected.data, value, (size_t)size) == 0;
    }
    bytes_free(&expected);
    if (!sent) {
        report_violation(history->status,
                         "offset %lld of %s holds a record that no producer sent (%d bytes, "
                         "partition index %d, producer %d, record %lld)",
                         (long long)offset, p->name, size, head[1], head[0], (long long)number);
        return;
    }
    record_offset(history, part, offset, head[0], number, leader_epoch, "a read");
}

void client_history_lost(struct client_history *history, const char *name, int64_t first,
                         int64_t next)
{
    for (int i = 0; i < history->part_count; i++) {
        struct client_history_part *p = &history->parts[i];
        int64_t end = strcmp(p->name, name) == 0 ? next : 0;
        for (int64_t offset = first; offset < end && (size_t)offset < p->count; offset++) {
            struct client_history_entry *entry = &p->entries[offset];
            entry->is_lost = true;
            struct client_history_record *n =
                entry->writer >= 0 ? &p->streams[entry->writer].numbers[entry->number] : NULL;
            if (n != NULL && !n->acked && n->offset == offset) {
                exemption_count(EXEMPT_RETRY_OF_LOST_BATCH);
                n->offset = -1;
            }
        }
    }
}

void client_history_on_loss(struct client_history *history, const char *name, int64_t first,
                            int64_t next)
{
    client_history_lost(history, name, first, next);
    FOR_EACH_MUTABLE(part, history->parts, history->part_count) {
        if (strcmp(part->name, name) == 0) {
            part->has_loss = true;
        }
    }
}

static void forget_offsets(struct client_history_part *p, int64_t first)
{
    for (; p->count > (size_t)first; p->count--) {
        const struct client_history_entry *entry = &p->entries[p->count - 1];
        if (entry->writer >= 0) {
            struct client_history_record *n = &p->streams[entry->writer].numbers[entry->number];
            n->copies--;
            n->offset = n->offset >= first ? -1 : n->offset;
        }
    }
}

void client_history_diverge(struct client_history *history, const char *name, int64_t first,
                            int32_t leader_epoch)
{
    FOR_EACH_MUTABLE(part, history->parts, history->part_count) {
        if (strcmp(part->name, name) == 0) {
            forget_offsets(part, first);
            part->has_loss = true;
            part->divergence = MIN(part->divergence, first);
            part->history_epoch = MAX(part->history_epoch, leader_epoch);
            part->high = MIN(part->high, first);
        }
    }
}

int64_t client_history_next_record(const struct client_history *history, int part, int64_t offset)
{
    const struct client_history_part *p = &history->parts[part];
    for (; (size_t)offset < p->count; offset++) {
        if (p->entries[offset].writer >= 0 && !p->entries[offset].is_lost) {
            return offset;
        }
    }
    return -1;
}

int64_t client_history_end_offset(const struct client_history *history, int part)
{
    return history->parts[part].high;
}

void client_history_check_end(struct client_history *history)
{
    for (int i = 0; i < history->part_count; i++) {
        for (int checker = 0; checker < history->writer_count; checker++) {
            const struct client_history_stream *stream = &history->parts[i].streams[checker];
            for (size_t n = 0; n < stream->count; n++) {
                if (stream->numbers[n].acked && stream->numbers[n].offset < 0 &&
                    !exempt(EXEMPT_EARLY_RESPONSE_LOSS, is_answered_early(history, checker, i)) &&
                    !exempt(EXEMPT_LOST_OFFSETS, history->parts[i].has_loss)) {
                    report_violation(history->status,
                                     "data loss: record %zu of producer %d was acknowledged but is "
                                     "missing from %s",
                                     n, checker, history->parts[i].name);
                }
            }
        }
    }
}

uint64_t client_history_acked_count(const struct client_history *history)
{
    return history->acked;
}

uint64_t client_history_read_count(const struct client_history *history)
{
    return history->reads;
}
