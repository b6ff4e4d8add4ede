/* Checks a partition directory: every batch, the offsets between segments, and the derived files.
 *
 * Invalid bytes are classified as recovery classifies them (broker/log/lifecycle/recover.c). Above
 * the checkpointed offsets they are an incomplete write, unless a single bit explains them. */
#include "broker/inspect/verify_internal.h"
#include "broker/log/cleaner/removal_internal.h"
#include "broker/log/format/batch_scanner.h"
#include "broker/log/format/derived_check.h"
#include "broker/log/format/segment_checker.h"
#include "broker/quorum/quorum.h"

struct segment_file {
    const char *name;
    int64_t base_offset;
    int64_t end_offset; /* after the check: the offset that follows its last batch or damage */
    int64_t size;       /* -1 if the file could not be read */
};

struct partition {
    struct verify *v;
    const char *name;
    char *path;
    struct listing files;
    struct segment_file *segments;
    size_t segment_count;
    size_t segment_capacity;
    const char *remedy; /* for damaged records; NULL selects the usual one */
    bool clean;
    int64_t start_offset;
    int64_t recovery_point;
    int64_t synced_offset; /* All records below it were on the disk. */
    struct epochs epochs;
    bool is_compacted;         /* The files show that the log has been compacted. */
    bool is_being_compacted;   /* A crash interrupted the replacement of segments. */
    bool has_incomplete_write; /* The log ends in the last segment that was checked. */
};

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

/* Leaves p->epochs empty unless the batches can be judged by it. After a crash, the file may
 * rightly lag behind the segments. */
static void read_epochs(struct partition *p)
{
    struct verify_file file = file_of(p, EPOCH_CHECKPOINT_FILE);
    enum checked_state state =
        verify_text_file(p->v, file, (struct text_file){parse_epochs, &p->epochs, NULL});
    bool is_reliable = state != CHECKED_LOST;
    if (state == CHECKED_UNVERIFIED) {
        AUTO_FREE int64_t *bases = mem_array(p->segment_count, sizeof *bases);
        for (size_t i = 0; i < p->segment_count; i++) {
            bases[i] = p->segments[i].base_offset;
        }
        /* A segment that cannot be read is reported when it is checked. */
        (void)epochs_match_segments(&p->epochs, p->v->fs, p->path, bases, p->segment_count,
                                    p->start_offset, &is_reliable, NULL);
        if (!is_reliable && p->clean) {
            verify_report(p->v, INSPECT_REBUILDABLE, file, NULL,
                          "the file does not match the leader epochs of the batches");
        }
    }
    if (!is_reliable) {
        epochs_free(&p->epochs);
        p->epochs = (struct epochs){0};
    }
}

static void report_damage(struct partition *p, struct segment_file *segment,
                          struct segment_checker *checker, const char *cause)
{
    const struct damaged_range *damage = &checker->damage;
    bool was_complete = segment_checker_found_bit_flip(checker) || damage->unreadable || p->clean ||
                        damage->first_offset < p->synced_offset;
    if (!was_complete) {
        verify_report(p->v, INSPECT_INCOMPLETE_WRITE, file_of(p, segment->name), NULL,
                      "the log ends at offset %" PRId64 " and position %" PRId64 ": %s",
                      damage->first_offset, damage->position, cause);
        p->has_incomplete_write = true;
        return;
    }
    int64_t next_offset = damage->next_offset < INT64_MAX ? damage->next_offset : p->synced_offset;
    struct err_text offsets;
    if (next_offset > damage->first_offset) {
        err_set(&offsets, "offsets %" PRId64 " to %" PRId64, damage->first_offset, next_offset - 1);
        segment->end_offset = next_offset;
    } else {
        err_set(&offsets, "any offsets from %" PRId64, damage->first_offset);
    }
    bool was_deleted = next_offset <= p->start_offset && next_offset > damage->first_offset;
    verify_report(p->v, was_deleted ? INSPECT_REBUILDABLE : INSPECT_DAMAGED,
                  file_of(p, segment->name),
                  was_deleted ? "none is needed, because these records are below the log start "
                                "offset. Check the disk."
                              : p->remedy,
                  "%s (%" PRId64 " bytes at position %" PRId64 ") cannot be read: %s", offsets.text,
                  damage->size, damage->position, cause);
}

/* Returns true if the whole file was examined. */
static bool check_batches(struct partition *p, struct segment_file *segment,
                          struct segment_checker *checker, struct derived_check *derived)
{
    for (;;) {
        struct scanned_batch found;
        struct err_text text = {""};
        int64_t position = checker->scan.at;
        enum err e = segment_checker_next(checker, &found, &text);
        verify_progress(p->v, checker->scan.at - position);
        if (e == ERR_NONE) {
            p->is_compacted |= found.batch.base_offset != segment->end_offset ||
                               found.batch.records_count <= found.batch.last_offset_delta;
            segment->end_offset = batch_next_offset(&found.batch);
            derived_check_batch(derived, &found);
        } else if (e == ERR_CORRUPT) {
            report_damage(p, segment, checker, text.text);
            derived_check_skip(derived);
        } else if (e != ERR_NOT_FOUND) {
            verify_report(p->v, INSPECT_FAILED, file_of(p, segment->name), NULL, "%s", text.text);
            segment->size = -1;
        }
        if (p->has_incomplete_write || (e != ERR_NONE && e != ERR_CORRUPT)) {
            return e == ERR_NOT_FOUND;
        }
    }
}

static void report_derived(struct partition *p, int64_t base_offset, struct derived_check *derived)
{
    (void)derived_check_end(derived);
    for (int i = 0; i < DERIVED_FILES; i++) {
        /* verify_snapshots() also covers the snapshots that belong to no segment. */
        if (derived->damage[i] != NULL && i != DERIVED_SNAPSHOT) {
            char name[40];
            snprintf(name, sizeof name, "%020" PRId64 "%s", base_offset, derived_suffixes[i]);
            verify_report(p->v, INSPECT_REBUILDABLE, file_of(p, name), NULL, "the file %s",
                          derived->damage[i]);
        }
    }
}

/* `next_base` is INT64_MAX for the last segment. */
static void verify_segment(struct partition *p, struct segment_file *segment, int64_t next_base)
{
    struct env_file *file = verify_open(p->v, file_of(p, segment->name), &segment->size);
    if (file == NULL) {
        segment->size = -1;
        return;
    }
    /* After a crash, recovery rebuilds the indexes above the recovery point in any case. */
    bool was_flushed = !p->is_being_compacted && (p->clean || next_base < p->recovery_point);
    struct derived_check derived;
    struct err_text text = {""};
    if (derived_check_begin(&derived, p->v->fs, p->path, segment->base_offset,
                            next_base < INT64_MAX, p->start_offset, &text) != ERR_NONE) {
        verify_report(p->v, INSPECT_FAILED, file_of(p, segment->name), NULL,
                      "cannot read the segment's indexes: %s", text.text);
        was_flushed = false;
    }
    struct segment_context context = {.log_path = p->is_being_compacted ? NULL : p->path,
                                      .base_offset = segment->base_offset,
                                      .end_offset = next_base,
                                      .epochs = &p->epochs,
                                      .epochs_end_offset = p->recovery_point,
                                      .checkpointed_offset =
                                          next_base < INT64_MAX ? 0 : p->synced_offset,
                                      .read_errors_are_damage = true};
    struct segment_checker checker;
    segment_checker_init(&checker, p->v->fs, file, 0, segment->size, &context);
    if (check_batches(p, segment, &checker, &derived) && was_flushed) {
        report_derived(p, segment->base_offset, &derived);
    }
    segment_checker_free(&checker);
    derived_check_free(&derived);
    env_file_unref(file);
}

static void verify_snapshots(struct partition *p)
{
    for (size_t i = 0; i < p->files.count; i++) {
        struct producers producers = {0};
        struct err_text text = {""};
        int64_t offset = 0;
        enum err e = segment_name_parse(p->files.names[i], ".snapshot", &offset)
                         ? producers_read_snapshot(&producers, p->v->fs, p->path, offset, &text)
                         : ERR_NONE;
        producers_free(&producers);
        if (e != ERR_NONE) {
            verify_report(p->v, e == ERR_CORRUPT ? INSPECT_REBUILDABLE : INSPECT_FAILED,
                          file_of(p, p->files.names[i]), NULL, "%s", text.text);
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

static void report_missing(struct partition *p, const char *name, int64_t first_offset,
                           int64_t next_offset, const char *evidence)
{
    first_offset = first_offset > p->start_offset ? first_offset : p->start_offset;
    if (first_offset < next_offset) {
        verify_report(p->v, INSPECT_DAMAGED, file_of(p, name), p->remedy,
                      "offsets %" PRId64 " to %" PRId64 " are missing: %s", first_offset,
                      next_offset - 1, evidence);
    }
}

/* Returns false if the manifest does not list the partition. */
static bool compare_with_manifest(struct partition *p)
{
    bool is_listed = false;
    size_t next = 0;
    for (struct verify *v = p->v; v->manifest_position < v->manifest_count;
         v->manifest_position++) {
        const struct manifest_entry *listed = &v->manifest[v->manifest_position].entry;
        int order = strcmp(v->manifest[v->manifest_position].partition, p->name);
        if (order > 0) {
            break;
        }
        if (order < 0) {
            continue;
        }
        is_listed = true;
        while (next < p->segment_count && p->segments[next].base_offset < listed->base_offset) {
            next++;
        }
        if (next == p->segment_count || p->segments[next].base_offset != listed->base_offset) {
            char name[40];
            snprintf(name, sizeof name, "%020" PRId64 ".log", listed->base_offset);
            report_missing(p, name, listed->base_offset, listed->end_offset,
                           "the file existed at the last shutdown");
        } else if (p->segments[next].size >= 0 && p->segments[next].size < listed->size) {
            report_missing(p, p->segments[next].name, p->segments[next].end_offset,
                           listed->end_offset, "the file was longer at the last shutdown");
        }
    }
    return is_listed;
}

/* The topic's cleanup.policy is not in the directory, so only the files can show that a gap between
 * segments comes from compaction. */
static void find_gaps(struct partition *p)
{
    for (size_t i = 0; i < p->segment_count; i++) {
        const struct segment_file *segment = &p->segments[i];
        if (segment->size < 0) {
            continue;
        }
        int64_t expected = gap_index_skip(p->v->fs, p->is_being_compacted ? NULL : p->path,
                                          segment->base_offset, segment->end_offset);
        if (i + 1 == p->segment_count) {
            report_missing(p, segment->name, segment->end_offset, p->synced_offset,
                           "the log ends below its checkpointed offsets");
        } else if (segment->end_offset >= p->segments[i + 1].base_offset) {
            continue;
        } else if (!p->clean && segment->end_offset >= p->synced_offset &&
                   p->segments[i + 1].base_offset > p->start_offset && !p->is_being_compacted) {
            verify_report(p->v, INSPECT_INCOMPLETE_WRITE, file_of(p, segment->name), NULL,
                          "the log ends at offset %" PRId64 ", before the next segment",
                          segment->end_offset);
            return;
        } else if (expected >= 0 &&
                   p->segments[i + 1].base_offset - segment->base_offset <= INT32_MAX) {
            report_missing(p, segment->name, expected, p->segments[i + 1].base_offset,
                           "compaction has not removed them");
        } else if (!p->is_compacted) {
            report_missing(p, segment->name, segment->end_offset, p->segments[i + 1].base_offset,
                           "no segment has them, which is normal only in a compacted topic");
        }
    }
    if (p->segment_count == 0) {
        report_missing(p, NULL, 0, p->synced_offset, "the partition has no segment");
    }
}

static void list_segments(struct partition *p)
{
    for (size_t i = 0; i < p->files.count; i++) {
        const char *name = p->files.names[i];
        int64_t offset = 0;
        if (segment_name_parse(name, ".log", &offset)) {
            *MEM_PUSH(p->segments, p->segment_count, p->segment_capacity) =
                (struct segment_file){name, offset, offset, 0};
        } else if (segment_name_parse(name, ".log.swap", &offset)) {
            p->is_compacted = p->is_being_compacted = true;
            verify_report(p->v, INSPECT_INCOMPLETE_WRITE, file_of(p, name), NULL,
                          "a compaction was interrupted");
            verify_segment(p, &(struct segment_file){name, offset, offset, 0}, INT64_MAX);
        }
    }
}

void verify_partition(struct verify *v, const char *name)
{
    bool is_metadata = strcmp(name, QUORUM_TOPIC "-0") == 0;
    int64_t high_watermark = verify_checkpointed_offset(&v->high_watermarks, name);
    struct partition p = {.v = v,
                          .name = name,
                          .path = path_join(v->path, name),
                          .remedy = is_metadata ? verify_metadata_remedy : NULL,
                          /* Kafka does not always remove the marker for the metadata log. */
                          .clean = v->clean && !is_metadata,
                          .start_offset = verify_checkpointed_offset(&v->log_starts, name),
                          .recovery_point = verify_checkpointed_offset(&v->recovery_points, name),
                          .is_compacted =
                              verify_checkpointed_offset(&v->first_dirty_offsets, name) > 0};
    p.synced_offset = high_watermark > p.recovery_point ? high_watermark : p.recovery_point;
    struct commit_point commit;
    if (commit_points_find(&v->commit_points, v->fs, v->path, name, &commit, NULL) == ERR_NONE &&
        commit.end_offset > p.synced_offset) {
        p.synced_offset = commit.end_offset;
    }
    if (verify_list(v, name, &p.files)) {
        struct uuid topic_id;
        (void)verify_text_file(v, file_of(&p, PARTITION_METADATA_FILE),
                               (struct text_file){parse_topic_id, &topic_id, NULL});
        list_segments(&p);
        read_epochs(&p);
        for (size_t i = 0; i < p.segment_count; i++) {
            bool is_last = i + 1 == p.segment_count;
            verify_segment(&p, &p.segments[i], is_last ? INT64_MAX : p.segments[i + 1].base_offset);
            p.segment_count = p.has_incomplete_write ? i + 1 : p.segment_count;
        }
        if (!compare_with_manifest(&p)) {
            find_gaps(&p);
        }
        verify_snapshots(&p);
        verify_removal_file(&p);
    }
    if (is_metadata) {
        int64_t snapshot_end = verify_metadata_files(v, name, &p.files);
        int64_t first_offset = p.segment_count > 0 ? p.segments[0].base_offset : 0;
        p.start_offset = 0;
        report_missing(&p, NULL, snapshot_end, first_offset, "no snapshot or segment has them");
    }
    epochs_free(&p.epochs);
    listing_free(&p.files);
    mem_free(p.segments);
    mem_free(p.path);
}
