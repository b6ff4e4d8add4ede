/* Checks a partition directory: prints the verdicts that opening the log would reach
 * (broker/log/load/judge.h), and compares the derived files with the batches. */
#include "broker/inspect/verify_internal.h"
#include "broker/log/cleaner/removal_internal.h"
#include "broker/log/format/batch_scanner.h"
#include "broker/log/format/derived_check.h"
#include "broker/log/load/judge.h"
#include "broker/log/load/survey.h"
#include "broker/quorum/quorum.h"

static const char unknown_remedy[] =
    "start the node, which compares the log with the other copies. "
    "This is normal after Apache Kafka has used the directory.";

struct partition {
    struct verify *v;
    const char *name;
    char *path;
    const char *remedy; /* for damaged records; NULL selects the usual one */
    struct log_facts facts;
    struct manifest_entry *manifest;
    size_t manifest_capacity;
    bool has_gaps; /* The batches show that the log has been compacted. */
    /* The segment that is being scanned. */
    struct derived_check derived;
    bool was_flushed;
    int64_t next_offset;
};

struct file_name {
    char text[48];
};

static struct file_name name_of(int64_t offset, const char *suffix)
{
    struct file_name name;
    snprintf(name.text, sizeof name.text, "%020" PRId64 "%s", offset, suffix);
    return name;
}

static struct verify_file file_of(const struct partition *p, const char *name)
{
    return (struct verify_file){p->name, name};
}

static enum err parse_topic_id(const void *data, size_t size, void *out, struct err_text *text)
{
    return partition_metadata_parse(data, size, out, text);
}

static enum err parse_epochs(const void *data, size_t size, void *out, struct err_text *text)
{
    return epochs_parse(data, size, out, text);
}

static void verify_text_files(struct partition *p)
{
    struct uuid topic_id;
    struct epochs epochs = {0};
    struct verify_file file = file_of(p, EPOCH_CHECKPOINT_FILE);
    (void)verify_text_file(p->v, file_of(p, PARTITION_METADATA_FILE),
                           (struct text_file){parse_topic_id, &topic_id, NULL});
    if (verify_text_file(p->v, file, (struct text_file){parse_epochs, &epochs, NULL}) ==
            CHECKED_UNVERIFIED &&
        p->facts.epoch_file.damage != NULL) {
        verify_report(p->v, INSPECT_REBUILDABLE, file, NULL,
                      "the file does not match the leader epochs of the batches");
    }
    epochs_free(&epochs);
}

static void begin_segment(void *ctx, int64_t base_offset, int64_t next_base)
{
    struct partition *p = ctx;
    const struct checkpointed_offsets *points = &p->facts.checkpoints;
    struct err_text text = {""};
    p->next_offset = base_offset;
    /* After a crash, recovery rebuilds the indexes above the recovery point in any case. */
    p->was_flushed =
        p->facts.files.swaps.count == 0 && (points->is_clean || next_base < points->recovery_point);
    if (derived_check_begin(&p->derived, p->v->fs, p->path, base_offset, next_base < INT64_MAX,
                            points->start_offset, &text) != ERR_NONE) {
        verify_report(p->v, INSPECT_FAILED, file_of(p, name_of(base_offset, ".log").text), NULL,
                      "cannot read the segment's indexes: %s", text.text);
        p->was_flushed = false;
    }
}

static void advance(void *ctx, const struct scanned_batch *found, int64_t bytes)
{
    struct partition *p = ctx;
    verify_progress(p->v, bytes);
    if (found == NULL) {
        derived_check_skip(&p->derived);
        p->next_offset = -1;
        return;
    }
    p->has_gaps |= (p->next_offset >= 0 && found->batch.base_offset != p->next_offset) ||
                   found->batch.records_count <= found->batch.last_offset_delta;
    p->next_offset = batch_next_offset(&found->batch);
    derived_check_batch(&p->derived, found);
}

static void end_segment(void *ctx, const struct segment_facts *segment)
{
    struct partition *p = ctx;
    (void)derived_check_end(&p->derived);
    for (int i = 0; p->was_flushed && !segment->is_cut && i < DERIVED_FILES; i++) {
        /* verify_snapshots() also covers the snapshots that belong to no segment. */
        if (p->derived.damage[i] != NULL && i != DERIVED_SNAPSHOT) {
            struct file_name name = name_of(segment->summary.base_offset, derived_suffixes[i]);
            verify_report(p->v, INSPECT_REBUILDABLE, file_of(p, name.text), NULL, "the file %s",
                          p->derived.damage[i]);
        }
    }
    derived_check_free(&p->derived);
}

static void report_invalid_bytes(struct partition *p, const struct log_range *range,
                                 struct verify_file file)
{
    const struct damaged_range *bytes = &range->invalid->range;
    bool has_offsets = range->next_offset > range->first_offset;
    bool was_deleted = has_offsets && range->next_offset <= p->facts.checkpoints.start_offset;
    struct err_text offsets;
    if (has_offsets) {
        err_set(&offsets, "offsets %" PRId64 " to %" PRId64, range->first_offset,
                range->next_offset - 1);
    } else {
        err_set(&offsets, "any offsets from %" PRId64, range->first_offset);
    }
    verify_report(p->v, was_deleted ? INSPECT_REBUILDABLE : INSPECT_DAMAGED, file,
                  was_deleted ? "none is needed, because these records are below the log start "
                                "offset. Check the disk."
                              : p->remedy,
                  "%s (%" PRId64 " bytes at position %" PRId64 ") cannot be read: %s", offsets.text,
                  bytes->size, bytes->position, range->invalid->cause);
}

static void report_tail(struct partition *p, const struct log_range *range, struct verify_file file)
{
    const char *remedy = range->action == ACTION_SET_ASIDE
                             ? "start the node. No file shows whether the later records were "
                               "acknowledged, so it sets them aside and copies what the other "
                               "replicas have."
                             : NULL;
    verify_report(p->v, INSPECT_INCOMPLETE_WRITE, file, remedy,
                  "the log ends at offset %" PRId64 " and position %" PRId64 ": %s",
                  range->first_offset, range->segment->summary.size,
                  range->invalid != NULL ? range->invalid->cause
                                         : "the later bytes do not continue it");
}

/* No file of a log that Kafka wrote shows whether local retention deleted its first segments. */
static bool may_be_tiered_by_kafka(const struct partition *p, const struct log_range *range)
{
    return range->verdict == RANGE_LOST && range->evidence == EVIDENCE_LEADER_EPOCHS &&
           p->facts.epoch_file.state == CHECKED_UNVERIFIED && p->facts.files.segments.count > 0 &&
           p->facts.checkpoints.manifest_count == 0;
}

static void report_range(struct partition *p, const struct log_range *range)
{
    struct file_name name = name_of(
        range->segment != NULL ? range->segment->summary.base_offset : range->first_offset, ".log");
    struct verify_file file = file_of(p, name.text);
    int64_t first_offset = MAX(range->first_offset, p->facts.checkpoints.start_offset);
    if (range->action == ACTION_TRUNCATE || range->action == ACTION_SET_ASIDE) {
        report_tail(p, range, file);
    } else if (range->invalid != NULL) {
        report_invalid_bytes(p, range, file);
    } else if (may_be_tiered_by_kafka(p, range)) {
        verify_note_unknown(p->v, file,
                            "none is needed if the topic is tiered. Otherwise start the node, "
                            "which copies the records from another replica.",
                            "offsets %" PRId64 " to %" PRId64 " are absent: %s", first_offset,
                            range->next_offset - 1, judge_explain(range));
    } else if (range->verdict == RANGE_LOST) {
        verify_report(p->v, INSPECT_DAMAGED, file, p->remedy,
                      "offsets %" PRId64 " to %" PRId64 " are missing: %s%s", first_offset,
                      range->next_offset - 1, judge_explain(range),
                      range->evidence == EVIDENCE_LEADER_EPOCHS
                          ? ", which is normal only in a tiered topic"
                          : "");
    } else if (range->verdict == RANGE_UNKNOWN && range->next_offset < INT64_MAX) {
        verify_note_unknown(p->v, file, unknown_remedy,
                            "offsets %" PRId64 " to %" PRId64 " are absent: %s", first_offset,
                            range->next_offset - 1, judge_explain(range));
    } else if (range->action == ACTION_REPORT) {
        verify_note_unknown(p->v, file, unknown_remedy,
                            "offsets from %" PRId64 " on are absent: %s", first_offset,
                            judge_explain(range));
    }
}

static bool report_swap_damage(void *ctx, struct segment_checker *checker,
                               const struct err_text *cause)
{
    struct partition *p = ctx;
    struct file_name name = name_of(checker->context.base_offset, ".log.swap");
    verify_report(p->v, INSPECT_DAMAGED, file_of(p, name.text), p->remedy,
                  "the batches from offset %" PRId64 " on cannot all be read: %s",
                  checker->damage.first_offset, cause->text);
    return false;
}

static void verify_swap(struct partition *p, int64_t base_offset)
{
    struct file_name name = name_of(base_offset, ".log.swap");
    struct segment_summary summary = {0};
    struct segment_scan_options options = {.context = {.base_offset = base_offset,
                                                       .end_offset = INT64_MAX,
                                                       .read_errors_are_damage = true},
                                           .index_interval_bytes = INT32_MAX,
                                           .on_damage = report_swap_damage,
                                           .ctx = p};
    struct err_text text = {""};
    int64_t size = 0;
    verify_report(p->v, INSPECT_INCOMPLETE_WRITE, file_of(p, name.text), NULL,
                  "a compaction was interrupted");
    struct env_file *file = verify_open(p->v, file_of(p, name.text), &size);
    enum err e =
        file != NULL ? segment_scan(p->v->fs, file, size, &options, &summary, &text) : ERR_NONE;
    if (e != ERR_NONE && e != ERR_CORRUPT) {
        verify_report(p->v, INSPECT_FAILED, file_of(p, name.text), NULL, "%s", text.text);
    }
    index_free(&summary.index);
    env_file_unref(file);
}

static void verify_snapshots(struct partition *p)
{
    FOR_EACH_ITEM(offset, p->facts.files.snapshots) {
        struct producers producers = {0};
        struct err_text text = {""};
        enum err e = producers_read_snapshot(&producers, p->v->fs, p->path, *offset, &text);
        producers_free(&producers);
        if (e != ERR_NONE) {
            verify_report(p->v, e == ERR_CORRUPT ? INSPECT_REBUILDABLE : INSPECT_FAILED,
                          file_of(p, name_of(*offset, ".snapshot").text), NULL, "%s", text.text);
        }
    }
}

static void verify_removal_file(struct partition *p)
{
    struct removal_record record = {0};
    struct err_text text = {""};
    enum err e = removal_read(p->v->fs, p->path, &record, &text);
    if (e != ERR_NONE && e != ERR_NOT_FOUND) {
        verify_report(p->v, INSPECT_FAILED, file_of(p, REMOVAL_FILE), NULL, "%s", text.text);
    } else if (record.removed_offset < 0) {
        verify_report(p->v, INSPECT_REBUILDABLE, file_of(p, REMOVAL_FILE), NULL,
                      "the file does not match its checksum");
    }
}

static void verify_metadata_start(struct partition *p)
{
    struct listing files = {0};
    const struct offset_list *bases = &p->facts.files.segments;
    int64_t snapshot_end = verify_list(p->v, p->name, &files)
                               ? verify_metadata_files(p->v, p->name, &files)
                               : INT64_MAX;
    if (bases->count > 0 && snapshot_end < bases->items[0]) {
        verify_report(p->v, INSPECT_DAMAGED, file_of(p, NULL), p->remedy,
                      "offsets %" PRId64 " to %" PRId64
                      " are missing: no snapshot or segment has them",
                      snapshot_end, bases->items[0] - 1);
    }
    listing_free(&files);
}

static void read_checkpoints(struct partition *p)
{
    struct verify *v = p->v;
    struct checkpointed_offsets *points = &p->facts.checkpoints;
    points->is_clean = v->clean;
    points->recovery_point = verify_checkpointed_offset(&v->recovery_points, p->name);
    points->high_watermark = MAX(verify_checkpointed_offset(&v->high_watermarks, p->name), 0);
    points->start_offset = MAX(verify_checkpointed_offset(&v->log_starts, p->name), 0);
    if (v->clean || commit_points_find(&v->commit_points, v->fs, v->path, p->name, &points->commit,
                                       NULL) != ERR_NONE) {
        points->commit = (struct commit_point){0};
    }
    size_t at = BISECT(i, v->manifest_count, strcmp(v->manifest[i].partition, p->name) < 0);
    for (; at < v->manifest_count && strcmp(v->manifest[at].partition, p->name) == 0; at++) {
        *MEM_PUSH(p->manifest, points->manifest_count, p->manifest_capacity) =
            v->manifest[at].entry;
    }
    points->manifest = p->manifest;
}

/* The topic's configuration is not in the directory, so the files have to show whether the log is
 * compacted or tiered. The scan allows for compaction in any case. */
static enum err survey_partition(struct partition *p, struct err_text *text)
{
    struct log_traits *traits = &p->facts.traits;
    const struct log_files *files = &p->facts.files;
    const struct survey_observer observer = {begin_segment, advance, end_segment, p};
    const struct survey survey = {
        .fs = p->v->fs, .path = p->path, .text = text, .scans_all = true, .observer = &observer};
    traits->is_compacted = true;
    RETURN_IF_ERROR(survey_files(&survey, &p->facts));
    traits->may_lack_start = files->local_start >= 0;
    RETURN_IF_ERROR(survey_epochs(&survey, &p->facts));
    verify_text_files(p);
    RETURN_IF_ERROR(survey_segments(&survey, &p->facts));
    traits->is_compacted = p->has_gaps || files->has_removal_file || files->gap_indexes.count > 0 ||
                           verify_checkpointed_offset(&p->v->first_dirty_offsets, p->name) >= 0;
    return ERR_NONE;
}

void verify_partition(struct verify *v, const char *name)
{
    bool is_metadata = strcmp(name, QUORUM_TOPIC "-0") == 0;
    struct partition p = {.v = v,
                          .name = name,
                          .path = path_join(v->path, name),
                          .remedy = is_metadata ? verify_metadata_remedy : NULL,
                          .facts.traits = {.is_metadata_log = is_metadata,
                                           .keeps_damage = true,
                                           .sets_aside = true,
                                           .index_interval_bytes = INT32_MAX}};
    struct err_text text = {""};
    read_checkpoints(&p);
    if (survey_partition(&p, &text) == ERR_NONE) {
        struct log_plan plan = judge_log(&p.facts);
        FOR_EACH(range, plan.ranges, plan.count) {
            report_range(&p, range);
        }
        mem_free(plan.ranges);
    } else {
        verify_report(v, INSPECT_FAILED, file_of(&p, NULL), NULL, "%s", text.text);
    }
    FOR_EACH_ITEM(base_offset, p.facts.files.swaps) {
        verify_swap(&p, *base_offset);
    }
    verify_snapshots(&p);
    verify_removal_file(&p);
    if (is_metadata) {
        verify_metadata_start(&p);
    }
    survey_free(&p.facts);
    mem_free(p.manifest);
    mem_free(p.path);
}
