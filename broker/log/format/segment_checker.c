/* Finds the intact batches and the damaged ranges of a segment file.
 *
 * Happy path: a batch begins where the previous one ended, has the expected leader epoch and
 * matches its CRC.
 *
 * Failure modes: the end of a damaged range is taken from the most reliable evidence, because a
 * record's value may itself contain bytes that look like a batch. First comes a length at which the
 * CRC matches, then the chain of stored lengths, and last a search for a batch header.
 *
 * Known limit: the same wrong leader epoch in two adjacent batches can go unnoticed. So can a
 * wrong base offset among three damaged headers at the end of a crashed log. */
#include "broker/log/format/segment_checker.h"

#include "broker/log/format/format.h"
#include "common/base/crc32c.h"

enum {
    MAGIC_AT = 16,
    LAST_OFFSET_DELTA_AT = 23,
    SECTOR_BYTES = 512,
    PAGE_BYTES = 4096,
    LOOKAHEAD_BATCHES = 8,
    CRC_BLOCK_BYTES = 64 << 10,
    /* A larger batch is read into memory only after its CRC has confirmed its length. */
    UNCONFIRMED_BATCH_MAX_BYTES = 16 << 20
};

void segment_checker_init(struct segment_checker *checker, struct env_fs *fs, struct env_file *file,
                          int64_t at, int64_t size, const struct segment_context *context)
{
    *checker = (struct segment_checker){
        .context = *context,
        .gaps = {.fs = fs, .log_path = context->log_path, .base_offset = context->base_offset},
        .next_offset = at == 0 ? context->base_offset : -1};
    batch_scanner_init(&checker->scan, fs, file, at, size);
    checker->scan.exact_timestamps = true;
}

void segment_checker_set_previous(struct segment_checker *checker, const struct batch *previous)
{
    checker->next_offset = batch_next_offset(previous);
    checker->previous = *previous;
}

void segment_checker_free(struct segment_checker *checker)
{
    batch_scanner_free(&checker->scan);
    gap_reader_free(&checker->gaps);
}

/* Reads exactly `size` bytes, without disturbing the scanner's buffer. */
static bool read_at(struct segment_checker *c, int64_t position, void *out, size_t size)
{
    size_t got = 0;
    if (position + (int64_t)size > c->scan.size) {
        return false;
    }
    enum err e = env_fs_read(c->scan.fs, c->scan.file, out, size, position, &got, NULL);
    c->read_failed = c->read_failed || e != ERR_NONE;
    return e == ERR_NONE && got == size;
}

/* Returns the bytes of a header, in the scanner's buffer or in `copy`. Returns NULL if they cannot
 * be read. */
static const uint8_t *peek_bytes(struct segment_checker *c, int64_t position,
                                 uint8_t copy[BATCH_HEADER_BYTES])
{
    const struct batch_scanner *scan = &c->scan;
    if (position >= scan->chunk_at &&
        position + BATCH_HEADER_BYTES <= scan->chunk_at + (int64_t)scan->chunk_size) {
        return scan->chunk + (position - scan->chunk_at);
    }
    return read_at(c, position, copy, BATCH_HEADER_BYTES) ? copy : NULL;
}

/* Returns true if a batch header is at `position`, and its batch lies within the file. */
static bool peek_header(struct segment_checker *c, int64_t position, struct batch *out)
{
    uint8_t copy[BATCH_HEADER_BYTES];
    const uint8_t *header = peek_bytes(c, position, copy);
    return header != NULL &&
           batch_parse_header(header, BATCH_HEADER_BYTES, out, NULL) == ERR_NONE &&
           position + (int64_t)out->size <= c->scan.size;
}

bool segment_checker_peek(struct segment_checker *checker, struct batch *out)
{
    return peek_header(checker, checker->scan.at, out);
}

/* Computes the stored CRC XOR the actual CRC of a batch of `size` bytes, which is 0 for a match.
 * Returns false if the bytes cannot be read. */
static bool crc_difference(struct segment_checker *c, int64_t position, int64_t size,
                           uint32_t *difference)
{
    AUTO_FREE uint8_t *block = mem_alloc(CRC_BLOCK_BYTES);
    bool readable = read_at(c, position + MAGIC_AT + 1, block, sizeof(uint32_t));
    struct wire_in in = wire_in_of(block, sizeof(uint32_t));
    uint32_t stored = readable ? wire_get_u32(&in) : 0;
    uint32_t actual = 0;
    for (int64_t at = BATCH_CRC_START; readable && at < size; at += CRC_BLOCK_BYTES) {
        size_t count = size - at < CRC_BLOCK_BYTES ? (size_t)(size - at) : CRC_BLOCK_BYTES;
        readable = read_at(c, position + at, block, count);
        actual = readable ? crc32c_extend(actual, block, count) : actual;
    }
    *difference = stored ^ actual;
    return readable;
}

static bool crc_matches(struct segment_checker *c, int64_t position, int64_t size)
{
    uint32_t difference = 0;
    return crc_difference(c, position, size, &difference) && difference == 0;
}

static int64_t lowest_offset(struct segment_checker *c)
{
    return c->next_offset >= 0 ? c->next_offset : c->context.base_offset;
}

static int64_t offset_count(const struct batch *batch)
{
    return (int64_t)batch->last_offset_delta + 1;
}

static bool differs_in_one_bit(int64_t a, int64_t b)
{
    return __builtin_popcountll((uint64_t)(a ^ b)) == 1;
}

/* An invalid header usually still has its base offset. Returns true if the batch overlaps such a
 * successor, and would end exactly where that begins if one bit of its own base offset were clear.
 */
static bool overlaps_invalid_successor(struct segment_checker *c, const struct scanned_batch *found)
{
    const struct batch *batch = &found->batch;
    uint8_t copy[BATCH_HEADER_BYTES];
    const uint8_t *header = peek_bytes(c, found->position + (int64_t)batch->size, copy);
    if (header == NULL) {
        return false;
    }
    struct wire_in in = wire_in_of(header, BATCH_PREFIX_BYTES);
    int64_t end = wire_get_i64(&in);
    bool is_torn = wire_get_u32(&in) == 0; /* The write may have ended inside the base offset. */
    return !is_torn && end < batch_next_offset(batch) &&
           end >= lowest_offset(c) + offset_count(batch) &&
           differs_in_one_bit(end - offset_count(batch), batch->base_offset);
}

/* Checks a batch that follows a gap in the offsets. A base offset that is too high looks like a gap
 * left by compaction, unless it makes the batch overlap the next one. Either base offset can then
 * be the wrong one, so this determines which of the two batches fits elsewhere. */
static bool gap_is_plausible(struct segment_checker *c, const struct scanned_batch *found)
{
    struct batch second;
    struct batch third;
    int64_t second_position = found->position + (int64_t)found->batch.size;
    if (!peek_header(c, second_position, &second)) {
        if (overlaps_invalid_successor(c, found)) {
            return false;
        }
        if (c->context.lacks_gaps && c->next_offset >= c->context.checkpointed_offset &&
            found->batch.records_count > 0 &&
            differs_in_one_bit(found->batch.base_offset, c->next_offset)) {
            return false;
        }
        return c->next_offset < 0 || c->next_offset >= c->context.checkpointed_offset ||
               batch_next_offset(&found->batch) <= c->context.checkpointed_offset;
    }
    if (second.base_offset >= batch_next_offset(&found->batch) ||
        second.base_offset < lowest_offset(c) + offset_count(&found->batch)) {
        return true;
    }
    bool may_be_flipped =
        c->context.is_uncompacted && differs_in_one_bit(found->batch.base_offset, c->next_offset);
    if ((c->context.lacks_gaps || may_be_flipped) &&
        second.base_offset == c->next_offset + offset_count(&found->batch)) {
        return false; /* The second batch is where it belongs, so only the first is wrong. */
    }
    int64_t third_position = second_position + (int64_t)second.size;
    int64_t limit =
        peek_header(c, third_position, &third) ? third.base_offset : c->context.end_offset;
    if (offset_count(&second) <= limit - batch_next_offset(&found->batch)) {
        c->suspect_end = third_position;
    }
    return false;
}

/* Judges a batch that follows damage and has no successor. Suppose that the damaged batches have
 * the offsets 0 to 5, and that one bit has changed this one's base offset from 6 to 4. If it were
 * believed, its records would be served at wrong offsets, and no replica's batches would fit the
 * range before it. Each damaged header has its number of records in two fields. */
static bool contradicts_damaged_headers(struct segment_checker *c,
                                        const struct scanned_batch *found)
{
    struct batch batch;
    int64_t offset = c->damage.first_offset;
    int64_t at = c->damage.position;
    for (int i = 0; i < LOOKAHEAD_BATCHES && offset >= 0 && at < found->position; i++) {
        offset = gap_reader_skip(&c->gaps, offset);
        if (offset < 0 || !peek_header(c, at, &batch) ||
            batch.records_count != offset_count(&batch)) {
            return false;
        }
        offset += batch.records_count;
        at += (int64_t)batch.size;
    }
    offset = at == found->position && offset >= 0 ? gap_reader_skip(&c->gaps, offset) : -1;
    return offset >= 0 && differs_in_one_bit(offset, found->batch.base_offset);
}

/* Judges a batch whose predecessor is unknown: one of the next two must be where the gap index then
 * expects it. Where an iteration begins, a doubt only makes the caller begin earlier. */
static bool is_confirmed_by_successor(struct segment_checker *c, const struct scanned_batch *found)
{
    struct batch next = found->batch;
    int64_t position = found->position;
    int64_t expected = next.base_offset;
    for (int i = 0; i < 2 && expected <= c->context.end_offset - offset_count(&next); i++) {
        position += (int64_t)next.size;
        expected = gap_reader_skip(&c->gaps, expected + offset_count(&next));
        if (expected >= 0 && position == c->scan.size && c->context.end_offset < INT64_MAX) {
            return expected >= c->context.end_offset;
        }
        if (expected < 0 || !peek_header(c, position, &next)) {
            return i == 0 && (c->follows_damage || expected < 0 || position == c->scan.size) &&
                   (expected < 0 || !overlaps_invalid_successor(c, found)) &&
                   !(c->follows_damage && contradicts_damaged_headers(c, found));
        }
        if (next.base_offset == expected) {
            return true;
        }
    }
    return false;
}

/* Judges a gap before a batch whose successor may be damaged too. There is no gap if two later
 * batches, or the end of the segment, are where they would be without one. In a log without
 * compaction, one wrong bit also explains a gap better if no batch confirms it before other damage.
 */
static bool gap_is_refuted(struct segment_checker *c, const struct scanned_batch *found)
{
    struct batch batch = found->batch;
    int64_t position = found->position;
    int64_t count = 0;
    int matches = 0;
    bool is_confirmed = false;
    bool is_suspect = c->context.is_uncompacted && batch.records_count > 0 &&
                      differs_in_one_bit(batch.base_offset, c->next_offset);
    for (int i = 0; i < LOOKAHEAD_BATCHES && matches < 2; i++) {
        position += (int64_t)batch.size;
        count += offset_count(&batch);
        if (position == c->scan.size) {
            return c->context.end_offset - c->next_offset == count ||
                   (is_suspect && (!is_confirmed || matches > 0) &&
                    c->context.checkpointed_offset - c->next_offset == count);
        }
        if (!peek_header(c, position, &batch)) {
            return is_suspect && !is_confirmed;
        }
        matches += batch.base_offset - c->next_offset == count;
        is_confirmed = is_confirmed || batch.base_offset - found->batch.base_offset == count;
    }
    return matches == 2;
}

static bool base_offset_is_plausible(struct segment_checker *c, const struct scanned_batch *found)
{
    int64_t base_offset = found->batch.base_offset;
    bool has_predecessor = c->next_offset >= 0 && !c->follows_damage;
    int64_t expected = gap_reader_skip(&c->gaps, has_predecessor ? c->next_offset : base_offset);
    if (expected >= 0) {
        c->needs_gap_index |= gap_reader_skip(&c->gaps, batch_next_offset(&found->batch)) < 0;
        return base_offset == expected && (has_predecessor || is_confirmed_by_successor(c, found));
    }
    c->needs_gap_index |= !c->context.is_uncompacted || !c->gaps.is_missing ||
                          (has_predecessor && base_offset != c->next_offset);
    return base_offset == c->next_offset ||
           (gap_is_plausible(c, found) && !(has_predecessor && gap_is_refuted(c, found)));
}

static enum err check_offsets(struct segment_checker *c, const struct scanned_batch *found,
                              struct err_text *text)
{
    const struct batch *batch = &found->batch;
    if (batch->base_offset >= lowest_offset(c) &&
        batch_next_offset(batch) <= c->context.end_offset &&
        batch_last_offset(batch) - c->context.base_offset <= INT32_MAX &&
        base_offset_is_plausible(c, found)) {
        return ERR_NONE;
    }
    return ERR_FAIL(text, ERR_CORRUPT,
                    "the batch at position %" PRId64 " has offsets %" PRId64 " to %" PRId64
                    ", which are out of order",
                    found->position, batch->base_offset, batch_last_offset(batch));
}

/* Returns the leader epoch that the cache has for the batch, or -1. */
static int32_t cached_epoch(struct segment_checker *c, const struct batch *batch)
{
    bool known = c->context.epochs != NULL && batch->base_offset < c->context.epochs_end_offset;
    return known ? epochs_at(c->context.epochs, batch->base_offset) : -1;
}

/* The cache has no entry for an epoch that a lower one followed, as can happen in a log that Kafka
 * wrote. Two neighbours that contradict the cache in the same way are therefore intact. */
static bool confirms_epoch(struct segment_checker *c, const struct batch *neighbour, int32_t epoch)
{
    return neighbour->size > 0 && neighbour->partition_leader_epoch == epoch &&
           cached_epoch(c, neighbour) != epoch;
}

/* Judges a leader epoch by the rule that epochs do not decrease. `next` has size 0 if there is no
 * such batch. Either of two batches may be the wrong one, so a third batch decides. */
static bool epoch_is_in_order(struct segment_checker *c, const struct scanned_batch *found,
                              const struct batch *next)
{
    int32_t epoch = found->batch.partition_leader_epoch;
    struct batch third;
    if (epoch < (c->previous.size > 0 ? c->previous.partition_leader_epoch : -1)) {
        return false;
    }
    if (next->size == 0 || epoch <= next->partition_leader_epoch) {
        return true;
    }
    int64_t third_position = found->position + (int64_t)found->batch.size + (int64_t)next->size;
    return peek_header(c, third_position, &third)
               ? third.partition_leader_epoch >= epoch
               : c->previous.size == 0 ||
                     c->previous.partition_leader_epoch > next->partition_leader_epoch;
}

static bool epoch_is_plausible(struct segment_checker *c, const struct scanned_batch *found)
{
    const struct epochs *epochs = c->context.epochs;
    int32_t epoch = found->batch.partition_leader_epoch;
    int32_t cached = cached_epoch(c, &found->batch);
    struct batch next = {0};
    if (epoch == cached || epoch == -1 || c->context.ignores_epochs ||
        confirms_epoch(c, &c->previous, epoch)) {
        return true;
    }
    if (!peek_header(c, found->position + (int64_t)found->batch.size, &next)) {
        next.size = 0;
    }
    if (confirms_epoch(c, &next, epoch)) {
        return true;
    }
    if (c->context.epoch_limit > 0 && epoch >= c->context.epoch_limit &&
        (epochs == NULL || epoch != epochs_at(epochs, found->batch.base_offset))) {
        return false;
    }
    /* A cache that is right about the next batch is right about the earlier ones (KIP-101). */
    if (epochs != NULL && next.size > 0 &&
        epochs_at(epochs, next.base_offset) == next.partition_leader_epoch) {
        cached = epochs_at(epochs, found->batch.base_offset);
    }
    return cached >= 0 ? epoch == cached : epoch_is_in_order(c, found, &next);
}

static enum err read_batch(struct segment_checker *c, struct scanned_batch *found,
                           struct err_text *text)
{
    int64_t position = c->scan.at;
    c->scan.exact_timestamps = false;
    enum err e = batch_scanner_next(&c->scan, false, found, text);
    c->scan.exact_timestamps = true;
    c->scan.at = position;
    uint32_t difference = 0;
    if (e == ERR_NONE && found->batch.size > UNCONFIRMED_BATCH_MAX_BYTES &&
        crc_difference(c, position, found->batch.size, &difference) && difference != 0) {
        return ERR_FAIL(text, ERR_CORRUPT,
                        "the batch at position %" PRId64 " does not match its CRC", position);
    }
    if (e == ERR_NONE) {
        e = batch_scanner_next(&c->scan, true, found, text);
    }
    c->read_failed = c->read_failed || e == ERR_IO;
    return c->scan.found_legacy ? ERR_UNSUPPORTED : e;
}

enum err segment_checker_next_intact(struct segment_checker *c, struct scanned_batch *found,
                                     struct err_text *text)
{
    int64_t position = c->scan.at;
    enum err e = read_batch(c, found, text);
    if (e == ERR_NONE) {
        e = check_offsets(c, found, text);
    }
    if (e == ERR_NONE && !epoch_is_plausible(c, found)) {
        e = ERR_FAIL(text, ERR_CORRUPT,
                     "the batch at position %" PRId64 " (offset %" PRId64
                     ") has the unexpected leader epoch %" PRId32,
                     position, found->batch.base_offset, found->batch.partition_leader_epoch);
    }
    if (e != ERR_NONE) {
        c->scan.at = position;
        return e;
    }
    segment_checker_set_previous(c, &found->batch);
    return ERR_NONE;
}

/* Returns true if one flipped bit in the batch's base offset explains a gap after it. The batch
 * before it is damaged, so only the later ones can show where it belongs. */
static bool has_lowered_base_offset(struct segment_checker *c, const struct scanned_batch *found)
{
    struct batch second;
    struct batch third;
    int64_t second_position = found->position + (int64_t)found->batch.size;
    if (!peek_header(c, second_position, &second) ||
        second.base_offset <= batch_next_offset(&found->batch)) {
        return false;
    }
    int64_t limit = peek_header(c, second_position + (int64_t)second.size, &third)
                        ? third.base_offset
                        : c->context.end_offset;
    return differs_in_one_bit(second.base_offset - offset_count(&found->batch),
                              found->batch.base_offset) &&
           limit >= second.base_offset && limit - second.base_offset == offset_count(&second);
}

/* Returns the offset at which the damaged batches before `position` end, by their own headers, or
 * -1 if those are unusable. Each header has its number of records in two fields. */
static int64_t end_by_damaged_headers(struct segment_checker *c, int64_t position)
{
    struct batch batch;
    int64_t offset = c->damage.first_offset;
    int64_t at = c->damage.position;
    for (int i = 0; i < LOOKAHEAD_BATCHES && offset >= 0 && at < position &&
                    peek_header(c, at, &batch) && batch.records_count == offset_count(&batch);
         i++) {
        offset += batch.records_count;
        at += (int64_t)batch.size;
    }
    return at == position ? offset : -1;
}

/* Judges the first batch after damage, in a log without compaction. Unless the next batch confirms
 * its base offset, the damaged headers must do so, or else the known end of the segment. */
static bool has_flipped_base_offset(struct segment_checker *c, int64_t position)
{
    struct scanned_batch found = {.position = position};
    const struct batch *batch = &found.batch;
    struct batch next;
    if (!c->context.is_uncompacted || !peek_header(c, position, &found.batch) ||
        batch->records_count != offset_count(batch) ||
        gap_reader_skip(&c->gaps, lowest_offset(c)) >= 0) {
        return false;
    }
    int64_t next_position = position + (int64_t)batch->size;
    bool has_next = peek_header(c, next_position, &next);
    if (has_next && next.base_offset == batch_next_offset(batch)) {
        return false;
    }
    int64_t expected = end_by_damaged_headers(c, position);
    int64_t end =
        c->context.end_offset < INT64_MAX ? c->context.end_offset : c->context.checkpointed_offset;
    if (expected < 0 && batch->base_offset != end &&
        next_position + (has_next ? (int64_t)next.size : 0) == c->scan.size) {
        expected = end - offset_count(batch) - (has_next ? offset_count(&next) : 0);
    }
    return expected <= lowest_offset(c) ? has_lowered_base_offset(c, &found)
                                        : differs_in_one_bit(expected, batch->base_offset);
}

/* Ends the damaged range at `position` if the file ends there or an intact batch begins there. */
static bool try_end(struct segment_checker *c, int64_t position)
{
    struct scanned_batch found;
    struct batch previous = c->previous;
    struct segment_context context = c->context;
    int64_t next_offset = c->next_offset;
    bool ends = position == c->scan.size;
    c->damage.next_offset = c->context.end_offset;
    if (!ends && position >= c->suspect_end && !has_flipped_base_offset(c, position)) {
        c->scan.at = position;
        c->context.checkpointed_offset = 0;
        c->context.lacks_gaps = false;         /* The damaged bytes explain a gap of any size. */
        c->next_offset = lowest_offset(c) + 1; /* The damaged bytes held at least one offset. */
        c->follows_damage = true;
        ends = segment_checker_next_intact(c, &found, NULL) == ERR_NONE;
        c->damage.next_offset = ends ? found.batch.base_offset : c->damage.next_offset;
    }
    c->follows_damage = false;
    c->previous = previous;
    c->context = context;
    c->next_offset = next_offset;
    c->damage.size = position - c->damage.position;
    return ends;
}

/* Returns the size of the damaged batch, by its stored length or by one that differs in one bit and
 * matches the CRC. Returns 0 if neither leads to another header or to the end of the file. */
static int64_t find_batch_size(struct segment_checker *c, bool *crc_is_valid)
{
    uint8_t prefix[BATCH_PREFIX_BYTES];
    int64_t position = c->damage.position;
    int64_t stored_size = 0;
    if (!read_at(c, position, prefix, sizeof prefix)) {
        return 0;
    }
    struct wire_in in = wire_in_of(prefix + sizeof(int64_t), sizeof(uint32_t));
    uint32_t length = wire_get_u32(&in);
    for (int bit = -1; bit < 32; bit++) {
        struct batch next;
        int64_t size = (int64_t)(bit < 0 ? length : length ^ (UINT32_C(1) << bit));
        size += BATCH_PREFIX_BYTES;
        if (size < BATCH_HEADER_BYTES ||
            (position + size != c->scan.size && !peek_header(c, position + size, &next))) {
            continue;
        }
        *crc_is_valid = crc_matches(c, position, size);
        if (*crc_is_valid) {
            return size;
        }
        stored_size = bit < 0 ? size : stored_size;
    }
    return stored_size;
}

/* Returns true if a batch header at `position` is followed by another, or by the end of the file,
 * or continues the offsets of the damaged batches. A batch that is embedded in a record is followed
 * by the rest of that record. */
static bool begins_chain(struct segment_checker *c, int64_t position)
{
    struct batch batch;
    if (!peek_header(c, position, &batch)) {
        return false;
    }
    int64_t end = position + (int64_t)batch.size;
    return end == c->scan.size || batch.base_offset == end_by_damaged_headers(c, position) ||
           peek_header(c, end, &batch);
}

static bool is_candidate(struct segment_checker *c, int64_t position, const uint8_t *header)
{
    struct batch batch;
    return header[MAGIC_AT] == 2 &&
           batch_parse_header(header, BATCH_HEADER_BYTES, &batch, NULL) == ERR_NONE &&
           batch.base_offset > lowest_offset(c) && batch.base_offset < c->context.end_offset &&
           begins_chain(c, position);
}

/* Ends the damaged range at the first intact batch from position `from` on. The search reads one
 * page at a time, so that it passes unreadable ones. */
static void search_for_end(struct segment_checker *c, int64_t from)
{
    uint8_t block[PAGE_BYTES + BATCH_HEADER_BYTES];
    for (int64_t at = from; at + BATCH_HEADER_BYTES <= c->scan.size;
         at += PAGE_BYTES - at % PAGE_BYTES) {
        size_t starts = (size_t)(PAGE_BYTES - at % PAGE_BYTES);
        size_t size = starts + BATCH_HEADER_BYTES - 1;
        size = (int64_t)size < c->scan.size - at ? size : (size_t)(c->scan.size - at);
        if (!read_at(c, at, block, size)) {
            continue;
        }
        for (size_t i = 0; i + BATCH_HEADER_BYTES <= size; i++) {
            if (is_candidate(c, at + (int64_t)i, block + i) && try_end(c, at + (int64_t)i)) {
                return;
            }
        }
    }
    bool ended = try_end(c, c->scan.size);
    ASSERT(ended);
}

/* Returns the index, within a damaged batch of `size` bytes, of the one bit that explains the
 * CRC. Returns 0 if the bit is outside the checksummed bytes, and -1 if there is none. */
static int64_t find_flipped_bit(struct segment_checker *c, int64_t size)
{
    static const uint32_t reflected_polynomial = 0x82f63b78;
    uint32_t difference = 0;
    if (!crc_difference(c, c->damage.position, size, &difference)) {
        return -1;
    }
    if ((difference & (difference - 1)) == 0) {
        return 0; /* The records match the CRC, or one bit of the CRC itself has changed. */
    }
    /* The effect of one bit on a CRC depends only on the number of bits that follow it. */
    uint32_t effect = reflected_polynomial;
    for (int64_t bit = 8 * size - 1; bit >= 8 * (int64_t)BATCH_CRC_START; bit--) {
        if (effect == difference) {
            return bit;
        }
        effect = (effect >> 1) ^ ((effect & 1) != 0 ? reflected_polynomial : 0);
    }
    return -1;
}

static void find_end_of_damage(struct segment_checker *c)
{
    bool crc_is_valid = false;
    struct batch batch;
    int64_t size = find_batch_size(c, &crc_is_valid);
    int64_t at = c->damage.position + size;
    bool is_boundary = size > 0 && (crc_is_valid || at == c->scan.size || begins_chain(c, at) ||
                                    find_flipped_bit(c, size) >= 0);
    if (is_boundary && try_end(c, at)) {
        c->damage.single_batch = true;
        c->damage.header_only = crc_is_valid;
        return;
    }
    /* Several batches are damaged. A stored length counts only if it leads to another header. */
    at = is_boundary ? at : c->damage.position;
    while (is_boundary && peek_header(c, at, &batch) && begins_chain(c, at + (int64_t)batch.size)) {
        at += (int64_t)batch.size;
        if (try_end(c, at)) {
            return;
        }
    }
    search_for_end(c, at + 1);
}

enum err segment_checker_next(struct segment_checker *c, struct scanned_batch *found,
                              struct err_text *text)
{
    enum err e = segment_checker_next_intact(c, found, text);
    if (e != ERR_CORRUPT && (e != ERR_IO || !c->context.read_errors_are_damage)) {
        return e;
    }
    c->damage = (struct damaged_range){
        .first_offset = c->next_offset, .position = c->scan.at, .unreadable = e == ERR_IO};
    find_end_of_damage(c);
    ASSERT(c->damage.size > 0);
    c->scan.at = c->damage.position + c->damage.size;
    c->next_offset = c->damage.next_offset;
    return ERR_CORRUPT;
}

/* Returns the size of the first batch of the damaged range, by a length that differs from the
 * stored one in one bit and matches the CRC, or else by the stored length. Returns 0 if neither
 * fits. */
static int64_t first_batch_size(struct segment_checker *c)
{
    uint8_t prefix[BATCH_PREFIX_BYTES];
    if (c->damage.single_batch) {
        return c->damage.size;
    }
    if (c->damage.size < BATCH_HEADER_BYTES ||
        !read_at(c, c->damage.position, prefix, sizeof prefix)) {
        return 0;
    }
    struct wire_in in = wire_in_of(prefix + sizeof(int64_t), sizeof(uint32_t));
    uint32_t length = wire_get_u32(&in);
    for (int bit = 31; bit >= -1; bit--) {
        int64_t size = (int64_t)(bit < 0 ? length : length ^ (UINT32_C(1) << bit));
        size += BATCH_PREFIX_BYTES;
        if (size >= BATCH_HEADER_BYTES && size < c->damage.size &&
            (bit < 0 || crc_matches(c, c->damage.position, size))) {
            return size;
        }
    }
    return 0;
}

/* Returns true if the bytes from `at` to the end of its sector, or to `end`, are zeros. */
static bool is_blank(struct segment_checker *c, int64_t at, int64_t end)
{
    static const uint8_t zeros[SECTOR_BYTES];
    uint8_t bytes[SECTOR_BYTES];
    size_t count = (size_t)(SECTOR_BYTES - at % SECTOR_BYTES);
    count = (int64_t)count < end - at ? count : (size_t)(end - at);
    return read_at(c, at, bytes, count) && memcmp(bytes, zeros, count) == 0;
}

/* The bytes that a torn write lacks may have had only one bit set. And whatever a batch of 1 MiB
 * lacks, one of its bits explains the CRC once in 500 times. */
static bool may_be_torn(struct segment_checker *c, int64_t size, int64_t flipped_bit)
{
    int64_t start = c->damage.position;
    int64_t end = start + size;
    bool is_torn = is_blank(c, start + flipped_bit / 8, end);
    for (int64_t at = end - end % SECTOR_BYTES - SECTOR_BYTES; !is_torn && at >= start;
         at -= SECTOR_BYTES) {
        is_torn = is_blank(c, at, end);
    }
    return is_torn;
}

bool segment_checker_found_bit_flip(struct segment_checker *c)
{
    uint8_t field[sizeof(int32_t)];
    int64_t size = first_batch_size(c);
    int64_t flipped = size > 0 ? find_flipped_bit(c, size) : -1;
    flipped = flipped > 0 && may_be_torn(c, size, flipped) ? -1 : flipped;
    if (flipped < 0 || (c->damage.single_batch && c->damage.position + size < c->scan.size)) {
        return flipped >= 0;
    }
    if (!read_at(c, c->damage.position + LAST_OFFSET_DELTA_AT, field, sizeof field)) {
        return false;
    }
    int64_t index = flipped / 8 - LAST_OFFSET_DELTA_AT;
    if (index >= 0 && index < (int64_t)sizeof field) {
        field[index] ^= (uint8_t)(1U << (flipped % 8));
    }
    struct wire_in in = wire_in_of(field, sizeof field);
    int64_t base_offset = gap_reader_skip(&c->gaps, c->damage.first_offset);
    bool is_known = base_offset >= 0 && base_offset < c->damage.next_offset;
    int64_t next_offset = (is_known ? base_offset : c->damage.first_offset) + wire_get_i32(&in) + 1;
    if (next_offset <= c->damage.first_offset || next_offset > c->damage.next_offset) {
        return false;
    }
    c->damage.next_offset = next_offset;
    if (!c->damage.single_batch) {
        /* The rest of the range, which may be an incomplete write, is examined next. */
        c->damage.single_batch = true;
        c->damage.header_only = crc_matches(c, c->damage.position, size);
        c->damage.size = size;
        c->scan.at = c->damage.position + size;
        c->next_offset = next_offset;
    }
    return true;
}
