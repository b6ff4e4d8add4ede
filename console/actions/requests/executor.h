/* Executes a confirmed action: journals each batch and sends it to the cluster. */
#ifndef CONSOLE_ACTIONS_REQUESTS_EXECUTOR_H
#define CONSOLE_ACTIONS_REQUESTS_EXECUTOR_H

#include "console/actions/journal.h"
#include "console/actions/requests/admin_request.h"

struct executor {
    struct journal *ledger;
    struct asker *asker;
    struct action *action;
    void (*callback)(void *ctx, const struct action_answer *response);
    void *ctx;
    struct metadata_request metadata;
    bool ended;
    struct admin_request request;
};

/* The callback receives each response and must call action_answered(), then order_follow(). All
 * arguments are borrowed and must stay at the same address. */
void order_init(struct executor *executor, struct journal *journal, struct asker *client,
                struct action *action,
                void (*callback)(void *ctx, const struct action_answer *response), void *ctx);
/* Journals and sends a batch that is ready, or journals the final status. Call this after every
 * event that may have changed the action's state. */
void order_follow(struct executor *executor);
/* Stops sending, even if a batch is only waiting for the cluster id check. */
void order_end(struct executor *executor);
/* Call this after freeing the admin client. */
void order_free(struct executor *executor);

#endif
