/* reset: OffsetCommit for a group without members (KIP-122): generation -1, no member id; or
 * OffsetDelete (KIP-496), where nothing is to be committed any more.
 *
 * The state and the memory of one request, owned by whoever asks; zero-initialise. */
#ifndef CONSOLE_ACTIONS_REQUESTS_OFFSET_COMMIT_H
#define CONSOLE_ACTIONS_REQUESTS_OFFSET_COMMIT_H

#include "common/base/arena.h"
#include "common/wire/messages.h"
#include "console/actions/action.h"

struct asker;

enum { RESET_TIMEOUT_MS = 10000 };

struct reset {
    struct offset_commit_request request;
    struct arena arena; /* freed before `done`, or by reset_free */
    int count;          /* partitions sent */
    bool deletes;
    void (*done)(void *ctx, const struct action_answer *answer);
    void *ctx;
};

/* The rows of the plan that change; it need not live on. `r` must stay where it is until `done`,
 * which comes once, later; or until the asker is freed, after which it does not come. */
void reset_send(struct reset *r, struct asker *a, const char *group, const struct action_plan *plan,
                void (*done)(void *ctx, const struct action_answer *answer), void *ctx);
void reset_free(struct reset *r);

#endif
