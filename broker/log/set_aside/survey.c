/* Measures the items that are set aside, a few in each job, and reads what identifies a stray.
 *
 * Failure modes:
 * - An item cannot be read, which may be why it was set aside. The log directory stays online, the
 *   item's content stays unknown, and a later refresh tries again.
 * - An operator has removed an item. It is forgotten, and the refresh continues with further items.
 */
#include "broker/log/format/checked_file.h"
#include "broker/log/log_internal.h"

enum { ITEMS_PER_JOB = 32, EPOCH_FILE_BYTES_MAX = 16 << 20 };

/* The worker's copy of an item's fields. */
struct item_survey {
    char *path;
    const char *name;
    bool is_directory;
    bool is_stray;
    char topic[LOG_NAME_MAX]; /* empty unless the directory's name shortens it */
    struct uuid topic_id;
    int64_t bytes;
    int64_t modified_ms;
    int64_t kept_ms;
    int32_t last_epoch;
    struct set_aside_content content;
    enum err error;
    struct err_text text;
};

struct survey_task {
    struct task task;
    struct item_survey items[ITEMS_PER_JOB];
    int count;
};

int64_t survey_read_number(struct env_fs *fs, const char *dir_path, const char *name)
{
    LOCAL_BYTES(content);
    AUTO_FREE char *path = path_join(dir_path, name);
    enum err e = env_fs_read_file(fs, path, NUMBER_FILE_BYTES_MAX, &content, NULL);
    bytes_printf(&content, "%s", ""); /* Terminates the text. */
    char *end = NULL;
    int64_t number = strtoll((const char *)content.data, &end, 10);
    if (e == ERR_NONE && *end == '\n') {
        return number;
    }
    return e == ERR_NOT_FOUND ? -1 : INT64_MAX;
}

static enum err survey_write_number(struct env_fs *fs, const char *dir_path, const char *name,
                                    int64_t number, struct err_text *text)
{
    LOCAL_BYTES(content);
    bytes_printf(&content, "%" PRId64 "\n", number);
    return file_replace_in(fs, dir_path, name, &content, text);
}

static enum err measure_file(struct item_survey *s, struct env_fs *fs, const char *path)
{
    const char *name = strrchr(path, '/') + 1;
    struct env_file *file = NULL;
    int64_t bytes = 0;
    int64_t base_offset = 0;
    RETURN_IF_ERROR(env_fs_open(fs, path, ENV_OPEN_READ, &file, &s->text));
    enum err e = env_fs_size(fs, file, &bytes, &s->text);
    bool is_segment = segment_name_parse(name, ".log", &base_offset);
    if (e == ERR_NONE && (is_segment || !s->is_directory)) {
        e = env_fs_modified(fs, file, &s->modified_ms, &s->text);
    }
    env_file_unref(file);
    s->bytes += bytes;
    s->content.has_discarded_files |= set_aside_name_parse(name, &(struct set_aside_file){0});
    if (is_segment && bytes > 0 && base_offset < INT64_MAX) {
        s->content.min_end_offset = base_offset + 1;
    }
    return e;
}

/* A damaged or missing file leaves its value unknown. */
static enum err identify_stray(struct item_survey *s, struct env_fs *fs)
{
    LOCAL_BYTES(content);
    AUTO_FREE char *name_path = path_join(s->path, TOPIC_NAME_FILE);
    AUTO_FREE char *epoch_path = path_join(s->path, EPOCH_CHECKPOINT_FILE);
    AUTO_FREE char *id_path = path_join(s->path, "partition.metadata");
    s->content.undeleted_offset = survey_read_number(fs, s->path, UNDELETED_FILE);
    if (env_fs_read_file(fs, name_path, sizeof s->topic - 1, &content, NULL) == ERR_NONE &&
        content.size > 0) {
        memcpy(s->topic, content.data, content.size);
    }
    struct epochs epochs = {0};
    content.size = 0;
    if (env_fs_read_file(fs, epoch_path, EPOCH_FILE_BYTES_MAX, &content, NULL) == ERR_NONE &&
        epochs_parse(content.data, content.size, &epochs, NULL) == ERR_NONE) {
        s->last_epoch = epochs_last(&epochs);
    }
    epochs_free(&epochs);
    if (uuid_is_zero(&s->topic_id)) {
        enum checked_state state = CHECKED_ABSENT;
        content.size = 0;
        RETURN_IF_ERROR(checked_file_read(fs, id_path, &content, &state, &s->text));
        (void)partition_metadata_parse(content.data, content.size, &s->topic_id, NULL);
    }
    return ERR_NONE;
}

static void reconcile_kept_time(struct item_survey *s, struct env_fs *fs)
{
    int64_t stored_ms = survey_read_number(fs, s->path, KEPT_FILE);
    if (stored_ms >= 0 && stored_ms != INT64_MAX) {
        s->kept_ms = stored_ms;
    } else if (s->kept_ms >= 0) {
        /* The next refresh tries again. Without the file, a restart only prolongs the retention. */
        (void)survey_write_number(fs, s->path, KEPT_FILE, s->kept_ms, NULL);
    }
}

struct file_names {
    struct bytes *text;
    int32_t count;
};

static void add_file_name(void *ctx, const char *name, bool is_dir)
{
    struct file_names *names = ctx;
    if (!is_dir) {
        bytes_append(names->text, name, strlen(name) + 1);
        names->count++;
    }
}

static enum err measure_directory(struct item_survey *s, struct env_fs *fs)
{
    LOCAL_BYTES(text);
    struct file_names names = {.text = &text};
    if (s->is_stray) {
        reconcile_kept_time(s, fs);
    }
    RETURN_IF_ERROR(env_fs_list(fs, s->path, add_file_name, &names, &s->text));
    if (names.count == s->content.file_count) {
        return ERR_NONE;
    }
    s->bytes = 0;
    s->content = (struct set_aside_content){.file_count = -1, .undeleted_offset = -1};
    enum err result = s->is_stray ? identify_stray(s, fs) : ERR_NONE;
    for (size_t at = 0; at < text.size; at += strlen((const char *)text.data + at) + 1) {
        AUTO_FREE char *path = path_join(s->path, (const char *)text.data + at);
        enum err e = measure_file(s, fs, path);
        result = e == ERR_NONE || e == ERR_NOT_FOUND ? result : e;
    }
    s->content.file_count = result == ERR_NONE ? names.count : -1;
    return result;
}

static void survey_run(struct task *task, struct env_fs *fs)
{
    struct survey_task *t = CONTAINER_OF(task, struct survey_task, task);
    FOR_EACH_MUTABLE(s, t->items, t->count) {
        s->error = s->is_directory ? measure_directory(s, fs) : measure_file(s, fs, s->path);
    }
}

static void apply_survey(struct log_dir *dir, struct set_aside_item *item,
                         const struct item_survey *s)
{
    if (s->error != ERR_NONE && s->error != ERR_NOT_FOUND && !item->is_measured) {
        env_warn(dir->env, "cannot read %s, which is set aside, and will try again: %s", item->path,
                 s->text.text);
    }
    dir->set_aside.unmeasured_count -= !item->is_measured;
    item->is_measured = true;
    item->topic_id = s->topic_id;
    item->since_ms = item->since_ms >= 0 ? item->since_ms : s->modified_ms;
    item->kept_ms = MAX(item->kept_ms, s->kept_ms);
    item->last_epoch = s->last_epoch;
    item->content = s->content;
    set_aside_resize(dir, item, s->bytes);
    if (strncmp(s->topic, item->topic, strlen(item->topic)) == 0 && strchr(s->topic, '/') == NULL) {
        set_aside_classify(dir, item, item->state, s->topic, item->owner);
    }
    set_aside_review(dir, item);
    if (item->log != NULL) {
        discarded_review_file(item);
    }
}

static void start_survey(struct log_dir *dir);

static void survey_finished(struct task *task)
{
    struct survey_task *t = CONTAINER_OF(task, struct survey_task, task);
    struct log_dir *dir = task->dir;
    bool has_missing_item = false;
    FOR_EACH(s, t->items, t->count) {
        struct set_aside_item *item = set_aside_find(dir, s->name);
        if (item == NULL || item->state == SET_ASIDE_ERASING) {
            continue;
        }
        if (s->error == ERR_NOT_FOUND && !set_aside_is_in_use(dir, item)) {
            set_aside_forget(dir, item);
            has_missing_item = true;
        } else {
            apply_survey(dir, item, s);
        }
    }
    dir->set_aside.is_surveying = false;
    if (has_missing_item) {
        set_aside_refresh(dir);
    }
    start_survey(dir);
}

static void survey_release(struct task *task)
{
    struct survey_task *t = CONTAINER_OF(task, struct survey_task, task);
    FOR_EACH(s, t->items, t->count) {
        mem_free(s->path);
    }
}

static void start_survey(struct log_dir *dir)
{
    static const struct task_ops task_ops = {survey_run, survey_finished, survey_release};
    struct dir_set_aside *all = &dir->set_aside;
    if (all->is_surveying || list_empty(&all->to_survey) || !set_aside_is_active(dir)) {
        return;
    }
    struct survey_task *t = task_new(sizeof *t, dir, NULL, &task_ops);
    while (t->count < ITEMS_PER_JOB && !list_empty(&all->to_survey)) {
        struct set_aside_item *item =
            CONTAINER_OF(all->to_survey.next, struct set_aside_item, survey_node);
        bool is_directory = set_aside_is_directory(item);
        char *path = mem_strdup(item->path);
        t->items[t->count++] =
            (struct item_survey){.path = path,
                                 .name = path + (item->name - item->path),
                                 .is_directory = is_directory,
                                 .is_stray = is_directory && item->kind != SET_ASIDE_HELD,
                                 .topic_id = item->topic_id,
                                 .bytes = is_directory ? item->bytes : 0,
                                 .modified_ms = -1,
                                 .kept_ms = item->kept_ms,
                                 .last_epoch = item->last_epoch,
                                 .content = item->content};
        list_remove(&item->survey_node);
        list_push(&all->surveyed, &item->survey_node);
        if (item->has_failed_erasure) {
            set_aside_retry_erasure(dir, item);
        }
    }
    all->is_surveying = true;
    task_submit(&t->task, dir->bulk_queue);
}

void survey_request(struct log_dir *dir, struct set_aside_item *item)
{
    list_remove(&item->survey_node);
    list_push(&dir->set_aside.to_survey, &item->survey_node);
    start_survey(dir);
}

void set_aside_refresh(struct log_dir *dir)
{
    struct dir_set_aside *all = &dir->set_aside;
    for (int i = 0; i < ITEMS_PER_JOB && !list_empty(&all->surveyed); i++) {
        struct list *node = all->surveyed.next;
        list_remove(node);
        list_push(&all->to_survey, node);
    }
    start_survey(dir);
}

void set_aside_start_retention(struct log_dir *dir, struct set_aside_item *item)
{
    if (item->kept_ms < 0) {
        item->kept_ms = env_retention_start_ms(dir->env);
        survey_request(dir, item);
    }
}
