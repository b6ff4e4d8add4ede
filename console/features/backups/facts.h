/* Backups and restores. A topic's exposure is the age of its oldest acknowledged record that a
 * restore would lack. Texts come from the cluster, and must be sanitized for display. */
#pragma once

#include "console/core/health/health_conditions.h"
#include "console/core/poller/responses/polling.h"
#include "console/core/snapshot/facts.h"
#include "console/core/snapshot/field_value.h"
#include "console/features/backups/backup_health.h"

#define MODEL_RESTORES ((enum model_part_id)15)

/* The leader's view of a partition that is tiered or has remote.backup.target.ms. */
struct partition_backup {
    int64_t target_ms ROW(4, FIELD_QUANTITY); /* May be MODEL_NONE. */
    int64_t end_offset ROW(1, JSON("end_offset", COUNT, "A restore reaches this offset"));
    /* 0 if a restore would lack nothing. */
    int64_t exposed_since_ms
        ROW(2, FIELD_TIME,
            JSON("exposed_since_ms", TIME_OR_0, "When the oldest record beyond it arrived"));
    const char *error ROW(3, JSON("error", TEXT, "Why the backup fails")); /* May be NULL. */
    struct partition_backup_health *health ROW(5); /* May be NULL in a recording. */
};

/* The parent of a row of catalog_point_fields. */
struct backup_point_owner {
    const char *topic;
    int32_t partition;
};

struct restore_note {
    const char *text ROW(1, FIELD_NAME, JSON("description", TEXT, "One difference"));
};

/* One topic of DescribeRestores, summed over its partitions. fields.c describes the members. */
struct model_restore {
    const char *topic ROW(1, FIELD_NAME, TOPIC);
    const char *key_prefix ROW(2, FIELD_NAME, JSON("source", TEXT, "The source's key prefix"));
    const char *cluster_id
        ROW(3, FIELD_NAME, JSON("source_cluster_id", TEXT, "The source's cluster"));
    struct uuid source_id ROW(4, JSON("source_topic_id", UUID, "The topic's id there"));
    bool is_done ROW(5, JSON("done", FLAG, "Clients can use the topic"));
    bool is_taking_over ROW(6);
    bool has_omission ROW(14);
    int64_t at_ms ROW(15, FIELD_TIME); /* The value of --at, or 0. */
    int64_t partitions_done
        ROW(7, FIELD_QUANTITY, JSON("partitions_done", COUNT, "Restored partitions"));
    int64_t total_bytes
        ROW(8, FIELD_QUANTITY, OUTPUT("total_bytes", BYTES, "of", "The data to restore"));
    int64_t restored_bytes
        ROW(9, FIELD_QUANTITY,
            OUTPUT("restored_bytes", BYTES, "restored", "The data downloaded or borrowed"));
    int64_t borrowed_segments
        ROW(10, FIELD_QUANTITY,
            OUTPUT("borrowed_segments", COUNT, "borrowed", "Segments that only the source has"));
    int64_t aborted_count ROW(11, FIELD_QUANTITY,
                              JSON("aborted_transactions", COUNT,
                                   "Those without an outcome, once for each partition"));
    /* May be NULL. */
    const char *error ROW(12, JSON("error", TEXT, "Why the restore or the take-over fails"));
    struct restore_note *notes
        ROW(13, JSON("differences", LIST,
                     "Up to 100 omissions, aborted transactions and changed offsets"));
    int note_count;
};

/* What a topic's settings, including inherited ones, say about its backup. Recordings store it. */
enum backup_choice {
    BACKUP_CHOICE_UNREAD,
    BACKUP_CHOICE_UNSET,
    BACKUP_CHOICE_OFF,
    BACKUP_CHOICE_ON
};

struct backup_restores {
    struct model_restore *items ROW(19); /* Sorted by topic. */
    int count;
};

struct backup_broker_facts {
    const char *foreign_owner ROW(21); /* The other cluster that owns the key prefix, or NULL. */
    /* Why it cannot write the cluster's description, or NULL. */
    const char *description_error ROW(25);
};

struct backup_topic_facts {
    int choice ROW(15); /* enum backup_choice */
    bool lacks_backup;  /* Derived: other topics have a backup, and this one was not left out. */
};

struct backup_partition_facts {
    /* May be NULL. */
    struct partition_backup *backup
        ROW(14, .after = "tiering",
            JSON("backup", OBJECT, "`null` unless the topic is tiered or has a backup target"));
};

extern const struct feature_facts backup_facts;
extern const struct feature_polling backup_polling;
extern const struct health_condition backup_conditions[];
extern struct field_table backup_restore_list_fields, backup_broker_fact_fields,
    backup_topic_fact_fields, backup_partition_fact_fields, restore_fields,
    catalog_partition_fields, catalog_point_fields, catalog_topic_fields;
extern struct field_table backup_fields; /* Of a struct model_topic. */

static inline struct backup_restores *backup_restores(const struct model *m)
{
    return facts_of(&backup_restore_list_fields, m);
}

static inline struct backup_broker_facts *backup_facts_of_broker(const struct broker_status *s)
{
    return facts_of(&backup_broker_fact_fields, s);
}

static inline struct backup_topic_facts *backup_facts_of_topic(const struct model_topic *t)
{
    return facts_of(&backup_topic_fact_fields, t);
}

static inline struct backup_partition_facts *
backup_facts_of_partition(const struct model_partition *p)
{
    return facts_of(&backup_partition_fact_fields, p);
}

static inline const struct partition_backup *backup_of(const struct model_partition *p)
{
    return backup_facts_of_partition(p)->backup;
}

/* Returns NULL unless the topic was restored or is being restored. */
const struct model_restore *backup_find_restore(const struct model *m, const char *topic);
int backup_compare_restores(const void *left, const void *right); /* By topic. */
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

enum { BACKUP_MAX_CAUSES = 4, BACKUP_MAX_FINDINGS = 4 };
/* Describes the cluster's problems with backups and restores, and returns their number. */
int backup_describe_problems(const struct model *m, const struct model_reason *r,
                             struct model_cause *out);
/* Describes the topic's findings, and returns their number. Warnings precede notices. */
int backup_health_describe(const struct model_topic *t,
                           struct model_cause out[BACKUP_MAX_FINDINGS]);
