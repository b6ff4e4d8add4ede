/* Backups and restores. A topic's exposure is the age of its oldest acknowledged record that a
 * restore would lack. Texts come from the cluster, and must be sanitized for display. */
#pragma once

#include "console/core/snapshot/field_value.h"
#include "console/core/snapshot/storage/backup_health.h"

#define BACKUP_UNSUPPORTED_TEXT "Apache Kafka cannot restore or undelete topics"

/* The leader's view of a partition that is tiered or has remote.backup.target.ms. */
struct partition_backup {
    int64_t target_ms; /* May be MODEL_NONE. */
    int64_t end_offset;
    int64_t exposed_since_ms;               /* 0 if a restore would lack nothing. */
    const char *error;                      /* May be NULL. */
    struct partition_backup_health *health; /* May be NULL in a recording. */
};

/* The parent of a row of catalog_point_fields. */
struct backup_point_owner {
    const char *topic;
    int32_t partition;
};

struct restore_note {
    const char *text;
};

/* One topic of DescribeRestores, summed over its partitions. backup_fields.c describes the members.
 */
struct model_restore {
    const char *topic;
    const char *key_prefix;
    const char *cluster_id;
    struct uuid source_id;
    bool is_done;
    bool is_taking_over;
    bool has_omission;
    int64_t at_ms; /* The value of --at, or 0. */
    int64_t partitions_done;
    int64_t total_bytes;
    int64_t restored_bytes;
    int64_t borrowed_segments;
    int64_t aborted_count;
    const char *error; /* May be NULL. */
    struct restore_note *notes;
    int note_count;
};

/* Returns NULL unless the topic was restored or is being restored. */
const struct model_restore *backup_find_restore(const struct model *m, const char *topic);
int backup_compare_restores(const void *left, const void *right); /* The order of m->restores. */
/* Returns the cluster whose marker stops a broker from writing to the store, or NULL. */
const char *backup_foreign_owner(const struct model *m);

struct backup_totals {
    struct field_value exposure_ms; /* MODEL_NONE if the topic is not backed up. */
    int64_t target_ms;
    const char *error; /* That of one partition, or NULL. */
};
struct backup_totals backup_totals_of(const struct model_topic *t);
bool backup_misses_target(struct backup_totals sum);
/* Returns why the topic's backup or the cluster's description is not written, or NULL. */
const char *backup_error_of(const struct model *m, const struct model_topic *t);
/* Returns a state such as "ok" or "restoring", or NULL if it is unknown. */
const char *backup_state_of(const struct model *m, const struct model_topic *t);
