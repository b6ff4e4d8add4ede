#include "broker/controller/topics/capacity.h"

#include "broker/controller/security/policy_rule.h"
#include "broker/metadata/topic_memory.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/config_record.h"
#include "common/wire/messages/partition_record.h"

enum {
    ALL_NODES = -1, /* The id under which metadata is charged. */
    RESERVE_DIVISOR = 4,
    UNERASED_REPLICA_BYTES = 2560, /* measured, with its queued disk tasks */
    /* An internal topic of up to this size is admitted even if the reserve is used up, as it may be
     * after a rebuild or an upgrade. Existing topics need groups and transactions. */
    INTERNAL_TOPIC_BYTES = 1 << 20
};

struct capacity_charge {
    int32_t node_id;
    int64_t admitted_bytes; /* by the current request, so not yet in the image */
    int64_t wanted_bytes;   /* by the change that is being checked */
    UT_hash_handle hh;
};

struct admission {
    struct controller *controller;
    const char *topic;
    enum capacity_class class;
    struct err_text *text;
};

void capacity_reset(struct controller *controller)
{
    HASH_FOREACH(charge, controller->charges) {
        HASH_DEL(controller->charges, charge);
        mem_free(charge);
    }
}

static struct capacity_charge charge_of(const struct controller *controller, int32_t node_id)
{
    const struct capacity_charge *charge = HASH_GET(controller->charges, &node_id, sizeof node_id);
    return charge != NULL ? *charge : (struct capacity_charge){0};
}

static void add_demand(struct controller *controller, int32_t node_id, int64_t bytes)
{
    struct capacity_charge *charge = HASH_GET(controller->charges, &node_id, sizeof node_id);
    if (charge == NULL) {
        charge = MEM_NEW(struct capacity_charge, .node_id = node_id);
        HASH_ADD(hh, controller->charges, node_id, sizeof node_id, charge);
    }
    charge->wanted_bytes += bytes;
}

static int64_t used_bytes_of(const struct controller *controller, int32_t node_id)
{
    return topic_memory_used(controller->image, node_id) +
           charge_of(controller, ALL_NODES).admitted_bytes +
           charge_of(controller, node_id).admitted_bytes;
}

/* Undeletes, restores and internal topics may exceed the capacity by a quarter. A node of Apache
 * Kafka registers no capacity, and so has no limit. */
static enum kafka_error check_node(const struct admission *self, int32_t id, int64_t capacity)
{
    int64_t for_replicas = charge_of(self->controller, id).wanted_bytes;
    int64_t wanted = charge_of(self->controller, ALL_NODES).wanted_bytes + for_replicas;
    int64_t used = used_bytes_of(self->controller, id);
    bool is_internal = policy_topic_is_exempt(self->topic);
    int64_t limit = capacity;
    if (self->class == CAPACITY_SHORT_CONFIGS) {
        const struct image *image = self->controller->image;
        limit += capacity + topic_memory_used(image, id) - topic_memory_used(image, ALL_NODES);
    } else if (self->class == CAPACITY_RECOVERY || is_internal) {
        limit += capacity / RESERVE_DIVISOR;
    } else if (for_replicas == 0) { /* A full broker must not keep topics off the other ones. */
        limit += capacity / RESERVE_DIVISOR / 2;
    }
    bool is_essential = is_internal && wanted <= INTERNAL_TOPIC_BYTES &&
                        image_topic_by_name(self->controller->image, self->topic) == NULL;
    if (capacity == 0 || wanted <= MAX(limit - used, 0) || is_essential) {
        return KAFKA_NONE;
    }
    int64_t each = topic_memory_of_partition(1) +
                   (for_replicas > 0 ? topic_memory_of_replica(self->topic) : 0);
    return ERR_FAIL(
        self->text, KAFKA_POLICY_VIOLATION,
        "node %" PRId32 " has memory for about %" PRId64 " more %s: its topics use %" PRId64
        " of %" PRId64 " KiB, and this change needs %" PRId64
        " KiB. Delete topics, %sor restart the node with more memory (node.memory.max.bytes)",
        id, MAX(limit - used, 0) / each, for_replicas > 0 ? "replicas" : "partitions", used >> 10,
        limit >> 10, howmany(wanted, 1024),
        image_broker(self->controller->image, id) != NULL ? "move replicas to other brokers, "
                                                          : "");
}

/* A client can create and delete topics faster than a disk erases them. Kafka's admin client
 * retries after this error (KIP-599). A controller_mutation_rate quota keeps one user from causing
 * it. */
static enum kafka_error check_erasures(const struct admission *self, int32_t id, int64_t capacity)
{
    const struct session *session = session_if_heard(self->controller, id);
    if (capacity == 0 || session == NULL ||
        session->unerased_replica_count <= capacity / UNERASED_REPLICA_BYTES ||
        charge_of(self->controller, id).wanted_bytes == 0 || self->class != CAPACITY_ORDINARY ||
        policy_topic_is_exempt(self->topic) ||
        !session_is_valid(self->controller, image_broker(self->controller->image, id))) {
        return KAFKA_NONE;
    }
    return ERR_FAIL(self->text, KAFKA_THROTTLING_QUOTA_EXCEEDED,
                    "broker %" PRId32 " has no memory for new replicas while it erases %" PRId32
                    " deleted ones; retry later",
                    id, session->unerased_replica_count);
}

struct node_capacities capacity_list_nodes(const struct controller *controller, struct arena *arena)
{
    const struct image *image = controller->image;
    const struct controller_writer *quorum = &controller->writer;
    int32_t voter_count = 0;
    while (quorum->voter_at != NULL && quorum->voter_at(quorum->ctx, voter_count) >= 0) {
        voter_count++;
    }
    struct node_capacities nodes = {0};
    ITEMS_RESERVE(arena, nodes, image_broker_count(image) + (size_t)voter_count);
    FOR_EACH_BROKER(broker, image) {
        nodes.items[nodes.count++] = (struct node_capacity){
            broker->id, topic_memory_capacity(broker->features, broker->feature_count)};
    }
    for (int32_t i = 0; i < voter_count; i++) {
        const struct image_controller *voter =
            image_controller(image, quorum->voter_at(quorum->ctx, i));
        if (voter != NULL && image_broker(image, voter->id) == NULL) {
            nodes.items[nodes.count++] = (struct node_capacity){
                voter->id, topic_memory_capacity(voter->features, voter->feature_count)};
        }
    }
    return nodes;
}

static enum kafka_error check_nodes(const struct admission *self)
{
    LOCAL_ARENA(arena);
    struct node_capacities nodes = capacity_list_nodes(self->controller, &arena);
    FOR_EACH_ITEM(node, nodes) {
        RETURN_IF_ERROR(check_node(self, node->id, node->bytes));
        RETURN_IF_ERROR(check_erasures(self, node->id, node->bytes));
    }
    return KAFKA_NONE;
}

static enum kafka_error admit_demand(const struct admission *self)
{
    enum kafka_error error = check_nodes(self);
    HASH_FOREACH(charge, self->controller->charges) {
        charge->admitted_bytes += error == KAFKA_NONE ? charge->wanted_bytes : 0;
        charge->wanted_bytes = 0;
    }
    return error;
}

static void add_record_demand(struct controller *controller, const char *topic,
                              struct wire_bytes framed)
{
    LOCAL_ARENA(arena);
    struct wire_in in = wire_in_of(framed.data, (size_t)framed.size);
    const struct record_type *type = NULL;
    int16_t version = 0;
    struct partition_record partition;
    struct config_record config;
    if (record_get_frame(&in, &type, &version, NULL) != ERR_NONE) {
        return; /* No image accepts the record, so the request fails. */
    }
    if (type->key == RECORD_TOPIC) {
        add_demand(controller, ALL_NODES, topic_memory_of_topic(topic));
    } else if (type->key == RECORD_PARTITION &&
               wire_decode(type->message, version, &in, &partition, &arena) == ERR_NONE) {
        add_demand(controller, ALL_NODES, topic_memory_of_partition(partition.replicas.count));
        FOR_EACH_ITEM(id, partition.replicas) {
            add_demand(controller, *id, topic_memory_of_replica(topic));
        }
    } else if (type->key == RECORD_CONFIG &&
               wire_decode(type->message, version, &in, &config, &arena) == ERR_NONE &&
               config.resource_type == IMAGE_RESOURCE_TOPIC) {
        const char *old = image_config_value(controller->image, IMAGE_RESOURCE_TOPIC, topic,
                                             wire_str_dup(&arena, config.name));
        add_demand(controller, ALL_NODES,
                   topic_memory_of_config(wire_str_dup(&arena, config.value)) -
                       topic_memory_of_config(old));
    }
}

enum kafka_error capacity_admit_records(struct controller *controller, const char *topic,
                                        enum capacity_class class,
                                        const struct record_list *records, size_t first,
                                        struct err_text *text)
{
    for (size_t i = first; i < records->count; i++) {
        add_record_demand(controller, topic, record_list_at(records, i));
    }
    return admit_demand(&(struct admission){controller, topic, class, text});
}

enum kafka_error capacity_admit_replicas(struct controller *controller, const char *topic,
                                         struct image_ids current, struct image_ids target,
                                         struct err_text *text)
{
    FOR_EACH(id, target.ids, target.count) {
        if (!ids_contain(current, *id)) {
            add_demand(controller, *id, topic_memory_of_replica(topic));
        }
    }
    return admit_demand(&(struct admission){controller, topic, CAPACITY_ORDINARY, text});
}

int64_t capacity_spare_replicas(const struct controller *controller,
                                const struct image_broker *broker, int32_t partition_count,
                                int32_t replication_factor)
{
    /* Placement knows neither the topic's name nor its configs, so these allow for large ones. */
    enum { TOPIC_BYTES = 16 << 10, REPLICA_BYTES = 5 << 10 };
    int64_t capacity = topic_memory_capacity(broker->features, broker->feature_count);
    int64_t spare_bytes = capacity - used_bytes_of(controller, broker->id) - TOPIC_BYTES -
                          partition_count * topic_memory_of_partition(replication_factor);
    return capacity > 0 ? spare_bytes / REPLICA_BYTES : INT32_MAX;
}
