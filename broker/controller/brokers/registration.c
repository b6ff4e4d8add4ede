/* BrokerRegistration, UnregisterBroker and ControllerRegistration (KIP-631, 858, 919). */
#include "broker/controller/brokers/broker_failover.h"
#include "broker/controller/security/user_groups.h"
#include "broker/controller/topics/deleted_topics.h"
#include "broker/metadata/release_level.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/broker_registration.h"
#include "common/wire/messages/controller_registration.h"
#include "common/wire/messages/register_broker_record.h"
#include "common/wire/messages/register_controller_record.h"
#include "common/wire/messages/unregister_broker.h"
#include "common/wire/messages/unregister_broker_record.h"
#include "common/wire/messages/unregister_controller.h"
#include "common/wire/messages/unregister_controller_record.h"

enum { VERSION_WITH_EPOCH = 3 /* first request version with PreviousBrokerEpoch (KIP-966) */ };
enum { VERSION_WITH_DIRECTORIES = 3 /* first record version with LogDirs (KIP-858) */ };

DEFINE_REJECT_CODE(broker_registration)

static bool supports(const struct broker_registration_request *request,
                     const struct image_feature *feature)
{
    __auto_type range = ARRAY_FIND(item, request->features.items, request->features.count,
                                   wire_str_is(item->name, feature->name));
    return range != NULL && range->min_supported_version <= feature->level &&
           feature->level <= range->max_supported_version;
}

/* Collects the request's directory ids in `directories`. */
static bool check_directories(const struct image *image,
                              const struct broker_registration_request *request,
                              struct name_set *directories, struct err_text *text)
{
    if (request->log_dirs.count <= 0) {
        return ERR_FAIL(text, false, "the registration lists no log directories");
    }
    if (request->log_dirs.count > CONTROLLER_LOG_DIRS_MAX) {
        return ERR_FAIL(text, false, "the registration lists more than 1000 log directories");
    }
    for (int32_t i = 0; i < request->log_dirs.count; i++) {
        if (directory_is_reserved(&request->log_dirs.items[i])) {
            return ERR_FAIL(text, false, "the registration lists a reserved log directory id");
        }
        if (!name_set_add(directories, &request->log_dirs.items[i], sizeof(struct uuid))) {
            return ERR_FAIL(text, false, "the registration lists a log directory twice");
        }
    }
    FOR_EACH_BROKER(broker, image) {
        if (broker->id != request->broker_id &&
            ARRAY_ANY(dir, broker->log_dirs, broker->log_dir_count,
                      name_set_has(directories, dir, sizeof *dir))) {
            return ERR_FAIL(text, false,
                            "broker %" PRId32
                            " has already registered one of the same log directory ids",
                            broker->id);
        }
    }
    return true;
}

static bool listens_at(const struct broker_registration_request *request,
                       const struct image_endpoint *endpoint)
{
    return ARRAY_ANY(listener, request->listeners.items, request->listeners.count,
                     wire_str_is(listener->name, endpoint->listener) &&
                         wire_str_is(listener->host, endpoint->host) &&
                         listener->port == endpoint->port);
}

/* Returns true if the new incarnation has the same listeners as the registered one and shares a log
 * directory with it. A process locks its directories, so the two cannot both be running. */
static bool replaces_same_process(const struct broker_registration_request *request,
                                  const struct image_broker *existing)
{
    ASSERT(existing->id == request->broker_id);
    bool same = existing->endpoint_count == request->listeners.count &&
                ARRAY_ALL(endpoint, existing->endpoints, existing->endpoint_count,
                          listens_at(request, endpoint));
    bool shares_directory =
        same && ARRAY_ANY(dir, existing->log_dirs, existing->log_dir_count,
                          uuids_contain(request->log_dirs.items, request->log_dirs.count, dir));
    return same && shares_directory;
}

/* Returns true if a registration must be rejected as a duplicate, because another process with the
 * same broker id still has a valid session. The session is disregarded if the old process must have
 * exited:
 * - The new broker runs in this controller's process, which holds the log directory lock.
 * - The new broker has the old one's listeners and log directory, and the old heartbeat connection
 *   has closed. The connection is checked so that a delayed registration from a dead process cannot
 *   replace a live one. */
static bool old_incarnation_is_live(struct controller *controller,
                                    const struct broker_registration_request *request,
                                    const struct image_broker *existing)
{
    const struct uuid *own_id = &controller->config.incarnation_id;
    return existing != NULL && !uuid_equal(&request->incarnation_id, own_id) &&
           session_is_valid(controller, existing) &&
           !uuid_equal(&existing->incarnation_id, &request->incarnation_id) &&
           (session_is_connected(controller, existing) ||
            !replaces_same_process(request, existing));
}

/* An obsolete broker that starts exits with UNSUPPORTED_VERSION. One that is running when a new
 * controller takes over is fenced, and logs "this broker was unregistered". */
static enum kafka_error check_release(const struct image *image,
                                      const struct broker_registration_request *request,
                                      struct err_text *text)
{
    LOCAL_ARENA(arena);
    struct image_feature_range *features =
        arena_array(&arena, (size_t)request->features.count, sizeof *features);
    int32_t count = 0;
    FOR_EACH_ITEM(in, request->features) {
        features[count++] = (struct image_feature_range){
            wire_str_dup(&arena, in->name), in->min_supported_version, in->max_supported_version};
    }
    return release_level_is_obsolete(features, count)
               ? ERR_FAIL(text, KAFKA_UNSUPPORTED_VERSION,
                          "the broker runs " RELEASE_OBSOLETE "; " RELEASE_UPGRADE_REMEDY)
               : user_groups_check_broker(image, release_level_is_kafka(features, count), text);
}

static enum kafka_error check_registration(struct controller *controller,
                                           const struct broker_registration_request *request,
                                           const struct image_broker *existing,
                                           struct err_text *text)
{
    if (!wire_str_is(request->cluster_id, controller->config.cluster_id)) {
        return ERR_FAIL(text, KAFKA_INCONSISTENT_CLUSTER_ID,
                        "the broker's cluster id does not match this cluster");
    }
    if (request->broker_id < 0) {
        return ERR_FAIL(text, KAFKA_INVALID_REQUEST, "the broker id is negative");
    }
    if (request->is_migrating_zk_broker) {
        return ERR_FAIL(text, KAFKA_BROKER_ID_NOT_REGISTERED,
                        "migration from ZooKeeper is not supported");
    }
    if (old_incarnation_is_live(controller, request, existing)) {
        return ERR_FAIL(
            text, KAFKA_DUPLICATE_BROKER_REGISTRATION,
            "another broker with this id still has a valid session; check that node.id is unique");
    }
    if (request->listeners.count <= 0) {
        return ERR_FAIL(text, KAFKA_INVALID_REGISTRATION, "the registration lists no listeners");
    }
    if (!ARRAY_ANY(feature, request->features.items, request->features.count,
                   wire_str_is(feature->name, "metadata.version"))) {
        return ERR_FAIL(text, KAFKA_INVALID_REGISTRATION,
                        "the registration lists no metadata.version");
    }
    struct name_set directories = {0};
    bool are_valid = check_directories(controller->image, request, &directories, text);
    name_set_free(&directories);
    if (!are_valid) {
        return KAFKA_INVALID_REGISTRATION;
    }
    FOR_EACH_FEATURE(feature, controller->image) {
        if (!supports(request, feature)) {
            return ERR_FAIL(
                text, KAFKA_UNSUPPORTED_VERSION,
                "the broker does not support %s level %d, which the cluster has finalized",
                feature->name, feature->level);
        }
    }
    return check_release(controller->image, request, text);
}

/* The messages of brokers and controllers have the same fields, but in distinct types. */
#define COPY_LISTENERS_AND_FEATURES(arena, record, request)                                        \
    do {                                                                                           \
        __auto_type endpoint = ITEMS_NEW(arena, (record)->end_points, (request)->listeners.count); \
        FOR_EACH_ITEM(in, (request)->listeners) {                                                  \
            *endpoint++ =                                                                          \
                (__typeof__(*endpoint)){in->name, in->host, in->port, in->security_protocol};      \
        }                                                                                          \
        __auto_type feature = ITEMS_NEW(arena, (record)->features, (request)->features.count);     \
        FOR_EACH_ITEM(in, (request)->features) {                                                   \
            *feature++ = (__typeof__(*feature)){in->name, in->min_supported_version,               \
                                                in->max_supported_version};                        \
        }                                                                                          \
    } while (0)

static void fill_record(struct register_broker_record *record, int16_t version,
                        const struct broker_registration_request *request, struct arena *arena)
{
    record->broker_id = request->broker_id;
    record->incarnation_id = request->incarnation_id;
    record->rack = request->rack;
    COPY_LISTENERS_AND_FEATURES(arena, record, request);
    if (version >= VERSION_WITH_DIRECTORIES) {
        record->log_dirs.items = request->log_dirs.items;
        record->log_dirs.count = request->log_dirs.count;
    }
}

/* Returns true if the broker restarted without losing data (KIP-966): it reports its previous
 * broker epoch and still has all its registered log directories. */
static bool restarted_cleanly(const struct api_call *call, const struct image_broker *existing)
{
    const struct broker_registration_request *request = call->request;
    return existing != NULL && call->version >= VERSION_WITH_EPOCH &&
           request->previous_broker_epoch == existing->epoch &&
           ARRAY_ALL(dir, existing->log_dirs, existing->log_dir_count,
                     uuids_contain(request->log_dirs.items, request->log_dirs.count, dir));
}

/* Returns the replicas that have lost nothing, although the restart as a whole was not clean. For
 * example, a crash costs no records in a topic whose every write was synced. */
static struct intact_replicas find_intact_replicas(const struct api_call *call,
                                                   const struct image_broker *existing)
{
    const struct broker_registration_request *request = call->request;
    struct intact_replicas intact = {.incarnation_id = request->incarnation_id};
    if (existing == NULL || request->intact_broker_epoch != existing->epoch ||
        request->intact_log_dirs.count > CONTROLLER_LOG_DIRS_MAX) {
        return intact;
    }
    size_t count = (size_t)request->unsynced_topics.count;
    struct uuid *topics =
        arena_dup(call->arena, request->unsynced_topics.items, count * sizeof *topics);
    ARRAY_SORT(topics, count, failover_compare_ids);
    intact.unsynced_topics = topics;
    intact.unsynced_count = (int32_t)count;
    intact.directories = request->intact_log_dirs.items;
    intact.directory_count = request->intact_log_dirs.count;
    intact.has_all_directories =
        existing->log_dir_count > 0 &&
        ARRAY_ALL(dir, existing->log_dirs, existing->log_dir_count,
                  uuids_contain(intact.directories, intact.directory_count, dir));
    return intact;
}

/* Returns true if the restart may have cost records of a deleted topic that is held for an
 * undelete. The loss of one directory does not count: the broker cannot report the held replicas in
 * it, so they can never be elected. */
static bool may_have_lost_held_records(const struct image *image,
                                       const struct intact_replicas *intact)
{
    return intact->directory_count == 0 ||
           ARRAY_ANY(id, intact->unsynced_topics, intact->unsynced_count,
                     image_topic_by_id(image, id) == NULL);
}

/* Removes the broker's previous incarnation from its partitions. Returns the event for the log, or
 * NULL after deferring the request. */
static const char *retire_previous(struct controller *controller, const struct api_call *call,
                                   const struct image_broker *existing, enum logger_level *level,
                                   struct record_list *records)
{
    const struct broker_registration_request *request = call->request;
    /* A broker that may have lost records must leave every ELR, or it could win a clean election
     * without them (tests/scenarios/controller/unclean-shutdown.txt). */
    bool is_clean = !elr_enabled(controller->image) || restarted_cleanly(call, existing);
    struct failover_request retirement = {
        .kind = is_clean ? FAILOVER_RETIRE : FAILOVER_RETIRE_UNCLEAN,
        .broker_id = request->broker_id,
        .event = is_clean ? "restarted" : "restarted and may have lost records",
        .is_clean_restart = is_clean};
    const char *event = "registered after a restart";
    if (!is_clean) {
        retirement.intact = find_intact_replicas(call, existing);
        const struct intact_replicas *intact = &retirement.intact;
        if (intact->directory_count == 0) {
            event = "registered after an unclean shutdown or the loss of a log directory";
        } else if (intact->unsynced_count > 0) {
            event = "registered after a crash, which may have cost records of the topics whose "
                    "flush.messages was above 1";
        } else {
            event = "registered after a restart with other log directories";
            retirement.event = "restarted with other log directories";
            retirement.is_clean_restart = intact->has_all_directories;
        }
        *level = existing != NULL && (intact->directory_count == 0 || intact->unsynced_count > 0)
                     ? LOGGER_WARN
                     : LOGGER_INFO;
    }
    if (!failover_retire(controller, retirement, records)) {
        return NULL;
    }
    if (!is_clean && may_have_lost_held_records(controller->image, &retirement.intact)) {
        deleted_topics_on_unclean_restart(controller->image, request->broker_id, records);
    }
    return existing != NULL ? event : "registered for the first time";
}

void broker_registration_handle(struct controller *controller, struct api_call *call,
                                struct record_list *records)
{
    const struct broker_registration_request *request = call->request;
    struct broker_registration_response *response = call->response;
    const struct image_broker *existing = image_broker(controller->image, request->broker_id);
    struct err_text text;
    enum kafka_error error = check_registration(controller, request, existing, &text);
    if (error != 0) {
        response->error_code = error;
        /* A broker epoch in the rejection tells the sender that the registered broker is provably
         * still running, so that it gives up. If it kept retrying, it would take over the id at
         * that broker's next restart. Kafka's brokers ignore the field here. */
        bool is_duplicate = error == KAFKA_DUPLICATE_BROKER_REGISTRATION && existing != NULL &&
                            session_outlives(controller, existing, &request->incarnation_id);
        response->broker_epoch = is_duplicate ? existing->epoch : -1;
        env_warn(controller->env, "controller: rejected the registration of broker %" PRId32 ": %s",
                 request->broker_id, text.text);
        return;
    }
    ASSERT(request->broker_id >= 0 && request->log_dirs.count > 0);
    WIRE_MESSAGE(register_broker_record, record);
    int16_t version = image_broker_record_version(controller->image);
    fill_record(&record, version, request, call->arena);
    bool same_incarnation =
        existing != NULL && uuid_equal(&existing->incarnation_id, &request->incarnation_id);
    const char *event = "updated its registration";
    enum logger_level level = LOGGER_INFO;
    if (failover_is_pending(controller, request->broker_id, FAILOVER_DIRECTORIES)) {
        task_defer(controller); /* The failover's last record is for the current registration. */
        return;
    }
    if (same_incarnation) {
        record.broker_epoch = existing->epoch;
        record.fenced = existing->fenced;
        record.in_controlled_shutdown = existing->in_controlled_shutdown;
    } else {
        controller->follows_outage |= existing != NULL && !existing->fenced &&
                                      session_if_heard(controller, existing->id) == NULL;
        event = retire_previous(controller, call, existing, &level, records);
        if (event == NULL) {
            return;
        }
        record.fenced = true;
        record.broker_epoch =
            controller->writer.next_offset(controller->writer.ctx) + (int64_t)records->count;
    }
    record_list_add(records, RECORD_REGISTER_BROKER, version, &record);
    response->broker_epoch = record.broker_epoch;
    env_log(controller->env, level, "controller: broker %" PRId32 " %s (epoch %" PRId64 ")",
            request->broker_id, event, record.broker_epoch);
}

DEFINE_REJECT(unregister_broker)

/* An unregistered broker leaves every ISR and ELR, but its replicas stay assigned to it until they
 * are reassigned. */
void unregister_broker_handle(struct controller *controller, struct api_call *call,
                              struct record_list *records)
{
    const struct unregister_broker_request *request = call->request;
    struct unregister_broker_response *response = call->response;
    const struct image_broker *broker = image_broker(controller->image, request->broker_id);
    response->error_message = WIRE_STR_NULL;
    if (broker == NULL) {
        unregister_broker_reject(
            call, KAFKA_BROKER_ID_NOT_REGISTERED,
            arena_printf(call->arena, "broker %" PRId32 " is not registered", request->broker_id));
        return;
    }
    struct failover_request retirement = {
        .kind = elr_enabled(controller->image) ? FAILOVER_RETIRE_UNCLEAN : FAILOVER_RETIRE,
        .broker_id = broker->id,
        .event = "was unregistered"};
    if (!failover_retire(controller, retirement, records)) {
        return;
    }
    WIRE_MESSAGE(unregister_broker_record, record);
    record.broker_id = broker->id;
    record.broker_epoch = broker->epoch;
    record_list_add(records, RECORD_UNREGISTER_BROKER, 0, &record);
    controller_audit(controller, call, "unregistered broker %" PRId32, broker->id);
}

DEFINE_REJECT(controller_registration)

void controller_registration_handle(struct controller *controller, struct api_call *call,
                                    struct record_list *records)
{
    const struct controller_registration_request *request = call->request;
    WIRE_MESSAGE(register_controller_record, record);
    record.controller_id = request->controller_id;
    record.incarnation_id = request->incarnation_id;
    COPY_LISTENERS_AND_FEATURES(call->arena, &record, request);
    record_list_add(records, RECORD_REGISTER_CONTROLLER, 0, &record);
    env_info(controller->env, "controller: registered controller %" PRId32, request->controller_id);
}

DEFINE_REJECT(unregister_controller)

/* Removes the registration of a retired controller, whose feature ranges would block upgrades. The
 * voter set does not change, and a controller that is still running registers again. */
void unregister_controller_handle(struct controller *controller, struct api_call *call,
                                  struct record_list *records)
{
    const struct unregister_controller_request *request = call->request;
    struct unregister_controller_record record = {.controller_id = request->controller_id};
    if (record.controller_id == controller->config.node_id) {
        unregister_controller_reject(call, KAFKA_INVALID_REQUEST,
                                     "the active controller cannot be unregistered; stop it first");
    } else if (image_feature_level(controller->image, "metadata.version") <
               METADATA_VERSION_4_4_IV2) {
        unregister_controller_reject(call, KAFKA_UNSUPPORTED_VERSION,
                                     "unregistering a controller requires metadata.version 33 "
                                     "(4.4-IV2); upgrade that feature first");
    } else if (image_controller(controller->image, record.controller_id) == NULL) {
        unregister_controller_reject(call, KAFKA_CONTROLLER_ID_NOT_REGISTERED,
                                     arena_printf(call->arena,
                                                  "controller %" PRId32 " is not registered",
                                                  record.controller_id));
    } else {
        record_list_add(records, RECORD_UNREGISTER_CONTROLLER, 0, &record);
        controller_audit(controller, call, "unregistered controller %" PRId32,
                         record.controller_id);
    }
}
