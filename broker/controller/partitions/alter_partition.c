/* AlterPartition (KIP-497, KIP-841, KIP-903): a partition leader requests an ISR change.
 *
 * Happy path: the sender is the leader, its broker, leader and partition epochs are current, and
 * every proposed member is eligible. The controller writes one record and responds with the new
 * state.
 *
 * Failure modes, per partition, checked in Kafka's order:
 * - NOT_CONTROLLER: the sender's epochs are newer, so another controller must be active.
 * - FENCED_LEADER_EPOCH, INVALID_UPDATE_VERSION: the sender's metadata is stale.
 * - INVALID_REQUEST: the proposed ISR or recovery state is invalid.
 * - INELIGIBLE_REPLICA: a member is fenced or shutting down, has restarted, or has lost its log
 *   directory.
 * - NEW_LEADER_ELECTED: the change was made, but the sender is no longer the leader. Its log
 *   directory is lost, a completed reassignment removed it, or it left the ISR.
 *
 * A leader whose disk is full hands over leadership by proposing an ISR without itself; see
 * choose_successor(). Apache Kafka rejects such a request. A leader that its followers
 * cannot reach lets the controller choose (reachability.c). A private tag carries the
 * outcome of a planned handover (handover.c). */
#include "broker/controller/brokers/broker_failover.h"
#include "broker/controller/partitions/handover.h"
#include "common/base/quantity.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_partition.h"

enum {
    VERSION_WITH_MEMBER_EPOCHS =
        3 /* first request version with broker epochs in the ISR (KIP-903) */
};

struct isr_update {
    struct controller *controller;
    struct api_call *call;
    struct record_list *records;
    const struct image_topic *topic; /* NULL if the topic id is unknown */
    struct name_set seen;            /* detects duplicate partitions in the request */
    int32_t topic_index;             /* the position in the request */
    int32_t changed;
    int32_t moved_from_unreachable;
    /* a description of the request's first ISR change, for the summary log message */
    struct err_text first;
    int32_t rejected;
    /* why the first rejected partition was rejected, for the summary log message */
    const char *reason;
};

DEFINE_REJECT_CODE(alter_partition)

static enum kafka_error reject_partition(struct isr_update *isr_update, enum kafka_error error,
                                         const char *reason)
{
    ASSERT(error != 0);
    if (isr_update->rejected++ == 0) {
        isr_update->reason = reason;
    }
    return error;
}

static enum kafka_error check_epochs(struct isr_update *isr_update,
                                     const struct image_partition *current,
                                     const struct alter_partition_request_partition *requested)
{
    const struct alter_partition_request *request = isr_update->call->request;
    if (requested->leader_epoch > current->leader_epoch ||
        requested->partition_epoch > current->partition_epoch) {
        return reject_partition(
            isr_update, KAFKA_NOT_CONTROLLER,
            "the request has a newer leader or partition epoch than this controller");
    }
    if (requested->leader_epoch < current->leader_epoch) {
        return reject_partition(isr_update, KAFKA_FENCED_LEADER_EPOCH, "the leader epoch is stale");
    }
    if (request->broker_id != current->leader) {
        return reject_partition(isr_update, KAFKA_INVALID_REQUEST,
                                "the broker is not the partition leader");
    }
    if (requested->partition_epoch < current->partition_epoch) {
        return reject_partition(isr_update, KAFKA_INVALID_UPDATE_VERSION,
                                "the partition epoch is stale");
    }
    return 0;
}

static enum kafka_error check_isr(struct isr_update *isr_update,
                                  const struct image_partition *current, struct image_ids isr,
                                  int8_t recovery)
{
    if (isr.count <= 0) {
        return reject_partition(isr_update, KAFKA_INVALID_REQUEST, "the proposed ISR is empty");
    }
    for (int32_t i = 0; i < isr.count; i++) {
        struct image_ids before = {isr.ids, i};
        if (!ids_contain(current->replicas, isr.ids[i]) || ids_contain(before, isr.ids[i])) {
            return reject_partition(
                isr_update, KAFKA_INVALID_REQUEST,
                "the proposed ISR contains a duplicate or a broker that is not a replica");
        }
    }
    if (!ids_contain(isr, current->leader) && recovery == IMAGE_RECOVERING) {
        return reject_partition(isr_update, KAFKA_INVALID_REQUEST,
                                "a recovering leader must be in the ISR");
    }
    if (recovery != IMAGE_RECOVERED && recovery != IMAGE_RECOVERING) {
        return reject_partition(isr_update, KAFKA_INVALID_REQUEST,
                                "the leader recovery state is unknown");
    }
    if (recovery == IMAGE_RECOVERING && isr.count > 1) {
        return reject_partition(isr_update, KAFKA_INVALID_REQUEST,
                                "a recovering leader must be the only ISR member");
    }
    if (recovery == IMAGE_RECOVERING && current->recovery == IMAGE_RECOVERED) {
        return reject_partition(
            isr_update, KAFKA_INVALID_REQUEST,
            "the leader recovery state cannot change from RECOVERED to RECOVERING");
    }
    return 0;
}

/* Returns true if the log directory of the broker's replica is offline (KIP-858). This lasts until
 * the broker reports a new directory with AssignReplicasToDirs. */
static bool directory_is_offline(const struct image_partition *current,
                                 const struct image_broker *broker)
{
    int32_t index = ids_index_of(current->replicas, broker->id);
    return index >= 0 && !image_has_directory(broker, &current->directories[index]);
}

/* Returns 0 if broker `id` may be in the ISR, and INELIGIBLE_REPLICA otherwise. `epoch` is that
 * broker's epoch as reported by the partition leader, or -1 if it is unknown. */
static enum kafka_error check_member(struct isr_update *isr_update,
                                     const struct image_partition *current, int32_t id,
                                     int64_t epoch)
{
    const struct image_broker *broker = image_broker(isr_update->controller->image, id);
    if (broker == NULL) {
        return reject_partition(isr_update, KAFKA_INELIGIBLE_REPLICA,
                                "a proposed ISR member is not registered");
    }
    bool is_handing_over = id == current->leader && current->handover == HANDOVER_SHUTDOWN;
    if ((broker->in_controlled_shutdown && !is_handing_over) || broker->fenced ||
        failover_is_pending(isr_update->controller, id, FAILOVER_DIRECTORIES)) {
        return reject_partition(isr_update, KAFKA_INELIGIBLE_REPLICA,
                                "a proposed ISR member is fenced or in controlled shutdown");
    }
    if (epoch != -1 && epoch != broker->epoch) {
        return reject_partition(isr_update, KAFKA_INELIGIBLE_REPLICA,
                                "a proposed ISR member has a stale broker epoch");
    }
    if (!ids_contain(current->isr, id) && directory_is_offline(current, broker)) {
        return reject_partition(isr_update, KAFKA_INELIGIBLE_REPLICA,
                                "the log directory of a proposed ISR member is offline or missing");
    }
    return 0;
}

/* Returns true if broker `id` can take over from a leader that removes itself from the ISR. */
static bool can_take_over(const struct isr_update *isr_update,
                          const struct image_partition *current, int32_t id)
{
    return ids_contain(current->isr, id) &&
           !directory_is_offline(current, image_broker(isr_update->controller->image, id));
}

/* Returns the best of the first `offered_count` members of an ISR that the leader has left. The
 * others may lack acks=0 records or free space, which only the leader knows. check_proposal() has
 * accepted the first member. */
static int32_t choose_successor(const struct isr_update *isr_update,
                                const struct image_partition *current, struct image_ids isr,
                                int32_t offered_count)
{
    int32_t *ids = arena_array(isr_update->call->arena, (size_t)isr.count, sizeof *ids);
    int32_t count = 0;
    FOR_EACH(id, isr.ids, MAX(1, MIN(offered_count, isr.count))) {
        if (can_take_over(isr_update, current, *id)) {
            ids[count++] = *id;
        }
    }
    ASSERT(count > 0);
    return election_choose(isr_update->controller, current, (struct image_ids){ids, count});
}

static struct image_ids requested_isr(const struct isr_update *isr_update,
                                      const struct alter_partition_request_partition *requested)
{
    if (isr_update->call->version < VERSION_WITH_MEMBER_EPOCHS) {
        return (struct image_ids){requested->new_isr.items, requested->new_isr.count};
    }
    int32_t count = requested->new_isr_with_epochs.count;
    int32_t *ids = arena_array(isr_update->call->arena, (size_t)count + 1, sizeof *ids);
    for (int32_t i = 0; i < count; i++) {
        ids[i] = requested->new_isr_with_epochs.items[i].broker_id;
    }
    return (struct image_ids){ids, count};
}

static enum kafka_error check_proposal(struct isr_update *isr_update,
                                       const struct image_partition *current,
                                       const struct alter_partition_request_partition *requested,
                                       struct image_ids isr)
{
    ASSERT(current->partition == requested->partition_index);
    enum kafka_error error = check_epochs(isr_update, current, requested);
    if (error == 0) {
        error = check_isr(isr_update, current, isr, requested->leader_recovery_state);
    }
    bool epochs = isr_update->call->version >= VERSION_WITH_MEMBER_EPOCHS;
    for (int32_t i = 0; i < isr.count && error == 0; i++) {
        int64_t epoch = epochs ? requested->new_isr_with_epochs.items[i].broker_epoch : -1;
        error = check_member(isr_update, current, isr.ids[i], epoch);
    }
    if (error == 0 && !ids_contain(isr, current->leader) &&
        !can_take_over(isr_update, current, isr.ids[0])) {
        return reject_partition(
            isr_update, KAFKA_INELIGIBLE_REPLICA,
            "the proposed leader is not in the ISR or its log directory is offline");
    }
    return error;
}

static void end_handover(struct partition_change *change,
                         const struct alter_partition_request_partition *requested)
{
    struct controller *controller = change->controller;
    const struct image_partition *current = change->partition;
    if (requested->handover_outcome <= HANDOVER_UNDECIDED || current->handover == HANDOVER_NONE) {
        return;
    }
    handover_apply_outcome(change, (enum handover_outcome)requested->handover_outcome,
                           requested->slow_follower);
    if (current->handover == HANDOVER_SHUTDOWN) {
        partition_change_exclude(change, current->leader);
        struct session *session = session_of(controller, current->leader);
        ASSERT(session != NULL);
        session->controlled_shutdown_offset =
            controller->writer.next_offset(controller->writer.ctx);
    }
}

/* NEW_LEADER_ELECTED tells the old leader that its handover has succeeded. That is true only if the
 * new leader comes from the ISR, whose members have caught up during the pause. */
static enum kafka_error handover_result(const struct partition_change *change, int32_t new_leader)
{
    return change->outcome == HANDOVER_READY && !ids_contain(change->partition->isr, new_leader)
               ? KAFKA_FENCED_LEADER_EPOCH
               : KAFKA_NEW_LEADER_ELECTED;
}

static enum kafka_error alter_isr(struct isr_update *isr_update,
                                  const struct alter_partition_request_partition *requested,
                                  struct alter_partition_response_partition *out)
{
    const struct image_topic *topic = isr_update->topic;
    int32_t id = requested->partition_index;
    const struct image_partition *current = NULL;
    if (topic == NULL) {
        return reject_partition(isr_update, KAFKA_UNKNOWN_TOPIC_ID, "the topic does not exist");
    }
    current = id >= 0 && id < topic->partition_count ? topic->partitions[id] : NULL;
    if (current == NULL) {
        return reject_partition(isr_update, KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
                                "the partition does not exist");
    }
    if (!name_set_add_partition(&isr_update->seen, &topic->id, id)) {
        return reject_partition(isr_update, KAFKA_INVALID_REQUEST,
                                "the request contains a duplicate partition");
    }
    struct image_ids isr = requested_isr(isr_update, requested);
    RETURN_IF_ERROR(check_proposal(isr_update, current, requested, isr));
    const char *reason = !ids_contain(isr, current->leader) ? "the leader handed over leadership"
                         : ids_contain_all(isr, current->isr)
                             ? "a follower caught up with the leader"
                             : "the leader reported that a follower is out of sync";
    struct partition_change change = partition_change_of(isr_update->controller, topic, current,
                                                         isr_update->call->arena, reason);
    change.isr = isr;
    change.is_from_leader = true;
    change.unclean = requested->discarding_replica;
    if (!ids_contain(isr, current->leader)) {
        change.successor = choose_successor(isr_update, current, isr, requested->successor_count);
    }
    change.recovery = (enum image_recovery)requested->leader_recovery_state;
    if (requested->is_leader_unreachable && reachability_choose_leader(&change)) {
        change.reason = "the followers cannot reach the leader";
        isr_update->moved_from_unreachable++;
        isr_update->controller->failovers.must_repeat = true;
    }
    end_handover(&change, requested);
    struct image_partition after;
    bool is_changed = partition_change_add(&change, isr_update->records, &after);
    /* The election may have taken an ELR member whose broker is being removed, in a partition that
     * the removal's scan has already passed. The scan must then run again, or a fenced broker would
     * lead. */
    isr_update->controller->failovers.must_repeat |=
        after.leader != current->leader &&
        failover_is_pending(isr_update->controller, after.leader, FAILOVER_DIRECTORIES);
    if (change.outcome != HANDOVER_UNDECIDED && after.leader != current->leader) {
        return handover_result(&change, after.leader);
    }
    if (is_changed && !ids_equal(current->isr, after.isr) && isr_update->changed++ == 0) {
        err_set(&isr_update->first, ": %s-%" PRId32 " from %s to %s", topic->name, id,
                ids_text(current->isr).text, ids_text(after.isr).text);
    }
    if (after.leader != current->leader) {
        return reject_partition(isr_update, KAFKA_NEW_LEADER_ELECTED,
                                "a new leader was elected because a reassignment completed or the "
                                "old leader cannot serve the partition");
    }
    ASSERT(after.leader_epoch >= current->leader_epoch && ids_contain(after.isr, after.leader));
    out->leader_id = after.leader;
    out->leader_epoch = after.leader_epoch;
    out->partition_epoch = after.partition_epoch;
    out->leader_recovery_state = (int8_t)after.recovery;
    out->isr.count = after.isr.count;
    out->isr.items = arena_dup(isr_update->call->arena, after.isr.ids,
                               (size_t)after.isr.count * sizeof *after.isr.ids);
    return 0;
}

/* Returns false if the slice ends first. */
static bool alter_topic(struct isr_update *isr_update,
                        const struct alter_partition_request_topic *requested,
                        struct alter_partition_response_topic *out)
{
    isr_update->topic = image_topic_by_id(isr_update->controller->image, &requested->topic_id);
    if (out->partitions.items == NULL) {
        out->topic_id = requested->topic_id;
        ITEMS_RESERVE(isr_update->call->arena, out->partitions, requested->partitions.count);
    }
    while (out->partitions.count < requested->partitions.count &&
           task_may_continue(isr_update->controller, 0)) {
        int32_t i = out->partitions.count++;
        struct alter_partition_response_partition *part = &out->partitions.items[i];
        wire_struct_defaults(&wire_struct_alter_partition_response_partition, part);
        part->partition_index = requested->partitions.items[i].partition_index;
        part->error_code = alter_isr(isr_update, &requested->partitions.items[i], part);
    }
    return !task_is_paused(isr_update->controller);
}

static void release_update(void *state)
{
    name_set_free(&((struct isr_update *)state)->seen);
}

void alter_partition_handle(struct controller *controller, struct api_call *call,
                            struct record_list *records)
{
    const struct alter_partition_request *request = call->request;
    struct alter_partition_response *response = call->response;
    const struct image_broker *broker = image_broker(controller->image, request->broker_id);
    if (broker == NULL || broker->epoch != request->broker_epoch) {
        response->error_code = KAFKA_STALE_BROKER_EPOCH;
        env_warn(controller->env,
                 "controller: broker %" PRId32
                 " sent AlterPartition with a stale or unknown broker epoch %" PRId64,
                 request->broker_id, request->broker_epoch);
        return;
    }
    struct isr_update *isr_update = task_state(controller, sizeof *isr_update, release_update);
    if (isr_update->call == NULL) {
        *isr_update =
            (struct isr_update){.controller = controller, .call = call, .records = records};
        ITEMS_RESERVE(call->arena, response->topics, request->topics.count);
    }
    for (int32_t i = isr_update->topic_index; i < request->topics.count;
         i = ++isr_update->topic_index) {
        if (!alter_topic(isr_update, &request->topics.items[i], &response->topics.items[i])) {
            return;
        }
    }
    response->topics.count = request->topics.count;
    if (isr_update->moved_from_unreachable > 0) {
        env_warn(controller->env,
                 "controller: moved the leadership of %" PRId32
                 " partition%s away from broker %" PRId32
                 ", which its followers cannot reach; check the network and the firewall rules "
                 "for its inter-broker listener",
                 QUANTITY(isr_update->moved_from_unreachable), request->broker_id);
    }
    env_log(controller->env,
            isr_update->changed + isr_update->rejected > 0 ? LOGGER_INFO : LOGGER_DEBUG,
            "controller: broker %" PRId32 " changed the ISR of %" PRId32
            " partition(s)%s%s; %" PRId32 " rejected%s%s",
            request->broker_id, isr_update->changed, isr_update->first.text,
            isr_update->changed > 1 ? " and others" : "", isr_update->rejected,
            isr_update->rejected > 0 ? ": " : "",
            isr_update->rejected > 0 ? isr_update->reason : "");
}
