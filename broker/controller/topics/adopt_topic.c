/* AdoptTopic recreates a topic from the strays that a cluster with lost metadata has left.
 *
 * Happy path: one batch creates the topic as an undelete does (deleted_topics.c), but only the
 * replica that the request names first is eligible. It leads once its broker confirms the
 * directory. The batch also stores the outcomes of the open transactions, whose markers the leaders
 * write (coordinator/transaction/adopted_transactions.c).
 *
 * Failure modes:
 * - The leader's stray is gone. The partition stays offline until an unclean election.
 * - Another stray has diverged. The adoption counts as an unclean election, so that follower sets
 *   its tail aside. */
#include "broker/controller/topics/adopt_topic.h"

#include "broker/controller/mixed_cluster.h"
#include "broker/controller/security/policies.h"
#include "broker/controller/topics/capacity.h"
#include "broker/controller/topics/default_replication.h"
#include "broker/controller/topics/name_epochs.h"
#include "broker/controller/topics/restore_points.h"
#include "broker/metadata/held_topics.h"
#include "broker/metadata/internal_topics.h"
#include "common/base/quantity.h"
#include "common/wire/adoption.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/adopt_topic.h"
#include "common/wire/messages/begin_transaction_record.h"
#include "common/wire/messages/end_transaction_record.h"
#include "common/wire/messages/partition_record.h"
#include "common/wire/messages/stored_values.h"
#include "common/wire/messages/topic_record.h"
#include "common/wire/state_topic.h"

/* Clients, committed offsets and absent brokers may know epochs that no stray shows. */
enum { EPOCH_GAP = 100000 };

struct adoption {
    struct controller *controller;
    const struct adopt_topic_request *request;
    struct arena *arena;
    struct record_list *records;
    const char *name;
    struct err_text text;
};

DEFINE_REJECT(adopt_topic)

static bool is_well_formed(const struct adopt_topic_request *request)
{
    bool has_reserved_id = memcmp(&request->topic_id, &(uint64_t){0}, sizeof(uint64_t)) == 0;
    return !has_reserved_id && request->partitions.count > 0 && request->replication_factor > 0 &&
           request->last_epoch >= -1 && request->last_epoch < INT32_MAX / 2 &&
           request->next_producer_id <= ADOPTION_PRODUCER_ID_MAX &&
           ARRAY_ALL(open, request->transactions.items, request->transactions.count,
                     open->partition >= 0 && open->partition < request->partitions.count &&
                         open->producer_id >= 0 && open->first_offset >= 0);
}

static enum kafka_error check_adoption(struct adoption *self)
{
    const struct adopt_topic_request *request = self->request;
    struct controller *controller = self->controller;
    const struct image *image = controller->image;
    RETURN_IF_ERROR(mixed_cluster_check_no_kafka_node(controller, &self->text));
    if (image_partition_record_version(image) < PARTITION_VERSION_DIRECTORIES) {
        return ERR_FAIL(&self->text, KAFKA_UNSUPPORTED_VERSION,
                        "adopting a topic needs metadata.version 3.7-IV2; upgrade that feature");
    }
    RETURN_IF_ERROR(create_topics_check_name(image, request->name, self->arena, &self->text));
    if (!is_well_formed(request)) {
        return ERR_FAIL(&self->text, KAFKA_INVALID_REQUEST,
                        "the request to adopt topic %s has a value out of range", self->name);
    }
    /* The coordinator would complete transactions, and the brokers would delete remote segments,
     * without regard to the topics that have yet to be adopted. */
    if (strcmp(self->name, internal_topics[COORDINATOR_TRANSACTION].name) == 0 ||
        strcmp(self->name, REMOTE_LOG_METADATA_TOPIC) == 0) {
        return ERR_FAIL(&self->text, KAFKA_INVALID_TOPIC_EXCEPTION,
                        "topic %s cannot be adopted; the cluster creates a new one", self->name);
    }
    if (image_topic_by_id(image, &request->topic_id) != NULL ||
        remote_data_shows_deletion(image, &request->topic_id) ||
        held_topic_was_purged(image, &request->topic_id)) {
        return ERR_FAIL(
            &self->text, KAFKA_TOPIC_ALREADY_EXISTS,
            "topic id %s belongs to a live, deleted or purged topic of this cluster; see "
            "`barnabas topic list --deleted`",
            UUID_TEXT(&request->topic_id));
    }
    if (request->partitions.count > controller->config.max_partitions_per_request ||
        stored_table_room(image, STORED_UNDELETED) == 0 ||
        (size_t)request->transactions.count >
            MIN(stored_table_room(image, STORED_ADOPTED_TRANSACTIONS),
                CONTROLLER_RECORDS_PER_CALL_MAX)) {
        return ERR_FAIL(&self->text, KAFKA_POLICY_VIOLATION,
                        "topic %s has too many partitions or open transactions, or the cluster has "
                        "too many adopted topics; delete those that you do not need",
                        self->name);
    }
    return KAFKA_NONE;
}

/* The configs override the cluster's defaults, which could delete records that the topic kept. */
static void add_configs(struct adoption *self, struct policy_topic *planned)
{
    static const struct internal_topic_config keep_all[INTERNAL_TOPIC_CONFIGS_MAX] = {
        {"cleanup.policy", .value = "delete"},
        {"retention.ms", .value = "-1"},
        {"retention.bytes", .value = "-1"}};
    const struct internal_topic *internal = internal_topic_by_name(self->name);
    const struct internal_topic_config *configs = internal != NULL ? internal->configs : keep_all;
    const struct broker_settings *settings = self->controller->config.settings;
    struct image_config *changes =
        ITEMS_RESERVE(self->arena, planned->changes, INTERNAL_TOPIC_CONFIGS_MAX);
    for (int i = 0; i < INTERNAL_TOPIC_CONFIGS_MAX && configs[i].name != NULL; i++) {
        const char *value = configs[i].value != NULL ? configs[i].value
                            : configs[i].setting == NULL
                                ? state_topic_safe_value(self->name, configs[i].name)
                                : arena_printf(self->arena, "%" PRId64,
                                               settings_long(settings->values, configs[i].setting));
        changes[planned->changes.count++] = (struct image_config){configs[i].name, value};
        add_config_record(self->records, IMAGE_RESOURCE_TOPIC, self->request->name,
                          wire_str(configs[i].name), wire_str(value));
    }
}

/* `spare` is the placement of one new partition. Its brokers complete the replicas. */
static enum kafka_error add_partition(struct adoption *self, int32_t index,
                                      const struct new_replicas *spare,
                                      struct policy_topic *planned)
{
    const struct image *image = self->controller->image;
    const struct adopt_topic_request_partition *found = &self->request->partitions.items[index];
    struct image_ids owners = {found->brokers.items, found->brokers.count};
    int32_t count = MAX(owners.count, spare->replication_factor);
    policy_topic_add_factor(planned, count);
    if (owners.count == 0) {
        add_placed_partitions(self->controller, &self->request->topic_id, index, spare, self->arena,
                              self->records);
        return KAFKA_NONE;
    }
    if (!manual_replicas_valid(image, NULL, owners.ids, owners.count, -1, &self->text)) {
        return KAFKA_INVALID_REPLICA_ASSIGNMENT;
    }
    int32_t *replicas = arena_array(self->arena, (size_t)count, sizeof *replicas);
    memcpy(replicas, owners.ids, (size_t)owners.count * sizeof *replicas);
    int32_t filled = owners.count;
    FOR_EACH(id, spare->replicas, spare->replication_factor) {
        if (filled < count && !ids_contain(owners, *id)) {
            replicas[filled++] = *id;
        }
    }
    ASSERT(filled == count);
    bool has_elr = elr_enabled(image);
    struct partition_record record = {.partition_id = index,
                                      .topic_id = self->request->topic_id,
                                      .replicas = {replicas, count},
                                      .isr = {replicas, has_elr ? 0 : 1},
                                      .eligible_leader_replicas = {replicas, has_elr ? 1 : -1},
                                      .last_known_elr = {replicas, has_elr ? 1 : -1},
                                      .leader = NO_BROKER,
                                      .leader_epoch = spare->leader_epoch,
                                      .clean_since_epoch = spare->leader_epoch};
    ITEMS_NEW(self->arena, record.directories, count);
    FOR_EACH_MUTABLE(directory, record.directories.items, count) {
        *directory = uuid_from_number(DIRECTORY_HELD);
    }
    record_list_add(self->records, RECORD_PARTITION, image_partition_record_version(image),
                    &record);
    return KAFKA_NONE;
}

static void add_rows(const struct adoption *self, int32_t first_epoch)
{
    const struct adopt_topic_request *request = self->request;
    const struct image *image = self->controller->image;
    stored_table_put_number(self->records, STORED_UNDELETED, UUID_TEXT(&request->topic_id),
                            first_epoch);
    /* The topic may have been recorded as lost, which counts as a deletion. */
    restore_points_forget_deletion(image, &request->topic_id, self->records);
    for (int32_t i = 0; i < request->transactions.count; i++) {
        const struct adopt_topic_request_transaction *open = &request->transactions.items[i];
        struct stored_adopted_transaction row = {open->partition, open->producer_id,
                                                 open->first_offset, open->commits};
        stored_table_put(self->records, STORED_ADOPTED_TRANSACTIONS,
                         stored_key_of_part(&request->topic_id, i).text, &row);
    }
    if (strcmp(self->name, internal_topics[COORDINATOR_GROUP].name) == 0) {
        stored_table_put_number(self->records, STORED_CLUSTER, STORED_KEY_OFFSETS_ADOPTED,
                                env_timestamp_ms(self->controller->env));
    }
    producer_ids_raise(image, request->next_producer_id, self->records);
}

static enum kafka_error add_topic(struct adoption *self)
{
    const struct adopt_topic_request *request = self->request;
    struct policy_topic planned = {self->name, .partition_count = request->partitions.count};
    struct new_replicas spare;
    RETURN_IF_ERROR(check_adoption(self));
    if (!placement_assign(self->controller, NULL, request->partitions.count,
                          request->replication_factor, NULL, self->arena, &spare, &self->text)) {
        return KAFKA_INVALID_REPLICATION_FACTOR;
    }
    /* The id may just have been removed, so Apache Kafka needs a new delta, as for an undelete. */
    record_list_add(self->records, RECORD_BEGIN_TRANSACTION, 0,
                    &(struct begin_transaction_record){.name = WIRE_STR_NULL});
    record_list_add(self->records, RECORD_END_TRANSACTION, 0, &(struct end_transaction_record){0});
    record_list_add(self->records, RECORD_TOPIC, 0,
                    &(struct topic_record){.name = request->name, .topic_id = request->topic_id});
    add_configs(self, &planned);
    spare.is_recovered = true;
    spare.leader_epoch =
        MAX(request->last_epoch + EPOCH_GAP, name_epochs_first(self->controller, self->name));
    spare.partition_count = 1;
    for (int32_t i = 0; i < request->partitions.count; i++) {
        RETURN_IF_ERROR(add_partition(self, i, &spare, &planned));
        spare.replicas += spare.replication_factor;
    }
    add_rows(self, spare.leader_epoch);
    /* The topic gets the default minimum once its replicas are in sync. An internal topic gets a
     * row only if it has too few of them, as after an upgrade. */
    if (broker_topic_index_of(self->name) < 0) {
        default_replication_add_row(self->controller, self->name, &request->topic_id,
                                    (struct replication_defaults){0}, self->records);
    }
    RETURN_IF_ERROR(
        policies_check(self->controller, &(struct policy_topic){0}, &planned, &self->text));
    RETURN_IF_ERROR(capacity_admit_records(self->controller, self->name, CAPACITY_RECOVERY,
                                           self->records, 0, &self->text));
    policies_charge(self->controller, &(struct policy_topic){0}, &planned);
    return KAFKA_NONE;
}

void adopt_topic_prune(const struct image *image, struct record_list *records)
{
    FOR_EACH_ROW(row, image, STORED_ADOPTED_TRANSACTIONS, "") {
        if (records->count < CONTROLLER_RECORDS_PER_CALL_MAX &&
            image_topic_by_id(image, &row->parts.topic_id) == NULL &&
            !held_topic_exists(image, &row->parts.topic_id)) {
            stored_table_delete(records, STORED_ADOPTED_TRANSACTIONS, row->key);
        }
    }
}

void adopt_topic_handle(struct controller *controller, struct api_call *call,
                        struct record_list *records)
{
    const struct adopt_topic_request *request = call->request;
    const struct image *image = controller->image;
    if (request->name.size == 0) {
        if (!request->validate_only &&
            stored_table_has(image, STORED_CLUSTER, STORED_KEY_AWAITS_ADOPTION)) {
            stored_table_delete(records, STORED_CLUSTER, STORED_KEY_AWAITS_ADOPTION);
            controller_audit(controller, call, "resumed the automatic creation of topics");
        }
        return;
    }
    const struct image_topic *live = image_topic_by_id(image, &request->topic_id);
    if (live != NULL && wire_str_is(request->name, live->name) &&
        held_topic_was_undeleted(image, &live->id)) {
        return; /* The request is repeated. */
    }
    struct adoption self = {controller, request, call->arena, records,
                            .name = wire_str_dup(call->arena, request->name)};
    enum kafka_error error = add_topic(&self);
    if (error != KAFKA_NONE) {
        adopt_topic_reject(call, error, arena_strdup(call->arena, self.text.text));
    }
    if (error != KAFKA_NONE || request->validate_only) {
        record_list_truncate(records, 0);
        return;
    }
    audit_about_topic(&controller->audit, self.name);
    controller_audit(
        controller, call, "adopted topic %s with id %s, %d partition%s and %d open transaction%s",
        self.name, UUID_TEXT(&request->topic_id), QUANTITY((int)request->partitions.count),
        QUANTITY((int)request->transactions.count));
}
