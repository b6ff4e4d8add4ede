/* The requests with which recovering leaders learn the other replicas' log positions.
 *
 * Happy path: one OffsetForLeaderEpoch request per broker covers all partitions. A private tagged
 * field asks the broker to answer although it is a follower, and others carry the position.
 *
 * Failure modes: a failed request is repeated for as long as a recovery needs it. Apache Kafka
 * ignores the field and returns NOT_LEADER_OR_FOLLOWER, which counts as an empty log. A response is
 * ignored if the leader epoch or the leader's log has changed since the request. */
#include "broker/replica/partition/log_position_query.h"

#include "broker/log/repair/damage.h"
#include "broker/replica/partition/leader_recovery.h"
#include "broker/replica/partition/log_position.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/offset_for_leader_epoch.h"

enum { QUERY_VERSION = 4 /* the first version with tagged fields */ };
enum { QUERY_TIMEOUT_MS = 5000, QUERY_INTERVAL_MS = 50 };

/* The requests to one broker. */
struct position_query {
    struct replica_manager *manager;
    struct list node; /* Entry in leader_recoveries.queries. */
    struct rpc_call call;
    struct arena arena;
    int32_t broker_id;
    uint64_t number; /* Identifies the request in flight; 0 if there is none. */
    int64_t retry_at_ms;
};

static int32_t epoch_before(const struct log *log, int64_t offset)
{
    return offset > log_start(log) ? log_epoch_at(log, offset - 1) : -1;
}

int32_t log_position_last_epoch(const struct log *log)
{
    return epoch_before(log, log_end(log));
}

/* Unrepairable damage at the end of a log is of no use to a leader, unless it is known to hold
 * committed offsets, which must not be assigned again. */
static int64_t usable_end(const struct replica *replica)
{
    int64_t end = log_end(replica->log);
    for (size_t i = log_damage_count(replica->log); i > 0; i--) {
        const struct log_damage *range = log_damage_at(replica->log, i - 1);
        if (range->next_offset == end && range->state != LOG_DAMAGE_REPAIRING &&
            range->first_offset >= replica->high_watermark) {
            end = range->first_offset;
        }
    }
    return end;
}

enum kafka_error replica_log_position(const struct replica *replica, int32_t current_leader_epoch,
                                      int32_t last_epoch, struct log_position *position)
{
    if (replica == NULL || replica->state == REPLICA_CLOSING ||
        current_leader_epoch > replica->leader_epoch) {
        return KAFKA_UNKNOWN_LEADER_EPOCH;
    }
    if (current_leader_epoch < replica->leader_epoch) {
        return KAFKA_FENCED_LEADER_EPOCH;
    }
    if (replica->state != REPLICA_ONLINE) {
        if (replica->log != NULL) {
            log_prioritize_load(replica->log); /* An election waits for this answer. */
        }
        return replica->state == REPLICA_OPENING ? KAFKA_REPLICA_NOT_AVAILABLE
                                                 : KAFKA_KAFKA_STORAGE_ERROR;
    }
    const struct log *log = replica->log;
    position->end_offset = usable_end(replica);
    position->last_epoch = epoch_before(log, position->end_offset);
    position->high_watermark = replica->high_watermark;
    log_end_of_epoch(log, last_epoch < position->last_epoch ? last_epoch : position->last_epoch,
                     &position->shared_epoch, &position->shared_end_offset);
    return KAFKA_NONE;
}

static void apply_answer(struct recovery_peer *peer,
                         const struct offset_for_leader_epoch_response_partition *part)
{
    switch (part->error_code) {
    case KAFKA_NONE:
        peer->state = PEER_KNOWN;
        peer->position = (struct log_position){.last_epoch = part->last_record_epoch,
                                               .end_offset = part->log_end_offset,
                                               .high_watermark = part->high_watermark,
                                               .shared_epoch = part->leader_epoch,
                                               .shared_end_offset = part->end_offset};
        break;
    case KAFKA_NOT_LEADER_OR_FOLLOWER:
        peer->state = PEER_KNOWN;
        peer->position = (struct log_position){.last_epoch = -1};
        break;
    case KAFKA_REPLICA_NOT_AVAILABLE:
        peer->state = PEER_OPENING;
        break;
    case KAFKA_KAFKA_STORAGE_ERROR:
        peer->state = PEER_OFFLINE;
        break;
    default:
        peer->state = PEER_UNKNOWN;
        break;
    }
}

static void apply_topic(const struct position_query *query,
                        const struct offset_for_leader_epoch_response_topic *answer,
                        struct arena *arena)
{
    struct replica_manager *manager = query->manager;
    const char *name = arena_printf(arena, "%.*s", (int)answer->topic.size, answer->topic.data);
    const struct image_topic *topic = image_topic_by_name(manager->image, name);
    for (int32_t i = 0; topic != NULL && i < answer->partitions.count; i++) {
        const struct offset_for_leader_epoch_response_partition *part =
            &answer->partitions.items[i];
        const struct replica *replica = replicas_find(manager, &topic->id, part->partition);
        struct recovery_peer *peer =
            replica != NULL ? leader_recovery_peer(replica, query->broker_id) : NULL;
        if (peer != NULL && peer->query == query->number) {
            peer->query = 0;
            apply_answer(peer, part);
        }
    }
}

static void on_response(struct rpc_call *call, const struct client_result *result)
{
    struct position_query *query = CONTAINER_OF(call, struct position_query, call);
    const struct offset_for_leader_epoch_response *response = result->response;
    ASSERT(query->number != 0);
    if (result->error != ERR_NONE) {
        env_debug(query->manager->env, "cannot get the log positions of broker %d: %s",
                  query->broker_id, result->error_message);
    }
    for (int32_t i = 0; result->error == ERR_NONE && i < response->topics.count; i++) {
        apply_topic(query, &response->topics.items[i], &query->arena);
    }
    arena_free(&query->arena);
    query->number = 0;
    query->retry_at_ms = env_now_ms(query->manager->env) + QUERY_INTERVAL_MS;
    leader_recoveries_wake(query->manager);
}

static struct position_query *find_or_create_query(struct replica_manager *manager, int32_t id)
{
    LIST_FOREACH_ENTRY(query, &manager->recoveries.queries, struct position_query, node) {
        if (query->broker_id == id) {
            return query;
        }
    }
    struct position_query *query = MEM_NEW(struct position_query, .manager = manager,
                                           .broker_id = id, .retry_at_ms = INT64_MIN);
    list_push(&manager->recoveries.queries, &query->node);
    return query;
}

/* Returns the state of broker `id` in the recovery if that broker has to be asked, or else NULL. */
static struct recovery_peer *peer_to_ask(const struct leader_recovery *recovery, int32_t id)
{
    const struct log *log = recovery->replica->log;
    struct recovery_peer *peer = leader_recovery_peer(recovery->replica, id);
    bool log_is_stable = recovery->source == NULL && log_end(log) == log_assigned_end(log);
    return log_is_stable && peer != NULL && peer->state != PEER_KNOWN ? peer : NULL;
}

static void fill_request(struct position_query *query,
                         struct offset_for_leader_epoch_request *request, size_t count)
{
    struct offset_for_leader_epoch_request_partition *part =
        arena_array(&query->arena, count, sizeof *part);
    struct offset_for_leader_epoch_request_topic *topic = NULL;
    ITEMS_RESERVE_EXACT(&query->arena, request->topics, count);
    request->topics.count = 0;
    LIST_FOREACH_ENTRY(recovery, &query->manager->recoveries.active, const struct leader_recovery,
                       node) {
        const struct replica *replica = recovery->replica;
        struct recovery_peer *peer = peer_to_ask(recovery, query->broker_id);
        if (peer == NULL) {
            continue;
        }
        if (topic == NULL || !uuid_equal(&topic->recovering_topic_id, &replica->key.topic_id)) {
            topic = &request->topics.items[request->topics.count++];
            *topic = (struct offset_for_leader_epoch_request_topic){
                .topic = wire_str(arena_strdup(&query->arena, replica->topic)),
                .recovering_topic_id = replica->key.topic_id,
                .partitions = {.items = part}};
        }
        *part++ = (struct offset_for_leader_epoch_request_partition){
            .partition = replica->key.partition,
            .current_leader_epoch = replica->leader_epoch,
            .leader_epoch = log_position_last_epoch(replica->log)};
        topic->partitions.count++;
        peer->query = query->number;
    }
}

void log_position_query_send(struct replica_manager *manager, int32_t id)
{
    struct position_query *query = find_or_create_query(manager, id);
    if (query->number != 0 || env_now_ms(manager->env) < query->retry_at_ms) {
        return;
    }
    size_t count = 0;
    LIST_FOREACH(node, &manager->recoveries.active) {
        count += peer_to_ask(CONTAINER_OF(node, struct leader_recovery, node), id) != NULL;
    }
    if (count == 0) {
        return;
    }
    query->number = ++manager->recoveries.query_count;
    struct offset_for_leader_epoch_request *request = arena_alloc(&query->arena, sizeof *request);
    wire_defaults(&wire_offset_for_leader_epoch_request, request);
    request->replica_id = manager->config.broker_id;
    fill_request(query, request, count);
    query->call = (struct rpc_call){.broker_id = id,
                                    .channel = RPC_CHANNEL_LOOKUP,
                                    .api_key = WIRE_OFFSET_FOR_LEADER_EPOCH,
                                    .min_version = QUERY_VERSION,
                                    .max_version = QUERY_VERSION,
                                    .request = request,
                                    .timeout_ms = QUERY_TIMEOUT_MS,
                                    .done = on_response};
    rpc_send(manager->config.rpc, &query->call);
}

void log_position_queries_stop(struct replica_manager *manager)
{
    LIST_DRAIN(query, &manager->recoveries.queries, struct position_query, node) {
        if (query->number != 0) {
            rpc_cancel(&query->call);
        }
        arena_free(&query->arena);
        mem_free(query);
    }
}
