/* CreateTopics. Each topic succeeds or fails independently, and all successful topics are written
 * in one batch. */
#include "broker/controller/security/policies.h"
#include "broker/controller/topics/capacity.h"
#include "broker/controller/topics/default_replication.h"
#include "broker/controller/topics/name_epochs.h"
#include "broker/metadata/topic_collisions.h"
#include "common/base/quantity.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/topic_record.h"
#include "common/wire/mirror.h"
#include "common/wire/topic_name.h"

#define METADATA_TOPIC "__cluster_metadata"

typedef __typeof__(((struct create_topics_response_topic *)0)->configs) response_configs;

struct creation {
    struct controller *controller;
    struct api_call *call;
    const struct create_topics_request_topic *requested;
    struct create_topics_response_topic *result;
    const response_configs *defaults;
    struct record_list *records;
    /* the index in `records` of the first metadata record generated for this topic */
    size_t first_record;
    const char *name;
    struct uuid id;
    int32_t leader_epoch;
    bool is_restore;
    struct restore_demand *demand;
    enum capacity_class class;
    struct policy_topic planned;
    struct replication_defaults replication; /* the defaults that have been added to `requested` */
    struct err_text text;
};

static void allocate_results(struct api_call *call)
{
    const struct create_topics_request *request = call->request;
    struct create_topics_response *response = call->response;
    ITEMS_RESERVE(call->arena, response->topics, request->topics.count);
    response->topics.count = 0;
}

/* Appends a result with default values for one topic to the response. */
static struct create_topics_response_topic *add_result(struct api_call *call, struct wire_str name)
{
    struct create_topics_response *response = call->response;
    struct create_topics_response_topic *result = &response->topics.items[response->topics.count++];
    result->name = name;
    result->error_message = WIRE_STR_NULL;
    result->num_partitions = -1;
    result->replication_factor = -1;
    return result;
}

void create_topics_reject(struct api_call *call, enum kafka_error error, const char *message)
{
    const struct create_topics_request *request = call->request;
    allocate_results(call);
    FOR_EACH_ITEM(topic, request->topics) {
        struct create_topics_response_topic *result = add_result(call, topic->name);
        result->error_code = error;
        result->error_message = wire_str(message);
    }
}

/* Returns true if the topic's records come from a backup or from another cluster. */
static bool is_recovered(const struct creation *creation)
{
    const struct create_topics_request_topic *requested = creation->requested;
    return creation->is_restore ||
           ARRAY_ANY(config, requested->configs.items, requested->configs.count,
                     wire_str_is(config->name, MIRROR_SOURCE_SETTING));
}

static enum kafka_error assign_manually(struct creation *creation)
{
    const struct create_topics_request_topic *requested = creation->requested;
    int32_t count = requested->assignments.count;
    if (requested->num_partitions != -1 || requested->replication_factor != -1) {
        return ERR_FAIL(&creation->text, KAFKA_INVALID_REQUEST,
                        "with a manual replica assignment, the partition count and the "
                        "replication factor must be -1");
    }
    int32_t *at = arena_array(creation->call->arena, (size_t)count, sizeof *at);
    for (int32_t i = 0; i < count; i++) {
        int32_t partition = requested->assignments.items[i].partition_index;
        if (partition < 0 || partition >= count || at[partition] != 0) {
            return ERR_FAIL(&creation->text, KAFKA_INVALID_REPLICA_ASSIGNMENT,
                            "the replica assignment must list partitions 0 to %" PRId32
                            " exactly once each",
                            count - 1);
        }
        at[partition] = i + 1;
    }
    ASSERT(count > 0);
    int32_t factor = requested->assignments.items[0].broker_ids.count;
    for (int32_t partition = 0; partition < count; partition++) {
        const int32_t *ids = requested->assignments.items[at[partition] - 1].broker_ids.items;
        int32_t ids_count = requested->assignments.items[at[partition] - 1].broker_ids.count;
        if (!add_manual_partition(creation->controller, &creation->id, partition,
                                  (struct image_ids){ids, ids_count}, factor,
                                  creation->leader_epoch, is_recovered(creation),
                                  creation->call->arena, creation->records, &creation->text)) {
            return KAFKA_INVALID_REPLICA_ASSIGNMENT;
        }
    }
    creation->result->num_partitions = count;
    creation->result->replication_factor = (int16_t)factor;
    return 0;
}

static enum kafka_error assign_by_placement(struct creation *creation)
{
    struct controller *controller = creation->controller;
    int32_t count = creation->requested->num_partitions;
    int32_t factor = creation->requested->replication_factor;
    if (factor <= 0) {
        return ERR_FAIL(&creation->text, KAFKA_INVALID_REPLICATION_FACTOR,
                        "Replication factor must be larger than 0, or -1 for the default");
    }
    if (count == 0 || count < -1) {
        return ERR_FAIL(&creation->text, KAFKA_INVALID_PARTITIONS,
                        "Number of partitions was set to an invalid non-positive value. Use 1 or "
                        "more, or -1 for the default");
    }
    count = count == -1 ? controller->config.num_partitions : count;
    struct new_replicas placement;
    if (!placement_assign(controller, NULL, count, factor, creation->demand, creation->call->arena,
                          &placement, &creation->text)) {
        return KAFKA_INVALID_REPLICATION_FACTOR;
    }
    placement.leader_epoch = creation->leader_epoch;
    placement.is_recovered = is_recovered(creation);
    add_placed_partitions(controller, &creation->id, 0, &placement, creation->call->arena,
                          creation->records);
    creation->result->num_partitions = count;
    creation->result->replication_factor = (int16_t)factor;
    return 0;
}

static size_t config_bytes(const struct create_topics_request_topic *requested)
{
    size_t bytes = 0;
    for (int32_t i = 0; i < requested->configs.count; i++) {
        struct wire_str value = requested->configs.items[i].value;
        bytes += value.size > 0 ? (size_t)value.size : 0;
    }
    return bytes;
}

static enum kafka_error add_configs(struct creation *creation)
{
    int32_t count = creation->requested->configs.count;
    enum kafka_error error =
        config_check_size(count, config_bytes(creation->requested), &creation->text);
    RETURN_IF_ERROR(error);
    struct image_config *configs =
        ITEMS_NEW(creation->call->arena, creation->planned.changes, count);
    for (int32_t i = 0; i < count; i++) {
        struct wire_str key = creation->requested->configs.items[i].name;
        struct wire_str value = creation->requested->configs.items[i].value;
        error = config_check_name(key, &creation->text);
        RETURN_IF_ERROR(error);
        if (value.size < 0) {
            return ERR_FAIL(&creation->text, KAFKA_INVALID_CONFIG,
                            "Null value not supported for topic configs: %.*s", (int)key.size,
                            key.data);
        }
        configs[i].key = wire_str_dup(creation->call->arena, key);
        configs[i].value = wire_str_dup(creation->call->arena, value);
        error = config_check(creation->controller, IMAGE_RESOURCE_TOPIC, creation->name,
                             configs[i].key, configs[i].value, &creation->text);
        RETURN_IF_ERROR(error);
        add_config_record(creation->records, IMAGE_RESOURCE_TOPIC, creation->requested->name, key,
                          value);
    }
    return count == 0 ? 0
                      : configs_check_combination(creation->controller, IMAGE_RESOURCE_TOPIC,
                                                  creation->name, creation->records,
                                                  creation->first_record, &creation->text);
}

/* Returns the default topic configs and their sources. They are computed once and shared by all
 * topics in the response. */
static response_configs default_configs(const struct controller *controller,
                                        const struct api_call *call)
{
    const struct controller_config_hooks *hooks = &controller->config.config_hooks;
    struct controller_topic_default entry;
    size_t count = 0;
    response_configs configs = {0};
    if (hooks->topic_default_at == NULL || call->version < 5) {
        return configs;
    }
    while (hooks->topic_default_at(hooks->ctx, count, &entry)) {
        count++;
    }
    ITEMS_NEW(call->arena, configs, count);
    for (size_t i = 0; i < count && hooks->topic_default_at(hooks->ctx, i, &entry); i++) {
        configs.items[i].name = wire_str(entry.key);
        configs.items[i].value =
            wire_str(entry.value == NULL ? NULL : arena_strdup(call->arena, entry.value));
        configs.items[i].config_source = entry.source;
    }
    return configs;
}

static void fill_response_configs(struct creation *creation)
{
    const struct create_topics_request_topic *requested = creation->requested;
    response_configs *out = &creation->result->configs;
    *out = *creation->defaults;
    if (requested->configs.count <= 0 || out->count == 0) {
        return;
    }
    out->items =
        arena_array(creation->call->arena, (size_t)out->count + (size_t)requested->configs.count,
                    sizeof *out->items);
    memcpy(out->items, creation->defaults->items, (size_t)out->count * sizeof *out->items);
    for (int32_t k = 0; k < requested->configs.count; k++) {
        struct wire_str name = requested->configs.items[k].name;
        if (config_is_own_topic_setting(creation->controller,
                                        wire_str_dup(creation->call->arena, name))) {
            continue;
        }
        int32_t i = 0;
        while (i < out->count && !wire_str_equal(name, out->items[i].name)) {
            i++;
        }
        out->count += i == out->count; /* As in Kafka, an internal config is listed if it is set. */
        out->items[i].name = name;
        out->items[i].value = requested->configs.items[k].value;
        bool is_default = creation->replication.min_isr > 0 && wire_str_is(name, MIN_ISR_CONFIG);
        out->items[i].config_source = is_default ? CONFIG_SOURCE_DEFAULT : CONFIG_SOURCE_TOPIC;
    }
}

enum kafka_error create_topics_check_name(const struct image *image, struct wire_str name,
                                          struct arena *arena, struct err_text *text)
{
    if (!topic_name_valid(name, text)) {
        return KAFKA_INVALID_TOPIC_EXCEPTION;
    }
    if (wire_str_is(name, METADATA_TOPIC)) {
        return ERR_FAIL(text, KAFKA_INVALID_REQUEST,
                        "the topic name %s is reserved for the metadata log", METADATA_TOPIC);
    }
    const char *wanted = wire_str_dup(arena, name);
    if (image_topic_by_name(image, wanted) != NULL) {
        return ERR_FAIL(text, KAFKA_TOPIC_ALREADY_EXISTS, "Topic '%s' already exists.", wanted);
    }
    const struct image_topic *other = topic_collisions_find(image, wanted);
    if (other != NULL) {
        return ERR_FAIL(text, KAFKA_INVALID_TOPIC_EXCEPTION,
                        "Topic '%s' collides with existing topic: %s; '.' and '_' are equivalent "
                        "in metric names",
                        wanted, other->name);
    }
    return 0;
}

static enum kafka_error create(struct creation *creation)
{
    RETURN_IF_ERROR(create_topics_check_name(creation->controller->image, creation->requested->name,
                                             creation->call->arena, &creation->text));
    creation->name = wire_str_dup(creation->call->arena, creation->requested->name);
    struct create_topics_request_topic *completed =
        arena_dup(creation->call->arena, creation->requested, sizeof *completed);
    creation->replication = default_replication_apply(creation->controller, creation->name,
                                                      completed, creation->call->arena);
    creation->requested = completed;
    creation->id = env_random_uuid(creation->controller->env);
    creation->leader_epoch =
        MAX(creation->leader_epoch, name_epochs_first(creation->controller, creation->name));
    WIRE_MESSAGE(topic_record, record);
    record.name = creation->requested->name;
    record.topic_id = creation->id;
    record_list_add(creation->records, RECORD_TOPIC, 0, &record);
    /* As in Kafka, config records go between the TopicRecord and the PartitionRecords. */
    RETURN_IF_ERROR(add_configs(creation));
    struct policy_topic *planned = &creation->planned;
    planned->is_manual = creation->requested->assignments.count > 0;
    enum kafka_error error =
        planned->is_manual ? assign_manually(creation) : assign_by_placement(creation);
    RETURN_IF_ERROR(error);
    default_replication_add_row(creation->controller, creation->name, &creation->id,
                                creation->replication, creation->records);
    planned->name = creation->name;
    planned->partition_count = creation->result->num_partitions;
    policy_topic_add_factor(planned, creation->result->replication_factor);
    RETURN_IF_ERROR(
        policies_check(creation->controller, &(struct policy_topic){0}, planned, &creation->text));
    return capacity_admit_records(creation->controller, creation->name, creation->class,
                                  creation->records, creation->first_record, &creation->text);
}

enum kafka_error create_topics_add(struct controller *controller, struct api_call *call,
                                   const struct create_topics_request_topic *requested,
                                   int32_t leader_epoch, struct restore_demand *demand,
                                   struct record_list *records, struct uuid *id,
                                   struct err_text *text)
{
    ASSERT(requested->assignments.count <= 0);
    struct create_topics_response_topic result;
    struct creation creation = {controller,
                                call,
                                requested,
                                &result,
                                .records = records,
                                .first_record = records->count,
                                .leader_epoch = leader_epoch,
                                .is_restore = true,
                                .demand = demand,
                                .class = CAPACITY_RECOVERY};
    enum kafka_error error = create(&creation);
    if (error == 0) {
        policies_charge(controller, &(struct policy_topic){0}, &creation.planned);
    }
    *id = creation.id;
    *text = creation.text;
    return error;
}

static bool exceeds_partition_limit(const struct controller *controller,
                                    const struct create_topics_request *request)
{
    int64_t total = 0;
    FOR_EACH_ITEM(requested, request->topics) {
        if (requested->assignments.count > 0) {
            total += requested->assignments.count;
        } else if (requested->num_partitions > 0) {
            total += requested->num_partitions;
        } else {
            total += controller->config.num_partitions;
        }
    }
    return total > controller->config.max_partitions_per_request;
}

static void log_result(const struct creation *creation, enum kafka_error error)
{
    const struct api_call *call = creation->call;
    const struct create_topics_request *request = call->request;
    const struct logger *logger = env_logger(creation->controller->env);
    if (error != 0) {
        logger_info(logger, "controller: cannot create topic %.*s: %s",
                    (int)creation->requested->name.size, creation->requested->name.data,
                    creation->text.text);
    } else if (!request->validate_only) {
        audit_about_topic(&creation->controller->audit, creation->name);
        controller_audit(creation->controller, call,
                         "created topic %s with %" PRId32 " partition%s and replication factor %d",
                         creation->name, QUANTITY(creation->result->num_partitions),
                         creation->result->replication_factor);
    }
}

static void create_one(struct creation *creation, const struct duplicates *duplicates)
{
    const struct create_topics_request *request = creation->call->request;
    creation->first_record = creation->records->count;
    struct wire_str name = creation->requested->name;
    enum kafka_error error = KAFKA_INVALID_REQUEST;
    if (duplicates_contain(duplicates, name)) {
        err_set(&creation->text, "Duplicate topic name. Name each topic only once in a request");
    } else {
        error = create(creation);
    }
    task_count_items(creation->controller,
                     (int64_t)(creation->records->count - creation->first_record));
    if (error == 0 && !request->validate_only) {
        error = mutation_quota_charge(creation->call, creation->result->num_partitions,
                                      &creation->text);
    }
    if (error != 0 || request->validate_only) {
        record_list_truncate(creation->records, creation->first_record);
    }
    log_result(creation, error);
    struct create_topics_response_topic *result = creation->result;
    ASSERT(error != 0 || !uuid_is_zero(&creation->id));
    ASSERT(error == 0 || creation->text.text[0] != '\0');
    if (error != 0) {
        result->error_code = error;
        result->error_message = wire_str(arena_strdup(creation->call->arena, creation->text.text));
        result->num_partitions = -1;
        result->replication_factor = -1;
        return;
    }
    policies_charge(creation->controller, &(struct policy_topic){0}, &creation->planned);
    result->topic_id = creation->id;
    fill_response_configs(creation);
}

struct progress {
    struct duplicates duplicates;
    response_configs defaults;
    int32_t counted;
    int32_t handled;
};

void create_topics_handle(struct controller *controller, struct api_call *call,
                          struct record_list *records)
{
    const struct create_topics_request *request = call->request;
    const struct create_topics_request_topic *topics = request->topics.items;
    struct progress *p = task_state(controller, sizeof *p, duplicates_free);
    if (p->counted == 0) {
        if (exceeds_partition_limit(controller, request)) {
            create_topics_reject(
                call, KAFKA_POLICY_VIOLATION,
                "too many partitions in one request; split it into smaller requests");
            return;
        }
        allocate_results(call);
        p->defaults = default_configs(controller, call);
    }
    while (p->counted < request->topics.count &&
           task_may_continue(controller, (size_t)topics[p->counted].name.size)) {
        duplicates_count(&p->duplicates, topics[p->counted++].name);
    }
    while (p->handled < request->topics.count &&
           task_may_continue(controller, (size_t)topics[p->handled].name.size +
                                             config_bytes(&topics[p->handled]))) {
        const struct create_topics_request_topic *requested = &topics[p->handled++];
        if (duplicates_take_first(&p->duplicates, requested->name)) {
            struct creation creation = {.controller = controller,
                                        .call = call,
                                        .requested = requested,
                                        .records = records,
                                        .result = add_result(call, requested->name),
                                        .defaults = &p->defaults};
            create_one(&creation, &p->duplicates);
        }
    }
}
