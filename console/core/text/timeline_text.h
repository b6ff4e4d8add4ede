/* Says why a timeline may be incomplete, or have wrong times. */
#pragma once

#include "console/core/snapshot/timeline.h"

/* These write a sentence, or "", and return `out`. They name the nodes in `state` that have a
 * problem; those whose history does not reach back to `from_ms`, or to the oldest event if that is
 * 0; and those with a wrong clock. */
char *timeline_describe_sources(const struct model *m, enum history_state state,
                                char out[TEXT_MAX]);
char *timeline_describe_start(const struct model *m, int64_t from_ms, char out[TEXT_MAX]);
char *timeline_describe_clocks(const struct model *m, char out[TEXT_MAX]);

/* The reasons why the events of a user may be incomplete. */
enum access_gap {
    ACCESS_GAP_DENIED,
    ACCESS_GAP_NO_LOGINS,
    ACCESS_GAP_NO_TOPIC_USES,
    ACCESS_GAP_TOO_SHORT, /* A history does not reach back to `from_ms`, which is not 0. */
    ACCESS_GAPS
};
/* For the events of a user, these replace timeline_describe_start(). The first describes one gap,
 * and the second how far back the events are complete on the nodes that record logins. Both may
 * write "". */
char *timeline_describe_access_gap(const struct model *m, enum access_gap gap, int64_t from_ms,
                                   char out[TEXT_MAX]);
char *timeline_describe_reach(const struct model *m, char out[TEXT_MAX]);
