/* The rules by which a log's offsets are judged (README.md, "Opening a log").
 *
 * Happy path: the segments follow each other without invalid bytes, and end at or above every
 * checkpointed offset.
 *
 * Failure modes: each source may be absent, damaged or out of date, but never claims too much. A
 * verdict therefore needs one source that supports it, and no agreement between sources.
 *
 * Known limits:
 * - A log does not open if its directory has been emptied, if all of its three or more segments
 *   are missing, or if two segments overlap. The replica is copied again once another broker
 *   leads.
 * - Recovery treats a gap of more than 2^31 offsets as data loss until an offset checkpoint has
 *   passed it. */
#include "broker/log/load/judge.h"

static struct log_range with_verdict(struct log_range range, enum range_verdict verdict,
                                     enum range_evidence evidence, enum range_action action)
{
    range.verdict = verdict;
    range.evidence = evidence;
    range.action = action;
    return range;
}

static struct log_range removed(struct log_range range, enum range_evidence evidence)
{
    return with_verdict(range, RANGE_REMOVED, evidence, ACTION_NONE);
}

static struct log_range lost(const struct log_facts *facts, struct log_range range,
                             enum range_evidence evidence)
{
    enum range_action action = range.invalid != NULL ? ACTION_REPAIR : ACTION_PLACEHOLDER;
    return with_verdict(range, RANGE_LOST, evidence,
                        facts->traits.keeps_damage ? action : ACTION_REFUSE);
}

/* Returns the index of the first offset at or above `offset`. */
static size_t index_from(const struct offset_list *list, int64_t offset)
{
    return BISECT(i, list->count, list->items[i] < offset);
}

static bool has_offset_in(const struct offset_list *list, int64_t first, int64_t next)
{
    size_t i = index_from(list, first);
    return i < list->count && list->items[i] < next;
}

static bool is_last(const struct log_facts *facts, const struct segment_facts *segment)
{
    const struct offset_list *bases = &facts->files.segments;
    return segment->summary.base_offset == bases->items[bases->count - 1];
}

static size_t manifest_count(const struct log_facts *facts)
{
    return facts->checkpoints.is_clean ? facts->checkpoints.manifest_count : 0;
}

/* The manifest lists the segments at the last clean shutdown. In a compacted log, its end offset
 * may follow a gap, and then exceeds the end of the last batch. It is therefore used only if the
 * recovery point is missing. */
static int64_t manifest_end(const struct log_facts *facts)
{
    size_t count = facts->checkpoints.recovery_point < 0 ? manifest_count(facts) : 0;
    return count > 0 ? facts->checkpoints.manifest[count - 1].end_offset : 0;
}

static int64_t segment_checkpoint_end(const struct log_facts *facts)
{
    size_t count = facts->segment_checkpoints.count;
    return count > 0 ? facts->segment_checkpoints.items[count - 1].summary.end_offset : 0;
}

int64_t judge_synced_end(const struct log_facts *facts)
{
    const struct checkpointed_offsets *points = &facts->checkpoints;
    int64_t end = MAX(MAX(points->recovery_point, points->high_watermark),
                      MAX(points->commit.end_offset, manifest_end(facts)));
    return MAX(end, segment_checkpoint_end(facts));
}

/* Returns the source which shows that a record at `offset` was synced. */
static enum range_evidence evidence_of_sync(const struct log_facts *facts, int64_t offset)
{
    const struct checkpointed_offsets *points = &facts->checkpoints;
    if (offset < MAX(points->recovery_point, points->high_watermark)) {
        return EVIDENCE_OFFSET_CHECKPOINTS;
    }
    if (offset < points->commit.end_offset) {
        return EVIDENCE_COMMIT_POINT;
    }
    if (offset < segment_checkpoint_end(facts)) {
        return EVIDENCE_SEGMENT_CHECKPOINT;
    }
    return offset < manifest_end(facts) ? EVIDENCE_MANIFEST : EVIDENCE_NONE;
}

bool judge_ends_log(const struct log_range *range)
{
    return range->action == ACTION_TRUNCATE || range->action == ACTION_SET_ASIDE ||
           range->action == ACTION_REFUSE;
}

/* Judges what follows the first flaw above the synced offsets. With a commit point of 4, a flaw at
 * offset 4 is a torn write: no record from there on was acknowledged. Without one, a recovery point
 * of 4 proves less, because it is seconds old, and offsets 4 to 9 may have been acknowledged since.
 * The later batches are then set aside. */
static struct log_range judge_tail(const struct log_facts *facts, struct log_range range,
                                   bool may_have_batches)
{
    range.next_offset = INT64_MAX;
    if (facts->checkpoints.commit.tag != 0) {
        return with_verdict(range, RANGE_TORN, EVIDENCE_COMMIT_POINT, ACTION_TRUNCATE);
    }
    bool keeps_bytes = may_have_batches && facts->traits.sets_aside;
    return with_verdict(range, RANGE_UNKNOWN, EVIDENCE_NONE,
                        keeps_bytes ? ACTION_SET_ASIDE : ACTION_TRUNCATE);
}

/* A placeholder is a segment of invalid bytes that an earlier start wrote in place of missing
 * records. The evidence that those records existed, such as a clean shutdown, may be gone after
 * another crash. The placeholder's indexes are written before it, so they identify it. */
static bool is_placeholder(const struct log_facts *facts, const struct segment_facts *segment)
{
    int64_t base = segment->summary.base_offset;
    return segment->file_size == BATCH_HEADER_BYTES && !is_last(facts, segment) &&
           has_offset_in(&facts->files.indexes, base, base + 1);
}

/* Returns the source which shows that the bytes were once completely written. */
static enum range_evidence evidence_of_damage(const struct log_facts *facts,
                                              const struct segment_facts *segment,
                                              const struct invalid_bytes *invalid)
{
    const struct damaged_range *damage = &invalid->range;
    int64_t start_offset = facts->checkpoints.start_offset;
    bool is_followed = damage->next_offset != INT64_MAX;
    /* DeleteRecords can move the log start offset to 50 while only the offsets below 40 are synced.
     * If the file then ends in a flaw at 40, that may be a torn write, so the evidence is sought
     * for offset 50. If intact batches follow the flaw, truncating at 40 would lose them for the
     * sake of deleted records, so the flaw counts as damage. */
    if (damage->first_offset < start_offset && is_followed && facts->traits.keeps_damage) {
        return EVIDENCE_LOG_START;
    }
    enum range_evidence synced = evidence_of_sync(facts, MAX(damage->first_offset, start_offset));
    if (synced != EVIDENCE_NONE) {
        return synced;
    }
    if (facts->checkpoints.is_clean && (is_followed || !facts->traits.keeps_damage)) {
        return EVIDENCE_CLEAN_SHUTDOWN;
    }
    if (is_placeholder(facts, segment)) {
        return EVIDENCE_INDEX;
    }
    if (damage->unreadable) {
        return EVIDENCE_READ_ERROR;
    }
    return invalid->is_bit_flip ? EVIDENCE_BIT_FLIP : EVIDENCE_NONE;
}

/* Returns true if the invalid bytes begin below the commit point and end above it. With a commit
 * point of 4 and invalid offsets 2 to 5, offsets 2 and 3 are damage, but 4 and 5 are a torn write.
 * No other replica need have those, so a repair of the whole range might never end. */
static bool spans_commit_point(const struct log_facts *facts, const struct damaged_range *damage)
{
    int64_t end = facts->checkpoints.commit.end_offset;
    return end == judge_synced_end(facts) && end > facts->checkpoints.start_offset &&
           !damage->single_batch && !damage->unreadable && damage->first_offset < end &&
           damage->next_offset > end;
}

struct log_range judge_invalid_bytes(const struct log_facts *facts,
                                     const struct segment_facts *segment,
                                     const struct invalid_bytes *invalid)
{
    const struct damaged_range *damage = &invalid->range;
    struct log_range range = {.first_offset = damage->first_offset,
                              .next_offset = damage->next_offset,
                              .segment = segment,
                              .invalid = invalid};
    enum range_evidence evidence = evidence_of_damage(facts, segment, invalid);
    if (evidence == EVIDENCE_NONE) {
        return judge_tail(facts, range, damage->next_offset != INT64_MAX);
    }
    if (damage->next_offset == INT64_MAX) {
        range.next_offset = MAX(judge_synced_end(facts), range.first_offset);
    } else if (spans_commit_point(facts, damage)) {
        range.next_offset = facts->checkpoints.commit.end_offset;
    }
    return lost(facts, range, evidence);
}

/* Compares the gap after a segment with the manifest of the last clean shutdown. */
static enum range_verdict manifest_verdict(const struct log_facts *facts,
                                           const struct log_range *gap)
{
    const struct segment_summary *summary = &gap->segment->summary;
    const struct manifest_entry *listed = facts->checkpoints.manifest;
    size_t count = manifest_count(facts);
    size_t k = BISECT(i, count, listed[i].base_offset < summary->base_offset);
    if (k + 1 >= count || listed[k].base_offset != summary->base_offset) {
        return RANGE_UNKNOWN;
    }
    if (listed[k].size > summary->size || listed[k + 1].base_offset < gap->next_offset) {
        return RANGE_LOST;
    }
    return listed[k].size == summary->size && listed[k + 1].base_offset == gap->next_offset
               ? RANGE_REMOVED
               : RANGE_UNKNOWN;
}

static struct log_range judge_synced_gap(const struct log_facts *facts, struct log_range gap)
{
    int64_t base = gap.segment->summary.base_offset;
    int64_t continuation = gap.segment->continuation;
    enum range_verdict by_manifest = manifest_verdict(facts, &gap);
    /* Offsets within a segment have 31 bits, so a log can be rolled because of a gap alone. */
    bool exceeds_segment = gap.next_offset - base > INT32_MAX;
    if (by_manifest == RANGE_LOST) {
        return lost(facts, gap, EVIDENCE_MANIFEST);
    }
    if (has_offset_in(&facts->files.indexes, MAX(base + 1, gap.first_offset), gap.next_offset)) {
        return lost(facts, gap, EVIDENCE_INDEX);
    }
    if (continuation >= gap.next_offset) {
        return removed(gap, EVIDENCE_GAP_INDEX);
    }
    if (continuation >= 0 && !exceeds_segment) {
        return lost(facts, gap, EVIDENCE_GAP_INDEX);
    }
    if (has_offset_in(&facts->files.damage_files, base, base + 1) && !exceeds_segment) {
        return lost(facts, gap, EVIDENCE_DAMAGE_FILE);
    }
    if (by_manifest == RANGE_REMOVED) {
        return removed(gap, EVIDENCE_MANIFEST);
    }
    if (!facts->traits.is_compacted && !exceeds_segment) {
        return lost(facts, gap, EVIDENCE_NO_COMPACTION);
    }
    bool can_ask = facts->traits.keeps_damage && !exceeds_segment;
    return with_verdict(gap, RANGE_UNKNOWN, EVIDENCE_NONE,
                        can_ask ? ACTION_ASK_REPLICAS : ACTION_REPORT);
}

struct log_range judge_gap(const struct log_facts *facts, size_t i)
{
    const struct segment_facts *segment = &facts->segments[i];
    struct log_range gap = {.first_offset = segment->summary.end_offset,
                            .next_offset = facts->files.segments.items[i + 1],
                            .segment = segment};
    ASSERT(gap.first_offset < gap.next_offset && !segment->is_cut);
    if (gap.next_offset <= facts->checkpoints.start_offset) {
        return removed(gap, EVIDENCE_LOG_START);
    }
    if (has_offset_in(&facts->files.swaps, 0, gap.next_offset)) {
        return removed(gap, EVIDENCE_SWAP_FILE);
    }
    if (facts->checkpoints.is_clean || gap.first_offset < judge_synced_end(facts)) {
        return judge_synced_gap(facts, gap);
    }
    return segment->continuation >= gap.next_offset ? removed(gap, EVIDENCE_GAP_INDEX)
                                                    : judge_tail(facts, gap, true);
}

static void add_range(struct log_plan *plan, struct log_range range)
{
    struct log_range *last = plan->count > 0 ? &plan->ranges[plan->count - 1] : NULL;
    ASSERT(range.first_offset <= range.next_offset);
    ASSERT(last == NULL || (last->next_offset == range.first_offset && !judge_ends_log(last)));
    if (last != NULL && last->verdict == RANGE_INTACT && range.verdict == RANGE_INTACT) {
        last->next_offset = range.next_offset;
    } else if (range.first_offset < range.next_offset || range.invalid != NULL) {
        *MEM_PUSH(plan->ranges, plan->count, plan->capacity) = range;
    }
}

static void add_intact(struct log_plan *plan, const struct segment_facts *segment,
                       int64_t first_offset, int64_t next_offset)
{
    add_range(plan, (struct log_range){.first_offset = first_offset,
                                       .next_offset = next_offset,
                                       .verdict = RANGE_INTACT,
                                       .evidence = EVIDENCE_BATCHES,
                                       .segment = segment});
}

/* Where the first segment should begin. */
struct expected_start {
    int64_t offset;
    enum range_evidence evidence;
};

/* Returns the offset at which the first segment should begin. Retention raises the checkpointed log
 * start offset before it deletes a segment, and the start of the first leader epoch soon after.
 * Kafka raises only the latter reliably. If both are 0 and the first segment begins at 100,
 * something else has removed offsets 0 to 99. The log must not start at 100, because its followers
 * would then delete their copies.
 *
 * Local retention raises neither offset. A tiered log therefore relies on the manifest of a clean
 * shutdown, else on LOCAL_START_FILE, or on its first producer snapshot if no segment is left. */
static struct expected_start expect_start(const struct log_facts *facts)
{
    const struct checkpointed_offsets *points = &facts->checkpoints;
    const struct log_files *files = &facts->files;
    const struct epochs *epochs = &facts->epoch_file.epochs;
    bool may_lack_start = facts->traits.may_lack_start;
    if (may_lack_start && manifest_count(facts) > 0) {
        return (struct expected_start){points->manifest[0].base_offset, EVIDENCE_MANIFEST};
    }
    if (may_lack_start && files->segments.count > 0) {
        return (struct expected_start){files->local_start, EVIDENCE_LOCAL_START};
    }
    if (may_lack_start && has_offset_in(&files->snapshots, 0, judge_synced_end(facts))) {
        return (struct expected_start){files->snapshots.items[0], EVIDENCE_PRODUCER_SNAPSHOT};
    }
    if (epochs->count > 0) {
        return (struct expected_start){epochs->entries[0].start_offset, EVIDENCE_LEADER_EPOCHS};
    }
    if (files->segments.count > 0 && judge_synced_end(facts) > files->segments.items[0]) {
        /* The epochs of these records are lost too. If retention did delete the earlier segments,
         * the repair finds no copy and starts the log after them. */
        return (struct expected_start){points->start_offset, EVIDENCE_LOG_START};
    }
    if (points->commit.epoch_end > 0 && points->commit.previous_epoch < 0) {
        return (struct expected_start){points->commit.epoch_start, EVIDENCE_COMMIT_POINT};
    }
    return (struct expected_start){points->start_offset, EVIDENCE_NONE};
}

static bool has_records(const struct log_facts *facts)
{
    return ARRAY_ANY(segment, facts->segments, facts->segment_count, segment->summary.size > 0);
}

/* A full truncation empties the file of leader epochs before it creates the new segment. An empty
 * segment alone proves nothing, because a roll leaves one too. */
static bool was_fully_truncated(const struct log_facts *facts)
{
    return !has_records(facts) && facts->epoch_file.is_valid && facts->epoch_file.epochs.count == 0;
}

/* Judges offsets before the first segment that nothing shows to have been deleted. */
static struct log_range judge_missing_start(const struct log_facts *facts, struct log_range range,
                                            enum range_evidence evidence)
{
    if (evidence == EVIDENCE_LOCAL_START) {
        return with_verdict(range, RANGE_UNKNOWN, evidence, ACTION_NONE);
    }
    /* A follower that had offsets 0 to 49 may have discarded them on purpose, to continue at 100.
     * Its offset checkpoints can still say 50, which does not reach the first segment and so proves
     * no loss. Such a truncation removes the commit point, so a commit point inside the range does
     * prove one. */
    bool was_synced = range.next_offset <= judge_synced_end(facts) ||
                      facts->checkpoints.commit.end_offset > range.first_offset;
    /* An index is written after the sync of its segment, and a full truncation deletes it first. An
     * index without its segment therefore shows that synced records are missing. */
    bool has_index = has_offset_in(&facts->files.indexes, 0, range.next_offset);
    bool can_repair = facts->traits.keeps_damage;
    if (evidence == EVIDENCE_NONE || !(was_synced || has_index)) {
        /* Nothing shows whether the records were deleted or lost. If the log started at its first
         * segment and then led, its followers would delete their copies. A placeholder keeps the
         * log start offset until the other replicas have been asked. */
        bool must_ask = can_repair && !facts->traits.is_tiered && facts->segment_count > 0 &&
                        (has_index || !was_fully_truncated(facts));
        return with_verdict(range, RANGE_UNKNOWN, EVIDENCE_NONE,
                            must_ask ? ACTION_PLACEHOLDER : ACTION_REPORT);
    }
    return with_verdict(range, RANGE_LOST, was_synced ? evidence : EVIDENCE_INDEX,
                        can_repair ? ACTION_PLACEHOLDER : ACTION_REPORT);
}

/* Judges the offsets from the log start offset up to `next_offset`, where the segments begin. */
static void judge_start(const struct log_facts *facts, int64_t next_offset, struct log_plan *plan)
{
    int64_t start_offset = facts->checkpoints.start_offset;
    struct expected_start expected = expect_start(facts);
    if (facts->traits.is_metadata_log) {
        expected = (struct expected_start){next_offset, EVIDENCE_METADATA_SNAPSHOT};
    }
    int64_t split = MIN(MAX(expected.offset, start_offset), next_offset);
    struct log_range before = {.first_offset = start_offset, .next_offset = split};
    struct log_range missing = judge_missing_start(
        facts, (struct log_range){.first_offset = split, .next_offset = next_offset},
        expected.evidence);
    /* In a copy of a compacted log, the first epoch begins at the first remaining batch. */
    if (split < next_offset && missing.action == ACTION_PLACEHOLDER &&
        facts->traits.is_only_compacted && !facts->traits.may_lack_start &&
        next_offset - start_offset <= INT32_MAX) {
        missing.first_offset = before.next_offset = start_offset;
    }
    add_range(plan, removed(before, expected.evidence));
    /* A placeholder is one segment, whose offsets have 31 bits. */
    if (missing.action == ACTION_PLACEHOLDER && next_offset - missing.first_offset > INT32_MAX) {
        struct log_range excess = missing;
        excess.next_offset = missing.first_offset = next_offset - INT32_MAX;
        excess.action = ACTION_REPORT;
        add_range(plan, excess);
    }
    add_range(plan, missing);
}

/* Adds the offsets from `offset` on, unless a source shows that the log had none. `last` is NULL if
 * the log has no segment. */
static void judge_beyond_end(const struct log_facts *facts, const struct segment_facts *last,
                             int64_t offset, struct log_plan *plan)
{
    const struct checkpointed_offsets *points = &facts->checkpoints;
    if (points->commit.tag != 0 ||
        (points->is_clean && (points->recovery_point >= 0 || manifest_end(facts) > 0))) {
        return;
    }
    /* After a crash this is normal for an idle log, and a restarted replica compares its end with
     * the other replicas in any case. */
    int64_t after_last = last != NULL ? MAX(offset, last->summary.base_offset + 1) : offset;
    bool is_unusual = (points->is_clean && (offset > 0 || last == NULL)) ||
                      has_offset_in(&facts->files.indexes, after_last, INT64_MAX);
    struct log_range range = {.first_offset = offset, .next_offset = INT64_MAX, .segment = last};
    add_range(plan, with_verdict(range, RANGE_UNKNOWN, EVIDENCE_NONE,
                                 is_unusual ? ACTION_REPORT : ACTION_NONE));
}

/* A repair needs the leader epochs, and must fit in one segment. Otherwise the log does not open,
 * and the replica is copied again. */
static void judge_empty_log(const struct log_facts *facts, struct log_plan *plan)
{
    struct log_range all = {.first_offset = facts->checkpoints.start_offset,
                            .next_offset = judge_synced_end(facts)};
    if (all.first_offset >= all.next_offset) {
        judge_beyond_end(facts, NULL, all.first_offset, plan);
        return;
    }
    judge_start(facts, all.next_offset, plan);
    bool has_epochs = facts->epoch_file.epochs.count > 0 || facts->checkpoints.commit.epoch_end > 0;
    if (judge_find(plan, ACTION_PLACEHOLDER) == NULL || judge_find(plan, ACTION_REPORT) != NULL ||
        !has_epochs || facts->files.indexes.count > 2) {
        plan->count = 0;
        add_range(plan, with_verdict(all, RANGE_LOST, evidence_of_sync(facts, all.first_offset),
                                     ACTION_REFUSE));
    } else {
        judge_beyond_end(facts, NULL, all.next_offset, plan);
    }
}

/* Returns false if the log ends in the segment. */
static bool judge_segment(const struct log_facts *facts, const struct segment_facts *segment,
                          struct log_plan *plan)
{
    int64_t offset = segment->summary.base_offset;
    FOR_EACH(invalid, segment->invalid, segment->invalid_count) {
        struct log_range range = judge_invalid_bytes(facts, segment, invalid);
        add_intact(plan, segment, offset, range.first_offset);
        add_range(plan, range);
        if (judge_ends_log(&range)) {
            return false;
        }
        offset = range.next_offset;
    }
    add_intact(plan, segment, offset, segment->summary.end_offset);
    if (segment->is_cut) { /* The last invalid bytes span the commit point. */
        struct log_range rest = {.first_offset = segment->summary.end_offset, .segment = segment};
        add_range(plan, judge_tail(facts, rest, true));
    }
    return !segment->is_cut;
}

/* Judges the offsets after the last segment. */
static void judge_end(const struct log_facts *facts, struct log_plan *plan)
{
    const struct checkpointed_offsets *points = &facts->checkpoints;
    int64_t synced_end = judge_synced_end(facts);
    struct log_range range = {.first_offset = plan->end_offset,
                              .next_offset = MAX(synced_end, plan->end_offset),
                              .segment = &facts->segments[facts->segment_count - 1]};
    if (range.first_offset < synced_end && points->start_offset < synced_end) {
        range = lost(facts, range, evidence_of_sync(facts, synced_end - 1));
    } else {
        range = removed(range, EVIDENCE_LOG_START);
    }
    add_range(plan, range);
    if (!judge_ends_log(&range)) {
        judge_beyond_end(facts, range.segment, range.next_offset, plan);
    }
}

struct log_plan judge_log(const struct log_facts *facts)
{
    struct log_plan plan = {0};
    const struct offset_list *bases = &facts->files.segments;
    if (facts->files.is_missing) {
        return plan; /* Opening the log directory has reported that. */
    }
    if (bases->count == 0) {
        judge_empty_log(facts, &plan);
        return plan;
    }
    if (facts->checkpoints.start_offset < bases->items[0]) {
        judge_start(facts, bases->items[0], &plan);
    }
    for (size_t i = 0; i < bases->count; i++) {
        ASSERT(i < facts->segment_count);
        plan.end_offset = facts->segments[i].summary.end_offset;
        if (!judge_segment(facts, &facts->segments[i], &plan)) {
            return plan;
        }
        if (i + 1 < bases->count && plan.end_offset < bases->items[i + 1]) {
            struct log_range gap = judge_gap(facts, i);
            add_range(&plan, gap);
            if (judge_ends_log(&gap)) {
                return plan;
            }
        }
    }
    judge_end(facts, &plan);
    return plan;
}

const struct log_range *judge_find(const struct log_plan *plan, enum range_action action)
{
    return ARRAY_FIND(range, plan->ranges, plan->count, range->action == action);
}

const char *judge_explain(const struct log_range *range)
{
    static const char *const reasons[RANGE_EVIDENCES] = {
        [EVIDENCE_NONE] = "no file shows whether they had records",
        [EVIDENCE_BATCHES] = "the batches match their checksums",
        [EVIDENCE_BIT_FLIP] = "one changed bit explains the checksum",
        [EVIDENCE_READ_ERROR] = "the disk cannot read them",
        [EVIDENCE_OFFSET_CHECKPOINTS] = "they are below the log's checkpointed offsets",
        [EVIDENCE_COMMIT_POINT] = "the log's commit point shows how far it was synced",
        [EVIDENCE_SEGMENT_CHECKPOINT] = "a later segment checkpoint exists",
        [EVIDENCE_CLEAN_SHUTDOWN] = "the last shutdown was clean",
        [EVIDENCE_MANIFEST] = "the files differ from those at the last shutdown",
        [EVIDENCE_LOG_START] = "the checkpointed log start offset has not passed them",
        [EVIDENCE_LOCAL_START] = "only remote storage shows whether they were uploaded",
        [EVIDENCE_LEADER_EPOCHS] = "the log's leader epochs include them",
        [EVIDENCE_INDEX] = "an index of their segment remains",
        [EVIDENCE_GAP_INDEX] = "compaction has not removed them",
        [EVIDENCE_PRODUCER_SNAPSHOT] = "a producer snapshot of their segment remains",
        [EVIDENCE_METADATA_SNAPSHOT] = "a metadata snapshot must replace them",
        [EVIDENCE_DAMAGE_FILE] = "their segment had damage before the restart",
        [EVIDENCE_SWAP_FILE] = "a compaction was replacing their segments",
        [EVIDENCE_NO_COMPACTION] =
            "no segment has them, which is normal only in a compacted topic"};
    ASSERT(range->verdict != RANGE_REMOVED);
    return reasons[range->evidence];
}
