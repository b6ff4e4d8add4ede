/* AddRaftVoter, RemoveRaftVoter and UpdateRaftVoter served (KIP-853), by who leads.
 *
 * HAPPY PATH of one that is added: nothing else is pending and the set before is committed; it is
 * asked for its ApiVersions, for it must support our kraft.version; it has caught up as an
 * observer; the new set goes into the log and holds at once; the answer leaves when the record is
 * committed, by a majority of the new set. One that is removed: likewise, and a leader that has
 * removed itself counts the others only, and resigns once that is committed.
 *
 * FAILURES. Something else is pending, the high watermark of this epoch is not known yet, the new
 * one does not answer, is behind, or the record is not committed in time: REQUEST_TIMED_OUT, and in
 * the last case it may be committed yet. The leader resigns: NOT_LEADER_OR_FOLLOWER, likewise. Two
 * changes never overlap, whatever became of the answers: the set before must be committed. Nor is
 * one removed whom the others could not do without. */
#include <inttypes.h>
#include <string.h>

#include "broker/quorum/quorum_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages.h"

enum { CAUGHT_UP_MS = 3600000 };
static const char feature_name[] = "kraft.version";

/* ---- answers ---- */

static void fill(struct quorum_call *call, int16_t error, const char *why)
{
    struct wire_str message = WIRE_STR_NULL;
    if (error != KAFKA_NONE && why != NULL) {
        message = wire_str(arena_strdup(call->arena, why));
    }
    if (call->api_key == API_ADD_RAFT_VOTER) {
        struct add_raft_voter_response *response = call->response;
        wire_defaults(&wire_add_raft_voter_response, response);
        response->error_code = error;
        response->error_message = message;
    } else {
        ASSERT(call->api_key == API_REMOVE_RAFT_VOTER);
        struct remove_raft_voter_response *response = call->response;
        wire_defaults(&wire_remove_raft_voter_response, response);
        response->error_code = error;
        response->error_message = message;
    }
}

static void answer(struct quorum_waiting *waiting, int16_t error, const char *why)
{
    fill(waiting->call, error, why);
    quorum_call_answer(waiting);
}

static void answer_change(struct quorum *quorum, int16_t error, const char *why)
{
    struct quorum_waiting *waiting = quorum->change.waiting;
    if (waiting != NULL) {
        quorum->change.waiting = NULL;
        answer(waiting, error, why);
    }
}

void quorum_change_end(struct quorum *quorum, int16_t error, const char *why)
{
    if (quorum->change.api_key == 0) {
        return;
    }
    answer_change(quorum, error, why);
    if (error != KAFKA_NONE) {
        trace_info(env_trace(quorum->env), "quorum: a change of the voters ends with %s: %s",
                   kafka_error_name(error), why);
    }
    quorum->change = (struct quorum_change){0};
}

/* ---- what any change asks for ---- */

static int16_t judge_leader(const struct quorum *quorum, struct wire_str cluster_id,
                            struct err_text *why)
{
    if (!quorum_our_cluster(quorum, cluster_id)) {
        err_set(why, "the request names another cluster than %s", quorum->config.cluster_id);
        return KAFKA_INCONSISTENT_CLUSTER_ID;
    }
    if (quorum->role != QUORUM_LEADER || quorum->broken || quorum->closing) {
        err_set(why, "node %" PRId32 " does not lead the quorum", quorum->config.node_id);
        return KAFKA_NOT_LEADER_OR_FOLLOWER;
    }
    return KAFKA_NONE;
}

/* The set before is committed, in an epoch that is our own. */
static bool settled_set(const struct quorum *quorum)
{
    const struct quorum_voters_entry *entry = quorum_history_at(&quorum->history, INT64_MAX);
    return entry != NULL && entry->offset < quorum_lead_watermark(quorum);
}

static int16_t judge_now(const struct quorum *quorum, struct err_text *why)
{
    if (quorum->change.api_key != 0) {
        err_set(why, "another change of the voters is pending: try again");
        return KAFKA_REQUEST_TIMED_OUT;
    }
    if (quorum_lead_watermark(quorum) < 0) {
        err_set(why, "the leader has committed nothing in its epoch yet: try again");
        return KAFKA_REQUEST_TIMED_OUT;
    }
    if (quorum_kraft_version(quorum) == 0) {
        err_set(why, "kraft.version is 0, the configuration names the voters: raise it to 1 first "
                     "(kafka-features upgrade --feature kraft.version=1)");
        return KAFKA_UNSUPPORTED_VERSION;
    }
    if (!settled_set(quorum)) {
        err_set(why, "the last change of the voters is not committed yet: try again");
        return KAFKA_REQUEST_TIMED_OUT;
    }
    return KAFKA_NONE;
}

static void begin(struct quorum *quorum, struct quorum_waiting *waiting)
{
    ASSERT(quorum->change.api_key == 0);
    quorum->change = (struct quorum_change){.api_key = waiting->call->api_key,
                                            .waiting = waiting,
                                            .offset = -1,
                                            .deadline_ms = env_now_ms(quorum->env) +
                                                           quorum->config.request_timeout_ms};
    list_push(&quorum->changing, &waiting->node);
}

/* False: the log failed, and with it the change. */
static bool append(struct quorum *quorum, const struct quorum_voter_set *set)
{
    int64_t offset = -1;
    if (!quorum_lead_voters(quorum, 0, set, &offset)) {
        return false;
    }
    quorum->change.offset = offset;
    quorum_change_committed(quorum);
    return true;
}

void quorum_change_committed(struct quorum *quorum)
{
    const struct quorum_change *change = &quorum->change;
    if (change->api_key != 0 && change->offset >= 0 &&
        quorum_lead_watermark(quorum) > change->offset) {
        quorum_change_end(quorum, KAFKA_NONE, NULL);
    }
}

/* ---- adding ---- */

static int16_t judge_add(const struct quorum *quorum, const struct quorum_voter *voter,
                         bool listeners, struct err_text *why)
{
    if (voter->id < 0 || uuid_is_zero(&voter->directory_id)) {
        err_set(why, "the request does not name a voter with its directory id");
        return KAFKA_INVALID_REQUEST;
    }
    if (!listeners || voter->port == 0) {
        err_set(why, "the request does not say where its listener %s is", quorum->config.listener);
        return KAFKA_INVALID_REQUEST;
    }
    int16_t error = judge_now(quorum, why);
    if (error != KAFKA_NONE) {
        return error;
    }
    if (quorum_set_find(quorum_voters(quorum), voter->id) != NULL ||
        voter->id == quorum->config.node_id) {
        err_set(why,
                "node %" PRId32 " is a voter already: remove the one with the other directory "
                "first",
                voter->id);
        return KAFKA_DUPLICATE_VOTER;
    }
    if (quorum_voters(quorum)->count == QUORUM_VOTERS_MAX) {
        err_set(why, "there are %d voters, more are not supported", QUORUM_VOTERS_MAX);
        return KAFKA_INVALID_REQUEST;
    }
    return KAFKA_NONE;
}

void quorum_serve_add(struct quorum *quorum, struct quorum_waiting *waiting)
{
    const struct add_raft_voter_request *request = waiting->call->request;
    struct err_text why = {{0}};
    struct quorum_voter voter = {.id = request->voter_id,
                                 .directory_id = request->voter_directory_id};
    bool listeners = QUORUM_TAKE_LISTENERS(&voter, request->listeners, quorum->config.listener);
    int16_t error = judge_leader(quorum, request->cluster_id, &why);
    if (error == KAFKA_NONE) {
        error = judge_add(quorum, &voter, listeners, &why);
    }
    if (error != KAFKA_NONE) {
        answer(waiting, error, why.text);
        return;
    }
    begin(quorum, waiting);
    quorum->change.voter = voter;
    quorum->change.ask = true;
    quorum->change.at_once = waiting->call->version >= 1 && !request->ack_when_committed;
    struct quorum_endpoint at = {.port = voter.port};
    memcpy(at.host, voter.host, sizeof at.host);
    (void)quorum_roster_meet(quorum, voter.id, &at);
    trace_info(env_trace(quorum->env), "quorum: node %" PRId32 " at %s:%u is to be a voter",
               voter.id, voter.host, (unsigned)voter.port);
}

static void ask_versions(struct quorum *quorum)
{
    struct quorum_peer *peer = quorum_contact_of(quorum, quorum->change.voter.id);
    ASSERT(peer != NULL);
    if (!quorum_may_send(quorum, peer)) {
        return;
    }
    struct api_versions_request request;
    wire_defaults(&wire_api_versions_request, &request);
    request.client_software_name = wire_str("barnabas");
    request.client_software_version = wire_str("1");
    quorum_send(quorum, peer, API_API_VERSIONS, 3, 4, &request);
}

void quorum_change_failed(struct quorum *quorum, struct quorum_peer *peer, enum err error)
{
    if (quorum->change.ask && quorum->change.voter.id == peer->voter.id) {
        quorum_change_end(quorum, KAFKA_REQUEST_TIMED_OUT,
                          error == ERR_REFUSED
                              ? "the new voter refused the connection; check that it "
                                "is running and that its endpoint is correct"
                              : "the new voter does not answer");
    }
}

static bool caught_up(const struct quorum *quorum, const struct quorum_voter *voter)
{
    const struct quorum_observer *observer =
        quorum_observer_of(quorum, voter->id, &voter->directory_id);
    return observer != NULL && observer->seen.last_caught_up_ms > 0 &&
           env_now_ms(quorum->env) - observer->fetched_at_ms < CAUGHT_UP_MS;
}

/* It supports what we do. */
static bool take_range(const struct quorum *quorum, const struct api_versions_response *versions,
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

void quorum_change_asked(struct quorum *quorum, struct quorum_peer *peer, const void *response)
{
    const struct api_versions_response *versions = response;
    struct quorum_change *change = &quorum->change;
    if (!change->ask || change->voter.id != peer->voter.id || quorum->role != QUORUM_LEADER) {
        return;
    }
    change->ask = false;
    if (versions->error_code != KAFKA_NONE) {
        quorum_change_end(quorum, KAFKA_REQUEST_TIMED_OUT,
                          "the new voter answered ApiVersions with an error");
        return;
    }
    if (!take_range(quorum, versions, &change->voter)) {
        quorum_change_end(quorum, KAFKA_INVALID_REQUEST,
                          "the new voter does not support the cluster's kraft.version");
        return;
    }
    if (!caught_up(quorum, &change->voter)) {
        quorum_change_end(quorum, KAFKA_REQUEST_TIMED_OUT,
                          "the new voter has not caught up with the metadata log");
        return;
    }
    struct quorum_voter_set *set = mem_zalloc(sizeof *set);
    *set = *quorum_voters(quorum);
    bool added = quorum_set_add(set, &change->voter);
    ASSERT(added);
    if (append(quorum, set) && change->at_once) {
        answer_change(quorum, KAFKA_NONE, NULL);
    }
    mem_free(set);
}

/* ---- removing ---- */

/* Whoever is left must be able to go on: a majority of them is up and has taken part in this epoch.
 * Kafka does not ask for that; a voter removed while another one is down for good would leave a
 * quorum that never decides anything again, that change included. */
static bool can_go_on(const struct quorum *quorum, int32_t without)
{
    int64_t since_ms = env_now_ms(quorum->env) - (int64_t)quorum->config.fetch_timeout_ms * 3 / 2;
    int32_t left = 0;
    int32_t up = 0;
    FOR_EACH_VOTER(quorum, i) {
        const struct quorum_peer *peer = &quorum->peers[i];
        bool self = peer->voter.id == quorum->config.node_id;
        bool takes_part = peer->heard_at_ms >= 0 && peer->heard_at_ms >= since_ms &&
                          peer->seen.end_offset > quorum->epoch_start_offset;
        left += peer->voter.id != without;
        up += peer->voter.id != without && (self || takes_part);
    }
    return 2 * up > left;
}

void quorum_serve_remove(struct quorum *quorum, struct quorum_waiting *waiting)
{
    const struct remove_raft_voter_request *request = waiting->call->request;
    struct err_text why = {{0}};
    int16_t error = judge_leader(quorum, request->cluster_id, &why);
    if (error == KAFKA_NONE &&
        (request->voter_id < 0 || uuid_is_zero(&request->voter_directory_id))) {
        err_set(&why, "the request does not name a voter with its directory id");
        error = KAFKA_INVALID_REQUEST;
    }
    if (error == KAFKA_NONE) {
        error = judge_now(quorum, &why);
    }
    const struct quorum_voter *voter = quorum_set_find(quorum_voters(quorum), request->voter_id);
    if (error == KAFKA_NONE &&
        (voter == NULL || !uuid_equal(&voter->directory_id, &request->voter_directory_id) ||
         quorum_voters(quorum)->count == 1)) {
        err_set(&why,
                voter == NULL ? "node %" PRId32 " is no voter"
                              : "voter %" PRId32 " has another directory id, or is the last",
                request->voter_id);
        error = KAFKA_VOTER_NOT_FOUND;
    }
    if (error == KAFKA_NONE && !can_go_on(quorum, request->voter_id)) {
        err_set(&why, "the voters that are left have no majority that is up: bring them back, or "
                      "remove those first that are not coming back");
        error = KAFKA_REQUEST_TIMED_OUT;
    }
    if (error != KAFKA_NONE) {
        answer(waiting, error, why.text);
        return;
    }
    begin(quorum, waiting);
    trace_info(env_trace(quorum->env), "quorum: node %" PRId32 " is to be a voter no more",
               request->voter_id);
    struct quorum_voter_set *set = mem_zalloc(sizeof *set);
    *set = *quorum_voters(quorum);
    quorum_set_remove(set, request->voter_id);
    (void)append(quorum, set);
    mem_free(set);
}

/* ---- updating ---- */

static int16_t judge_update(const struct quorum *quorum,
                            const struct update_raft_voter_request *request,
                            const struct quorum_voter *voter, bool listeners)
{
    if (!quorum_our_cluster(quorum, request->cluster_id)) {
        return KAFKA_INCONSISTENT_CLUSTER_ID;
    }
    int16_t error = quorum_judge_fetch(quorum, request->current_leader_epoch);
    if (error != KAFKA_NONE) {
        return error;
    }
    if (voter->id < 0 || uuid_is_zero(&voter->directory_id) || !listeners || voter->port == 0 ||
        voter->min_version < 0 || voter->max_version < voter->min_version) {
        return KAFKA_INVALID_REQUEST;
    }
    int16_t version = quorum_kraft_version(quorum);
    bool ready = quorum->change.api_key == 0 && quorum_lead_watermark(quorum) >= 0 &&
                 (version > 0 ? settled_set(quorum) : quorum->told_voters != NULL);
    if (!ready) {
        return KAFKA_REQUEST_TIMED_OUT;
    }
    if (version < voter->min_version || version > voter->max_version) {
        return KAFKA_INVALID_REQUEST;
    }
    const struct quorum_voter *known = quorum_set_find(quorum_voters(quorum), voter->id);
    bool it = known != NULL && quorum_key_fits(known, voter->id, &voter->directory_id);
    return it ? KAFKA_NONE : KAFKA_VOTER_NOT_FOUND;
}

/* At version 0 the leader keeps it in mind only, until the version is raised. */
static void update(struct quorum *quorum, const struct quorum_voter *voter)
{
    struct quorum_voter_set *set = mem_zalloc(sizeof *set);
    bool logged = quorum_kraft_version(quorum) > 0;
    *set = logged ? *quorum_voters(quorum) : *quorum->told_voters;
    quorum_set_remove(set, voter->id);
    bool added = quorum_set_add(set, voter);
    ASSERT(added);
    if (!logged) {
        *quorum->told_voters = *set;
    } else if (!quorum_voter_equal(quorum_set_find(quorum_voters(quorum), voter->id), voter)) {
        int64_t offset = -1;
        (void)quorum_lead_voters(quorum, 0, set, &offset);
    }
    mem_free(set);
    struct quorum_peer *peer = quorum_peer_of(quorum, voter->id);
    if (peer != NULL && quorum->role == QUORUM_LEADER && voter->id != quorum->config.node_id) {
        quorum_lead_heard(quorum, peer);
    }
}

void quorum_serve_update(struct quorum *quorum, struct quorum_waiting *waiting)
{
    const struct update_raft_voter_request *request = waiting->call->request;
    struct update_raft_voter_response *response = waiting->call->response;
    wire_defaults(&wire_update_raft_voter_response, response);
    struct quorum_voter voter = {
        .id = request->voter_id,
        .directory_id = request->voter_directory_id,
        .min_version = request->k_raft_version_feature.min_supported_version,
        .max_version = request->k_raft_version_feature.max_supported_version};
    bool listeners = QUORUM_TAKE_LISTENERS(&voter, request->listeners, quorum->config.listener);
    response->error_code = judge_update(quorum, request, &voter, listeners);
    if (response->error_code == KAFKA_NONE) {
        update(quorum, &voter);
    }
    struct quorum_endpoint at;
    response->current_leader.leader_id = quorum->now.leader_id;
    response->current_leader.leader_epoch = quorum->now.epoch;
    if (quorum_leader_endpoint(quorum, &at)) {
        response->current_leader.host = wire_str(arena_strdup(waiting->call->arena, at.host));
        response->current_leader.port = at.port;
    }
    quorum_call_answer(waiting);
}

/* ---- as time goes by ---- */

void quorum_change_step(struct quorum *quorum)
{
    struct quorum_change *change = &quorum->change;
    if (quorum->role != QUORUM_LEADER) {
        return;
    }
    if (change->api_key != 0 && env_now_ms(quorum->env) >= change->deadline_ms) {
        quorum_change_end(quorum, KAFKA_REQUEST_TIMED_OUT,
                          change->offset >= 0 ? "the new voters have not committed it in time"
                                              : "the new voter did not answer in time");
    } else if (change->ask) {
        ask_versions(quorum);
    }
    if (!quorum_votes(quorum) && settled_set(quorum)) {
        quorum_step_down(quorum, "it is no voter any more");
    }
}
