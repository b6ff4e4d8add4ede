/* Relay, a private API, lets a client that reaches only brokers read from any voter. The broker
 * sends the embedded request to the voter's controller listener in an Envelope (KIP-590), so the
 * voter authorizes the client's principal. No quorum is needed. Event-loop thread only.
 *
 * Only the APIs that api_table.c marks API_RELAYED are relayed. Each request in progress has a
 * connection to itself, so it delays neither forwarded requests nor other relayed ones.
 *
 * Errors:
 *   INVALID_REQUEST            The embedded request is too large, or its API is not relayed.
 *   VOTER_NOT_FOUND            The node is not in this broker's voter set.
 *   THROTTLING_QUOTA_EXCEEDED  The principal or the voter has too many requests in progress.
 *   REQUEST_TIMED_OUT, NETWORK_EXCEPTION  This broker cannot reach the voter.
 *   UNSUPPORTED_VERSION        The voter runs Apache Kafka.
 *   NOT_CONTROLLER             The voter has not loaded the ACLs since it started. */
#pragma once

struct relay;
struct request;

/* Handles a Relay request. request->api->controller_client is the struct controller_client. */
void relay_handle(struct request *request);
/* Closes the connections. No request may be in progress. Accepts NULL. */
void relay_free(struct relay *relay);
