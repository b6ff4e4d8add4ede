/* Groups the health conditions of a snapshot under their causes. One dead broker raises several
 * conditions, but the operator needs one line: "broker 2 is down: 56 partitions under-replicated".
 *
 * The texts contain names from the cluster and must be sanitized before they are displayed. */
#pragma once

#include "console/model/model.h"

struct model_cause {
    enum model_reason_id reason; /* The condition that selects the affected objects in a view. */
    enum model_health severity;  /* That of the worst symptom. OK means a notice. */
    int64_t since_ms;            /* When the console first saw the condition, or 0. */
    const char *group;           /* The affected group, owned by the snapshot, or NULL. */
    char what[TEXT_MAX];         /* For example "broker 2 is down". */
    char symptoms[TEXT_MAX];     /* For example "56 partitions under-replicated", or "". */
    char remedy[TEXT_MAX];       /* May be "". */
    const char *connector;       /* Like `group`. */
};
enum {
    MODEL_MAX_GROUP_CAUSES = 8,
    MODEL_MAX_DAMAGE_CAUSES = 6, /* For each of the two conditions that damage raises. */
    MODEL_MAX_HEALING_CAUSES = 4,
    MODEL_MAX_BACKUP_CAUSES = 3,
    MODEL_MAX_CONNECTOR_CAUSES = 5,
    MODEL_MAX_CAUSES = MODEL_MAX_BACKUP_CAUSES + MODEL_MAX_REASONS + MODEL_MAX_HEALING_CAUSES +
                       MODEL_MAX_GROUP_CAUSES + 2 * MODEL_MAX_DAMAGE_CAUSES +
                       MODEL_MAX_CONNECTOR_CAUSES
};

/* Fills `out` with the causes in the frozen snapshot `m`, most severe first, and returns their
 * number. A healthy cluster has none. */
int model_causes(const struct model *m, struct model_cause out[MODEL_MAX_CAUSES]);
/* Formats "what: symptoms" and returns `out`. */
char *model_cause_text(const struct model_cause *c, char out[TEXT_MAX]);

/* Describes the group's worst partition. Returns false if the group has no known problem. */
bool model_group_cause(const struct model_group *g, struct model_cause *out);
/* Describes up to MODEL_MAX_GROUP_CAUSES groups that have the condition `r`, and counts the others
 * in one more cause. Returns the number of causes. */
int model_group_causes(const struct model *m, const struct model_reason *r,
                       struct model_cause *out);
/* Format a status for a table cell, such as "ok", "stalled" or "blocked by txn payments-1". They
 * return `out`, or NULL if the status is unknown or stale. */
const char *model_offset_status(const struct model_offset *o, char out[TEXT_MAX]);
const char *model_group_status(const struct model *m, const struct model_group *g,
                               char out[TEXT_MAX]);
/* Returns the partition with the most lag among the *count that have the group's status, or NULL.
 */
const struct model_offset *model_worst_offset(const struct model_group *g, int *count);
/* Returns the offset of a group that an open transaction blocks on `p`, or NULL. */
const struct model_offset *model_blocked_offset(const struct model *m,
                                                const struct model_partition *p);

/* The next step in removing a node from the cluster. Each step changes the snapshot so that the
 * advice moves on, until the cluster is healthy. The functions append to `out`; see advice.h. */
/* For the brokers that are down, of which `b` is one. */
void broker_advice_add_for_down(const struct model *m, const struct model_broker *b,
                                char out[TEXT_MAX]);
/* For a running broker without replicas, which is either new or drained. */
void broker_advice_add_for_empty(const struct model_broker *b, char out[TEXT_MAX]);
/* For the first voter that does not respond. */
void broker_advice_add_for_voter(const struct model *m, char out[TEXT_MAX]);
