/* Replication throttles (KIP-73).
 *
 * A throttle consists of a rate on each broker, and of lists on each topic that name the replicas
 * to which the rate applies. The rate has no effect by itself, and stays until `cluster throttle
 * off`. The console lists only partitions that are being reassigned, so other followers recover at
 * full speed. Entries for other partitions, and the wildcard, stay until `cluster throttle off`.
 */
#pragma once

#include "console/core/engine/action.h"

struct admin_request;

enum throttle_side { THROTTLE_LEADER, THROTTLE_FOLLOWER, THROTTLE_SIDES };

/* Returns a broker's rate in bytes per second, MODEL_NONE if it has none, MODEL_DENIED if it hides
 * the value, or MODEL_UNKNOWN if its configs have not been read. */
int64_t throttle_rate_of(const struct model *m, int32_t broker, enum throttle_side side);
/* Returns true if both of the broker's rates equal `rate`, where 0 stands for none. */
bool throttle_has_rate(const struct model *m, int32_t broker, int64_t rate);
/* Adds a row to `plan` that sets a broker's rates; a `rate` of 0 removes them. Brokers must be
 * added before topics. */
void throttle_add_broker(struct action_plan *plan, const struct model *m, int32_t broker,
                         int64_t rate);
/* Does the same for the rate of moves between the broker's log directories. If both rates change,
 * this call must directly follow throttle_add_broker(). */
void throttle_add_dir_rate(struct action_plan *plan, int32_t broker, int64_t rate);
/* Adds the live brokers that have another rate; 0 also removes the rate for log directories.
 * Returns false, and sets the plan's notice, if some broker's configs have not been read. */
bool throttle_add_brokers(struct action_plan *plan, const struct model *m, int64_t rate);
/* Warns that brokers that are down keep their rates, because a broker config change must be sent
 * to that broker. */
void throttle_warn_down_brokers(struct action_plan *plan, const struct model *m);
/* Any other row is a topic's, with the list of leaders in to_text and of followers in detail. */
bool throttle_row_is_broker(const struct action_row *row);
/* Sends such rows of r->plan: one request to each broker, and one for all topics. */
void throttle_send(struct admin_request *r, const struct action *a);
/* A change to one topic's lists. Rows of other topics are ignored. */
struct throttle_list_change {
    const struct action_row *unlisted; /* The existing entries of these partitions are dropped. */
    int unlisted_count;
    /* List the reassignments in progress and the pending rows among `starting`. */
    bool enabled;
    const struct model_healing *healing; /* Its moves have their own limit. May be NULL. */
    const struct action_row *starting;
    int starting_count;
    bool force; /* The topic may have entries to drop that the snapshot does not show yet. */
};
/* Adds a row to `plan` if the change has an effect. Returns true if it lists a new replica. */
bool throttle_change_lists(struct action_plan *plan, const struct model_topic *t,
                           const struct throttle_list_change *change);
