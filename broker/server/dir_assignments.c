/* Telling the controller which directory holds what (AssignReplicasToDirs, KIP-858; Kafka:
 * AssignmentsManager).
 *
 * Happy path: the replicas say that some are elsewhere than metadata has them, "lost" among that
 * -> one request for as many as fit -> what the controller has taken is told -> the next ones.
 * Failure modes: no controller answers, it refuses all of it or some: what is left is asked again
 * after RETRY_MS, then less and less often, for as long as it stays true. A cluster whose metadata
 * knows no directories is told nothing. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "broker/server/server_internal.h"
#include "common/base/assert.h"
#include "common/base/mem.h"

enum {
    PLACES_MAX = 2250, /* in a request, as Kafka has it */
    RETRY_MS = 100,
    RETRY_DOUBLE_MAX = 7, /* up to 12.8 s */
    METADATA_VERSION_WITH_DIRECTORIES = 17
};

typedef __typeof__(((struct assign_replicas_to_dirs_request *)0)
                       ->directories.items[0]) asked_directory;
typedef __typeof__(((asked_directory *)0)->topics.items[0]) asked_topic;
typedef __typeof__(((asked_topic *)0)->partitions.items[0]) asked_partition;
typedef __typeof__(((struct assign_replicas_to_dirs_response *)0)
                       ->directories.items[0]) told_directory;
typedef __typeof__(((told_directory *)0)->topics.items[0]) told_topic;

/* ---- the request -------------------------------------------------------------------------------
 */

static void add_place(void *ctx, const struct replica_place *place)
{
    struct assignments *self = ctx;
    ASSERT(self->count < PLACES_MAX);
    self->places[self->count++] = *place;
}

static int by_directory(const void *a, const void *b)
{
    const struct replica_place *x = a;
    const struct replica_place *y = b;
    int order = memcmp(&x->directory, &y->directory, sizeof x->directory);
    if (order == 0) {
        order = memcmp(&x->topic_id, &y->topic_id, sizeof x->topic_id);
    }
    return order != 0 ? order : (x->partition > y->partition) - (x->partition < y->partition);
}

/* Sorted, what belongs together is together: every list is a part of one. */
static void fill(struct assignments *self, struct assign_replicas_to_dirs_request *request)
{
    struct arena *arena = &self->arena;
    asked_directory *directories = arena_array(arena, self->count, sizeof *directories);
    asked_topic *topics = arena_array(arena, self->count, sizeof *topics);
    asked_partition *partitions = arena_array(arena, self->count, sizeof *partitions);
    asked_directory *directory = NULL;
    asked_topic *topic = NULL;
    qsort(self->places, self->count, sizeof *self->places, by_directory);
    request->directories.items = directories;
    for (size_t i = 0; i < self->count; i++) {
        const struct replica_place *place = &self->places[i];
        if (directory == NULL || !uuid_equal(&directory->id, &place->directory)) {
            directory = &directories[request->directories.count++];
            *directory = (asked_directory){.id = place->directory};
            directory->topics.items = topic == NULL ? topics : topic + 1;
        }
        if (directory->topics.count == 0 || !uuid_equal(&topic->topic_id, &place->topic_id)) {
            topic = &directory->topics.items[directory->topics.count++];
            *topic = (asked_topic){.topic_id = place->topic_id};
            topic->partitions.items = &partitions[i];
        }
        topic->partitions.items[topic->partitions.count++].partition_index = place->partition;
    }
}

/* ---- the answer --------------------------------------------------------------------------------
 */

static void on_retry(struct env_timer *timer)
{
    struct broker *broker = CONTAINER_OF(timer, struct broker, assignments.retry);
    node_assign_directories(broker);
}

static void again(struct broker *broker)
{
    struct assignments *self = &broker->assignments;
    int64_t wait_ms = (int64_t)RETRY_MS << self->failures;
    self->failures += self->failures < RETRY_DOUBLE_MAX;
    self->retry.fire = on_retry;
    env_timer_after(broker->env, &self->retry, wait_ms);
}

/* Returns how many were refused; `error` is the last one's. What the answer does not speak of stays
 * to be told. */
static int32_t take_topic(struct broker *broker, const told_directory *directory,
                          const told_topic *topic, int16_t *error, int32_t *taken)
{
    int32_t refused = 0;
    for (int32_t i = 0; i < topic->partitions.count; i++) {
        int16_t code = topic->partitions.items[i].error_code;
        struct replica_place place = {topic->topic_id, topic->partitions.items[i].partition_index,
                                      directory->id};
        replicas_told(broker->replicas, &place, code == KAFKA_NONE);
        *taken += code == KAFKA_NONE;
        refused += code != KAFKA_NONE;
        *error = code != KAFKA_NONE ? code : *error;
    }
    return refused;
}

static void take_answer(struct broker *broker,
                        const struct assign_replicas_to_dirs_response *response)
{
    struct assignments *self = &broker->assignments;
    int32_t refused = 0;
    int32_t taken = 0;
    int16_t error = KAFKA_NONE;
    for (int32_t i = 0; i < response->directories.count; i++) {
        const told_directory *directory = &response->directories.items[i];
        for (int32_t k = 0; k < directory->topics.count; k++) {
            refused += take_topic(broker, directory, &directory->topics.items[k], &error, &taken);
        }
    }
    if (taken > 0) {
        trace_info(env_trace(broker->env),
                   "told the controller which log directory holds %" PRId32 " partitions", taken);
    }
    if (refused > 0 && self->failures == 0) {
        trace_warn(env_trace(broker->env),
                   "the controller does not take the log directory of %" PRId32
                   " partitions (%s): they were in another, which is gone, and nobody else has "
                   "what was in it; asking again now and then",
                   refused, kafka_error_name(error));
    }
    if (refused > 0 || taken == 0) {
        again(broker);
    } else {
        self->failures = 0;
    }
}

static void on_told(struct api_call *call)
{
    struct broker *broker = call->ctx;
    struct assignments *self = &broker->assignments;
    const struct assign_replicas_to_dirs_response *response = call->response;
    self->asked = false;
    if (response->error_code != KAFKA_NONE) {
        trace_warn(env_trace(broker->env),
                   "could not tell the controller the log directories of %zu partitions: %s; "
                   "asking again",
                   self->count, kafka_error_name(response->error_code));
        again(broker);
    } else {
        take_answer(broker, response);
    }
    arena_free(&self->arena);
    self->places = NULL;
    self->count = 0;
    node_assign_directories(broker);
}

/* ---- asking ------------------------------------------------------------------------------------
 */

void node_assign_directories(struct broker *broker)
{
    struct assignments *self = &broker->assignments;
    if (self->asked || env_timer_armed(&self->retry) || broker->phase >= BROKER_STOPPING ||
        broker->registration.phase < REGISTRATION_FENCED ||
        broker->registration.phase == REGISTRATION_GONE ||
        image_feature_level(broker->image, "metadata.version") <
            METADATA_VERSION_WITH_DIRECTORIES) {
        return;
    }
    self->places = arena_array(&self->arena, PLACES_MAX, sizeof *self->places);
    self->count = 0;
    if (replicas_misplaced(broker->replicas, PLACES_MAX, add_place, self) == 0) {
        self->failures = 0;
        arena_free(&self->arena);
        return;
    }
    struct assign_replicas_to_dirs_request *request = arena_alloc(&self->arena, sizeof *request);
    wire_defaults(&wire_assign_replicas_to_dirs_request, request);
    request->broker_id = broker->node_id;
    request->broker_epoch = broker->registration.broker_epoch;
    fill(self, request);
    self->asked = true;
    self->call = (struct api_call){
        .api_key = WIRE_ASSIGN_REPLICAS_TO_DIRS,
        .version = wire_message_max(&wire_assign_replicas_to_dirs_request),
        .request = request,
        .response = arena_alloc(&self->arena, sizeof(struct assign_replicas_to_dirs_response)),
        .arena = &self->arena,
        .done = on_told,
        .ctx = broker};
    node_controller_submit(broker, &self->call);
}

void node_assignments_stop(struct broker *broker)
{
    struct assignments *self = &broker->assignments;
    if (self->asked) {
        node_controller_cancel(broker, &self->call);
        self->asked = false;
    }
    env_timer_cancel(broker->env, &self->retry);
    arena_free(&self->arena);
}
