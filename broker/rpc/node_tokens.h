/* The OAuth tokens with which a node logs in to other nodes (KIP-768). All of a node's connections
 * to one listener share a token. Event-loop thread only. */
#pragma once

#include "broker/config/broker_config.h"
#include "common/sasl/jaas.h"

/* Stores the channel's newest token in *out; free it with password_free(). The first call, and the
 * first with other `jaas` options, starts to request tokens in the background.
 *
 * Errors, with `text`: ERR_IN_USE until the first request has ended, which takes at most 10 s, and
 * ERR_ACCESS if there is no valid token. */
enum err node_tokens_get(const struct channel_config *channel, const struct jaas *jaas, char **out,
                         struct err_text *text);
/* Checks the stores and the assertion key of the node's OAuth logins, without requesting a token.
 * Returns ERR_INVALID with the first problem in `text`. The listeners must have been parsed. */
enum err node_tokens_check(const struct broker_settings *settings, struct err_text *text);
/* Frees the tokens of the node that has these settings. May wait a second for a request to end. */
void node_tokens_free(const struct broker_settings *settings);
