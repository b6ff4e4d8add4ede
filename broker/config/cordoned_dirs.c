/* Matches cordoned.log.dirs against the log directories. */
#include "broker/config/cordoned_dirs.h"

#include <string.h>

static size_t length_without_slashes(const char *path)
{
    size_t length = strlen(path);
    while (length > 1 && path[length - 1] == '/') {
        length--;
    }
    return length;
}

static bool has_path(struct setting_list list, const char *path)
{
    size_t length = length_without_slashes(path);
    for (size_t i = 0; i < list.count; i++) {
        if (length_without_slashes(list.items[i]) == length &&
            strncmp(list.items[i], path, length) == 0) {
            return true;
        }
    }
    return false;
}

bool cordoned_dirs_contain(const struct broker_settings *bs, const char *path)
{
    struct setting_list cordoned = settings_list(bs->values, "cordoned.log.dirs");
    return has_path(cordoned, "*") || has_path(cordoned, path);
}

enum err cordoned_dirs_check(struct setting_list cordoned, struct setting_list log_dirs,
                             struct err_text *text)
{
    for (size_t i = 0; i < cordoned.count; i++) {
        const char *path = cordoned.items[i];
        if (strcmp(path, "*") == 0 ? cordoned.count > 1 : !has_path(log_dirs, path)) {
            err_set(
                text,
                "cannot cordon '%.200s': list entries of log.dirs, or give * alone for all of them",
                path);
            return ERR_INVALID;
        }
    }
    return ERR_NONE;
}
