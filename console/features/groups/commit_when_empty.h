/* Commits one offset for a group whose members come and go, as in a crash loop. It uses only
 * Kafka's APIs, which accept such a commit only while the group has no members. */
#pragma once

#include "console/core/snapshot/groups/group_type.h"

struct admin_request;

struct commit_when_empty {
    const char *group;
    enum group_type_id type; /* Not GROUP_SHARE. */
    int64_t wait_ms;
    const bool *stops;        /* Becomes true when the operator asks to stop. */
    const char *earlier_work; /* A sanitized sentence for the progress and for each failure. */
};

/* Runs the step `r`, whose plan has one row. Commits the row's `after` at a moment when the group
 * is empty and its offset is still the row's `before`. The pointers in `options` must outlive the
 * step. */
void commit_when_empty_start(struct admin_request *r, const struct commit_when_empty *options);
