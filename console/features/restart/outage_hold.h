/* Holds the mark of the one node that a run is about to stop, so that the cluster has no two
 * planned outages that are unsafe together (console/core/snapshot/planned_outages.h).
 *
 * A hold has an event loop of its own, and its functions block. A snapshot that is passed in must
 * have been polled with MODEL_QUORUM, MODEL_HEALING and `restart_safety`. Texts are unsanitized. */
#pragma once

#include "console/client/config/cluster_context.h"
#include "console/core/snapshot/planned_outages.h"

struct change_journal;
struct outage_hold;

struct outage_wish {
    int32_t node;
    const char *run_id;
    const char *next_nodes; /* As in struct planned_outage. */
    bool is_retirement;
    bool allows_outage;             /* The marks of other nodes do not matter. */
    struct change_journal *journal; /* Its procedure is renewed with the mark. May be NULL. */
};

enum hold_result { HOLD_GRANTED, HOLD_WAITING, HOLD_FAILED };

/* Returns a run id that no other console has. It begins with `prefix` and a space. */
const char *outage_hold_new_run_id(struct arena *arena, const char *prefix);

/* Sends nothing yet, and copies `wish`. `target` must outlive the hold. */
struct outage_hold *outage_hold_new(const struct target *target, int64_t request_ms,
                                    struct outage_wish wish);
/* Leaves the mark in the cluster. Accepts NULL. */
void outage_hold_free(struct outage_hold *h);

/* Takes one step towards the mark, and appends the reason to `why` unless it is granted. Repeat the
 * call with a later snapshot while it returns HOLD_WAITING. Call it again just before the node
 * stops, because another operator may have taken the mark over. */
enum hold_result outage_hold_acquire(struct outage_hold *h, const struct model *m,
                                     char why[TEXT_MAX]);
/* Takes back a mark that has been requested and not granted. Call it in place of
 * outage_hold_acquire() while the node must wait: two consoles that have asked at the same time
 * would otherwise wait for each other's mark. */
void outage_hold_withdraw(struct outage_hold *h);
/* Lets outage_hold_acquire() replace another run's mark of the node, whose console is dead. */
void outage_hold_allow_takeover(struct outage_hold *h, const struct planned_outage *abandoned);
/* Holds a mark that an earlier console of this run has left. Returns false, and appends the reason,
 * if the node's mark belongs to another run instead. It sends nothing. */
bool outage_hold_adopt(struct outage_hold *h, const struct model *m, char why[TEXT_MAX]);
/* Renews the mark if that is due. Call it at least every few seconds. A failure is not reported,
 * because the run's own restart may have stopped the controller. `hold` is a struct outage_hold. */
void outage_hold_renew(void *hold);
/* Removes the mark, if there is one. Returns false, and appends the reason, if it may remain. */
bool outage_hold_release(struct outage_hold *h, char why[TEXT_MAX]);
