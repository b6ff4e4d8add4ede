/* The handlers of inbound requests. */
#pragma once

#include "broker/quorum/outbound/outbound.h"

void quorum_handle_fetch(struct quorum *quorum, struct quorum_pending *pending);

void quorum_cancel_fetch_snapshot(struct quorum_pending *pending);
void quorum_handle_fetch_snapshot(struct quorum *quorum, struct quorum_pending *pending);

void quorum_handle_vote(struct quorum *quorum, struct quorum_pending *pending);
void quorum_handle_begin_epoch(struct quorum *quorum, struct quorum_pending *pending);
void quorum_handle_end_epoch(struct quorum *quorum, struct quorum_pending *pending);

void quorum_handle_add_voter(struct quorum *quorum, struct quorum_pending *pending);
void quorum_on_api_versions_failed(struct quorum *quorum, struct quorum_peer *peer, enum err error);
void quorum_on_api_versions(struct quorum *quorum, struct quorum_peer *peer, const void *response);
void quorum_handle_remove_voter(struct quorum *quorum, struct quorum_pending *pending);
void quorum_handle_update_voter(struct quorum *quorum, struct quorum_pending *pending);
/* Fails the pending voter change if it has timed out, or sends ApiVersions to the voter being
 * added. Returns true if the leader must resign, because its own removal has committed. */
bool quorum_change_poll(struct quorum *quorum);

bool quorum_cluster_id_matches(const struct quorum *quorum, struct wire_str cluster_id);
/* Returns INCONSISTENT_CLUSTER_ID if a request is for another cluster, INVALID_REQUEST if it is not
 * for the metadata partition, and NONE otherwise. */
enum kafka_error quorum_validate_target(const struct quorum *quorum, struct wire_str cluster_id,
                                        bool is_metadata_partition);
/* Returns a Kafka error code unless this node can serve requests as the leader of `epoch`. */
enum kafka_error quorum_validate_leader_epoch(const struct quorum *quorum, int32_t epoch);
/* Likewise for a Fetch or FetchSnapshot request. One that repairs damage needs no leader. */
enum kafka_error quorum_validate_source(const struct quorum_pending *pending);
