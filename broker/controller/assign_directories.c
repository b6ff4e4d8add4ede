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
#include <inttypes.h>

#include "broker/controller/controller_internal.h"
#include "common/wire/messages.h"

typedef __typeof__(((struct assign_replicas_to_dirs_request *)0)
                       ->directories.items[0]) asked_directory;
typedef __typeof__(((asked_directory *)0)->topics.items[0]) asked_topic;
typedef __typeof__(((struct assign_replicas_to_dirs_response *)0)
                       ->directories.items[0]) told_directory;
typedef __typeof__(((told_directory *)0)->topics.items[0]) told_topic;

struct assignment {
    struct controller *controller;
    struct controller_call *call;
    struct record_list *records;
    const struct image_broker *broker;
    struct name_set seen; /* detects duplicate partitions in the request */
    const struct uuid *directory;
    bool online;
    int32_t assigned;
    int32_t refused;
};

void assign_replicas_to_dirs_refuse(struct controller_call *call, int16_t error,
                                    const char *message)
{
    struct assign_replicas_to_dirs_response *response = call->response;
    ASSERT(message != NULL && error != 0);
    response->error_code = error;
}

static void put_directory(struct assignment *assignment, const struct image_topic *topic,
                          const struct image_partition *partition, int32_t place)
{
    ASSERT(place >= 0 && place < partition->replicas.count);
    struct partition_change_record record;
    wire_defaults(&wire_partition_change_record, &record);
    record.partition_id = partition->partition;
    record.topic_id = topic->id;
    size_t count = (size_t)partition->replicas.count;
    struct arena arena = {0};
    struct uuid *directories =
        arena_dup(&arena, partition->directories, count * sizeof *directories);
    directories[place] = *assignment->directory;
    record.directories.items = directories;
    record.directories.count = partition->replicas.count;
    record_list_add(assignment->records, RECORD_PARTITION_CHANGE,
                    image_partition_record_version(assignment->controller->image), &record);
    arena_free(&arena);
}

/* Returns true if the broker is a leader candidate for an offline, replicated partition but no
 * longer has the directory that held the data. A replica that the broker itself reported as LOST is
 * exempt, because it may have become readable again. */
static bool lost(const struct assignment *assignment, const struct image_partition *partition,
                 int32_t place)
{
    const struct uuid *directory = &partition->directories[place];
    struct uuid unread = uuid_from_number(DIRECTORY_LOST);
    int32_t id = assignment->broker->id;
    bool held = ids_hold(partition->isr, id) || ids_hold(partition->elr, id) ||
                ids_hold(partition->last_known_elr, id);
    return partition->leader == NOBODY && partition->replicas.count > 1 && held &&
           !uuid_equal(directory, &unread) && !image_has_directory(assignment->broker, directory);
}

/* Returns a copy of the partition with the newly assigned directory. */
static struct image_partition placed_of(const struct assignment *assignment,
                                        const struct image_partition *partition, int32_t place,
                                        struct arena *arena)
{
    size_t count = (size_t)partition->replicas.count;
    struct uuid *directories =
        arena_dup(arena, partition->directories, count * sizeof *directories);
    struct image_partition placed = *partition;
    directories[place] = *assignment->directory;
    placed.directories = directories;
    return placed;
}

/* Retries the election of a leaderless partition, since the new directory may make the broker
 * electable. */
static void lead_again(struct assignment *assignment, const struct image_topic *topic,
                       const struct image_partition *partition, int32_t place)
{
    struct arena arena = {0};
    struct image_partition placed = placed_of(assignment, partition, place, &arena);
    struct partition_change change =
        partition_change_of(assignment->controller, topic, &placed, &arena);
    struct image_partition after;
    (void)partition_change_add(&change, assignment->records, &after);
    arena_free(&arena);
}

/* Removes the broker from the ISR because its replica is in an offline directory. */
static void leave(struct assignment *assignment, const struct image_topic *topic,
                  const struct image_partition *partition, int32_t place)
{
    struct controller *controller = assignment->controller;
    struct arena arena = {0};
    struct image_partition placed = placed_of(assignment, partition, place, &arena);
    struct partition_change change = partition_change_of(controller, topic, &placed, &arena);
    partition_change_exclude(&change, assignment->broker->id);
    struct image_partition after;
    (void)partition_change_add(&change, assignment->records, &after);
    arena_free(&arena);
}

/* Removes the broker from the ELR (KIP-966) because its replica restarts empty in a new
 * directory. */
static void fall(struct assignment *assignment, const struct image_topic *topic,
                 const struct image_partition *partition)
{
    struct arena arena = {0};
    struct partition_change change =
        partition_change_of(assignment->controller, topic, partition, &arena);
    change.unclean = assignment->broker->id;
    struct image_partition after;
    (void)partition_change_add(&change, assignment->records, &after);
    arena_free(&arena);
}

static int16_t assign(struct assignment *assignment, const struct image_topic *topic, int32_t id)
{
    if (topic == NULL) {
        return KAFKA_UNKNOWN_TOPIC_ID;
    }
    const struct image_partition *partition =
        id >= 0 && id < topic->partition_count ? topic->partitions[id] : NULL;
    if (partition == NULL) {
        return KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    }
    int32_t place = ids_index_of(partition->replicas, assignment->broker->id);
    if (place < 0) {
        return KAFKA_NOT_LEADER_OR_FOLLOWER;
    }
    if (!name_set_add_partition(&assignment->seen, &topic->id, id)) {
        return KAFKA_INVALID_REQUEST;
    }
    if (assignment->online && lost(assignment, partition, place)) {
        return KAFKA_KAFKA_STORAGE_ERROR;
    }
    if (!uuid_equal(&partition->directories[place], assignment->directory)) {
        put_directory(assignment, topic, partition, place);
        assignment->assigned++;
    }
    if (!assignment->online && (ids_hold(partition->isr, assignment->broker->id) ||
                                ids_hold(partition->elr, assignment->broker->id))) {
        leave(assignment, topic, partition, place);
    } else if (assignment->online && partition->leader == NOBODY) {
        lead_again(assignment, topic, partition, place);
    } else if (assignment->online && ids_hold(partition->elr, assignment->broker->id) &&
               !image_has_directory(assignment->broker, &partition->directories[place])) {
        fall(assignment, topic, partition);
    }
    return 0;
}

static void assign_topic(struct assignment *assignment, const asked_topic *asked, told_topic *told)
{
    const struct image_topic *topic =
        image_topic_by_id(assignment->controller->image, &asked->topic_id);
    int32_t count = asked->partitions.count;
    told->topic_id = asked->topic_id;
    told->partitions.items =
        arena_array(assignment->call->arena, (size_t)count + 1, sizeof *told->partitions.items);
    told->partitions.count = count;
    for (int32_t i = 0; i < count; i++) {
        int32_t id = asked->partitions.items[i].partition_index;
        int16_t error = assign(assignment, topic, id);
        told->partitions.items[i].partition_index = id;
        told->partitions.items[i].error_code = error;
        assignment->refused += error != 0;
    }
}

static void assign_directory(struct assignment *assignment, const asked_directory *asked,
                             told_directory *told)
{
    assignment->directory = &asked->id;
    assignment->online = image_has_directory(assignment->broker, &asked->id);
    told->id = asked->id;
    told->topics.items = arena_array(assignment->call->arena, (size_t)asked->topics.count + 1,
                                     sizeof *told->topics.items);
    told->topics.count = asked->topics.count;
    for (int32_t i = 0; i < asked->topics.count; i++) {
        assign_topic(assignment, &asked->topics.items[i], &told->topics.items[i]);
    }
}

void assign_replicas_to_dirs_handle(struct controller *controller, struct controller_call *call,
                                    struct record_list *records)
{
    const struct assign_replicas_to_dirs_request *request = call->request;
    struct assign_replicas_to_dirs_response *response = call->response;
    const struct image_broker *broker = image_broker(controller->image, request->broker_id);
    if (broker == NULL || broker->epoch != request->broker_epoch) {
        response->error_code = KAFKA_STALE_BROKER_EPOCH;
        trace_warn(controller_trace(controller),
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
    response->directories.items = arena_array(call->arena, (size_t)request->directories.count + 1,
                                              sizeof *response->directories.items);
    response->directories.count = request->directories.count;
    for (int32_t i = 0; i < request->directories.count; i++) {
        assign_directory(&assignment, &request->directories.items[i],
                         &response->directories.items[i]);
    }
    trace_info(controller_trace(controller),
               "controller: broker %" PRId32 " assigned log directories to %" PRId32
               " replica(s); %" PRId32 " rejected",
               request->broker_id, assignment.assigned, assignment.refused);
    name_set_free(&assignment.seen);
}
