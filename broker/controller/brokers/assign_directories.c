/* AssignReplicasToDirs (KIP-858): a broker reports which log directory holds each replica.
 *
 * Happy path: the controller writes one record for each replica whose directory changed. A
 * directory that is not in the broker's registration is offline or lost, so the broker also leaves
 * that partition's ISR and is replaced as leader.
 *
 * Failure modes: a stale broker epoch fails the whole request. A single partition fails if it is
 * unknown, has no replica on the sender (NOT_LEADER_OR_FOLLOWER), or is listed twice
 * (INVALID_REQUEST). It fails with KAFKA_STORAGE_ERROR if the sender was the last in-sync replica
 * and has lost the original directory, because it would become leader with an empty log. Kafka's
 * controller accepts that assignment. */
#include "broker/controller/controller_internal.h"
#include "broker/metadata/held_topics.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/assign_replicas_to_dirs.h"
#include "common/wire/messages/partition_change_record.h"

typedef struct assign_replicas_to_dirs_request_directory requested_directory;
typedef struct assign_replicas_to_dirs_request_topic requested_topic;
typedef struct assign_replicas_to_dirs_response_directory response_directory;
typedef struct assign_replicas_to_dirs_response_topic response_topic;

struct assignment {
    struct controller *controller;
    struct api_call *call;
    struct record_list *records;
    const struct image_broker *broker;
    struct name_set seen; /* detects duplicate partitions in the request */
    const struct uuid *directory;
    bool online;
    int32_t assigned;
    int32_t rejected;
};

DEFINE_REJECT_CODE(assign_replicas_to_dirs)

/* Returns true if assigning a new log directory to this replica could make it the leader with an
 * empty log. This happens when a partition has no leader, and the broker is electable
 * but has lost the directory that held the data.
 *
 * Returns false if the broker itself had reported the replica as LOST (unreadable), because its
 * files may since have been repaired. A broker confirms a held replica only if it has the files. */
static bool would_lead_with_empty_log(const struct assignment *assignment,
                                      const struct image_partition *partition, int32_t index)
{
    const struct uuid *directory = &partition->directories[index];
    struct uuid lost_id = uuid_from_number(DIRECTORY_LOST);
    int32_t id = assignment->broker->id;
    bool is_candidate = ids_contain(partition->isr, id) || ids_contain(partition->elr, id) ||
                        ids_contain(partition->last_known_elr, id);
    return partition->leader == NO_BROKER && is_candidate && !uuid_equal(directory, &lost_id) &&
           !held_directory_is_unconfirmed(directory) &&
           !image_has_directory(assignment->broker, directory);
}

static void move_replica(struct assignment *assignment, const struct image_topic *topic,
                         const struct image_partition *partition, int32_t index)
{
    ASSERT(index >= 0 && index < partition->replicas.count);
    LOCAL_ARENA(arena);
    struct controller *controller = assignment->controller;
    int32_t id = assignment->broker->id;
    const struct uuid *previous = &partition->directories[index];
    struct uuid *directories = arena_dup(&arena, partition->directories,
                                         (size_t)partition->replicas.count * sizeof *directories);
    directories[index] = *assignment->directory;
    struct image_partition placed = *partition; /* a copy with the newly assigned directory */
    placed.directories = directories;
    if (!uuid_equal(previous, assignment->directory)) {
        WIRE_MESSAGE(partition_change_record, record);
        record.partition_id = partition->partition;
        record.topic_id = topic->id;
        record.handover = (int8_t)partition->handover;
        record.directories.items = directories;
        record.directories.count = partition->replicas.count;
        record_list_add(assignment->records, RECORD_PARTITION_CHANGE,
                        image_partition_record_version(controller->image), &record);
        assignment->assigned++;
    }
    struct partition_change change;
    if (!assignment->online &&
        (ids_contain(partition->isr, id) || ids_contain(partition->elr, id))) {
        /* Removes the broker from the ISR because its replica is in an offline directory. */
        change = partition_change_of(controller, topic, &placed, &arena,
                                     "a replica is in an offline log directory");
        partition_change_exclude(&change, id);
    } else if (assignment->online && partition->leader == NO_BROKER) {
        /* Retries the election of a leaderless partition, since the new directory may make the
         * broker electable. */
        change = partition_change_of(controller, topic, &placed, &arena,
                                     "a replica was assigned to an online log directory");
    } else if (assignment->online && ids_contain(partition->elr, id) &&
               !held_directory_is_unconfirmed(previous) &&
               !image_has_directory(assignment->broker, previous)) {
        /* Removes the broker from the ELR (KIP-966) because its replica restarts empty in a new
         * directory. */
        change = partition_change_of(controller, topic, partition, &arena,
                                     "a replica restarts empty in another log directory");
        change.unclean = id;
    } else {
        return;
    }
    struct image_partition after;
    (void)partition_change_add(&change, assignment->records, &after);
}

static enum kafka_error assign(struct assignment *assignment, const struct image_topic *topic,
                               int32_t id)
{
    if (topic == NULL) {
        return KAFKA_UNKNOWN_TOPIC_ID;
    }
    const struct image_partition *partition =
        id >= 0 && id < topic->partition_count ? topic->partitions[id] : NULL;
    if (partition == NULL) {
        return KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    }
    int32_t index = ids_index_of(partition->replicas, assignment->broker->id);
    if (index < 0) {
        return KAFKA_NOT_LEADER_OR_FOLLOWER;
    }
    if (!name_set_add_partition(&assignment->seen, &topic->id, id)) {
        return KAFKA_INVALID_REQUEST;
    }
    if (assignment->online && would_lead_with_empty_log(assignment, partition, index)) {
        return KAFKA_KAFKA_STORAGE_ERROR;
    }
    move_replica(assignment, topic, partition, index);
    return 0;
}

static void assign_topic(struct assignment *assignment, const requested_topic *requested,
                         response_topic *result)
{
    const struct image_topic *topic =
        image_topic_by_id(assignment->controller->image, &requested->topic_id);
    int32_t count = requested->partitions.count;
    result->topic_id = requested->topic_id;
    ITEMS_NEW(assignment->call->arena, result->partitions, count);
    for (int32_t i = 0; i < count; i++) {
        int32_t id = requested->partitions.items[i].partition_index;
        enum kafka_error error = assign(assignment, topic, id);
        result->partitions.items[i].partition_index = id;
        result->partitions.items[i].error_code = error;
        assignment->rejected += error != 0;
    }
}

static void assign_directory(struct assignment *assignment, const requested_directory *requested,
                             response_directory *result)
{
    assignment->directory = &requested->id;
    assignment->online = image_has_directory(assignment->broker, &requested->id);
    result->id = requested->id;
    ITEMS_NEW(assignment->call->arena, result->topics, requested->topics.count);
    for (int32_t i = 0; i < requested->topics.count; i++) {
        assign_topic(assignment, &requested->topics.items[i], &result->topics.items[i]);
    }
}

void assign_replicas_to_dirs_handle(struct controller *controller, struct api_call *call,
                                    struct record_list *records)
{
    const struct assign_replicas_to_dirs_request *request = call->request;
    struct assign_replicas_to_dirs_response *response = call->response;
    const struct image_broker *broker = image_broker(controller->image, request->broker_id);
    if (broker == NULL || broker->epoch != request->broker_epoch) {
        response->error_code = KAFKA_STALE_BROKER_EPOCH;
        env_warn(controller->env,
                 "controller: broker %" PRId32
                 " sent AssignReplicasToDirs with a stale or unknown broker epoch %" PRId64,
                 request->broker_id, request->broker_epoch);
        return;
    }
    if (image_partition_record_version(controller->image) < PARTITION_VERSION_DIRECTORIES) {
        response->error_code = KAFKA_UNSUPPORTED_VERSION;
        return;
    }
    struct assignment assignment = {
        .controller = controller, .call = call, .records = records, .broker = broker};
    ITEMS_NEW(call->arena, response->directories, request->directories.count);
    for (int32_t i = 0; i < request->directories.count; i++) {
        assign_directory(&assignment, &request->directories.items[i],
                         &response->directories.items[i]);
    }
    controller->failovers.must_repeat |= records->count > 0;
    env_info(controller->env,
             "controller: broker %" PRId32 " assigned log directories to %" PRId32
             " replica(s); %" PRId32 " rejected",
             request->broker_id, assignment.assigned, assignment.rejected);
    name_set_free(&assignment.seen);
}
