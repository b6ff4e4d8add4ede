/* What the leaders' checks of the object store say about a topic's backup. */
#pragma once

#include "common/wire/backup.h"
#include "console/core/snapshot/model.h"

/* See these fields in common/wire/schema/describe_statistics.msg. Times are Unix times, or 0. */
struct partition_backup_health {
    enum backup_check_state state ROW(1, FIELD_BOUNDED, .max = BACKUP_STATE_DAMAGED);
    int64_t checked_ms ROW(2, FIELD_TIME);
    const char *message ROW(3); /* May be NULL. */
    int64_t purge_before_ms ROW(4, FIELD_QUANTITY);
    int64_t unknown_objects ROW(5, FIELD_QUANTITY);
    int64_t loss_point_ms ROW(6, FIELD_QUANTITY);
    int64_t loss_start_offset ROW(7);
    int64_t loss_end_offset ROW(8);
    bool is_history_at_risk ROW(9);
};

/* The sum over a topic's partitions. It borrows from the topic. */
struct topic_backup_health {
    enum backup_check_state state; /* The worst one. */
    int64_t unknown_objects;
    bool is_history_at_risk;
    const struct model_partition *worst; /* NULL unless a check is overdue or has found damage. */
    const struct model_partition *lost;  /* Has the newest point from before a loss, or is NULL. */
    int lost_count;
};

/* Returns a pending check if the partition has no report. `p` may be NULL. */
const struct partition_backup_health *backup_health_at(const struct model_partition *p);
struct topic_backup_health backup_health_of(const struct model_topic *t);
/* Returns the age of the oldest check, MODEL_UNKNOWN, or MODEL_NONE without a backup. */
int64_t backup_health_check_age_ms(const struct model *m, const struct model_topic *t);
/* Returns true if the partition has no finding, so that its topic may count as idle. */
bool backup_health_is_quiet(const struct model_partition *p);
