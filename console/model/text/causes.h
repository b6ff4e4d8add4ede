/* Groups the health conditions of a snapshot under their causes. One dead broker raises several
 * conditions, but the operator needs one line: "broker 2 is down: 56 partitions under-replicated".
 *
 * The texts contain names from the cluster and must be sanitized before they are displayed. */
#pragma once

#include "console/model/health/group_causes.h"
#include "console/model/snapshot/model.h"
#include "console/base/text_format.h"

struct model_cause {
    enum model_reason_id reason; /* The condition that selects the affected objects in a view. */
    enum model_health severity;  /* That of the worst symptom. OK means a notice. */
    int64_t since_ms;            /* When the console first saw the condition, or 0. */
    const char *group;           /* The affected group, owned by the snapshot, or NULL. */
    char what[TEXT_MAX];         /* For example "broker 2 is down". */
    char symptoms[TEXT_MAX];     /* For example "56 partitions under-replicated", or "". */
    char remedy[TEXT_MAX];       /* May be "". */
    const char *connector;       /* Like `group`. */
    bool is_reported;            /* A node reports it, and no view lists its objects. */
};

/* Fills `out` with the causes in the frozen snapshot `m`, most severe first, and returns their
 * number. A healthy cluster has none. */
int model_causes(const struct model *m, struct model_cause out[MODEL_MAX_CAUSES]);
/* Formats "what: symptoms" and returns `out`. */
char *model_cause_text(const struct model_cause *c, char out[TEXT_MAX]);
