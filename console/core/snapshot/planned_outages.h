/* The marks of the nodes that consoles are restarting or retiring.
 *
 * The controller keeps them if every node runs this release. Otherwise each mark is a client quota
 * of PLANNED_OUTAGE_USER, because Apache Kafka and 0.13.0 replicate a quota's name without limiting
 * its content. The client id holds the mark, and the value is the Unix time in seconds of its last
 * renewal. No client has that user and client id, so the quota limits nobody.
 *
 * Texts come from the cluster, and must be sanitized for display. */
#pragma once

#include "common/wire/self_healing.h"
#include "console/base/text_format.h"
#include "console/core/snapshot/model.h"

#define PLANNED_OUTAGE_QUOTA "controller_mutation_rate"

enum { MODEL_MAX_PLANNED_OUTAGES = 1024 };

/* common/wire/schema/alter_self_healing.msg explains the members. */
struct planned_outage {
    int32_t node ROW(1);
    int64_t since_ms ROW(2, FIELD_TIME); /* By this console's clock, unless the mark is a quota. */
    /* For how long the mark had not been renewed when it was read. */
    int64_t silent_ms ROW(3, FIELD_BOUNDED, .max = FIELD_MAX_QUANTITY);
    int64_t renewed_ms; /* A quota's last renewal by its owner's clock; otherwise 0. */
    const char *run_id ROW(4, FIELD_NAME, HASHED("run"));
    const char *owner ROW(5, FIELD_NAME, HASHED("operator"));
    bool is_retirement ROW(6);
    bool keeps_evacuation ROW(7);
    const char *next_nodes ROW(8, FIELD_NAME, PUBLIC); /* Ids such as "2,3", or "". */
    const char *quota_name ROW(9); /* The client id, or NULL if the controller keeps the mark. */
};

struct model_planned_outages {
    bool is_kept_by_controller ROW(1);
    const char *error ROW(2, PUBLIC); /* Why the list may be incomplete, or NULL. */
    bool is_denied ROW(3);            /* That error is a missing right. */
    struct planned_outage *items ROW(4, .max = MODEL_MAX_PLANNED_OUTAGES);
    int count;
};

/* Returns an empty list if the snapshot has none. */
const struct model_planned_outages *planned_outages_of(const struct model *m);
/* Returns NULL if the node has no mark. */
const struct planned_outage *planned_outage_find(const struct model *m, int32_t node);

/* Returns how long a mark must go without renewal until its console counts as dead. A running
 * console renews it several times in that period. */
int64_t planned_outage_silence_ms(bool is_quota);
bool planned_outage_is_abandoned(const struct planned_outage *mark);

/* Returns "restart" or "retirement". */
const char *planned_outage_purpose(const struct planned_outage *mark);
/* Writes, as in "node 1 has been marked for a restart by ops@bastion for 2m", and returns `out`. */
char *planned_outage_text(const struct model *m, const struct planned_outage *mark,
                          char out[TEXT_MAX]);
/* Appends the commands that continue and end an abandoned run, in the syntax of advice.h. */
void planned_outage_advise(const struct planned_outage *mark, char out[TEXT_MAX]);

/* Converts between `next_nodes` and the ids of a request or a response. */
const char *planned_outage_join_nodes(struct arena *arena, const int32_t *ids, int32_t count);
int32_t *planned_outage_split_nodes(struct arena *arena, const char *list, int32_t *count);
/* Returns the client id under which a mark is stored as a quota. */
const char *planned_outage_encode(const struct planned_outage *mark, struct arena *arena);
/* Returns false if `quota_name` names no node. If only the rest is unreadable, as that of a later
 * release may be, the result is a mark of no run. It sets no time of a renewal. */
bool planned_outage_decode(const char *quota_name, struct arena *arena, struct planned_outage *out);
