/* move: AlterPartitionReassignments (KIP-455) of one partition or many.
 *
 * The state and the memory of one request, owned by whoever asks; zero-initialise. */
#ifndef CONSOLE_ACTIONS_REQUESTS_ALTER_REASSIGNMENTS_H
#define CONSOLE_ACTIONS_REQUESTS_ALTER_REASSIGNMENTS_H

#include "common/base/arena.h"
#include "common/wire/messages.h"
#include "console/actions/action.h"

struct asker;

enum { MOVE_TIMEOUT_MS = 10000 };

struct move {
    struct alter_partition_reassignments_request request;
    struct arena arena; /* freed with `done`, or by move_free */
    const struct action_plan *plan;
    struct action_batch batch;
    bool *failed; /* by row of the plan */
    int count;    /* partitions sent */
    void (*done)(void *ctx, const struct action_answer *answer);
    void *ctx;
};

/* The rows of the batch that need other replicas, or another order of them. Plan and `v` must stay
 * where they are until `done`, which comes once, later; or until the asker is freed, after which it
 * does not come. Any broker will do: it hands the request on to the controller. */
void move_send(struct move *v, struct asker *a, const struct action_plan *plan,
               struct action_batch batch,
               void (*done)(void *ctx, const struct action_answer *answer), void *ctx);
void move_free(struct move *v);

#endif
