/* Sends the same request to all other configured controllers. It is used during startup, before
 * this node has joined the metadata quorum. */
#pragma once

#include "broker/env/env.h"
#include "broker/config/broker_config.h"
#include "common/client/conn.h"

struct voter_query;

struct voter_query_events {
    /* Called once per controller, with its response or an error. voter->id is -1 for an entry of
     * controller.quorum.bootstrap.servers. Return true to stop waiting for the remaining
     * controllers. */
    bool (*response)(void *ctx, const struct voter *voter, const struct client_result *reply);
    /* Called when the query has finished or timed out, after at most five seconds. It is never
     * called from within voter_query_new(), and it may free the query. */
    void (*done)(void *ctx);
    bool includes_own_id; /* Also query the voter address of this node's own id. */
};

/* Queries controller.quorum.voters or, if that is empty, the bootstrap servers. `body` (the request
 * struct of `api_key`) and `events` must outlive the query. */
struct voter_query *voter_query_new(struct env *env, const struct broker_settings *settings,
                                    int16_t api_key, const void *body,
                                    const struct voter_query_events *events, void *ctx);
/* Cancels the query if it is still running. Accepts NULL. Must not be called from `response`. */
void voter_query_free(struct voter_query *query);
