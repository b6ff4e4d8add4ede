/* Handles AddRaftVoter, RemoveRaftVoter and UpdateRaftVoter on the leader (KIP-853).
 *
 * Happy path: no change is pending and the current voter set is committed. The leader checks
 * through ApiVersions that a new voter supports the cluster's kraft.version, and that it has caught
 * up as an observer. The new set takes effect when it is appended, and the response is sent when a
 * majority of the new set has committed it. A leader that removes itself stops counting its own log
 * and resigns after the commit.
 *
 * Failure modes: REQUEST_TIMED_OUT is returned if another change is uncommitted, the leader has
 * committed nothing in its epoch, the new voter is unreachable or lagging, a removal would leave no
 * live majority, two nodes run with the voter's ID, or the record does not commit in time.
 * NOT_LEADER_OR_FOLLOWER is returned if the leader resigns. In the last two cases the change may
 * still commit. */
#include "broker/quorum/handlers/handlers.h"
#include "broker/quorum/state/peer_table.h"
#include "broker/quorum/state/voter_history.h"
#include "broker/quorum/state/voter_set.h"
#include "common/base/runbooks.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/add_raft_voter.h"
#include "common/wire/messages/api_versions.h"
#include "common/wire/messages/remove_raft_voter.h"
#include "common/wire/messages/update_raft_voter.h"

enum { CAUGHT_UP_MS = 3600000 };
static const char feature_name[] = "kraft.version";

static enum kafka_error check_leader(const struct quorum *quorum, struct wire_str cluster_id,
                                     struct err_text *why)
{
    if (!quorum_cluster_id_matches(quorum, cluster_id)) {
        err_set(why, "the request's cluster ID does not match %s", quorum->config.cluster_id);
        return KAFKA_INCONSISTENT_CLUSTER_ID;
    }
    if (quorum->role != QUORUM_LEADER || quorum->failed || quorum->closing) {
        err_set(why, "node %" PRId32 " is not the quorum leader", quorum->config.node_id);
        return KAFKA_NOT_LEADER_OR_FOLLOWER;
    }
    return KAFKA_NONE;
}

/* Returns true if the latest VotersRecord is committed and this leader has committed a record in
 * its own epoch. */
static bool voter_set_is_committed(const struct quorum *quorum)
{
    const struct quorum_voters_entry *entry = voter_history_at(&quorum->voter_history, INT64_MAX);
    return entry != NULL && entry->offset < quorum_leader_watermark(quorum);
}

/* Allows one voter change at a time, so that the majorities of any two sets in use overlap. If the
 * leader of {1,2,3} added nodes 4 and 5 before either change was committed, nodes 1, 4 and 5 could
 * commit records while nodes 2 and 3 elect a leader that overwrites them. See
 * tests/scenarios/quorum/voter-change.txt. */
static enum kafka_error check_change_allowed(const struct quorum *quorum, struct err_text *why)
{
    if (quorum->leader.change.api_key != 0) {
        err_set(why, "another voter change is in progress; retry later");
        return KAFKA_REQUEST_TIMED_OUT;
    }
    if (quorum_leader_watermark(quorum) < 0) {
        err_set(why, "the leader has not committed a record in its epoch yet; retry later");
        return KAFKA_REQUEST_TIMED_OUT;
    }
    if (quorum_kraft_version(quorum) == 0) {
        err_set(why, "the voter set is static because kraft.version is 0; upgrade it first "
                     "(barnabas cluster alter --upgrade-feature kraft.version=1)");
        return KAFKA_UNSUPPORTED_VERSION;
    }
    if (!voter_set_is_committed(quorum)) {
        err_set(why, "the previous voter change is not committed yet; retry later");
        return KAFKA_REQUEST_TIMED_OUT;
    }
    return KAFKA_NONE;
}

static void begin_change(struct quorum *quorum, struct quorum_pending *pending, int32_t voter_id)
{
    const struct api_call *call = pending->call;
    ASSERT(quorum->leader.change.api_key == 0);
    quorum->leader.change = (struct quorum_change){
        .api_key = call->api_key,
        .pending = pending,
        .offset = -1,
        .deadline_ms = env_now_ms(quorum->env) + quorum->config.request_timeout_ms};
    list_push(&quorum->requests.voter_changes, &pending->node);
    audit_add(&quorum->leader.change.audit, call->principal != NULL ? call->principal : "this node",
              "%s voter %" PRId32, call->api_key == WIRE_ADD_RAFT_VOTER ? "added" : "removed",
              voter_id);
}

/* Appends a VotersRecord for the pending voter change. Returns false if the append failed, which
 * also fails the voter change. */
static bool append_voter_set(struct quorum *quorum, const struct quorum_voter_set *set)
{
    int64_t offset = -1;
    if (!quorum_append_voters(quorum, 0, set, &offset)) {
        return false;
    }
    quorum->leader.change.offset = offset;
    quorum_change_committed(quorum);
    return true;
}

static enum kafka_error validate_add(const struct quorum *quorum, const struct quorum_voter *voter,
                                     bool listeners_valid, struct err_text *why)
{
    if (voter->id < 0 || uuid_is_zero(&voter->directory_id)) {
        err_set(why, "the request must contain a valid voter ID and directory ID");
        return KAFKA_INVALID_REQUEST;
    }
    if (!listeners_valid || voter->port == 0) {
        err_set(why, "the request must contain a valid endpoint for listener %s",
                quorum->config.listener);
        return KAFKA_INVALID_REQUEST;
    }
    RETURN_IF_ERROR(check_change_allowed(quorum, why));
    if (quorum_set_find(quorum_voters(quorum), voter->id) != NULL ||
        voter->id == quorum->config.node_id) {
        err_set(why,
                "node %" PRId32 " is already a voter; to change its directory ID, remove it first",
                voter->id);
        return KAFKA_DUPLICATE_VOTER;
    }
    if (quorum_voters(quorum)->count == QUORUM_VOTERS_MAX) {
        err_set(why, "the quorum already has the maximum of %d voters", QUORUM_VOTERS_MAX);
        return KAFKA_INVALID_REQUEST;
    }
    return KAFKA_NONE;
}

void quorum_handle_add_voter(struct quorum *quorum, struct quorum_pending *pending)
{
    const struct add_raft_voter_request *request = pending->call->request;
    struct err_text why = {{0}};
    struct quorum_voter voter = {.id = request->voter_id,
                                 .directory_id = request->voter_directory_id};
    bool listeners_valid =
        QUORUM_PARSE_LISTENERS(&voter, request->listeners, quorum->config.listener);
    enum kafka_error error = check_leader(quorum, request->cluster_id, &why);
    if (error == KAFKA_NONE) {
        error = validate_add(quorum, &voter, listeners_valid, &why);
    }
    if (error != KAFKA_NONE) {
        quorum_voter_request_respond(pending, error, why.text);
        return;
    }
    begin_change(quorum, pending, request->voter_id);
    quorum->leader.change.voter = voter;
    quorum->leader.change.awaiting_versions = true;
    quorum->leader.change.ack_on_append =
        pending->call->version >= 1 && !request->ack_when_committed;
    struct quorum_endpoint at = {.port = voter.port};
    memcpy(at.host, voter.host, sizeof at.host);
    (void)quorum_add_peer(quorum, voter.id, &at);
    env_info(quorum->env, "quorum: node %" PRId32 " at %s:%u is being added as a voter", voter.id,
             voter.host, (unsigned)voter.port);
}

static void send_api_versions(struct quorum *quorum)
{
    struct quorum_peer *peer = quorum_find_peer(quorum, quorum->leader.change.voter.id);
    ASSERT(peer != NULL);
    if (!quorum_may_send(quorum, peer)) {
        return;
    }
    WIRE_MESSAGE(api_versions_request, request);
    request.client_software_name = wire_str("barnabas");
    request.client_software_version = wire_str("1");
    quorum_send(quorum, peer, WIRE_API_VERSIONS, 3, 4, &request);
}

void quorum_on_api_versions_failed(struct quorum *quorum, struct quorum_peer *peer, enum err error)
{
    if (quorum->leader.change.awaiting_versions &&
        quorum->leader.change.voter.id == peer->voter.id) {
        quorum_change_end(quorum, KAFKA_REQUEST_TIMED_OUT,
                          error == ERR_REFUSED
                              ? "the new voter refused the connection; check that it "
                                "is running and that its endpoint is correct"
                              : "the new voter did not respond to ApiVersions");
    }
}

static bool caught_up(struct quorum *quorum, const struct quorum_voter *voter)
{
    const struct quorum_observer *observer =
        quorum_find_observer(quorum, voter->id, &voter->directory_id);
    return observer != NULL && observer->progress.last_caught_up_ms > 0 &&
           env_now_ms(quorum->env) - observer->fetched_at_ms < CAUGHT_UP_MS;
}

/* Stores the voter's supported kraft.version range. Returns true if it includes the current
 * level. */
static bool read_supported_versions(const struct quorum *quorum,
                                    const struct api_versions_response *versions,
                                    struct quorum_voter *voter)
{
    for (int32_t i = 0; i < versions->supported_features.count; i++) {
        if (wire_str_is(versions->supported_features.items[i].name, feature_name)) {
            voter->min_version = versions->supported_features.items[i].min_version;
            voter->max_version = versions->supported_features.items[i].max_version;
        }
    }
    int16_t version = quorum_kraft_version(quorum);
    return voter->min_version <= version && version <= voter->max_version;
}

void quorum_on_api_versions(struct quorum *quorum, struct quorum_peer *peer, const void *response)
{
    const struct api_versions_response *versions = response;
    struct quorum_change *change = &quorum->leader.change;
    if (!change->awaiting_versions || change->voter.id != peer->voter.id ||
        quorum->role != QUORUM_LEADER) {
        return;
    }
    change->awaiting_versions = false;
    if (versions->error_code != KAFKA_NONE) {
        quorum_change_end(quorum, KAFKA_REQUEST_TIMED_OUT,
                          "the new voter returned an error for ApiVersions");
        return;
    }
    if (!read_supported_versions(quorum, versions, &change->voter)) {
        quorum_change_end(quorum, KAFKA_INVALID_REQUEST,
                          "the new voter does not support the cluster's kraft.version");
        return;
    }
    if (!caught_up(quorum, &change->voter)) {
        quorum_change_end(quorum, KAFKA_REQUEST_TIMED_OUT,
                          "the new voter has not caught up with the metadata log");
        return;
    }
    AUTO_FREE struct quorum_voter_set *set = mem_dup(quorum_voters(quorum), sizeof *set);
    bool added = quorum_set_add(set, &change->voter);
    ASSERT(added);
    if (append_voter_set(quorum, set) && change->ack_on_append) {
        quorum_change_respond(quorum, KAFKA_NONE, NULL);
    }
}

/* Returns true if a majority of the remaining voters is alive and has replicated records of this
 * epoch. Kafka has no such check. Without it, removing a live voter while another is permanently
 * down would leave a quorum that can never commit again. */
static bool has_live_majority(const struct quorum *quorum, int32_t removed_id)
{
    int64_t since_ms = env_now_ms(quorum->env) - quorum_majority_timeout_ms(quorum);
    int32_t left = 0;
    int32_t up = 0;
    FOR_EACH_VOTER(quorum, i) {
        const struct quorum_peer *peer = &quorum->peers[i];
        bool self = peer->voter.id == quorum->config.node_id;
        bool is_live = peer->last_contact_ms >= 0 && peer->last_contact_ms >= since_ms &&
                       peer->progress.end_offset > quorum->leader.epoch_start_offset;
        left += peer->voter.id != removed_id;
        up += peer->voter.id != removed_id && (self || is_live);
    }
    return 2 * up > left;
}

/* Returns true if the voter runs at the same time as another node with its ID. With auto-join, that
 * node assumes that the voter is its own former disk, and asks to remove it. The two nodes would
 * then keep replacing each other. Kafka has no such check. */
static bool runs_beside_duplicate(struct quorum *quorum, const struct quorum_voter *voter)
{
    int64_t since_ms = env_now_ms(quorum->env) - quorum_majority_timeout_ms(quorum);
    const struct quorum_peer *peer = quorum_find_voter(quorum, voter->id);
    ASSERT(peer != NULL);
    return peer->last_contact_ms >= since_ms &&
           ARRAY_ANY(other, quorum->leader.observers, quorum->leader.observer_count,
                     other->id == voter->id &&
                         !uuid_equal(&other->progress.directory_id, &voter->directory_id) &&
                         other->fetched_at_ms >= since_ms &&
                         other->first_fetched_at_ms < peer->last_contact_ms);
}

static enum kafka_error validate_remove(struct quorum *quorum,
                                        const struct remove_raft_voter_request *request,
                                        struct err_text *why)
{
    RETURN_IF_ERROR(check_leader(quorum, request->cluster_id, why));
    if (request->voter_id < 0 || uuid_is_zero(&request->voter_directory_id)) {
        err_set(why, "the request must contain a valid voter ID and directory ID");
        return KAFKA_INVALID_REQUEST;
    }
    RETURN_IF_ERROR(check_change_allowed(quorum, why));
    const struct quorum_voter *voter = quorum_set_find(quorum_voters(quorum), request->voter_id);
    if (voter == NULL || !uuid_equal(&voter->directory_id, &request->voter_directory_id) ||
        quorum_voters(quorum)->count == 1) {
        err_set(why,
                voter == NULL ? "node %" PRId32 " is not a voter"
                              : "voter %" PRId32 " cannot be removed: its directory ID does not "
                                "match the request, or it is the only voter",
                request->voter_id);
        return KAFKA_VOTER_NOT_FOUND;
    }
    if (runs_beside_duplicate(quorum, voter)) {
        err_set(why,
                "node.id %" PRId32 " is in use by a running voter and by another node; stop one of "
                "them (" RUNBOOK_DUPLICATE_NODE ")",
                voter->id);
        return KAFKA_REQUEST_TIMED_OUT;
    }
    if (!has_live_majority(quorum, request->voter_id)) {
        err_set(why, "removing this voter would leave the quorum without a live majority; restart "
                     "or remove the offline voters first");
        return KAFKA_REQUEST_TIMED_OUT;
    }
    return KAFKA_NONE;
}

void quorum_handle_remove_voter(struct quorum *quorum, struct quorum_pending *pending)
{
    const struct remove_raft_voter_request *request = pending->call->request;
    struct err_text why = {{0}};
    enum kafka_error error = validate_remove(quorum, request, &why);
    if (error != KAFKA_NONE) {
        quorum_voter_request_respond(pending, error, why.text);
        return;
    }
    begin_change(quorum, pending, request->voter_id);
    env_info(quorum->env, "quorum: node %" PRId32 " is being removed from the voter set",
             request->voter_id);
    AUTO_FREE struct quorum_voter_set *set = mem_dup(quorum_voters(quorum), sizeof *set);
    quorum_set_remove(set, request->voter_id);
    (void)append_voter_set(quorum, set);
}

static enum kafka_error validate_update(const struct quorum *quorum,
                                        const struct update_raft_voter_request *request,
                                        const struct quorum_voter *voter, bool listeners_valid)
{
    if (!quorum_cluster_id_matches(quorum, request->cluster_id)) {
        return KAFKA_INCONSISTENT_CLUSTER_ID;
    }
    RETURN_IF_ERROR(quorum_validate_leader_epoch(quorum, request->current_leader_epoch));
    if (voter->id < 0 || uuid_is_zero(&voter->directory_id) || !listeners_valid ||
        voter->port == 0 || voter->min_version < 0 || voter->max_version < voter->min_version) {
        return KAFKA_INVALID_REQUEST;
    }
    int16_t version = quorum_kraft_version(quorum);
    bool ready =
        quorum->leader.change.api_key == 0 && quorum_leader_watermark(quorum) >= 0 &&
        (version > 0 ? voter_set_is_committed(quorum) : quorum->leader.reported_voters != NULL);
    if (!ready) {
        return KAFKA_REQUEST_TIMED_OUT;
    }
    if (version < voter->min_version || version > voter->max_version) {
        return KAFKA_INVALID_REQUEST;
    }
    const struct quorum_voter *known = quorum_set_find(quorum_voters(quorum), voter->id);
    bool matches =
        known != NULL && quorum_voter_key_matches(known, voter->id, &voter->directory_id);
    return matches ? KAFKA_NONE : KAFKA_VOTER_NOT_FOUND;
}

/* Applies an UpdateRaftVoter request by appending a VotersRecord if the voter's entry changed. At
 * kraft.version 0 the log has no voter records, so the entry is only kept in memory for a later
 * upgrade to version 1. */
static void update_voter(struct quorum *quorum, const struct quorum_voter *voter)
{
    AUTO_FREE struct quorum_voter_set *set = mem_zalloc(sizeof *set);
    bool logged = quorum_kraft_version(quorum) > 0;
    *set = logged ? *quorum_voters(quorum) : *quorum->leader.reported_voters;
    quorum_set_remove(set, voter->id);
    bool added = quorum_set_add(set, voter);
    ASSERT(added);
    if (!logged) {
        *quorum->leader.reported_voters = *set;
    } else if (!quorum_voter_equal(quorum_set_find(quorum_voters(quorum), voter->id), voter)) {
        int64_t offset = -1;
        (void)quorum_append_voters(quorum, 0, set, &offset);
    }
    struct quorum_peer *peer = quorum_find_voter(quorum, voter->id);
    if (peer != NULL && quorum->role == QUORUM_LEADER && voter->id != quorum->config.node_id) {
        quorum_mark_voter_alive(quorum, peer);
    }
}

void quorum_handle_update_voter(struct quorum *quorum, struct quorum_pending *pending)
{
    const struct update_raft_voter_request *request = pending->call->request;
    struct update_raft_voter_response *response = pending->call->response;
    wire_defaults(&wire_update_raft_voter_response, response);
    struct quorum_voter voter = {
        .id = request->voter_id,
        .directory_id = request->voter_directory_id,
        .min_version = request->k_raft_version_feature.min_supported_version,
        .max_version = request->k_raft_version_feature.max_supported_version};
    bool listeners_valid =
        QUORUM_PARSE_LISTENERS(&voter, request->listeners, quorum->config.listener);
    response->error_code = validate_update(quorum, request, &voter, listeners_valid);
    if (response->error_code == KAFKA_NONE) {
        update_voter(quorum, &voter);
    }
    struct quorum_endpoint at;
    response->current_leader.leader_id = quorum->election.leader_id;
    response->current_leader.leader_epoch = quorum->election.epoch;
    if (quorum_leader_endpoint(quorum, pending->call->listener, &at)) {
        response->current_leader.host = wire_str(arena_strdup(pending->call->arena, at.host));
        response->current_leader.port = at.port;
    }
    quorum_respond(pending);
}

bool quorum_change_poll(struct quorum *quorum)
{
    struct quorum_change *change = &quorum->leader.change;
    if (quorum->role != QUORUM_LEADER) {
        return false;
    }
    if (change->api_key != 0 && env_now_ms(quorum->env) >= change->deadline_ms) {
        quorum_change_end(quorum, KAFKA_REQUEST_TIMED_OUT,
                          change->offset >= 0 ? "the new voter set was not committed in time"
                                              : "the new voter did not respond in time");
    } else if (change->awaiting_versions) {
        send_api_versions(quorum);
    }
    return !quorum_self_is_voter(quorum) && voter_set_is_committed(quorum);
}
