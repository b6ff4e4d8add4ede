#include "console/core/feature.h"
#include "console/features/kinds.h"

static const struct action_ops *const actions[] = {
    &action_backup_claim,   &action_backup_fork,      &action_backup_purge,
    &action_backup_restore, &action_backup_take_over, nullptr,
};

const struct feature feature_backups = {
    .name = "backups",
    .actions = actions,
};
