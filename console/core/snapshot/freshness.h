/* Decides whether the data in a snapshot is current and complete. Views and checks all use
 * these functions, so that none of them presents old or partial data as the cluster's state. */
#pragma once

#include "console/core/snapshot/model.h"

/* Returns the age at the latest poll of a value read at `read_ms`, or MODEL_UNKNOWN if `read_ms` is
 * 0 (never read). */
int64_t model_age_ms(const struct model *m, int64_t read_ms);
/* Returns true if a value read at `read_ms` is old enough that it must be shown with its age. */
bool model_is_stale(const struct model *m, int64_t read_ms);
/* The same for a partition's or group's sample. In a large cluster they take turns, so a sample is
 * current until its next turn is overdue. */
bool model_sample_is_stale(const struct model *m, int64_t read_ms);
/* Returns the age of the oldest follower or group lag, or MODEL_UNKNOWN if one was never read.
 * Offline partitions, followers on stopped brokers and unauthorized groups do not count. */
int64_t model_oldest_lag_age_ms(const struct model *m);

/* Returns `value` if the data that it comes from was read, and else MODEL_DENIED or MODEL_UNKNOWN.
 */
static inline int64_t model_if_read(enum model_state state, int64_t value)
{
    return state == MODEL_READ ? value : state == MODEL_UNAUTHORIZED ? MODEL_DENIED : MODEL_UNKNOWN;
}

/* Returns why a category of data is missing or out of date, or NULL. */
const char *model_part_error(const struct model *m, enum model_part_id part);
/* Returns true if that is because the server does not offer it, or the user may not read it. */
bool model_part_is_refused(const struct model_part *p);

struct model_freshness {
    int64_t
        read_ms;   /* When the oldest of the categories was last current, or 0 if none was read. */
    bool complete; /* False if rows or values may be missing or wrong. */
    const char *why; /* Why the data is incomplete, or NULL. Valid as long as the snapshot. */
};
/* Describes the categories in `parts`, which has one bit per enum model_part_id. */
struct model_freshness model_freshness_of(const struct model *m, unsigned parts);

/* Returns true if the broker is registered, unfenced and responding to the console. */
bool model_broker_responds(const struct model *m, int32_t broker);
/* Returns true if the partition's leader is listed as alive but does not respond to the console. */
bool model_leader_is_unresponsive(const struct model *m, const struct model_partition *p);
/* Returns the group's status, or MODEL_PROGRESS_UNKNOWN if its offsets are stale. */
enum model_progress model_current_progress(const struct model *m, const struct model_group *g);

/* Returns true if the broker's log directories count replicas that ACLs hide from Metadata. */
bool model_has_hidden_replicas(const struct model *m, const struct model_broker *b);
