/* Sends one request to every other configured controller, before this node's quorum is open. */
#ifndef BROKER_SERVER_QUERY_ALL_VOTERS_H
#define BROKER_SERVER_QUERY_ALL_VOTERS_H

#include "broker/env/env.h"
#include "broker/config/broker_config.h"
#include "common/client/conn.h"

struct voter_query;

struct voter_query_events {
    /* Called once per controller, with its response or an error. voter->id is -1 for an entry of
     * controller.quorum.bootstrap.servers. Returns true to end the query without the others. */
    bool (*response)(void *ctx, const struct voter *voter, const struct client_result *reply);
    /* Called last, within five seconds and never from voter_query_new(). May free the query. */
    void (*done)(void *ctx);
};

/* Queries controller.quorum.voters or, if that is empty, the bootstrap servers. `body` (the request
 * struct of `api_key`) and `events` must outlive the query. */
struct voter_query *voter_query_new(struct env *env, const struct broker_settings *settings,
                                    int16_t api_key, const void *body,
                                    const struct voter_query_events *events, void *ctx);
/* Cancels the query if it is still running. Accepts NULL. Must not be called from `response`. */
void voter_query_free(struct voter_query *query);

#endif
