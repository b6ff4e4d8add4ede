/* Executes an action that the operator has confirmed: records each admin request in the change
 * journal, then sends it to the cluster. */
#pragma once

#include "console/core/engine/admin_request.h"
#include "console/core/executor/rights_check.h"

struct executor {
    struct change_journal *journal;
    struct admin_client *client;
    struct action *action;
    void (*callback)(void *ctx, const struct action_response *response);
    void *ctx;
    struct arena arena; /* Holds the check of the cluster id. */
    bool ended;
    struct admin_request request;
    struct action_query *query; /* The query in flight, or NULL. */
    /* Lengthens the wait for the cluster id. The caller may set it after executor_init(). */
    int64_t timeout_ms;
    struct action_host host; /* The caller sets it after executor_init(). */
    struct rights_check rights;
    int64_t rights_survey_id; /* That of the action which the check is for. */
    /* Runs with `ctx` after a check of rights has ended. The caller sets it. */
    void (*on_rights)(void *ctx);
};

/* Initializes the executor. The callback receives each admin response, and must call
 * action_on_response() and then executor_advance(). All arguments must outlive the executor. */
void executor_init(struct executor *executor, struct change_journal *journal,
                   struct admin_client *client, struct action *action,
                   void (*callback)(void *ctx, const struct action_response *response), void *ctx);
/* Records and sends the action's next admin request if one is ready, or records the final status
 * if the action has ended. Call this after every event that may have changed the action's state. */
void executor_advance(struct executor *executor);
/* The part of executor_advance() that only reads: starts the action's query, if one is due. */
void executor_query(struct executor *executor);
/* Asks the broker to validate the previewed plan without applying it, and passes the result to
 * `done`. Returns false, and sends nothing, if the action's API has no ValidateOnly field. */
bool executor_validate(struct executor *executor, admin_request_done_fn *done);
/* Cancels the admin request that is about to be sent, if any. Call this at shutdown. A request can
 * be waiting because the executor checks the cluster id before each send. */
void executor_stop(struct executor *executor);
/* Frees any unfinished request. Free the admin client first, since it may still use that
 * request. */
void executor_free(struct executor *executor);
