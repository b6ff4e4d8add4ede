/* Reads a segment with the segment checker, and steps over the ranges that the log already lists.
 */
#include "broker/log/repair/segment_reader.h"

#include "broker/log/format/batch_scanner.h"

static void copy_epochs(struct epochs *copy, const struct epochs *epochs,
                        const struct segment *segment)
{
    size_t first = epochs->count;
    while (first > 0 && epochs->entries[first - 1].start_offset > segment->base_offset) {
        first--;
    }
    for (size_t i = first > 0 ? first - 1 : 0;
         i < epochs->count && epochs->entries[i].start_offset <= segment->end_offset; i++) {
        *MEM_PUSH(copy->entries, copy->count, copy->capacity) = epochs->entries[i];
    }
}

void segment_reader_prepare(struct segment_reader *reader, const struct log *log,
                            const struct segment *segment)
{
    /* During a truncation, the file still holds batches above the log end offset. */
    bool has_queued_batches = segment->written < segment->size && !log_is_truncating(log);
    *reader = (struct segment_reader){
        .context = {.base_offset = segment->base_offset,
                    .end_offset = has_queued_batches ? log->written : segment->end_offset,
                    .epochs = &reader->epochs,
                    .epochs_end_offset = log->written,
                    .is_uncompacted = !log->config->compacted,
                    .read_errors_are_damage = log->owner.events->damaged != NULL},
        .size = segment->written};
    reader->log_path = mem_strdup(log->path);
    reader->context.log_path = reader->log_path;
    copy_epochs(&reader->epochs, &log->epochs, segment);
    for (size_t i = 0; i < log_damage_count(log); i++) {
        if (log_damage_at(log, i)->segment_base_offset == segment->base_offset) {
            *MEM_PUSH(reader->listed, reader->listed_count, reader->listed_capacity) =
                log->damage->entries[i];
        }
    }
}

void segment_reader_free(struct segment_reader *reader)
{
    segment_checker_free(&reader->checker);
    damage_findings_free(&reader->findings);
    epochs_free(&reader->epochs);
    mem_free(reader->listed);
    mem_free(reader->log_path);
    *reader = (struct segment_reader){0};
}

enum err segment_reader_report(const struct segment_reader *reader, struct log *log,
                               struct err_text *text)
{
    if (reader->findings.count == 0) {
        return ERR_NONE;
    }
    if (log->failed && log_is_truncating(log)) { /* That truncation will never end. */
        *text = *log_error_text(log);
        return log->error;
    }
    bool replaced = log_segment_by_base(log, reader->context.base_offset) == log->segment_count;
    return replaced || log_is_truncating(log) ? ERR_CANCELLED
                                              : damage_list_report(log, &reader->findings, text);
}

void segment_reader_start(struct segment_reader *reader, struct env_fs *fs, struct env_file *file,
                          int64_t at)
{
    segment_checker_free(&reader->checker);
    segment_checker_init(&reader->checker, fs, file, at, reader->size, &reader->context);
}

enum err segment_reader_open(struct segment_reader *reader, struct env_fs *fs, const char *log_path,
                             struct env_file **file, struct err_text *text)
{
    int64_t base_offset = reader->context.base_offset;
    enum err e = *file != NULL ? ERR_NONE
                               : segment_open_file(fs, log_path, base_offset, ".log",
                                                   ENV_OPEN_WRITE, file, text);
    if (e == ERR_NOT_FOUND && reader->size > 0 && reader->listed_count == 0) {
        struct damaged_range whole = {.first_offset = base_offset,
                                      .next_offset = reader->context.end_offset,
                                      .size = reader->size};
        damage_findings_add(&reader->findings, base_offset, &whole, text);
        reader->findings.entries[reader->findings.count - 1].unlinked = true;
        return ERR_CORRUPT;
    }
    return e;
}

const struct log_damage *segment_reader_listed_from(const struct segment_reader *reader,
                                                    int64_t position)
{
    __auto_type found = ARRAY_FIND(entry, reader->listed, reader->listed_count,
                                   entry->range.position + entry->range.size > position);
    return found != NULL ? &found->range : NULL;
}

enum err segment_reader_next(struct segment_reader *reader, struct scanned_batch *found,
                             struct err_text *text)
{
    struct segment_checker *checker = &reader->checker;
    const struct log_damage *listed = segment_reader_listed_from(reader, checker->scan.at);
    enum err e = ERR_CORRUPT;
    if (listed != NULL && listed->position <= checker->scan.at) {
        err_set(text, "the range is already known to be damaged");
        checker->damage = (struct damaged_range){.first_offset = listed->first_offset,
                                                 .next_offset = listed->next_offset,
                                                 .position = listed->position,
                                                 .size = listed->size};
        checker->scan.at = listed->position + listed->size;
        checker->next_offset = listed->next_offset;
        checker->scan.size = reader->size;
    } else {
        /* The file is made to end at the next listed range, so that no new range overlaps it. */
        checker->scan.size = listed != NULL ? listed->position : reader->size;
        checker->context.end_offset =
            listed != NULL ? listed->first_offset : reader->context.end_offset;
        e = segment_checker_next(checker, found, text);
    }
    if (e == ERR_CORRUPT && checker->damage.first_offset < 0) {
        segment_reader_start(reader, checker->scan.fs, checker->scan.file, 0);
        return segment_reader_next(reader, found, text);
    }
    if (e == ERR_CORRUPT) {
        damage_findings_add(&reader->findings, reader->context.base_offset, &checker->damage, text);
    }
    return e;
}
