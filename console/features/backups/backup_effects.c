#include "console/features/backups/backup_effects.h"

#include "console/base/config_value.h"

/* Such a plan overrides the controller's protection of a backup that the console may not see. */
static bool permits_erasure(const struct effect *effects)
{
    for (const struct effect *e = effects; e != NULL; e = e->next) {
        if (e->type == EFFECT_CHANGES_SETTING &&
            str_equal(e->key, "remote.log.delete.on.disable") &&
            config_value_equal(e->new_value, "true")) {
            return true;
        }
    }
    return false;
}

static bool ends_backups(const char *from, const char *to, const struct effect *effects)
{
    return config_value_number(to) < 0 && (!str_equal(from, "-1") || permits_erasure(effects));
}

static const struct copy_setting settings[] = {
    {
        .key = "remote.backup.history.ms",
        .loss = "older restore points are erased once the former time has passed",
    },
    {
        .key = "remote.backup.target.ms",
        .loss = "backups end, and unless a topic is tiered, its backup is erased",
        .ends_copy = ends_backups,
    },
    {},
};

const struct feature_consequences backup_effects = {.copy_settings = settings};
