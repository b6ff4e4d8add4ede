/* Unclean recovery (KIP-966): an unclean election takes the replica with the most complete log.
 *
 * Happy path: a partition loses its leader, so its logs stop changing -> heartbeat responses ask
 * each replica for its log position, in private tags -> the next heartbeats report it -> an
 * election that an operator or unclean.leader.election.enable allows compares the positions.
 * Heartbeats carry them because a controller may have no access to the brokers' listeners.
 *
 * Positions never prove that a log is complete, because a lost replica may have committed records
 * alone. Only the ELR proves that (eligible_leaders.c), so a comparison starts no election.
 *
 * Failure modes:
 * - A position is valid for one leader epoch and one broker epoch. It is stored in the session, so
 *   a new controller asks again.
 * - A running broker has not reported, for example because it is recovering the log. The election
 *   waits until the broker is fenced, or for REPORT_WAIT_MS.
 * - After an outage, the first broker to return may have the shortest log. The election waits for
 *   fenced replicas until no replica has returned for UNCLEAN_RETURN_WAIT_MS.
 * - Apache Kafka reports nothing. Such a replica ranks above an empty or offline
 *   log, and rank_of() and the assignment order decide between it and the best reported log.
 * - Damage only breaks ties. A longer, damaged log is repaired from the shorter ones, whereas a
 *   shorter leader would discard intact records. */
#include "broker/controller/controller_internal.h"
#include "broker/metadata/held_topics.h"
#include "broker/metadata/partitions_by_broker.h"
#include "common/wire/messages/broker_heartbeat.h"

enum { REPORT_WAIT_MS = 300000 /* the default of KIP-966's unclean.recovery.timeout.ms */ };
enum { POSITIONS_PER_HEARTBEAT_MAX = 5000 };

struct position_key {
    struct uuid topic_id;
    int32_t partition;
};

/* A session has at most one for each of its broker's replicas. */
struct replica_position {
    struct position_key key;
    int32_t leader_epoch;
    int64_t asked_ms;
    bool is_reported;
    struct broker_heartbeat_request_log_position log;
    UT_hash_handle hh;
};

static struct replica_position *find_position(const struct session *session,
                                              const struct uuid *topic_id, int32_t partition,
                                              int32_t leader_epoch)
{
    struct position_key key = {*topic_id, partition};
    struct replica_position *position = HASH_GET(session->positions, &key, sizeof key);
    return position != NULL && position->leader_epoch == leader_epoch ? position : NULL;
}

void unclean_recovery_drop_positions(struct session *session, const struct image *image)
{
    HASH_FOREACH(position, session->positions) {
        const struct position_key *key = &position->key;
        const struct image_partition *partition =
            image != NULL ? image_partition_of(image, &key->topic_id, key->partition) : NULL;
        if (partition == NULL || partition->leader_epoch != position->leader_epoch) {
            HASH_DEL(session->positions, position);
            mem_free(position);
        }
    }
    session->positions_offset = -1;
}

/* Returns true if the broker is to be asked for its position, and notes when it first was. */
static bool ask_if_unreported(struct session *session, const struct image_topic *topic,
                              const struct image_partition *partition)
{
    if (partition->replicas.count == 1 || !ids_contain(partition->replicas, session->broker_id)) {
        return false;
    }
    struct replica_position *position =
        find_position(session, &topic->id, partition->partition, partition->leader_epoch);
    if (position == NULL) {
        position = mem_zalloc(sizeof *position);
        position->key = (struct position_key){topic->id, partition->partition};
        position->leader_epoch = partition->leader_epoch;
        position->asked_ms = session->evidence.last_heartbeat_ms;
        HASH_ADD(hh, session->positions, key, sizeof position->key, position);
    }
    return !position->is_reported &&
           session->evidence.last_heartbeat_ms - position->asked_ms < REPORT_WAIT_MS;
}

void unclean_recovery_on_heartbeat(struct controller *controller, struct session *session,
                                   struct api_call *call)
{
    const struct broker_heartbeat_request *request = call->request;
    struct broker_heartbeat_response *response = call->response;
    session->reports_positions = request->reports_log_positions;
    if (!session->reports_positions ||
        session->positions_offset == image_offset(controller->image)) {
        return;
    }
    unclean_recovery_drop_positions(session, controller->image);
    FOR_EACH_ITEM(log, request->log_positions) {
        struct replica_position *position =
            find_position(session, &log->topic_id, log->partition, log->leader_epoch);
        if (position != NULL) {
            position->is_reported = true;
            position->log = *log;
            election_retry_now(controller);
        }
    }
    AUTO_FREE struct broker_heartbeat_response_wanted_position *wanted = NULL;
    size_t count = 0;
    size_t capacity = 0;
    FOR_EACH_IN_SET(at, controller->image, IMAGE_LEADERLESS, NO_BROKER) {
        if (ask_if_unreported(session, at.topic, at.partition)) {
            *MEM_PUSH(wanted, count, capacity) = (struct broker_heartbeat_response_wanted_position){
                .topic_id = at.topic->id,
                .partition = at.partition->partition,
                .leader_epoch = at.partition->leader_epoch};
        }
        if (count == POSITIONS_PER_HEARTBEAT_MAX) {
            break;
        }
    }
    if (count == 0) {
        session->positions_offset = image_offset(controller->image);
        return;
    }
    response->wanted_positions.count = (int32_t)count;
    response->wanted_positions.items = arena_dup(call->arena, wanted, count * sizeof *wanted);
}

static const struct replica_position *position_of(const struct partition_change *change, int32_t id)
{
    const struct session *session = session_if_heard(change->controller, id);
    return session == NULL
               ? NULL
               : find_position(session, &change->topic->id, change->partition->partition,
                               change->partition->leader_epoch);
}

/* Returns the log that broker `id` has reported, or NULL. */
static const struct broker_heartbeat_request_log_position *
log_of(const struct partition_change *change, int32_t id)
{
    const struct replica_position *position = position_of(change, id);
    return position != NULL && position->is_reported ? &position->log : NULL;
}

static bool is_report_due(const struct partition_change *change, const struct session *session)
{
    const struct replica_position *position = position_of(change, session->broker_id);
    if (position == NULL) {
        return session->reports_positions;
    }
    return !position->is_reported &&
           env_now_ms(change->controller->env) - position->asked_ms < REPORT_WAIT_MS;
}

enum unclean_wait unclean_recovery_wait(const struct partition_change *change)
{
    int64_t now_ms = env_now_ms(change->controller->env);
    int32_t live_count = 0;
    bool lacks_report = false;
    bool lacks_broker = false;
    bool has_recent_return = false;
    for (int32_t i = 0; i < change->replicas.count; i++) {
        int32_t id = change->replicas.ids[i];
        const struct session *session = session_if_heard(change->controller, id);
        if (!election_may_lead(change, id)) {
            lacks_broker |= image_broker(change->controller->image, id) != NULL;
            continue;
        }
        int32_t index = ids_index_of(change->partition->replicas, id);
        if (session == NULL ||
            (index >= 0 && held_directory_is_unconfirmed(&change->partition->directories[index])) ||
            (ids_contain(change->elr, id) && election_has_directory(change, id) &&
             session_is_silent(change->controller, id))) {
            return UNCLEAN_WAIT_REPORT;
        }
        live_count++;
        lacks_report |= is_report_due(change, session);
        has_recent_return |=
            session->reports_positions && now_ms - session->returned_ms < UNCLEAN_RETURN_WAIT_MS;
    }
    if (lacks_report && live_count > 1) {
        return UNCLEAN_WAIT_REPORT;
    }
    return lacks_broker && has_recent_return ? UNCLEAN_WAIT_RETURN : UNCLEAN_WAIT_NONE;
}

/* Returns the highest reported high watermark, except from logs that an earlier unclean election
 * may have superseded. */
static int64_t committed_end_of(const struct partition_change *change)
{
    int64_t end = 0;
    for (int32_t i = 0; i < change->replicas.count; i++) {
        const struct broker_heartbeat_request_log_position *log =
            log_of(change, change->replicas.ids[i]);
        if (log != NULL && log->last_epoch >= change->partition->clean_since_epoch &&
            log->high_watermark > end) {
            end = log->high_watermark;
        }
    }
    return end;
}

static bool is_more_complete(const struct broker_heartbeat_request_log_position *a,
                             const struct broker_heartbeat_request_log_position *b,
                             int64_t committed_end)
{
    /* A log that reaches the known high watermark beats one with a newer epoch. A leader can commit
     * the records of an earlier epoch without appending any, so the newer epoch may consist of
     * uncommitted records (figure 8 of the Raft paper):
     *
     *   offset  0 1 2 3
     *   a       0 0 0 0    led epoch 2, and committed offsets 0 to 3
     *   b       0 0 1      led epoch 1, and committed nothing in it */
    if ((a->end_offset >= committed_end) != (b->end_offset >= committed_end)) {
        return a->end_offset >= committed_end;
    }
    /* A log without records has no last epoch, but retention may have left it a high end offset. */
    if (a->last_epoch != b->last_epoch && a->last_epoch >= 0 && b->last_epoch >= 0) {
        return a->last_epoch > b->last_epoch;
    }
    /* The longer log loses fewer records (tests/scenarios/controller/unclean-election.txt). */
    return a->end_offset != b->end_offset ? a->end_offset > b->end_offset
                                          : a->readable_offsets > b->readable_offsets;
}

static int32_t best_reported_replica(const struct partition_change *change)
{
    int64_t committed_end = committed_end_of(change);
    const struct broker_heartbeat_request_log_position *best = NULL;
    int32_t best_id = NO_BROKER;
    for (int32_t i = 0; i < change->replicas.count; i++) {
        int32_t id = change->replicas.ids[i];
        const struct broker_heartbeat_request_log_position *log = log_of(change, id);
        if (log != NULL && election_may_lead(change, id) &&
            (best == NULL || is_more_complete(log, best, committed_end))) {
            best = log;
            best_id = id;
        }
    }
    return best_id;
}

/* What can be said about a replica without a comparison, from worst to best. A replica that a
 * reassignment is adding may have little data. */
enum rank { RANK_NONE, RANK_OFFLINE, RANK_EMPTY, RANK_ADDING, RANK_ORIGINAL, RANK_LAST_LEADER };

static enum rank rank_of(const struct partition_change *change, int32_t id)
{
    const struct broker_heartbeat_request_log_position *log = log_of(change, id);
    if (log != NULL ? log->end_offset < 0 : !election_has_directory(change, id)) {
        return RANK_OFFLINE;
    }
    if (log != NULL && log->end_offset == 0) {
        return RANK_EMPTY;
    }
    if (ids_contain(change->partition->last_known_elr, id)) {
        return RANK_LAST_LEADER;
    }
    return ids_contain(change->adding, id) ? RANK_ADDING : RANK_ORIGINAL;
}

int32_t unclean_recovery_choose(const struct partition_change *change)
{
    int32_t best_reported = best_reported_replica(change);
    int32_t leader = NO_BROKER;
    enum rank best = RANK_NONE;
    for (int32_t i = 0; i < change->replicas.count; i++) {
        int32_t id = change->replicas.ids[i];
        bool is_candidate =
            election_may_lead(change, id) && (id == best_reported || log_of(change, id) == NULL);
        if (is_candidate && rank_of(change, id) > best) {
            best = rank_of(change, id);
            leader = id;
        }
    }
    return leader;
}
