/* The kinds of action of this feature, grouped by the file that defines them. */
#pragma once

#include "console/core/engine/action_ops.h"

/* backup.c */
extern const struct action_ops action_backup_restore;
extern const struct action_ops action_backup_take_over;

/* backup_claim.c */
extern const struct action_ops action_backup_claim;
extern const struct action_ops action_backup_fork;

/* backup_purge.c */
extern const struct action_ops action_backup_purge;
