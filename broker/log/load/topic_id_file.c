/* Checks and repairs partition.metadata when a log is opened.
 *
 * Known limit: a replica that loses every copy of its topic id becomes a stray, a directory that
 * the broker keeps but does not serve, unless it is a candidate for leader. */
#include "broker/log/load/topic_id_file.h"

#include "broker/log/format/topic_id_remains.h"

enum err topic_id_file_match(struct env_fs *fs, const char *log_path, const struct uuid *topic_id,
                             bool is_required, bool *matches, struct err_text *text)
{
    struct topic_id_remains remains = {0};
    enum err e = topic_id_remains_read(&remains, fs, log_path, text);
    *matches = e == ERR_NONE && topic_id_remains_fit(&remains, topic_id, is_required);
    topic_id_remains_fini(&remains);
    return e;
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
    } else if (has_point || (is_distinctive && topic_id_remains_differ_slightly(content, &right))) {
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
