/* AlterPartitionReassignments and ListPartitionReassignments (KIP-455, KIP-860).
 *
 * Happy path: the partition exists and every target broker is registered, though it may be fenced.
 * One record starts the reassignment, or completes it if no replica has to catch up.
 *
 * Failure modes, per partition:
 * - UNKNOWN_TOPIC_OR_PARTITION: the partition does not exist.
 * - INVALID_REPLICA_ASSIGNMENT: a broker is unregistered or listed twice, or cancelling would lose
 *   acknowledged records and the topic does not allow unclean elections.
 * - INVALID_REPLICATION_FACTOR: the replica count changes and the request does not allow that.
 * - POLICY_VIOLATION: a tenant policy forbids the new replica count, or a broker lacks the memory.
 * - NO_REASSIGNMENT_IN_PROGRESS: there is nothing to cancel. */
#include "broker/controller/security/policies.h"
#include "broker/controller/topics/capacity.h"
#include "broker/controller/topics/default_replication.h"
#include "broker/metadata/partitions_by_broker.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_partition_reassignments.h"
#include "common/wire/messages/list_partition_reassignments.h"

typedef struct alter_partition_reassignments_request_topic requested_topic;
typedef struct alter_partition_reassignments_request_partition requested_partition;
typedef struct alter_partition_reassignments_response_response response_topic;
typedef struct alter_partition_reassignments_response_partition response_partition;

struct reassign_context {
    struct controller *controller;
    struct api_call *call;
    struct record_list *records;
    const struct image_topic *topic; /* NULL if the topic does not exist */
    struct name_set seen;
    int32_t rejected;
    struct err_text text; /* the error message for the current partition */
    struct err_text first_error;
    int32_t topic_index; /* The position in the request. */
    int32_t partition_index;
};

/* Lists every requested partition with `error` and `message`. */
static void fill_response(struct api_call *call, enum kafka_error error, const char *message)
{
    const struct alter_partition_reassignments_request *request = call->request;
    struct alter_partition_reassignments_response *response = call->response;
    int32_t count = request->topics.count < 0 ? 0 : request->topics.count;
    struct wire_str text = wire_str(message);
    response->error_message = WIRE_STR_NULL;
    /* Copy allow_replication_factor_change from the request to the response. For a request without
     * topics, return the default (true), as Kafka does. */
    response->allow_replication_factor_change =
        count == 0 || request->allow_replication_factor_change;
    ITEMS_NEW(call->arena, response->responses, count);
    for (int32_t i = 0; i < count; i++) {
        const requested_topic *topic = &request->topics.items[i];
        response_topic *result = &response->responses.items[i];
        result->name = topic->name;
        ITEMS_NEW(call->arena, result->partitions, topic->partitions.count);
        for (int32_t k = 0; k < topic->partitions.count; k++) {
            response_partition *out = &result->partitions.items[k];
            out->partition_index = topic->partitions.items[k].partition_index;
            out->error_code = error;
            out->error_message = text;
        }
    }
}

void alter_partition_reassignments_reject(struct api_call *call, enum kafka_error error,
                                          const char *message)
{
    struct alter_partition_reassignments_response *response = call->response;
    ASSERT(error != 0 && message != NULL);
    fill_response(call, error, message);
    response->error_code = error;
    response->error_message = wire_str(message);
}

static enum kafka_error check_target(struct reassign_context *context,
                                     const struct image_partition *current, struct image_ids target)
{
    const struct alter_partition_reassignments_request *request = context->call->request;
    if (!manual_replicas_valid(context->controller->image, current, target.ids, target.count, -1,
                               &context->text)) {
        return KAFKA_INVALID_REPLICA_ASSIGNMENT;
    }
    bool may_differ = context->call->version < 1 || request->allow_replication_factor_change;
    if (!may_differ && target.count != reassign_target_count(current)) {
        return ERR_FAIL(&context->text, KAFKA_INVALID_REPLICATION_FACTOR,
                        "the replication factor would change from %" PRId32 " to %" PRId32
                        ", which the request does not allow",
                        reassign_target_count(current), target.count);
    }
    struct policy_topic before = policy_topic_of(context->controller->image, context->topic);
    struct policy_topic after = before;
    policy_topic_add_factor(&before, reassign_target_count(current));
    policy_topic_add_factor(&after, target.count);
    return before.min_factor == after.min_factor
               ? 0
               : policies_check(context->controller, &before, &after, &context->text);
}

static enum kafka_error start_reassignment(struct reassign_context *context,
                                           const struct image_partition *current,
                                           struct image_ids target)
{
    RETURN_IF_ERROR(check_target(context, current, target));
    if (target.count > reassign_target_count(current)) {
        RETURN_IF_ERROR(capacity_admit_replicas(context->controller, context->topic->name,
                                                current->replicas, target, &context->text));
    }
    /* Self-healing is growing the partition from 1 to 1,2, and an operator asks for 1,2 too. */
    bool confirms_growth = current->adding.count > 0 && current->removing.count == 0 &&
                           ids_equal(target, current->replicas);
    if (target.count != reassign_target_count(current) || confirms_growth) {
        default_replication_on_factor(context->controller, context->topic, target.count,
                                      context->records);
    }
    struct partition_change change =
        partition_change_of(context->controller, context->topic, current, context->call->arena,
                            "a reassignment was requested");
    reassign_to(&change, target);
    struct image_partition after;
    if (partition_change_add(&change, context->records, &after)) {
        LOCAL_BYTES(ids);
        for (int32_t i = 0; i < target.count; i++) {
            bytes_printf(&ids, "%s%" PRId32, i > 0 ? "," : "", target.ids[i]);
        }
        audit_about_topic(&context->controller->audit, context->topic->name);
        controller_audit(context->controller, context->call,
                         "reassigned %s-%" PRId32 " to brokers %s (was %s)", context->topic->name,
                         current->partition, (const char *)ids.data,
                         ids_text(current->replicas).text);
    }
    return 0;
}

static enum kafka_error cancel_reassignment(struct reassign_context *context,
                                            const struct image_partition *current)
{
    if (!is_reassigning(current)) {
        return ERR_FAIL(&context->text, KAFKA_NO_REASSIGNMENT_IN_PROGRESS,
                        "no reassignment of the partition is in progress");
    }
    struct partition_change change =
        partition_change_of(context->controller, context->topic, current, context->call->arena,
                            "the reassignment was cancelled");
    bool unclean = unclean_allowed(context->controller, context->topic);
    bool clean = reassign_revert(&change);
    if (change.replicas.count == 0 || (!clean && !unclean)) {
        return ERR_FAIL(
            &context->text, KAFKA_INVALID_REPLICA_ASSIGNMENT,
            "cannot cancel the reassignment: none of the original replicas is in the ISR, "
            "and the topic does not allow unclean leader election");
    }
    if (unclean) {
        change.election = ELECT_UNCLEAN;
    }
    struct image_partition after;
    bool changed = partition_change_add(&change, context->records, &after);
    ASSERT(changed && after.adding.count == 0);
    audit_about_topic(&context->controller->audit, context->topic->name);
    controller_audit(context->controller, context->call,
                     "cancelled the reassignment of %s-%" PRId32, context->topic->name,
                     current->partition);
    return 0;
}

static enum kafka_error alter_reassignment(struct reassign_context *context,
                                           const requested_topic *topic,
                                           const requested_partition *requested)
{
    int32_t id = requested->partition_index;
    context->topic = topic_lookup(context->controller->image, topic->name);
    if (context->topic == NULL) {
        return ERR_FAIL(&context->text, KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
                        "the topic does not exist");
    }
    const struct image_partition *current =
        id >= 0 && id < context->topic->partition_count ? context->topic->partitions[id] : NULL;
    if (current == NULL) {
        return ERR_FAIL(&context->text, KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
                        "the partition does not exist");
    }
    if (!name_set_add_partition(&context->seen, &context->topic->id, id)) {
        return ERR_FAIL(&context->text, KAFKA_INVALID_REQUEST,
                        "the request contains this partition more than once");
    }
    if (requested->replicas.count < 0) {
        return cancel_reassignment(context, current);
    }
    return start_reassignment(
        context, current, (struct image_ids){requested->replicas.items, requested->replicas.count});
}

static void handle_partition(struct reassign_context *context, const requested_topic *topic,
                             int32_t index, response_topic *result)
{
    response_partition *out = &result->partitions.items[index];
    out->error_code = alter_reassignment(context, topic, &topic->partitions.items[index]);
    if (out->error_code == 0) {
        return;
    }
    out->error_message = wire_str(arena_strdup(context->call->arena, context->text.text));
    if (context->rejected++ == 0) {
        context->first_error = context->text;
    }
}

static void release_context(void *state)
{
    name_set_free(&((struct reassign_context *)state)->seen);
}

void alter_partition_reassignments_handle(struct controller *controller, struct api_call *call,
                                          struct record_list *records)
{
    const struct alter_partition_reassignments_request *request = call->request;
    struct alter_partition_reassignments_response *response = call->response;
    struct reassign_context *context = task_state(controller, sizeof *context, release_context);
    if (context->call == NULL) {
        *context =
            (struct reassign_context){.controller = controller, .call = call, .records = records};
        fill_response(call, KAFKA_NONE, NULL);
    }
    for (; context->topic_index < request->topics.count; context->topic_index++) {
        const requested_topic *topic = &request->topics.items[context->topic_index];
        while (context->partition_index < topic->partitions.count) {
            if (!task_may_continue(controller, 0)) {
                return;
            }
            handle_partition(context, topic, context->partition_index++,
                             &response->responses.items[context->topic_index]);
        }
        context->partition_index = 0;
    }
    if (context->rejected > 0) {
        env_info(controller->env, "controller: rejected %" PRId32 " reassignment(s); the first: %s",
                 context->rejected, context->first_error.text);
    }
}

DEFINE_REJECT(list_partition_reassignments)

typedef struct list_partition_reassignments_response_topic listed_topic;
typedef struct list_partition_reassignments_response_partition listed_partition;

struct listing {
    struct api_call *call;
    listed_topic *topics;
    size_t count;
    struct name_set seen;
    int32_t topic_index; /* The position in the request. */
};

static void list_topic(struct listing *listing, const char *name)
{
    listed_topic *topic = ARENA_PUSH(listing->call->arena, listing->topics, listing->count);
    topic->name = wire_str(arena_strdup(listing->call->arena, name));
}

#define COPY_IDS(field, from)                                                                      \
    ((field).count = (from).count,                                                                 \
     (field).items = (from).count == 0 ? NULL                                                      \
                                       : arena_dup(listing->call->arena, (from).ids,               \
                                                   (size_t)(from).count * sizeof *(from).ids))

static void list_partition(struct listing *listing, const struct image_topic *topic,
                           const struct image_partition *partition)
{
    if (listing->count == 0 ||
        !wire_str_is(listing->topics[listing->count - 1].name, topic->name)) {
        list_topic(listing, topic->name);
    }
    listed_topic *in = &listing->topics[listing->count - 1];
    listed_partition *out = PUSH_ITEM(listing->call->arena, in->partitions);
    out->partition_index = partition->partition;
    COPY_IDS(out->replicas, partition->replicas);
    COPY_IDS(out->adding_replicas, partition->adding);
    COPY_IDS(out->removing_replicas, partition->removing);
}

static void list_requested(struct controller *controller, struct listing *listing)
{
    const struct list_partition_reassignments_request *request = listing->call->request;
    while (listing->topic_index < request->topics.count && task_may_continue(controller, 0)) {
        const struct list_partition_reassignments_request_topic *requested =
            &request->topics.items[listing->topic_index++];
        const struct image_topic *topic = topic_lookup(controller->image, requested->name);
        for (int32_t k = 0; topic != NULL && k < requested->partition_indexes.count; k++) {
            int32_t id = requested->partition_indexes.items[k];
            if (id >= 0 && id < topic->partition_count && topic->partitions[id] != NULL &&
                is_reassigning(topic->partitions[id]) &&
                name_set_add_partition(&listing->seen, &topic->id, id)) {
                list_partition(listing, topic, topic->partitions[id]);
                task_count_items(controller, 1);
            }
        }
    }
}

static void release_listing(void *state)
{
    name_set_free(&((struct listing *)state)->seen);
}

void list_partition_reassignments_handle(struct controller *controller, struct api_call *call,
                                         struct record_list *records)
{
    const struct list_partition_reassignments_request *request = call->request;
    struct list_partition_reassignments_response *response = call->response;
    struct listing *listing = task_state(controller, sizeof *listing, release_listing);
    ASSERT(records->count == 0);
    listing->call = call;
    if (request->topics.count < 0) {
        FOR_EACH_IN_SET(at, controller->image, IMAGE_REASSIGNING, NO_BROKER) {
            list_partition(listing, at.topic, at.partition);
        }
    } else {
        list_requested(controller, listing);
    }
    response->error_message = WIRE_STR_NULL;
    response->topics.items = listing->topics;
    response->topics.count = (int32_t)listing->count;
}
