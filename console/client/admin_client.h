/* Sends Kafka requests to a cluster. This module connects the protocol logic in common/client to
 * the sockets in common/net and runs its timers. Event-loop thread only.
 *
 * Only the poller and the code that moves records send their own requests. All other code uses the
 * typed functions of admin/admin.h. */
#pragma once

#include "common/client/cluster.h"

struct uv_loop_s;
struct admin_client;
struct connection_options;

/* Creates a client. `bootstrap` is a comma-separated address list; a malformed list returns
 * ERR_INVALID and sets `text`. `connection` may be NULL, and must otherwise outlive the client. */
enum err admin_client_new(struct uv_loop_s *loop, const char *bootstrap,
                          struct connection_options *connection, struct admin_client **out,
                          struct err_text *text);
/* Does the same with another client id, a static string, which quotas and logs then show. */
enum err admin_client_new_named(struct uv_loop_s *loop, const char *bootstrap,
                                struct connection_options *connection, const char *client_id,
                                struct admin_client **out, struct err_text *text);
/* Creates a client that starts at one address, even if that node has old metadata. Returns NULL if
 * the address is invalid. */
struct admin_client *admin_client_new_for_address(struct uv_loop_s *loop,
                                                  struct connection_options *connection,
                                                  const char *host, int32_t port);
/* Does the same with the settings of `a`. */
struct admin_client *admin_client_new_at(const struct admin_client *a, const char *host,
                                         int32_t port);
/* Frees the client without calling the callbacks of pending requests. Do not call this from such a
 * callback. The libuv loop must run afterwards to close the client's timers. Accepts NULL. */
void admin_client_free(struct admin_client *a);
/* Sends a Kafka request to `target`. Its `done` callback runs exactly once, asynchronously. Group
 * coordinators are looked up for every request, because they may have moved.
 *
 * Queries that need the controller use separate connections, so that they cannot block other
 * requests.
 *
 * The target cluster_node(N) is for the APIs that the broker's table marks API_RELAYED, and needs
 * an earlier Metadata or DescribeCluster response. If that lists N, the request is sent directly.
 * Otherwise a broker relays it to voter N, on a connection for that voter alone; if that fails, a
 * second broker tries. This needs DESCRIBE on the cluster, but no quorum. The broker section of
 * DescribeStatistics has the `voter_ids`. A relayed request fails with ERR_UNSUPPORTED if a node
 * runs Apache Kafka. If `kafka_error` is set, the relaying broker has responded, and
 * ERR_TIMEOUT or ERR_UNREACHABLE means that it cannot reach N. */
void admin_client_send(struct admin_client *a, struct cluster_target target,
                       const struct client_request *request);
/* See cluster_abandon_requests(). */
void admin_client_abandon_requests(struct admin_client *a, int32_t broker);
/* Calls `callback` after a delay, unless the client is freed first. */
void admin_client_defer(struct admin_client *a, uint64_t delay_ms, void (*callback)(void *ctx),
                        void *ctx);
struct uv_loop_s *admin_client_loop(const struct admin_client *a);
/* Raises the limit on the size of a response. Call this before the first request. */
void admin_client_set_max_response(struct admin_client *a, uint32_t bytes);
/* Returns true if the API is known to be read-only, or if the request only validates a change. */
bool admin_client_only_reads(const struct client_request *request);
/* Makes the client reject every other request with ERR_ACCESS. */
void admin_client_set_read_only(struct admin_client *a);
/* Returns true if the client is bootstrapped from controllers (KIP-919). Sets *active to the active
 * controller's id, or -1. */
bool admin_client_uses_controllers(const struct admin_client *a, int32_t *active);
/* Returns those controllers, or none if the client uses brokers. The next response invalidates
 * them. */
const struct cluster_node *admin_client_controllers(const struct admin_client *a, size_t *count);
/* Returns the cluster's id, or NULL before any broker or controller has responded. */
const char *admin_client_cluster_id(const struct admin_client *a);
/* Returns true if a connection to `broker` is ready. */
bool admin_client_is_connected(const struct admin_client *a, int32_t broker);
/* Returns the highest version of an API that a broker offers, or -1 if it offers none or is not
 * connected. */
int16_t admin_client_max_version(const struct admin_client *a, int32_t broker, int16_t api_key);
/* Returns true if a broker throttles the client, or did so less than `grace_ms` ago. */
bool admin_client_is_throttled(const struct admin_client *a, int64_t grace_ms);
/* See cluster_connect_error() and cluster_newest_metadata_offset(). */
enum err admin_client_connect_error(const struct admin_client *a, int32_t broker,
                                    struct err_text *text);
int64_t admin_client_newest_metadata_offset(const struct admin_client *a);
/* Returns true if a peer or the network has ever closed or refused one of its connections. */
bool admin_client_has_lost_connection(const struct admin_client *a);
/* Returns true if no address is reachable. `text` then lists each address with its error. */
bool admin_client_is_unreachable(const struct admin_client *a, struct err_text *text);
/* Returns true if SASL or TLS authentication failed at every address. */
bool admin_client_auth_failed(const struct admin_client *a);

/* Returns true if any client of the process has been receiving records slowly (`moves_records` in
 * conn.h), or has waited for a quota on records, since the previous call with this `mark`, which
 * starts as 0. A deadline that spans several requests should then start again. The requests' own
 * bounds still end the wait. */
bool admin_client_has_transferred_since(uint64_t *mark);

/* Opens a connection only for its TLS handshake; see connection_options_certificate(). */
void admin_client_probe(struct admin_client *a, const char *host, uint16_t port);
/* Abandons the probes that have not finished. */
void admin_client_close_probes(struct admin_client *a);
