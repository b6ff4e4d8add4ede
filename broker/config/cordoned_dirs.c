/* Matches cordoned.log.dirs against the log directories. */
#include "broker/config/cordoned_dirs.h"

#include "broker/config/broker_config.h"

static size_t length_without_slashes(const char *path)
{
    size_t length = strlen(path);
    while (length > 1 && path[length - 1] == '/') {
        length--;
    }
    return length;
}

DEFINE_ORDER(compare_paths, const char *,
             COMPARE(length_without_slashes(*a), length_without_slashes(*b)),
             memcmp(*a, *b, length_without_slashes(*a)))

static bool has_path(const char *const *sorted, size_t count, const char *path)
{
    return count > 0 && bsearch(&path, sorted, count, sizeof *sorted, compare_paths) != NULL;
}

void cordoned_dirs_refresh(struct broker_settings *bs)
{
    struct setting_list list = settings_list(bs->values, "cordoned.log.dirs");
    bs->cordoned_count = 0;
    if (list.count == 0 || bs->log_dirs.count == 0) {
        return;
    }
    const char **sorted = mem_dup(list.items, list.count * sizeof *sorted);
    qsort(sorted, list.count, sizeof *sorted, compare_paths);
    for (size_t i = 0; i < bs->log_dirs.count; i++) {
        if (has_path(sorted, list.count, "*") ||
            has_path(sorted, list.count, bs->log_dirs.items[i]) ||
            has_path(sorted, list.count, bs->log_dir_spellings.items[bs->log_dirs.count + i])) {
            bs->cordoned_dirs[bs->cordoned_count++] = bs->log_dirs.items[i];
        }
    }
    qsort(bs->cordoned_dirs, bs->cordoned_count, sizeof *sorted, compare_paths);
    mem_free((void *)sorted);
}

bool cordoned_dirs_contain(const struct broker_settings *bs, const char *path)
{
    return has_path(bs->cordoned_dirs, bs->cordoned_count, path);
}

enum err cordoned_dirs_check(struct setting_list cordoned, struct setting_list log_dirs,
                             struct err_text *text)
{
    const char **sorted = mem_dup(log_dirs.items, log_dirs.count * sizeof *sorted);
    qsort(sorted, log_dirs.count, sizeof *sorted, compare_paths);
    enum err error = ERR_NONE;
    for (size_t i = 0; i < cordoned.count && error == ERR_NONE; i++) {
        const char *path = cordoned.items[i];
        if (strcmp(path, "*") == 0 ? cordoned.count > 1 : !has_path(sorted, log_dirs.count, path)) {
            err_set(
                text,
                "cannot cordon '%.200s': list entries of log.dirs, or give * alone for all of them",
                path);
            error = ERR_INVALID;
        }
    }
    mem_free((void *)sorted);
    return error;
}
