/* Matches cordoned.log.dirs against the log directories. */
#include "broker/config/cordoned_dirs.h"

static size_t length_without_slashes(const char *path)
{
    size_t length = strlen(path);
    while (length > 1 && path[length - 1] == '/') {
        length--;
    }
    return length;
}

static int compare_paths(const void *left, const void *right)
{
    const char *a = *(const char *const *)left;
    const char *b = *(const char *const *)right;
    size_t a_length = length_without_slashes(a);
    size_t b_length = length_without_slashes(b);
    return a_length != b_length ? (a_length > b_length) - (a_length < b_length)
                                : memcmp(a, b, a_length);
}

static bool has_path(struct setting_list list, const char *path)
{
    return ARRAY_ANY(item, list.items, list.count, compare_paths(item, &path) == 0);
}

bool cordoned_dirs_contain(const struct broker_settings *bs, const char *path)
{
    struct setting_list cordoned = settings_list(bs->values, "cordoned.log.dirs");
    size_t count = cordoned.count > 0 ? bs->log_dirs.count : 0;
    int at = FIND_INDEX(i, (int)count, compare_paths(&bs->log_dirs.items[i], &path) == 0);
    return has_path(cordoned, "*") || has_path(cordoned, path) ||
           (at >= 0 && has_path(cordoned, bs->log_dir_spellings.items[count + (size_t)at]));
}

enum err cordoned_dirs_check(struct setting_list cordoned, struct setting_list log_dirs,
                             struct err_text *text)
{
    const char **sorted = mem_dup(log_dirs.items, log_dirs.count * sizeof *sorted);
    qsort(sorted, log_dirs.count, sizeof *sorted, compare_paths);
    enum err error = ERR_NONE;
    for (size_t i = 0; i < cordoned.count && error == ERR_NONE; i++) {
        const char *path = cordoned.items[i];
        if (strcmp(path, "*") == 0
                ? cordoned.count > 1
                : bsearch(&path, sorted, log_dirs.count, sizeof *sorted, compare_paths) == NULL) {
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
