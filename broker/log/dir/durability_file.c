/* Writes and removes .barnabas-synced. The file names a broker epoch in which records were synced
 * before they were acknowledged, so a crash in that epoch lost no acknowledged records.
 *
 * That is true only after the journal has been replayed, and not of the topics that it lists. Such
 * a list precedes the epoch. */
#include "broker/log/dir/durability_file.h"

#include "broker/log/log_internal.h"
#include "common/base/crc32c.h"

#define TOPIC_PREFIX "unsynced "

enum { TOPIC_LINE_BYTES = sizeof TOPIC_PREFIX - 1 + UUID_TEXT_BYTES };

struct file_task {
    struct task task;
    struct bytes content; /* Empty to remove the file. */
    bool lists_topics;
    void (*done)(void *ctx, enum err error);
    void *ctx;
};

static void encode_file(const struct durability_file *file, struct bytes *out)
{
    FOR_EACH(topic_id, file->unsynced_topics, file->unsynced_count) {
        bytes_printf(out, TOPIC_PREFIX "%s\n", UUID_TEXT(topic_id));
    }
    bytes_printf(out, "%" PRId64 "\n", file->broker_epoch);
    if (file->unsynced_count > 0) {
        bytes_printf(out, "%08" PRIx32 "\n", crc32c(out->data, out->size));
    }
}

struct durability_file durability_file_parse(const struct bytes *content)
{
    LOCAL_BYTES(text);
    bytes_append(&text, content->data, content->size);
    bytes_append(&text, "", 1);
    struct uuid *topics = mem_zalloc((content->size / TOPIC_LINE_BYTES + 1) * sizeof *topics);
    struct durability_file file = {.unsynced_topics = topics};
    char *line = (char *)text.data;
    for (char *end; starts_with(line, TOPIC_PREFIX) && (end = strchr(line, '\n')) != NULL;
         line = end + 1) {
        *end = '\0';
        file.unsynced_count +=
            uuid_parse(line + strlen(TOPIC_PREFIX), &topics[file.unsynced_count]);
    }
    file.broker_epoch = strtoll(line, NULL, 10);
    LOCAL_BYTES(expected);
    encode_file(&file, &expected);
    if (file.broker_epoch < 0 || expected.size != content->size ||
        memcmp(expected.data, content->data, expected.size) != 0) {
        /* The builds before 0.9.0 used the format of .kafka_cleanshutdown. Any other gives -1. */
        durability_file_reset(&file, clean_shutdown_parse(content->data, content->size));
    }
    return file;
}

void durability_file_reset(struct durability_file *file, int64_t broker_epoch)
{
    mem_free(file->unsynced_topics);
    *file = (struct durability_file){.broker_epoch = broker_epoch};
}

enum err durability_file_remove(struct env_fs *fs, const char *dir_path, struct err_text *text)
{
    RETURN_IF_ERROR(file_remove_in(fs, dir_path, DIR_SYNCED_FILE, text));
    return env_fs_sync_dir(fs, dir_path, text);
}

static void file_run(struct task *task, struct env_fs *fs)
{
    struct file_task *t = CONTAINER_OF(task, struct file_task, task);
    if (t->content.size > 0) {
        task->error = file_replace_in(fs, task->path, DIR_SYNCED_FILE, &t->content, &task->text);
    }
    /* Without a file, every topic counts as unsynced. */
    if (t->content.size == 0 || (task->error == ERR_NO_SPACE && t->lists_topics)) {
        task->error = durability_file_remove(fs, task->path, &task->text);
    }
}

static void file_finished(struct task *task)
{
    struct file_task *t = CONTAINER_OF(task, struct file_task, task);
    (void)task_handle_write_error(task, "update the durability file of");
    if (t->done != NULL) {
        t->done(t->ctx, task->error);
    }
}

static void file_release(struct task *task)
{
    bytes_free(&CONTAINER_OF(task, struct file_task, task)->content);
}

void log_dir_write_durability(struct log_dir *dir, const struct durability_file *file,
                              void (*done)(void *ctx, enum err error), void *ctx)
{
    static const struct task_ops task_ops = {file_run, file_finished, file_release};
    ASSERT(dir->ready && dir->close.state == DIR_CLOSE_NONE);
    struct file_task *task = task_new(sizeof *task, dir, NULL, &task_ops);
    if (file->broker_epoch >= 0) {
        encode_file(file, &task->content);
    }
    task->lists_topics = file->unsynced_count > 0;
    task->done = done;
    task->ctx = ctx;
    task_submit(&task->task, dir->checkpoint_queue);
}
