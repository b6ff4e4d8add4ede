/* The first part of opening a log, on a worker thread: checks partition.metadata, removes temporary
 * files, completes interrupted compactions and lists the segments. */
#include "broker/log/lifecycle/load.h"

#include "broker/log/format/checked_file.h"
#include "broker/log/format/local_start_file.h"
#include "common/base/crc32c.h"

static void free_names(char **names, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        mem_free(names[i]);
    }
    mem_free(names);
}

void load_release(struct task *task)
{
    struct load *load = CONTAINER_OF(task, struct load, task);
    for (size_t i = 0; i < load->segment_count; i++) {
        index_free(&load->segments[i].index);
    }
    mem_free(load->segments);
    epochs_free(&load->epochs);
    producers_free(&load->producers);
    damage_findings_free(&load->damage);
    epochs_free(&load->saved_epochs);
    mem_free(load->marked);
    mem_free(load->indexed);
    mem_free(load->bases);
    mem_free(load->manifest);
    mem_free(load->snapshots);
    mem_free(load->txn_sums);
    mem_free(load->gap_indexes);
    free_names(load->leftovers, load->leftover_count);
    free_names(load->swaps, load->swap_count);
}

static bool has_suffix(const char *name, const char *suffix)
{
    size_t length = strlen(name);
    size_t tail = strlen(suffix);
    return length > tail && strcmp(name + length - tail, suffix) == 0;
}

static void add_name_checksum(void *sum, const char *name, UNUSED bool is_dir)
{
    *(uint64_t *)sum += crc32c(name, strlen(name));
}

/* Comparing the names would miss a replaced file, so loads that may replace one are excluded. */
bool load_names_are_synced(const struct load *load, struct env_fs *fs)
{
    uint64_t sum = 0;
    return load->is_synced && load->rebuilt.count == 0 && load->swap_count == 0 && !load->txns &&
           load->gap_index_count == 0 &&
           env_fs_list(fs, load->task.path, add_name_checksum, &sum, NULL) == ERR_NONE &&
           sum == load->name_checksum;
}

static void on_name(void *ctx, const char *name, bool is_dir)
{
    struct load *load = ctx;
    int64_t offset = 0;
    add_name_checksum(&load->name_checksum, name, is_dir);
    if (is_dir) {
        return;
    }
    if (segment_name_parse(name, ".log", &offset)) {
        *MEM_PUSH(load->bases, load->base_count, load->base_capacity) = offset;
    } else if (segment_name_parse(name, ".snapshot", &offset)) {
        *MEM_PUSH(load->snapshots, load->snapshot_count, load->snapshot_capacity) = offset;
    } else if (segment_name_parse(name, ".index", &offset)) {
        *MEM_PUSH(load->indexed, load->index_count, load->indexed_capacity) = offset;
    } else if (segment_name_parse(name, ".timeindex", &offset)) {
        load->time_index_count++;
        load->lowest_index = offset < load->lowest_index ? offset : load->lowest_index;
    } else if (segment_name_parse(name, ".txnindex", &offset)) {
        load->txns = true;
        load->lowest_index = offset < load->lowest_index ? offset : load->lowest_index;
    } else if (segment_name_parse(name, GAP_INDEX_SUFFIX, &offset)) {
        *MEM_PUSH(load->gap_indexes, load->gap_index_count, load->gap_index_capacity) = offset;
    } else if (segment_name_parse(name, ".txnsum", &offset)) {
        load->txns = true;
        *MEM_PUSH(load->txn_sums, load->txn_sum_count, load->txn_sum_capacity) = offset;
    } else if (strcmp(name, PARTITION_METADATA_FILE CHECKED_COPY_SUFFIX) == 0 ||
               strcmp(name, EPOCH_CHECKPOINT_FILE CHECKED_COPY_SUFFIX) == 0) {
        return; /* These copies are not temporary. */
    } else if (segment_name_parse(name, DAMAGE_MARKER_SUFFIX, &offset)) {
        *MEM_PUSH(load->marked, load->marked_count, load->marked_capacity) = offset;
        *MEM_PUSH(load->leftovers, load->leftover_count, load->leftover_capacity) =
            mem_strdup(name);
    } else if (segment_name_parse(name, ".log.swap", &offset)) {
        *MEM_PUSH(load->swaps, load->swap_count, load->swap_capacity) = mem_strdup(name);
    } else if (set_aside_parse_name(name, &(struct set_aside_file){0})) {
        load->found_set_aside = true;
    } else if (strcmp(name, REMOVAL_FILE) == 0) {
        load->found_removal_file = true;
    } else if (strcmp(name, LOCAL_START_FILE) == 0) {
        load->found_local_start_file = true;
    } else if (has_suffix(name, ".deleted") || has_suffix(name, ".cleaned") ||
               has_suffix(name, ".tmp") || has_suffix(name, ".swap")) {
        /* Delete index and producer snapshot files with the .swap suffix. Recovery rebuilds
         * them. */
        *MEM_PUSH(load->leftovers, load->leftover_count, load->leftover_capacity) =
            mem_strdup(name);
    }
}

DEFINE_ORDER(by_offset, int64_t, COMPARE(*a, *b))

static enum err list_names(struct load *load, struct env_fs *fs)
{
    load->base_count = 0;
    load->snapshot_count = 0;
    load->txn_sum_count = 0;
    load->gap_index_count = 0;
    load->index_count = 0;
    load->time_index_count = 0;
    load->lowest_index = INT64_MAX;
    enum err e = env_fs_list(fs, load->task.path, on_name, load, &load->task.text);
    ARRAY_SORT(load->bases, load->base_count, by_offset);
    ARRAY_SORT(load->snapshots, load->snapshot_count, by_offset);
    return e;
}

/* Replaces partition.metadata durably. */
static enum err write_metadata(struct load *load, struct env_fs *fs)
{
    LOCAL_BYTES(content);
    partition_metadata_format(&load->topic_id, &content);
    return checked_file_replace(fs, load->task.path, PARTITION_METADATA_FILE, &content,
                                &load->task.text);
}

/* Fsyncs the log directory, and then writes the partition's partition.metadata. In this order, the
 * presence of that file proves that the partition directory will survive a crash. */
static enum err init_directory(struct load *load, struct env_fs *fs)
{
    enum err e = env_fs_sync_dir(fs, load->task.dir->path, &load->task.text);
    return e == ERR_NONE && !uuid_is_zero(&load->topic_id) ? write_metadata(load, fs) : e;
}

/* Returns how many more characters of the topic id in a damaged file match `id` than differ. */
static int compare_damaged_id(struct load *load, struct env_fs *fs, const char *name,
                              const char *id)
{
    enum { LIMIT_BYTES = 4096 };
    static const char key[] = "id: ";
    LOCAL_BYTES(content);
    AUTO_FREE char *path = path_join(load->task.path, name);
    bool is_readable =
        env_fs_read_file(fs, path, LIMIT_BYTES, &content, NULL) == ERR_NONE && content.size > 0;
    const uint8_t *at = is_readable ? memmem(content.data, content.size, key, strlen(key)) : NULL;
    int balance = 0;
    for (size_t i = at != NULL ? (size_t)(at - content.data) + strlen(key) : content.size;
         i < content.size && content.data[i] != 0 && *id != '\0'; i++, id++) {
        balance += content.data[i] == (uint8_t)*id ? 1 : -1;
    }
    return balance;
}

/* Topic ids are random, so a part of one shows whether the records are those of a deleted topic. */
static bool may_have_other_id(struct load *load, struct env_fs *fs)
{
    const char *id = UUID_TEXT(&load->topic_id);
    int balance = compare_damaged_id(load, fs, PARTITION_METADATA_FILE, id);
    balance += compare_damaged_id(load, fs, PARTITION_METADATA_FILE CHECKED_COPY_SUFFIX, id);
    return balance < (load->needs_topic_id ? 3 : -2) && !uuid_is_zero(&load->topic_id);
}

/* Returns true if two files differ in only a few bytes, which two random topic ids never do. */
static bool differs_slightly(const struct bytes *a, const struct bytes *b)
{
    enum { WRONG_BYTES_MAX = 6 }; /* The other 16 characters of an id have over 80 random bits. */
    size_t count = 0;
    for (size_t i = 0; a->size == b->size && i < a->size; i++) {
        count += a->data[i] != b->data[i];
    }
    return count > 0 && count <= WRONG_BYTES_MAX;
}

/* Corrects a partition.metadata that has no copy, from the commit point or the expected id. */
static void verify_without_copy(struct load *load, struct bytes *content, enum checked_state *state)
{
    bool has_point = !uuid_is_zero(&load->commit.topic_id);
    /* Reserved ids are small numbers, and so resemble each other. No other log can have had the
     * name of the metadata log, whose id is 1. */
    struct uuid metadata_log_id = uuid_from_number(1);
    bool is_distinctive = memcmp(&load->topic_id, &(uint64_t){0}, sizeof(uint64_t)) != 0 ||
                          uuid_equal(&load->topic_id, &metadata_log_id);
    LOCAL_BYTES(right);
    partition_metadata_format(has_point ? &load->commit.topic_id : &load->topic_id, &right);
    if (content->size == right.size && memcmp(content->data, right.data, right.size) == 0) {
        *state = has_point ? CHECKED_INTACT : *state;
    } else if (has_point || (is_distinctive && differs_slightly(content, &right))) {
        *state = *state == CHECKED_ABSENT ? CHECKED_MISSING : CHECKED_DAMAGED;
        content->size = 0;
        bytes_append(content, right.data, right.size);
    }
    load->lacks_id_copy = has_point;
}

/* A partition without any trace of a topic id adopts the expected one, if its owner allows that. */
static enum err check_metadata(struct load *load, struct env_fs *fs)
{
    bool used = load->base_count > 0 || load->snapshot_count > 0;
    LOCAL_BYTES(content);
    struct uuid found = uuid_zero();
    enum checked_state state = CHECKED_ABSENT;
    char *path = path_join(load->task.path, PARTITION_METADATA_FILE);
    enum err e = checked_file_read(fs, path, &content, &state, &load->task.text);
    mem_free(path);
    if (e == ERR_NONE && (state == CHECKED_UNVERIFIED || state == CHECKED_ABSENT)) {
        verify_without_copy(load, &content, &state);
    }
    bool valid = e == ERR_NONE && content.size > 0 &&
                 partition_metadata_parse(content.data, content.size, &found, NULL) == ERR_NONE;
    const char *damage =
        valid || state == CHECKED_ABSENT ? checked_state_damage(state) : "is corrupt";
    if (valid && !uuid_equal(&found, &load->topic_id) && !uuid_is_zero(&load->topic_id)) {
        char expected[UUID_TEXT_BYTES];
        e = ERR_FAIL(&load->task.text, ERR_STALE, "%s belongs to topic id %s, not to %s",
                     load->task.path, UUID_TEXT(&found), uuid_format(&load->topic_id, expected));
    } else if (e == ERR_NONE && !valid && used && may_have_other_id(load, fs)) {
        e = ERR_FAIL(&load->task.text, ERR_STALE,
                     "the damaged %s of %s does not name this topic's id", PARTITION_METADATA_FILE,
                     load->task.path);
    } else if (valid && used) {
        e = checked_file_repair(fs, load->task.path, PARTITION_METADATA_FILE, &content, state,
                                &load->task.text);
    } else if (e == ERR_NONE) {
        /* If the partition has no data, a crash may have interrupted its creation, and even a valid
         * file may be unsynced. */
        e = init_directory(load, fs);
    }
    if (used && damage != NULL) {
        rebuilt_files_add(&load->rebuilt, PARTITION_METADATA_FILE, damage);
    }
    return e;
}

static enum err remove_leftovers(struct load *load, struct env_fs *fs)
{
    enum err e = ERR_NONE;
    for (size_t i = 0; e == ERR_NONE && i < load->leftover_count; i++) {
        e = file_remove_in(fs, load->task.path, load->leftovers[i], &load->task.text);
    }
    if (e == ERR_NONE && load->leftover_count > 0) {
        e = env_fs_sync_dir(fs, load->task.path, &load->task.text);
    }
    return e;
}

static void on_leading_index(void *ctx, const char *name, bool is_dir)
{
    struct load *load = ctx;
    int64_t offset = 0;
    if (!is_dir &&
        (segment_name_parse(name, ".timeindex", &offset) ||
         segment_name_parse(name, ".txnindex", &offset)) &&
        offset < load->bases[0]) {
        *MEM_PUSH(load->leftovers, load->leftover_count, load->leftover_capacity) =
            mem_strdup(name);
    }
}

enum err load_remove_leading_indexes(struct load *load, struct env_fs *fs)
{
    if (load->base_count == 0 || load->lowest_index >= load->bases[0]) {
        return ERR_NONE;
    }
    RETURN_IF_ERROR(env_fs_list(fs, load->task.path, on_leading_index, load, &load->task.text));
    return remove_leftovers(load, fs);
}

/* Only the end offset of a .swap file matters here. Other damage is found when it is read. */
static bool is_followed_by_batch(UNUSED void *ctx, struct segment_checker *checker,
                                 UNUSED const struct err_text *cause)
{
    return checker->damage.next_offset != INT64_MAX || segment_checker_found_bit_flip(checker);
}

/* The .swap file must be durable before its gap index replaces that of the old segment. */
static enum err install_swap_gap_index(struct load *load, struct env_fs *fs, const char *name)
{
    int64_t base = 0;
    (void)segment_name_parse(name, ".log.swap", &base);
    enum err e = env_fs_sync_dir(fs, load->task.path, &load->task.text);
    if (e == ERR_NONE) {
        e = gap_index_install(fs, load->task.path, base, GAP_INDEX_CLEANED_SUFFIX,
                              &load->task.text);
    }
    if (e == ERR_NO_SPACE) {
        e = segment_remove_file(fs, load->task.path, base, GAP_INDEX_SUFFIX, &load->task.text);
    }
    return e == ERR_NOT_FOUND ? ERR_NONE : e;
}

static enum err replace_covered_segments(struct load *load, struct env_fs *fs, int64_t base,
                                         const char *from, int64_t end)
{
    AUTO_FREE char *to = segment_path(load->task.path, base, ".log");
    for (size_t i = 0; i < load->base_count; i++) {
        /* The segment with the same base offset is removed even if the .swap file is empty, so that
         * its stale indexes are not reused. */
        if (load->bases[i] == base || (load->bases[i] > base && load->bases[i] < end)) {
            RETURN_IF_ERROR(load_remove_segment(load, fs, load->bases[i], load->bases[i] == base));
        }
    }
    /* The removals must be durable before the rename, or segments could overlap. */
    RETURN_IF_ERROR(env_fs_sync_dir(fs, load->task.path, &load->task.text));
    RETURN_IF_ERROR(env_fs_rename(fs, from, to, &load->task.text));
    return env_fs_sync_dir(fs, load->task.path, &load->task.text);
}

/* Completes an interrupted compaction: the .swap file replaces every segment that it covers. */
static enum err finish_swap(struct load *load, struct env_fs *fs, const char *name)
{
    int64_t base = 0;
    bool named = segment_name_parse(name, ".log.swap", &base);
    ASSERT(named);
    AUTO_FREE char *from = path_join(load->task.path, name);
    struct env_file *file = NULL;
    struct segment_summary summary = {.base_offset = base};
    int64_t size = 0;
    enum err e = env_fs_open(fs, from, ENV_OPEN_READ, &file, &load->task.text);
    if (e == ERR_NONE) {
        e = env_fs_size(fs, file, &size, &load->task.text);
    }
    if (e == ERR_NONE) {
        struct segment_scan_options options = {
            .context = {.log_path = load->task.path, .base_offset = base, .end_offset = INT64_MAX},
            .index_interval_bytes = load->index_interval_bytes,
            .on_damage = load->keeps_damage ? is_followed_by_batch : NULL};
        e = segment_scan(fs, file, size, &options, &summary, &load->task.text);
    }
    /* The last segments that it covers may have no record left. */
    int64_t end = gap_index_skip(fs, load->task.path, base, summary.end_offset);
    end = end < 0 ? summary.end_offset : end - base > INT32_MAX ? base + INT32_MAX : end;
    if (e == ERR_NONE) {
        e = replace_covered_segments(load, fs, base, from, end);
    }
    index_free(&summary.index);
    env_file_unref(file);
    return e;
}

/* Kafka does not know .txnsum files, and leaves them behind when it deletes a segment. */
static enum err remove_orphaned_checksums(struct load *load, struct env_fs *fs)
{
    enum err e = ERR_NONE;
    for (size_t i = 0; e == ERR_NONE && load->base_count > 0 && i < load->txn_sum_count; i++) {
        if (bsearch(&load->txn_sums[i], load->bases, load->base_count, sizeof *load->bases,
                    by_offset) == NULL) {
            e = segment_remove_file(fs, load->task.path, load->txn_sums[i], ".txnsum",
                                    &load->task.text);
        }
    }
    return e;
}

/* The marker of a commit point stays, because the broker may crash again before the checkpoints
 * have passed that point. */
static void keep_commit_marker(struct load *load)
{
    AUTO_FREE char *path = journal_marker_path(load->task.path, load->commit.marker);
    size_t i = 0;
    while (i < load->leftover_count && strcmp(load->leftovers[i], strrchr(path, '/') + 1) != 0) {
        i++;
    }
    if (i < load->leftover_count) {
        mem_free(load->leftovers[i]);
        load->leftovers[i] = load->leftovers[--load->leftover_count];
    } else {
        load->commit = (struct commit_point){0};
    }
}

static enum err clean_up_directory(struct load *load, struct env_fs *fs)
{
    for (size_t i = 0; i < load->swap_count; i++) {
        RETURN_IF_ERROR(install_swap_gap_index(load, fs, load->swaps[i]));
    }
    RETURN_IF_ERROR(remove_leftovers(load, fs));
    for (size_t i = 0; i < load->swap_count; i++) {
        RETURN_IF_ERROR(finish_swap(load, fs, load->swaps[i]));
    }
    if (load->swap_count > 0) {
        enum err e = list_names(load, fs);
        keep_commit_marker(load);
        RETURN_IF_ERROR(e);
    }
    return remove_orphaned_checksums(load, fs);
}

static enum err prepare_existing_directory(struct load *load, struct env_fs *fs)
{
    RETURN_IF_ERROR(check_metadata(load, fs));
    return clean_up_directory(load, fs);
}

void load_run(struct task *task, struct env_fs *fs)
{
    struct load *load = CONTAINER_OF(task, struct load, task);
    if (task->error != ERR_NONE) {
        return; /* Opening the log had already failed. This job runs only to report the error. */
    }
    if (load->fresh) {
        load->opened.created = true;
        return;
    }
    enum err e = list_names(load, fs);
    keep_commit_marker(load);
    if (e == ERR_NOT_FOUND) {
        e = env_fs_mkdir(fs, load->task.path, &task->text);
        if (e == ERR_NONE) {
            load->opened.created = true;
            e = init_directory(load, fs);
        }
    } else if (e == ERR_NONE) {
        e = prepare_existing_directory(load, fs);
    }
    if (load->found_local_start_file) {
        load->saved_local_start = local_start_file_read(fs, load->task.path);
    }
    if (e == ERR_NONE && load->found_removal_file) {
        e = removal_read(fs, load->task.path, &load->removal, &task->text);
    }
    if (e == ERR_NONE) {
        e = load_segments(load, fs);
    }
    task->error = e;
}
