/* Happy path: a page ends at its size limit or with its segment.
 *
 * Failure modes: a page also ends after a damaged or unreadable range, and the next one begins at
 * the next intact batch. No error takes the log directory offline. */
#include "broker/log/set_aside/item_reader.h"

#include "broker/log/format/set_aside_name.h"
#include "broker/log/log_internal.h"

enum { PAGE_BYTES = 1 << 20, MAX_READS = 8 };

struct item_read {
    struct task task;
    char *path;
    struct item_page page;
    item_read_fn *done; /* NULL once cancelled. */
    void *ctx;
};

static enum err read_segment(struct env_fs *fs, const char *path, int64_t base_offset,
                             int64_t next_segment, struct item_page *page)
{
    LOCAL_FILE(file);
    int64_t size = 0;
    RETURN_IF_ERROR(env_fs_open(fs, path, ENV_OPEN_READ, &file, &page->text));
    RETURN_IF_ERROR(env_fs_size(fs, file, &size, &page->text));
    struct segment_context context = {.base_offset = base_offset,
                                      .end_offset = INT64_MAX,
                                      .ignores_epochs = true,
                                      .read_errors_are_damage = true};
    struct segment_checker checker;
    struct scanned_batch found;
    enum err error;
    segment_checker_init(&checker, fs, file, page->position, size, &context);
    while ((error = segment_checker_next(&checker, &found, &page->text)) == ERR_NONE &&
           (page->batches.size == 0 || page->batches.size + found.batch.size <= PAGE_BYTES)) {
        bytes_append(&page->batches, found.bytes, found.batch.size);
        page->position = checker.scan.at;
    }
    if (error == ERR_CORRUPT) {
        page->damaged_bytes = checker.damage.size;
        page->position = checker.scan.at;
    }
    segment_checker_free(&checker);
    page->segment = page->position < size ? base_offset : next_segment;
    page->position = page->position < size ? page->position : 0;
    return error == ERR_CORRUPT || error == ERR_NOT_FOUND ? ERR_NONE : error;
}

static void read_run(struct task *task, struct env_fs *fs)
{
    struct item_read *read = CONTAINER_OF(task, struct item_read, task);
    struct item_page *page = &read->page;
    struct set_aside_file file;
    if (set_aside_name_parse(strrchr(read->path, '/') + 1, &file)) {
        page->error = read_segment(fs, read->path, file.first_offset, -1, page);
        return;
    }
    struct offset_list bases = {0};
    page->error = segment_list_offsets(fs, read->path, SEGMENT_RECORDS, &bases, &page->text);
    const int64_t *base = ARRAY_FIND(offset, bases.items, bases.count, *offset >= page->segment);
    page->segment = -1;
    if (page->error == ERR_NONE && base != NULL) {
        AUTO_FREE char *path = segment_path(read->path, *base, ".log");
        bool is_last = base == &bases.items[bases.count - 1];
        page->error = read_segment(fs, path, *base, is_last ? -1 : base[1], page);
    }
    mem_free(bases.items);
}

static void read_finished(struct task *task)
{
    struct item_read *read = CONTAINER_OF(task, struct item_read, task);
    if (read->done != NULL) {
        read->done(read->ctx, &read->page);
    }
}

static void read_release(struct task *task)
{
    struct item_read *read = CONTAINER_OF(task, struct item_read, task);
    mem_free(read->path);
    bytes_free(&read->page.batches);
}

struct item_read *item_read_start(struct log_dir *dir, const struct set_aside_item *item,
                                  int64_t segment, int64_t position, item_read_fn *done, void *ctx)
{
    static const struct task_ops ops = {read_run, read_finished, read_release};
    ASSERT(item->kind != SET_ASIDE_JOURNAL && segment >= 0 && position >= 0);
    int running = 0;
    LIST_FOREACH_ENTRY(task, &dir->tasks, const struct task, base.node) {
        running += task->ops == &ops;
    }
    if (running >= MAX_READS) {
        return NULL;
    }
    struct item_read *read = task_new(sizeof *read, dir, NULL, &ops);
    read->path = mem_strdup(item->path);
    read->page = (struct item_page){.segment = segment, .position = position};
    read->done = done;
    read->ctx = ctx;
    /* The search for the end of a damaged range is too slow for the consumers' threads. */
    task_submit(&read->task, dir->bulk_queue);
    return read;
}

void item_read_cancel(struct item_read *read)
{
    read->done = NULL;
}
