/* Rereads whole segments to locate their damage (log_check_segment).
 *
 * Happy path: one segment at a time is read in steps, and each step lists the ranges that it found.
 *
 * Failure modes: a check starts again if a truncation, compaction or repair has changed the files.
 * A segment that cannot be opened is logged and passed over. */
#include "broker/log/format/batch_scanner.h"
#include "broker/log/repair/segment_reader.h"

enum { STEP_BYTES = 16 << 20 };

/* The progress of a check between its steps. */
struct segment_check {
    int64_t offset; /* identifies the segment */
    int64_t position;
    int64_t next_offset;
    uint32_t files_version;
    bool running;
};

struct check_task {
    struct task task;
    struct segment_reader reader;
    struct env_file *file;
    struct offset_list repeated; /* as in struct damage_list */
    int64_t position;
    int64_t next_offset;
};

static void check_release(struct task *task)
{
    struct check_task *t = CONTAINER_OF(task, struct check_task, task);
    segment_reader_free(&t->reader);
    env_file_unref(t->file);
    mem_free(t->repeated.items);
}

static void note_if_repeated(struct check_task *t, const struct scanned_batch *found)
{
    struct damage_findings *findings = &t->reader.findings;
    if (ARRAY_ANY(offset, t->repeated.items, t->repeated.count,
                  *offset == found->batch.base_offset)) {
        struct damaged_range range = {.first_offset = found->batch.base_offset,
                                      .next_offset = batch_next_offset(&found->batch),
                                      .position = found->position,
                                      .size = found->batch.size,
                                      .single_batch = true};
        damage_findings_add(findings, t->reader.context.base_offset, &range, &t->task.text);
        findings->entries[findings->count - 1].range.is_repeated = true;
    }
}

static void check_run(struct task *task, struct env_fs *fs)
{
    struct check_task *t = CONTAINER_OF(task, struct check_task, task);
    struct segment_checker *checker = &t->reader.checker;
    struct scanned_batch found;
    int64_t stop = t->position + STEP_BYTES;
    enum err e = segment_reader_open(&t->reader, fs, task->path, &t->file, &task->text);
    if (e != ERR_NONE) {
        t->position = t->reader.size;
        task->error = e == ERR_CORRUPT ? ERR_NONE : e;
        return;
    }
    segment_reader_start(&t->reader, fs, t->file, t->position);
    checker->next_offset = t->next_offset;
    while ((e == ERR_NONE || e == ERR_CORRUPT) && checker->scan.at < stop) {
        e = segment_reader_next(&t->reader, &found, &task->text);
        if (e == ERR_NONE) {
            note_if_repeated(t, &found);
        }
    }
    t->position = checker->scan.at;
    t->next_offset = checker->next_offset;
    task->error = e == ERR_CORRUPT || e == ERR_NOT_FOUND ? ERR_NONE : e;
}

static void end_check(struct damage_list *list)
{
    MEM_FREE_AND_NULL(list->check);
    if (list->check_count == 0) {
        list->repeated.count = 0;
    }
}

static void check_finished(struct task *task)
{
    struct check_task *t = CONTAINER_OF(task, struct check_task, task);
    struct log *log = task->log;
    struct segment_check *check = log->damage->check;
    check->running = false;
    if (log->state != LOG_OPEN || log->failed) {
        return;
    }
    damage_schedule(log);
    if (task_is_stale(task, task->error)) {
        return;
    }
    struct err_text text;
    enum err reported = segment_reader_report(&t->reader, log, &text);
    if (reported == ERR_CANCELLED) {
        return;
    }
    if (task->error != ERR_NONE) {
        log_report(log, LOGGER_WARN, "cannot check %s/%020lld.log for damage: %s", log->path,
                   (long long)t->reader.context.base_offset, task->text.text);
    }
    check->position = t->position;
    check->next_offset = t->next_offset;
    if (task->error != ERR_NONE || reported != ERR_NONE || t->position >= t->reader.size) {
        end_check(log->damage);
    }
}

static void submit_step(struct log *log, struct segment_check *check, const struct segment *segment)
{
    static const struct task_ops task_ops = {check_run, check_finished, check_release};
    if (check->position == 0 || check->files_version != log->files_version) {
        check->position = 0;
        check->next_offset = segment->base_offset;
        check->files_version = log->files_version;
    }
    struct check_task *t = task_new(sizeof *t, log->dir, log, &task_ops);
    segment_reader_prepare(&t->reader, log, segment);
    t->position = check->position;
    t->next_offset = check->next_offset;
    FOR_EACH_ITEM(offset, log->damage->repeated) {
        *MEM_PUSH(t->repeated.items, t->repeated.count, t->repeated.capacity) = *offset;
    }
    check->running = true;
    arbiter_submit(&t->task, ACCESS_SCAN, segment, log_queue(log, LOG_QUEUE_BULK));
}

bool segment_check_step(struct log *log)
{
    struct damage_list *list = log->damage;
    if (list->check == NULL && list->check_count > 0) {
        list->check = mem_zalloc(sizeof *list->check);
        list->check->offset = list->check_offsets[0];
        ARRAY_REMOVE(list->check_offsets, list->check_count, 0, 1);
    }
    if (list->check == NULL || list->check->running) {
        return false;
    }
    size_t at = log_segment_index(log, list->check->offset);
    if (at == log->segment_count || log->segments[at]->written == 0 ||
        log->segments[at]->end_offset <= log->local_start) {
        end_check(list);
        return list->check_count > 0;
    }
    if (list->repair != NULL || !arbiter_admits(log, ACCESS_SCAN, log->segments[at])) {
        return true;
    }
    submit_step(log, list->check, log->segments[at]);
    return false;
}
