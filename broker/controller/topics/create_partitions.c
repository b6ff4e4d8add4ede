/* CreatePartitions, and the helpers for new partitions that CreateTopics also uses. */
#include "broker/controller/brokers/cordons.h"
#include "broker/controller/security/policies.h"
#include "broker/controller/topics/capacity.h"
#include "broker/controller/topics/mirror_topics.h"
#include "broker/controller/topics/name_epochs.h"
#include "broker/metadata/internal_topics.h"
#include "broker/metadata/stored_tables.h"
#include "common/base/quantity.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/create_partitions.h"
#include "common/wire/messages/partition_record.h"

bool manual_replicas_valid(const struct image *image, const struct image_partition *current,
                           const int32_t *replicas, int32_t count, int32_t replication_factor,
                           struct err_text *text)
{
    if (count <= 0) {
        return ERR_FAIL(text, false, "the replica assignment of a partition is empty");
    }
    for (int32_t i = 0; i < count; i++) {
        if (image_broker(image, replicas[i]) == NULL) {
            return ERR_FAIL(text, false,
                            "The manual partition assignment includes broker %" PRId32
                            ", which is not registered",
                            replicas[i]);
        }
        if (cordons_exclude_broker(image, image_broker(image, replicas[i])) &&
            (current == NULL || !ids_contain(current->replicas, replicas[i]))) {
            return ERR_FAIL(
                text, false,
                stored_table_has_drain(image, replicas[i])
                    ? "broker %" PRId32
                      " is cordoned by a drain; cancel the drain, or choose another broker"
                    : "all log directories of broker %" PRId32
                      " are cordoned; uncordon one, or choose another broker",
                replicas[i]);
        }
        if (ids_contain((struct image_ids){replicas, i}, replicas[i])) {
            return ERR_FAIL(text, false,
                            "broker %" PRId32
                            " appears more than once in a partition's replica assignment",
                            replicas[i]);
        }
    }
    if (replication_factor > 0 && count != replication_factor) {
        return ERR_FAIL(text, false,
                        "a partition is assigned %" PRId32
                        " replica%s, but the topic's other partitions have %" PRId32,
                        QUANTITY(count), replication_factor);
    }
    return true;
}

/* Adds the PartitionRecord for a new partition. The replicas on active brokers form the ISR, and
 * the best of them is the leader. Returns false if no replica is on an active broker. */
static bool add_partition_record(struct controller *controller, const struct uuid *topic_id,
                                 int32_t partition, const int32_t *replicas, int32_t count,
                                 int32_t leader_epoch, bool is_recovered, struct arena *arena,
                                 struct record_list *records)
{
    ASSERT(count > 0 && partition >= 0);
    WIRE_MESSAGE(partition_record, record);
    int32_t *ids = arena_dup(arena, replicas, (size_t)count * sizeof *ids);
    int32_t *isr = arena_array(arena, (size_t)count, sizeof *isr);
    struct uuid *directories = arena_array(arena, (size_t)count, sizeof *directories);
    int32_t isr_count = 0;
    for (int32_t i = 0; i < count; i++) {
        directories[i] = default_directory(controller->image, replicas[i]);
        if (broker_active(controller->image, replicas[i])) {
            isr[isr_count++] = replicas[i];
        }
    }
    if (isr_count == 0) {
        return false;
    }
    record.partition_id = partition;
    record.topic_id = *topic_id;
    record.replicas.items = ids;
    record.replicas.count = count;
    record.isr.items = isr;
    record.isr.count = isr_count;
    record.leader = election_choose(controller, NULL, (struct image_ids){isr, isr_count});
    record.leader_epoch = leader_epoch;
    record.creation_epoch = is_recovered ? 0 : leader_epoch;
    record.birth_ms = is_recovered ? 0 : env_timestamp_ms(controller->env);
    record.partition_epoch = 0;
    int16_t version = image_partition_record_version(controller->image);
    if (version >= PARTITION_VERSION_DIRECTORIES) {
        record.directories.items = directories;
        record.directories.count = count;
    }
    record_list_add(records, RECORD_PARTITION, version, &record);
    return true;
}

bool add_manual_partition(struct controller *controller, const struct uuid *topic_id,
                          int32_t partition, struct image_ids replicas, int32_t replication_factor,
                          int32_t leader_epoch, bool is_recovered, struct arena *arena,
                          struct record_list *records, struct err_text *text)
{
    if (!manual_replicas_valid(controller->image, NULL, replicas.ids, replicas.count,
                               replication_factor, text)) {
        return false;
    }
    if (!add_partition_record(controller, topic_id, partition, replicas.ids, replicas.count,
                              leader_epoch, is_recovered, arena, records)) {
        return ERR_FAIL(text, false,
                        "every broker assigned to partition %" PRId32
                        " is fenced or in controlled shutdown",
                        partition);
    }
    return true;
}

void add_placed_partitions(struct controller *controller, const struct uuid *topic_id,
                           int32_t first, const struct new_replicas *placement, struct arena *arena,
                           struct record_list *records)
{
    int32_t factor = placement->replication_factor;
    for (int32_t i = 0; i < placement->partition_count; i++) {
        const int32_t *ids = &placement->replicas[(size_t)i * (size_t)factor];
        bool added =
            add_partition_record(controller, topic_id, first + i, ids, factor,
                                 placement->leader_epoch, placement->is_recovered, arena, records);
        ASSERT(added); /* Placement always picks an active broker. */
    }
}

static void add_result(struct create_partitions_response *response, struct wire_str name,
                       enum kafka_error error, const char *message)
{
    struct create_partitions_response_result *result =
        &response->results.items[response->results.count++];
    result->name = name;
    result->error_code = error;
    result->error_message = wire_str(error == 0 ? NULL : message);
}

static void allocate_results(struct api_call *call)
{
    const struct create_partitions_request *request = call->request;
    struct create_partitions_response *response = call->response;
    ITEMS_RESERVE(call->arena, response->results, request->topics.count);
    response->results.count = 0;
}

void create_partitions_reject(struct api_call *call, enum kafka_error error, const char *message)
{
    const struct create_partitions_request *request = call->request;
    allocate_results(call);
    for (int32_t i = 0; i < request->topics.count; i++) {
        add_result(call->response, request->topics.items[i].name, error, message);
    }
}

struct growth {
    struct controller *controller;
    struct api_call *call;
    struct record_list *records;
    int32_t *allowance; /* The number of partitions that the request may still try to add. */
    int32_t leader_epoch;
    struct policy_topic before;
    struct policy_topic after;
    struct err_text text;
};

static enum kafka_error
add_assigned_partitions(struct growth *growth, const struct image_topic *topic,
                        const struct create_partitions_request_topic *requested)
{
    int32_t first = topic->partition_count;
    int32_t factor = reassign_target_count(topic->partitions[0]);
    if (requested->assignments.count != requested->count - first) {
        return ERR_FAIL(&growth->text, KAFKA_INVALID_REPLICA_ASSIGNMENT,
                        "%" PRId32 " partition%s would be added, but the request has %" PRId32
                        " replica assignment%s",
                        QUANTITY(requested->count - first), QUANTITY(requested->assignments.count));
    }
    for (int32_t i = 0; i < requested->assignments.count; i++) {
        const int32_t *ids = requested->assignments.items[i].broker_ids.items;
        int32_t count = requested->assignments.items[i].broker_ids.count;
        if (!add_manual_partition(growth->controller, &topic->id, first + i,
                                  (struct image_ids){ids, count}, factor, growth->leader_epoch,
                                  requested->is_from_mirror, growth->call->arena, growth->records,
                                  &growth->text)) {
            return KAFKA_INVALID_REPLICA_ASSIGNMENT;
        }
    }
    return 0;
}

static enum kafka_error add_partitions(struct growth *growth,
                                       const struct create_partitions_request_topic *requested)
{
    struct controller *controller = growth->controller;
    const struct image_topic *topic = topic_lookup(controller->image, requested->name);
    if (topic == NULL) {
        return ERR_FAIL(&growth->text, KAFKA_UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_MESSAGE);
    }
    const struct internal_topic *internal = internal_topic_by_name(topic->name);
    if (internal != NULL) {
        return ERR_FAIL(
            &growth->text, KAFKA_INVALID_PARTITIONS,
            "cannot add partitions to %s: %s would map to different partitions and lose their %s",
            internal->name, internal->keys, internal->contents);
    }
    RETURN_IF_ERROR(mirror_topics_check_new_partitions(controller->image, topic->name,
                                                       requested->is_from_mirror, &growth->text));
    int32_t first = topic->partition_count;
    if (first == 0 || topic->partitions[0] == NULL) {
        return ERR_FAIL(&growth->text, KAFKA_UNKNOWN_SERVER_ERROR,
                        "cannot determine the replication factor: the topic has no partition 0");
    }
    if (requested->count == first) {
        return ERR_FAIL(&growth->text, KAFKA_INVALID_PARTITIONS,
                        "Topic already has %" PRId32 " partition(s).", first);
    }
    if (requested->count < first) {
        return ERR_FAIL(&growth->text, KAFKA_INVALID_PARTITIONS,
                        "The topic %s currently has %" PRId32 " partition(s); %" PRId32
                        " would not be an increase. Partitions cannot be removed",
                        topic->name, first, requested->count);
    }
    if (requested->count > IMAGE_PARTITIONS_MAX) {
        return ERR_FAIL(&growth->text, KAFKA_INVALID_PARTITIONS,
                        "a topic can have at most %d partitions", IMAGE_PARTITIONS_MAX);
    }
    if (requested->count - first > *growth->allowance) {
        return ERR_FAIL(&growth->text, KAFKA_POLICY_VIOLATION,
                        "one request can add at most %" PRId32 " partitions",
                        controller->config.max_partitions_per_request);
    }
    growth->before = growth->after = policy_topic_of(controller->image, topic);
    growth->after.partition_count = requested->count;
    growth->after.is_manual = requested->assignments.count >= 0;
    if (policies_check(controller, &growth->before, &growth->after, &growth->text) != 0) {
        return KAFKA_POLICY_VIOLATION;
    }
    *growth->allowance -= requested->count - first;
    /* Placement also counts the existing partitions, which is much faster. */
    task_count_items(controller, requested->count - first + first / 64);
    growth->leader_epoch = name_epochs_after_deleted(controller, topic->name);
    if (requested->assignments.count >= 0) {
        return add_assigned_partitions(growth, topic, requested);
    }
    struct new_replicas placement = {0};
    int32_t factor = reassign_target_count(topic->partitions[0]);
    if (!placement_assign(controller, topic, requested->count - first, factor, NULL,
                          growth->call->arena, &placement, &growth->text)) {
        return KAFKA_INVALID_REPLICATION_FACTOR;
    }
    placement.leader_epoch = growth->leader_epoch;
    placement.is_recovered = requested->is_from_mirror;
    add_placed_partitions(controller, &topic->id, first, &placement, growth->call->arena,
                          growth->records);
    return 0;
}

struct progress {
    struct duplicates duplicates;
    int32_t allowance;
    int32_t counted;
    int32_t handled;
};

static void grow_topic(struct growth *growth, const struct duplicates *duplicates,
                       const struct create_partitions_request_topic *requested)
{
    struct api_call *call = growth->call;
    const struct create_partitions_request *request = call->request;
    size_t before = growth->records->count;
    enum kafka_error error = KAFKA_INVALID_REQUEST;
    if (duplicates_contain(duplicates, requested->name)) {
        err_set(&growth->text, "Duplicate topic name. Name each topic only once in a request");
    } else {
        error = add_partitions(growth, requested);
    }
    if (error == 0) {
        error = capacity_admit_records(growth->controller, growth->after.name, CAPACITY_ORDINARY,
                                       growth->records, before, &growth->text);
    }
    if (error == 0 && !request->validate_only) {
        error =
            mutation_quota_charge(call, (int32_t)(growth->records->count - before), &growth->text);
    }
    if (error == 0) {
        policies_charge(growth->controller, &growth->before, &growth->after);
    }
    if (error != 0 || request->validate_only) {
        record_list_truncate(growth->records, before);
    }
    if (error != 0) {
        env_info(growth->controller->env, "controller: cannot add partitions to topic %.*s: %s",
                 (int)requested->name.size, requested->name.data, growth->text.text);
    } else if (!request->validate_only) {
        audit_about(&growth->controller->audit, HISTORY_CHANGE, HISTORY_OBJECT_TOPIC,
                    requested->name.data, (size_t)requested->name.size);
        controller_audit(growth->controller, call,
                         "increased the partitions of topic %.*s to %" PRId32 " (was %" PRId32 ")",
                         (int)requested->name.size, requested->name.data, requested->count,
                         requested->count - (int32_t)(growth->records->count - before));
    }
    add_result(call->response, requested->name, error,
               arena_strdup(call->arena, growth->text.text));
}

void create_partitions_handle(struct controller *controller, struct api_call *call,
                              struct record_list *records)
{
    const struct create_partitions_request *request = call->request;
    const struct create_partitions_request_topic *topics = request->topics.items;
    struct progress *p = task_state(controller, sizeof *p, duplicates_free);
    if (p->counted == 0) {
        allocate_results(call);
        p->allowance = controller->config.max_partitions_per_request;
    }
    while (p->counted < request->topics.count &&
           task_may_continue(controller, (size_t)topics[p->counted].name.size)) {
        duplicates_count(&p->duplicates, topics[p->counted++].name);
    }
    while (p->handled < request->topics.count &&
           task_may_continue(controller, (size_t)topics[p->handled].name.size)) {
        const struct create_partitions_request_topic *requested = &topics[p->handled++];
        if (duplicates_take_first(&p->duplicates, requested->name)) {
            struct growth growth = {controller, call, records, .allowance = &p->allowance};
            grow_topic(&growth, &p->duplicates, requested);
        }
    }
}
