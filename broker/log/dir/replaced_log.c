#include "broker/log/dir/replaced_log.h"

#include "broker/log/format/checked_file.h"
#include "broker/log/log_internal.h"

/* A file that cannot be parsed claims nothing, and the next start reports it. */
static enum err limit_checkpoint(struct env_fs *fs, const char *dir_path, const char *name,
                                 const char *topic, int64_t end_offset, struct err_text *text)
{
    AUTO_FREE char *path = path_join(dir_path, name);
    LOCAL_BYTES(content);
    enum checked_state state = CHECKED_ABSENT;
    RETURN_IF_ERROR(checked_file_read(fs, path, &content, &state, text));
    struct offset_checkpoint list = {0};
    bool is_changed = false;
    if (content.size > 0 &&
        offset_checkpoint_parse(content.data, content.size, &list, NULL) == ERR_NONE) {
        FOR_EACH_MUTABLE(line, list.lines, list.count) {
            if (strcmp(line->topic, topic) == 0 && line->offset > end_offset) {
                line->offset = end_offset;
                is_changed = true;
            }
        }
        content.size = 0;
        offset_checkpoint_format(&list, &content);
    }
    offset_checkpoint_free(&list);
    return is_changed ? checked_file_replace(fs, dir_path, name, &content, text) : ERR_NONE;
}

static enum err limit_commit_points(struct env_fs *fs, const char *dir_path, const char *topic,
                                    int64_t end_offset, struct err_text *text)
{
    char name[LOG_NAME_MAX];
    snprintf(name, sizeof name, "%s-0", topic);
    uint32_t name_crc = commit_point_of(name, 0, 0, NULL).name_crc;
    struct commit_points points = {0};
    commit_points_read(&points, fs, dir_path);
    size_t kept = 0;
    FOR_EACH(point, points.items, points.count) {
        if (point->name_crc != name_crc || point->end_offset <= end_offset) {
            points.items[kept++] = *point;
        }
    }
    bool is_changed = kept < points.count;
    points.count = kept;
    enum err e = is_changed ? commit_points_replace(&points, kept, fs, dir_path, text) : ERR_NONE;
    mem_free(points.items);
    return e;
}

enum err replaced_log_limit_offsets(struct env_fs *fs, const char *dir_path, const char *topic,
                                    int64_t end_offset, struct err_text *text)
{
    for (int i = 0; i < OFFSET_CHECKPOINTS; i++) {
        RETURN_IF_ERROR(
            limit_checkpoint(fs, dir_path, offset_checkpoint_names[i], topic, end_offset, text));
    }
    return limit_commit_points(fs, dir_path, topic, end_offset, text);
}
