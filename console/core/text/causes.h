/* Groups the health conditions of a snapshot under their causes. One dead broker raises several
 * conditions, but the operator needs one line: "broker 2 is down: 56 partitions under-replicated".
 *
 * The texts contain names from the cluster and must be sanitized before they are displayed. */
#pragma once

#include "console/core/health/group_causes.h"

/* Fills `out` with the causes in the frozen snapshot `m`, most severe first and each followed by
 * its harms (harms.h), and returns their number. A healthy cluster has none. */
int model_causes(const struct model *m, struct model_cause out[MODEL_MAX_CAUSES]);
/* Does what model_group_cause() does, but blames a slow broker if that explains the group's lag. */
bool model_explain_group(const struct model *m, const struct model_group *g,
                         struct model_cause *out);
/* Calls `visit`, at least once, for each object that a cause names or that its condition selects.
 */
typedef void cause_visitor(void *ctx, struct cause_object object);
void model_visit_cause_objects(const struct model *m, cause_visitor *visit, void *ctx);
/* Formats "what: symptoms" and returns `out`. */
char *model_cause_text(const struct model_cause *c, char out[TEXT_MAX]);
