/* Reads as much of each segment as is needed to judge it.
 *
 * Happy path: after a clean shutdown the segment manifest describes the segments. Without it, the
 * indexes are read, and only the batches after their last entries.
 *
 * After a crash, segments that are not entirely below the recovery point have every CRC checked,
 * and their indexes and leader epochs rebuilt in memory. That scan begins at a segment's last
 * segment checkpoint.
 *
 * Failure modes: invalid bytes are recorded, and the survey passes them unless the log ends there.
 *
 * If Kafka ran last, the survey also reads the segments that have a .txnindex, and the batch
 * headers around the start of each leader epoch. After a broker without gap indexes, the load
 * also reads the active segment of each compacted log, and up to 8 MiB of its other segments. */
#include "broker/log/load/judge.h"
#include "broker/log/load/survey_indexes.h"

/* Rebuilt indexes are kept for this many bytes of rolled segments. They take 0.5 % of that. */
#define INDEXED_MAX_BYTES (INT64_C(16) << 30)

struct segment_survey {
    const struct survey *survey;
    struct log_facts *facts;
    struct epochs saved_epochs; /* those of the file, and the last one of the commit point */
    struct segment_facts *segment;
    int64_t recovered_end; /* The leader epochs below this offset have been rebuilt. */
    bool hides_end;        /* A read has failed, so the end of the log is unknown. */
};

static struct segment_context context_of(const struct segment_survey *s)
{
    const struct log_facts *facts = s->facts;
    const struct log_traits *traits = &facts->traits;
    bool is_last = facts->segment_count == facts->files.segments.count;
    return (struct segment_context){
        /* During a compaction, a gap index may belong to the segment or to its replacement. */
        .log_path = facts->files.swaps.count == 0 ? s->survey->path : NULL,
        .base_offset = s->segment->summary.base_offset,
        .end_offset = is_last ? INT64_MAX : facts->files.segments.items[facts->segment_count],
        .epochs = &s->saved_epochs,
        .epochs_end_offset = facts->saved_epochs_end,
        .checkpointed_offset = is_last ? judge_synced_end(facts) : 0,
        .epoch_limit = traits->epoch_limit,
        .is_uncompacted = !traits->is_compacted,
        .lacks_gaps = traits->keeps_damage && !traits->is_compacted && is_last,
        .read_errors_are_damage = traits->keeps_damage};
}

/* Notes that the log continues at `offset` in `epoch`. Compaction may have removed the batches with
 * which this epoch and earlier ones began, so the file supplies the starts that lie in the gap. A
 * file that is right about one offset is right about the earlier ones (KIP-101). */
static void recover_epoch(const struct segment_survey *s, int32_t epoch, int64_t offset)
{
    struct epochs *epochs = &s->facts->epochs;
    if (offset > s->recovered_end && epoch > epochs_last(epochs)) {
        bool confirms_file = epochs_at(&s->saved_epochs, offset) == epoch;
        int64_t trusted_end = confirms_file ? offset : MIN(offset, s->facts->saved_epochs_end);
        FOR_EACH(saved, s->saved_epochs.entries, s->saved_epochs.count) {
            if (saved->start_offset >= s->recovered_end && saved->start_offset < trusted_end &&
                saved->epoch > epochs_last(epochs) && saved->epoch <= epoch) {
                (void)epochs_assign(epochs, saved->epoch, saved->start_offset);
            }
        }
    }
    (void)epochs_assign(epochs, epoch, offset);
}

static void on_batch(void *ctx, const struct scanned_batch *found)
{
    struct segment_survey *s = ctx;
    const struct survey_observer *observer = s->survey->observer;
    if (s->segment->reading == SEGMENT_RECOVERED) {
        recover_epoch(s, found->batch.partition_leader_epoch, found->batch.base_offset);
        s->recovered_end = batch_next_offset(&found->batch);
    }
    if (observer != NULL) {
        observer->advance(observer->ctx, found, found->batch.size);
    }
}

/* Reads the header of a range that consists of one batch. */
static bool peek_damaged_batch(struct segment_checker *checker, struct batch *batch)
{
    int64_t at = checker->scan.at;
    checker->scan.at = checker->damage.position;
    bool found = checker->damage.single_batch && segment_checker_peek(checker, batch);
    checker->scan.at = at;
    return found;
}

/* Damage at the end of a file extends to the next file, across any that are missing. */
static bool may_hide_segments(struct segment_checker *checker)
{
    struct batch own;
    return checker->scan.at >= checker->scan.size &&
           !(peek_damaged_batch(checker, &own) &&
             batch_next_offset(&own) == checker->damage.next_offset);
}

static void assign_epochs_from_header(struct log_facts *facts, struct segment_checker *checker)
{
    const struct damaged_range *damage = &checker->damage;
    int32_t limit = facts->traits.epoch_limit;
    /* If only the checksummed bytes of one batch are wrong, its own epoch is right. */
    struct batch own;
    if (!damage->header_only && peek_damaged_batch(checker, &own) &&
        own.base_offset == damage->first_offset &&
        own.partition_leader_epoch > epochs_last(&facts->epochs) &&
        (limit == 0 || own.partition_leader_epoch < limit)) {
        epochs_assign(&facts->epochs, own.partition_leader_epoch, own.base_offset);
    }
    /* A follower without any epoch would truncate to its high watermark, and stay eligible. */
    const struct commit_point *commit = &facts->checkpoints.commit;
    if (commit->epoch_end > 0 && commit->epoch > epochs_last(&facts->epochs) &&
        commit->epoch_start < damage->next_offset && commit->epoch_end > damage->first_offset) {
        epochs_assign(&facts->epochs, commit->epoch,
                      MAX(commit->epoch_start, damage->first_offset));
    }
}

/* Keeps the leader epochs that begin inside the damaged range, as far as they are known. Otherwise
 * the leader would report a divergence there. Between the recovery point and the high watermark the
 * file may predate a truncation, but it is the only evidence, and a wrong epoch does no more harm
 * than a missing one. */
static void assign_damaged_epochs(struct segment_survey *s, struct segment_checker *checker,
                                  const struct log_range *range)
{
    struct log_facts *facts = s->facts;
    bool was_synced =
        range->evidence == EVIDENCE_INDEX || range->evidence == EVIDENCE_CLEAN_SHUTDOWN;
    struct batch next;
    bool next_confirms_file =
        segment_checker_peek(checker, &next) &&
        next.partition_leader_epoch == epochs_at(&s->saved_epochs, next.base_offset);
    FOR_EACH(saved, s->saved_epochs.entries, s->saved_epochs.count) {
        if (saved->start_offset >= range->first_offset &&
            saved->start_offset < range->next_offset &&
            saved->epoch > epochs_last(&facts->epochs) &&
            (was_synced || saved->start_offset < judge_synced_end(facts) || next_confirms_file)) {
            epochs_assign(&facts->epochs, saved->epoch, saved->start_offset);
        }
    }
    assign_epochs_from_header(facts, checker);
    facts->may_lack_epochs |= s->saved_epochs.count == 0 ||
                              (range->next_offset > facts->saved_epochs_end && !next_confirms_file);
}

/* Records the invalid bytes. Returns true if the log continues after them. */
static bool on_damage(void *ctx, struct segment_checker *checker, const struct err_text *cause)
{
    struct segment_survey *s = ctx;
    const struct log_facts *facts = s->facts;
    const struct survey_observer *observer = s->survey->observer;
    struct segment_facts *segment = s->segment;
    struct invalid_bytes *invalid =
        MEM_PUSH(segment->invalid, segment->invalid_count, segment->invalid_capacity);
    *invalid = (struct invalid_bytes){.range = checker->damage, .cause = mem_strdup(cause->text)};
    struct log_range range = judge_invalid_bytes(facts, segment, invalid);
    /* The search for a changed bit is slow, and is needed only where the log would end. */
    if (range.verdict != RANGE_LOST && facts->traits.keeps_damage) {
        invalid->is_bit_flip = segment_checker_found_bit_flip(checker);
        invalid->range = checker->damage;
        range = judge_invalid_bytes(facts, segment, invalid);
    }
    if (observer != NULL) {
        observer->advance(observer->ctx, NULL, invalid->range.size);
    }
    bool is_followed = invalid->range.next_offset != INT64_MAX;
    s->hides_end = checker->read_failed && observer == NULL &&
                   (range.verdict != RANGE_LOST || (!is_followed && !facts->checkpoints.is_clean));
    segment->is_cut = judge_ends_log(&range);
    if (segment->is_cut || s->hides_end) {
        return false;
    }
    checker->damage.next_offset = range.next_offset;
    if (is_followed && range.next_offset < invalid->range.next_offset) {
        segment->is_cut = true; /* The later bytes are above the commit point. */
        checker->scan.size = checker->scan.at;
    }
    if (segment->reading == SEGMENT_RECOVERED) {
        assign_damaged_epochs(s, checker, &range);
    }
    invalid->may_hide_segments =
        range.next_offset > facts->checkpoints.start_offset && may_hide_segments(checker);
    return true;
}

/* Returns the segment's checkpoint or NULL, and adds the leader epochs that it covers. */
static struct segment_checkpoint *resume_at_checkpoint(struct segment_survey *s)
{
    struct log_facts *facts = s->facts;
    FOR_EACH_MUTABLE(checkpoint, facts->segment_checkpoints.items,
                     facts->segment_checkpoints.count) {
        if (checkpoint->summary.base_offset == s->segment->summary.base_offset) {
            FOR_EACH(entry, checkpoint->epochs.entries, checkpoint->epochs.count) {
                recover_epoch(s, entry->epoch, entry->start_offset);
                s->recovered_end = checkpoint->summary.end_offset;
            }
            return checkpoint;
        }
    }
    return NULL;
}

static enum err scan_segment(struct segment_survey *s, struct env_file *file)
{
    const struct survey *survey = s->survey;
    const struct survey_observer *observer = survey->observer;
    struct segment_summary *summary = &s->segment->summary;
    struct err_text reason = {{0}};
    struct segment_scan_options options = {.context = context_of(s),
                                           .index_interval_bytes =
                                               s->facts->traits.index_interval_bytes,
                                           .checkpoint = resume_at_checkpoint(s),
                                           .on_batch = on_batch,
                                           .on_damage = on_damage,
                                           .ctx = s};
    if (observer != NULL) {
        observer->begin(observer->ctx, summary->base_offset, options.context.end_offset);
    }
    enum err e = segment_scan(survey->fs, file, s->segment->file_size, &options, summary, &reason);
    s->facts->scanned_bytes += summary->size - summary->checkpointed_bytes;
    if (survey->scanned_bytes != NULL) {
        *survey->scanned_bytes += summary->size - summary->checkpointed_bytes;
    }
    s->segment->is_cut |= e != ERR_NONE;
    if (observer != NULL) {
        observer->end(observer->ctx, s->segment);
    }
    if (e == ERR_UNSUPPORTED) {
        return ERR_FAIL(survey->text, e,
                        "cannot read %s/%020" PRId64 ".log at offset %" PRId64
                        "; nothing was changed: %s",
                        survey->path, summary->base_offset, summary->end_offset, reason.text);
    }
    if (s->hides_end || (e != ERR_NONE && e != ERR_CORRUPT)) {
        return ERR_FAIL(survey->text, s->hides_end ? ERR_IO : e, "%s", reason.text);
    }
    return ERR_NONE;
}

/* Sets the segment's reading to SEGMENT_REINDEXED if it has to be scanned after all. */
static enum err try_indexes(struct segment_survey *s, struct env_file *file)
{
    struct segment_facts *segment = s->segment;
    const struct offset_list *marked = &s->facts->files.damage_files;
    struct segment_context context = context_of(s);
    enum err e = ARRAY_CONTAINS(marked->items, marked->count, segment->summary.base_offset)
                     ? ERR_CORRUPT
                     : survey_indexes_summarize(s->survey, &context, file, segment->file_size,
                                                &segment->summary);
    bool is_unusable = e == ERR_NOT_FOUND || e == ERR_CORRUPT || e == ERR_UNSUPPORTED ||
                       (e == ERR_IO && s->facts->traits.keeps_damage);
    segment->reading = is_unusable ? SEGMENT_REINDEXED : SEGMENT_FROM_INDEXES;
    return is_unusable ? ERR_NONE : e;
}

static enum err read_segment(struct segment_survey *s, bool is_last)
{
    const struct survey *survey = s->survey;
    struct segment_facts *segment = s->segment;
    struct segment_summary *summary = &segment->summary;
    LOCAL_FILE(file);
    /* A segment that the broker may not write is reported now, and not at a later write. */
    RETURN_IF_ERROR(segment_open_file(survey->fs, survey->path, summary->base_offset, ".log",
                                      survey->observer != NULL ? ENV_OPEN_READ : ENV_OPEN_WRITE,
                                      &file, survey->text));
    RETURN_IF_ERROR(env_fs_size(survey->fs, file, &segment->file_size, survey->text));
    if (segment->reading == SEGMENT_FROM_INDEXES) {
        RETURN_IF_ERROR(try_indexes(s, file));
    }
    if (segment->reading != SEGMENT_FROM_INDEXES) {
        RETURN_IF_ERROR(scan_segment(s, file));
    }
    return is_last || segment->is_cut || segment->invalid_count > 0 || summary->max_timestamp < 0
               ? env_fs_modified(survey->fs, file, &summary->modified_ms, survey->text)
               : ERR_NONE;
}

/* Returns true if the log continues after segment `i`, which is not the last. */
static bool read_continuation(struct segment_survey *s, size_t i)
{
    struct segment_facts *segment = s->segment;
    const struct segment_summary *summary = &segment->summary;
    if (segment->is_cut || summary->end_offset == s->facts->files.segments.items[i + 1]) {
        return !segment->is_cut;
    }
    segment->continuation = gap_index_skip(s->survey->fs, context_of(s).log_path,
                                           summary->base_offset, summary->end_offset);
    struct log_range gap = judge_gap(s->facts, i);
    return !judge_ends_log(&gap);
}

static enum err read_segments(struct segment_survey *s, size_t first_recovered)
{
    const struct survey *survey = s->survey;
    struct log_facts *facts = s->facts;
    const struct offset_list *bases = &facts->files.segments;
    for (size_t i = 0; i < bases->count; i++) {
        if (i >= first_recovered && survey->is_cancelled != NULL && *survey->is_cancelled) {
            /* The next start repeats the recovery. */
            return ERR_FAIL(survey->text, ERR_CANCELLED, "the broker is shutting down");
        }
        s->segment = MEM_PUSH(facts->segments, facts->segment_count, facts->segment_capacity);
        *s->segment = (struct segment_facts){.summary = segment_summary_empty(bases->items[i]),
                                             .reading = i >= first_recovered ? SEGMENT_RECOVERED
                                                                             : SEGMENT_FROM_INDEXES,
                                             .continuation = -1};
        RETURN_IF_ERROR(read_segment(s, i + 1 == bases->count));
        if (i + 1 == bases->count || !read_continuation(s, i)) {
            break;
        }
        if (s->segment->reading == SEGMENT_FROM_INDEXES || survey->observer != NULL ||
            facts->scanned_bytes > INDEXED_MAX_BYTES) {
            index_free(&s->segment->summary.index);
            s->segment->lacks_index = true;
        }
    }
    return ERR_NONE;
}

static int64_t next_base_offset(const struct log_facts *facts, int64_t base_offset)
{
    const struct offset_list *bases = &facts->files.segments;
    size_t next = BISECT(i, bases->count, bases->items[i] <= base_offset);
    return next < bases->count ? bases->items[next] : INT64_MAX;
}

/* All segment checkpoints are read first, because each also vouches for the earlier segments.
 * After a write error, the survey has no owner and uses none, because the covered bytes may be only
 * in the page cache. A checkpoint from another log directory is ignored too. */
static void read_checkpoints(const struct survey *survey, struct log_facts *facts,
                             int64_t first_base)
{
    const struct offset_list *marked = &facts->files.damage_files;
    if (survey->owner == NULL || survey->scans_all || facts->checkpoints.is_clean) {
        return;
    }
    FOR_EACH_ITEM(base, facts->files.checkpoints) {
        const struct segment_checkpoint_query query = {
            .log_path = survey->path,
            .owner = survey->owner,
            .base_offset = *base,
            .log_start_offset = facts->checkpoints.start_offset,
            .max_end_offset = next_base_offset(facts, *base)};
        struct segment_checkpoint checkpoint = {0};
        if (*base >= first_base && !ARRAY_CONTAINS(marked->items, marked->count, *base) &&
            segment_checkpoint_read(&query, survey->fs, &checkpoint)) {
            *MEM_PUSH(facts->segment_checkpoints.items, facts->segment_checkpoints.count,
                      facts->segment_checkpoints.capacity) = checkpoint;
        }
    }
}

static void copy_epochs(struct epochs *to, const struct epochs *from)
{
    FOR_EACH(entry, from->entries, from->count) {
        *MEM_PUSH(to->entries, to->count, to->capacity) = *entry;
    }
}

enum err survey_segments(const struct survey *survey, struct log_facts *facts)
{
    const struct checkpointed_offsets *points = &facts->checkpoints;
    const struct offset_list *bases = &facts->files.segments;
    struct segment_survey s = {.survey = survey, .facts = facts};
    size_t first_recovered = survey_first_recovered(survey, facts);
    copy_epochs(&facts->epochs, &facts->epoch_file.epochs);
    copy_epochs(&s.saved_epochs, &facts->epoch_file.epochs);
    /* Above the recovery point, the file may lack an epoch or predate a truncation. */
    int64_t end = points->commit.epoch_end > points->recovery_point
                      ? commit_point_confirm_epochs(&points->commit, &s.saved_epochs)
                      : 0;
    facts->saved_epochs_end = end > 0 ? end : points->recovery_point;
    /* A log without records has no epochs to rebuild. */
    bool is_settled = first_recovered == bases->count ||
                      (facts->epoch_file.damage == NULL && facts->epoch_file.epochs.count == 0 &&
                       !survey->scans_all);
    enum err e = ERR_NONE;
    if (!is_settled || facts->files.damage_files.count > 0 ||
        !survey_indexes_use_manifest(survey, facts)) {
        if (first_recovered < bases->count) {
            s.recovered_end = bases->items[first_recovered];
            (void)epochs_truncate_end(&facts->epochs, s.recovered_end);
            read_checkpoints(survey, facts, bases->items[first_recovered]);
        }
        e = read_segments(&s, first_recovered);
    }
    epochs_free(&s.saved_epochs);
    return e;
}
