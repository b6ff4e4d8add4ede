/* Checks and repairs partition.metadata when a log is opened. */
#include "broker/log/load/topic_id_file.h"

/* Adds how many more characters of the topic id in a file match `id` than differ. */
static enum err compare_id(struct env_fs *fs, const char *log_path, const char *name,
                           const char *id, int *balance, struct err_text *text)
{
    enum { LIMIT_BYTES = 4096 };
    static const char key[] = "id: ";
    LOCAL_BYTES(content);
    AUTO_FREE char *path = path_join(log_path, name);
    enum err e = env_fs_read_file(fs, path, LIMIT_BYTES, &content, text);
    const uint8_t *at = e == ERR_NONE && content.size > 0
                            ? memmem(content.data, content.size, key, strlen(key))
                            : NULL;
    for (size_t i = at != NULL ? (size_t)(at - content.data) + strlen(key) : content.size;
         i < content.size && content.data[i] != 0 && *id != '\0'; i++, id++) {
        *balance += content.data[i] == (uint8_t)*id ? 1 : -1;
    }
    return e == ERR_IO ? e : ERR_NONE;
}

/* Topic ids are random, so a part of one shows whether the records are those of a deleted topic. */
enum err topic_id_file_match(struct env_fs *fs, const char *log_path, const struct uuid *topic_id,
                             bool is_required, bool *matches, struct err_text *text)
{
    const char *id = UUID_TEXT(topic_id);
    int balance = 0;
    RETURN_IF_ERROR(compare_id(fs, log_path, PARTITION_METADATA_FILE, id, &balance, text));
    RETURN_IF_ERROR(
        compare_id(fs, log_path, PARTITION_METADATA_FILE CHECKED_COPY_SUFFIX, id, &balance, text));
    *matches = balance >= (is_required ? 3 : -2);
    return ERR_NONE;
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
static void verify_without_copy(struct topic_id_file *file, const struct commit_point *commit)
{
    struct bytes *content = &file->content;
    bool has_point = !uuid_is_zero(&commit->topic_id);
    /* Reserved ids are small numbers, and so resemble each other. No other log can have had the
     * name of the metadata log, whose id is 1. */
    struct uuid metadata_log_id = uuid_from_number(1);
    bool is_distinctive = memcmp(&file->topic_id, &(uint64_t){0}, sizeof(uint64_t)) != 0 ||
                          uuid_equal(&file->topic_id, &metadata_log_id);
    LOCAL_BYTES(right);
    partition_metadata_format(has_point ? &commit->topic_id : &file->topic_id, &right);
    if (content->size == right.size && memcmp(content->data, right.data, right.size) == 0) {
        file->state = has_point ? CHECKED_INTACT : file->state;
    } else if (has_point || (is_distinctive && differs_slightly(content, &right))) {
        file->state = file->state == CHECKED_ABSENT ? CHECKED_MISSING : CHECKED_DAMAGED;
        content->size = 0;
        bytes_append(content, right.data, right.size);
    }
    file->lacks_copy = has_point;
}

/* A partition without any trace of a topic id adopts the expected one, if its owner allows that. */
enum err topic_id_file_check(struct topic_id_file *file, const struct survey *survey,
                             const struct log_facts *facts)
{
    struct uuid found = uuid_zero();
    AUTO_FREE char *path = path_join(survey->path, PARTITION_METADATA_FILE);
    file->has_data = facts->files.segments.count > 0 || facts->files.snapshots.count > 0;
    RETURN_IF_ERROR(
        checked_file_read(survey->fs, path, &file->content, &file->state, survey->text));
    if (file->state == CHECKED_UNVERIFIED || file->state == CHECKED_ABSENT) {
        verify_without_copy(file, &facts->checkpoints.commit);
    }
    file->is_valid =
        file->content.size > 0 &&
        partition_metadata_parse(file->content.data, file->content.size, &found, NULL) == ERR_NONE;
    if (file->is_valid && !uuid_equal(&found, &file->topic_id) && !uuid_is_zero(&file->topic_id)) {
        char expected[UUID_TEXT_BYTES];
        return ERR_FAIL(survey->text, ERR_STALE, "%s belongs to topic id %s, not to %s",
                        survey->path, UUID_TEXT(&found), uuid_format(&file->topic_id, expected));
    }
    bool matches = true;
    if (!file->is_valid && (file->has_data || file->is_set_aside) &&
        !uuid_is_zero(&file->topic_id)) {
        RETURN_IF_ERROR(topic_id_file_match(survey->fs, survey->path, &file->topic_id,
                                            file->is_required || file->is_set_aside, &matches,
                                            survey->text));
    }
    if (!matches) {
        return ERR_FAIL(survey->text, ERR_STALE,
                        "the damaged %s of %s does not name this topic's id",
                        PARTITION_METADATA_FILE, survey->path);
    }
    return ERR_NONE;
}

enum err topic_id_file_repair(const struct topic_id_file *file, struct env_fs *fs,
                              const char *dir_path, const char *log_path,
                              struct rebuilt_files *rebuilt, struct err_text *text)
{
    const char *damage = file->is_valid || file->state == CHECKED_ABSENT
                             ? checked_state_damage(file->state)
                             : "is corrupt";
    if (file->has_data && damage != NULL) {
        rebuilt_files_add(rebuilt, PARTITION_METADATA_FILE, damage);
    }
    if (file->is_valid && file->has_data) {
        return checked_file_repair(fs, log_path, PARTITION_METADATA_FILE, &file->content,
                                   file->state, text);
    }
    /* If the partition has no data, a crash may have interrupted its creation, and even a valid
     * file may be unsynced. The log directory is synced first, so that the presence of the file
     * proves that the partition directory will survive a crash. */
    RETURN_IF_ERROR(env_fs_sync_dir(fs, dir_path, text));
    if (uuid_is_zero(&file->topic_id)) {
        return ERR_NONE;
    }
    LOCAL_BYTES(content);
    partition_metadata_format(&file->topic_id, &content);
    return checked_file_replace(fs, log_path, PARTITION_METADATA_FILE, &content, text);
}
