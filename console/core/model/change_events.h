/* Compares two cluster snapshots and describes the differences as events. */
#pragma once

#include "console/core/snapshot/model.h"

/* The most events of one kind that a poll lists. One further event counts the rest. */
enum { EVENTS_MAX_LISTED = 8 };

struct comparison;

/* Adds an event to the later snapshot. Redaction replaces the name in an `object` such as
 * "group billing", but keeps the text, which therefore must not have names. */
[[gnu::format(printf, 4, 5)]] void events_add(struct comparison *c, enum model_health severity,
                                              const char *object, const char *fmt, ...);

/* Adds an event to `draft` for each change since the cluster snapshot `before`. */
void events_compare(const struct model *before, struct model *draft);
