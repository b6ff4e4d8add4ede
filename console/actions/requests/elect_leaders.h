/* elect: ElectLeaders (KIP-460) for the preferred leaders of one partition or many.
 *
 * The state and the memory of one request, owned by whoever asks; zero-initialise. */
#ifndef CONSOLE_ACTIONS_REQUESTS_ELECT_LEADERS_H
#define CONSOLE_ACTIONS_REQUESTS_ELECT_LEADERS_H

#include <stdint.h>

#include "common/base/arena.h"
#include "common/wire/messages.h"
#include "console/actions/action.h"

struct asker;

enum { ELECT_TIMEOUT_MS = 10000 };

struct elect {
    struct elect_leaders_request request;
    struct arena arena; /* freed with `done`, or by elect_free */
    const struct action_plan *plan;
    struct action_batch batch;
    bool *failed; /* by row of the plan */
    int count;    /* partitions sent */
    void (*done)(void *ctx, const struct action_answer *answer);
    void *ctx;
};

/* The rows of the batch that need an election. Plan and `e` must stay where they are until `done`,
 * which comes once, later; or until the asker is freed, after which it does not come. Any broker
 * will do: it hands the request on to the controller. */
void elect_send(struct elect *e, struct asker *a, const struct action_plan *plan,
                struct action_batch batch,
                void (*done)(void *ctx, const struct action_answer *answer), void *ctx);
void elect_free(struct elect *e);

#endif
