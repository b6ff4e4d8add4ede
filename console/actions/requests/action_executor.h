/* Executes a confirmed action: journals each batch and sends it to the cluster. */
#ifndef CONSOLE_ACTIONS_REQUESTS_ACTION_EXECUTOR_H
#define CONSOLE_ACTIONS_REQUESTS_ACTION_EXECUTOR_H

#include "console/actions/journal.h"
#include "console/actions/requests/admin_request.h"

struct executor {
    struct journal *journal;
    struct admin_client *client;
    struct action *action;
    void (*callback)(void *ctx, const struct action_response *response);
    void *ctx;
    struct metadata_request metadata;
    bool ended;
    struct admin_request request;
};

/* The callback receives each response and must call action_on_response(), then executor_advance().
 * All arguments are borrowed and must stay at the same address. */
void executor_init(struct executor *executor, struct journal *journal, struct admin_client *client,
                   struct action *action,
                   void (*callback)(void *ctx, const struct action_response *response), void *ctx);
/* Journals and sends a batch that is ready, or journals the final status. Call this after every
 * event that may have changed the action's state. */
void executor_advance(struct executor *executor);
/* Stops sending, even if a batch is only waiting for the cluster id check. */
void executor_stop(struct executor *executor);
/* Call this after freeing the admin client. */
void executor_free(struct executor *executor);

#endif
