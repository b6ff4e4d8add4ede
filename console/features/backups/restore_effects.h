/* The part of a restore's preview that says how its topics will differ from the source's: their
 * overrides, new readers and writers, expired records and borrowed objects. */
#pragma once

#include "console/features/backups/catalog.h"

struct action_plan;

enum { RESTORE_EFFECT_ROWS_MAX = 3 }; /* For one topic, in addition to one for each override. */

struct restore_effects {
    /* The caller sets these, and zeroes the rest. */
    const struct catalog *catalog;
    const struct model *model;
    struct principal_list blocked; /* After the restore. */

    int64_t expired_offsets;
    int64_t expired_bytes;
    int64_t copied_bytes;
    int64_t borrowed_bytes;
    double downloaded_bytes;
    double replicated_bytes; /* The same, with all replicas. */
    int widened_topic_count;
};

/* Adds rows to the plan, whose last row must be one of `t`. */
void restore_effects_add_topic(struct restore_effects *effects, struct action_plan *plan,
                               const struct catalog_topic *t);
/* Adds the totals to the plan. Makes it impossible if records would expire without permission, or
 * if the topics do not fit on the disks. */
void restore_effects_review(const struct restore_effects *effects, struct action_plan *plan);
