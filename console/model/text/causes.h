/* Groups the health conditions of a snapshot under their causes. One dead broker raises several
 * conditions, but the operator needs one line: "broker 2 is down: 56 partitions under-replicated".
 *
 * The texts contain names from the cluster and must be sanitized before they are displayed. */
#pragma once

#include "console/model/health/group_causes.h"

/* Fills `out` with the causes in the frozen snapshot `m`, most severe first, and returns their
 * number. A healthy cluster has none. */
int model_causes(const struct model *m, struct model_cause out[MODEL_MAX_CAUSES]);
/* Formats "what: symptoms" and returns `out`. */
char *model_cause_text(const struct model_cause *c, char out[TEXT_MAX]);
