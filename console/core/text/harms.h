/* Arranges the problems of a snapshot as incidents: a cause, followed by the harms that it
 * explains.
 *
 *   broker 5 has a slow disk
 *     writes take up to 1.1 s, usually 5 ms
 *     writes of meter-gateway time out, and may be stored twice
 *     group email-workers is falling behind
 *
 * A wrong link would send the operator away from a fault of the application, so a problem is a harm
 * only if it depends on an object that the cause names, and did not begin before the cause. Every
 * other problem stands alone. The functions are pure. */
#pragma once

#include "console/core/health/condition_causes.h"

/* Moves each harm below its cause, gives it that severity, and removes its own remedy. The causes
 * keep their order. It may add one harm, for the latency of writes. Returns the new count. */
int harms_arrange(const struct model *m, struct model_cause causes[MODEL_MAX_CAUSES], int count);
/* Returns the glyph that precedes a harm: the corner of the tree if `next` is none. `next` is the
 * following line, or NULL. */
const char *harms_glyph(const struct model_cause *next);
