/* UpdateFeatures (KIP-584, KIP-778, KIP-1022) changes the finalized feature levels.
 *
 * Happy path: this controller and every registered node support the new levels, and one record is
 * written per feature. Enabling eligible leader replicas also writes the configs that it requires.
 *
 * Failure modes, each of which rejects the whole request: a node does not support a level; the
 * upgrade type does not match the direction of the change; a metadata.version downgrade crosses a
 * record format change and could lose metadata; a level requires a newer metadata.version. */
#include "broker/controller/brokers/broker_failover.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/feature_level_record.h"
#include "common/wire/messages/update_features.h"

enum { UPGRADE = 1, SAFE_DOWNGRADE = 2, UNSAFE_DOWNGRADE = 3 };
enum { VERSION_WITH_TYPES = 1 };

typedef struct update_features_request_feature_update requested_update;

struct update {
    struct controller *controller;
    struct api_call *call;
    struct record_list *records;
    const char *name;
    int16_t level;
    int8_t type;
    struct err_text text;
    enum kafka_error error;
};

DEFINE_REJECT(update_features)

static void reject_update(struct update *update, enum kafka_error error, const char *reason)
{
    update->error = error;
    err_set(&update->text, "cannot update %.60s to level %d: %s; nothing was changed", update->name,
            update->level, reason);
}

static const struct feature *feature_of(const struct update *update)
{
    const struct controller_config *config = &update->controller->config;
    return ARRAY_FIND(feature, config->features, config->feature_count,
                      strcmp(feature->name, update->name) == 0);
}

static bool supports(const struct update *update, const struct image_feature_range *ranges,
                     int32_t count)
{
    int at = FIND_INDEX(i, count, strcmp(ranges[i].name, update->name) == 0);
    return at >= 0 ? ranges[at].min <= update->level && update->level <= ranges[at].max
                   : update->level == 0;
}

/* Returns the reason why a node cannot accept the level, or NULL. */
static const char *check_nodes(const struct update *update)
{
    const struct controller *controller = update->controller;
    const struct controller_writer *writer = &controller->writer;
    struct arena *arena = update->call->arena;
    FOR_EACH_BROKER(node, controller->image) {
        if (!supports(update, node->features, node->feature_count)) {
            return arena_printf(arena, "broker %d does not support this feature level", node->id);
        }
    }
    FOR_EACH_CONTROLLER(node, controller->image) {
        if (!supports(update, node->features, node->feature_count)) {
            return arena_printf(arena, "controller %d does not support this feature level",
                                node->id);
        }
    }
    /* Rejects the update if a voter has never registered. Its supported levels are unknown, and it
     * could become the active controller. */
    int32_t id = writer->voter_at == NULL ? -1 : writer->voter_at(writer->ctx, 0);
    for (int32_t i = 1; id >= 0; i++) {
        if (id != controller->config.node_id && image_controller(controller->image, id) == NULL) {
            return arena_printf(
                arena,
                "controller %d has never registered, so its supported feature levels are unknown",
                id);
        }
        id = writer->voter_at(writer->ctx, i);
    }
    return NULL;
}

/* Returns true if a metadata.version in (below, up_to] changed a record format. Kafka may have
 * finalized a level above the table's, which is not known to be harmless. */
static bool records_changed(int16_t below, int16_t up_to)
{
    struct feature metadata = feature_find(wire_str("metadata.version"));
    return up_to > metadata.max ||
           ARRAY_ANY(level, metadata.levels + below + 1, up_to - below, level->changes_records);
}

/* Returns the metadata.version that will be in effect after the whole request is applied. */
static int16_t metadata_version_after(const struct update *update)
{
    const struct update_features_request *request = update->call->request;
    int16_t level = image_feature_level(update->controller->image, "metadata.version");
    for (int32_t i = 0; i < request->feature_updates.count; i++) {
        if (wire_str_is(request->feature_updates.items[i].feature, "metadata.version")) {
            level = request->feature_updates.items[i].max_version_level;
        }
    }
    return level;
}

static bool is_kraft_version(const struct update *update)
{
    return strcmp(update->name, "kraft.version") == 0;
}

static int16_t current_level(const struct update *update)
{
    const struct controller_writer *writer = &update->controller->writer;
    if (!is_kraft_version(update)) {
        return image_feature_level(update->controller->image, update->name);
    }
    return writer->kraft_version != NULL ? writer->kraft_version(writer->ctx) : 0;
}

/* Delegates a kraft.version upgrade to the quorum, which stores that level itself (KIP-853). */
static void upgrade_quorum(struct update *update, bool validate_only)
{
    const struct controller_writer *writer = &update->controller->writer;
    struct err_text reason = {{0}};
    err_set(&reason, "this node does not support kraft.version upgrades");
    enum kafka_error error = writer->upgrade_kraft == NULL
                                 ? KAFKA_INVALID_UPDATE_VERSION
                                 : writer->upgrade_kraft(writer->ctx, update->controller->epoch,
                                                         update->level, validate_only, &reason);
    if (error != 0) {
        reject_update(update, error, reason.text);
    }
}

/* Returns the reason why the update is invalid, or NULL. */
static const char *check_update(const struct update *update, int16_t current)
{
    const struct feature *feature = feature_of(update);
    if (update->type < UPGRADE || update->type > UNSAFE_DOWNGRADE) {
        return "unknown upgrade type";
    }
    if (update->level < 0) {
        return "the feature level must not be negative";
    }
    if (feature == NULL && current == 0) {
        return "there is no such feature; check its spelling";
    }
    if (feature == NULL && update->level > 0) {
        return "this version of Barnabas does not support the feature; select supported features "
               "with --feature";
    }
    if (feature != NULL && (update->level < feature->min || update->level > feature->max)) {
        return "this version of Barnabas does not support this feature level";
    }
    bool metadata = strcmp(update->name, "metadata.version") == 0;
    if (update->level < current && update->type == UPGRADE) {
        return "the requested feature level is lower than the current one; request a "
               "downgrade instead";
    }
    if (update->level > current && update->type != UPGRADE) {
        return "the requested feature level is higher than the current one; request an "
               "upgrade instead";
    }
    if (metadata && update->level < current && records_changed(update->level, current)) {
        return update->type == UNSAFE_DOWNGRADE
                   ? "an unsafe downgrade of the metadata is not supported"
                   : "the downgrade might lose metadata stored in newer record formats";
    }
    if (feature != NULL && update->level > 0 &&
        metadata_version_after(update) < feature->levels[update->level].needs) {
        return arena_printf(update->call->arena,
                            "this feature level requires metadata.version %d or later",
                            feature->levels[update->level].needs);
    }
    return check_nodes(update);
}

static void update_one(struct update *update)
{
    int16_t current = current_level(update);
    const char *reason = check_update(update, current);
    if (reason != NULL) {
        reject_update(update, KAFKA_INVALID_UPDATE_VERSION, reason);
        return;
    }
    const struct update_features_request *request = update->call->request;
    bool elr = strcmp(update->name, "eligible.leader.replicas.version") == 0;
    if (elr && update->level > 0 && !request->validate_only) {
        elr_add_required_configs(update->controller, update->records);
    }
    if (update->level == current) {
        return;
    }
    if (is_kraft_version(update)) {
        /* Only validate here. The upgrade is applied after every update has passed validation. */
        upgrade_quorum(update, true);
        return;
    }
    WIRE_MESSAGE(feature_level_record, record);
    record.name = wire_str(update->name);
    record.feature_level = update->level;
    record_list_add(update->records, RECORD_FEATURE_LEVEL, 0, &record);
}

static struct update update_of(struct controller *controller, struct api_call *call,
                               const requested_update *requested, struct record_list *records)
{
    bool typed = call->version >= VERSION_WITH_TYPES;
    return (struct update){
        .controller = controller,
        .call = call,
        .records = records,
        .name = requested->feature.size < 0 ? "" : wire_str_dup(call->arena, requested->feature),
        .level = requested->max_version_level,
        .type = typed                        ? requested->upgrade_type
                : requested->allow_downgrade ? SAFE_DOWNGRADE
                                             : UPGRADE,
    };
}

static void reject_request(const struct update *update)
{
    env_info(update->controller->env, "controller: rejected UpdateFeatures: %s", update->text.text);
    update_features_reject(update->call, update->error,
                           arena_strdup(update->call->arena, update->text.text));
}

static void fill_response(struct api_call *call)
{
    const struct update_features_request *request = call->request;
    struct update_features_response *response = call->response;
    ITEMS_RESERVE(call->arena, response->results, request->feature_updates.count);
    response->results.count = call->version <= 1 ? request->feature_updates.count : 0;
    for (int32_t i = 0; i < response->results.count; i++) {
        response->results.items[i].feature = request->feature_updates.items[i].feature;
        response->results.items[i].error_message = WIRE_STR_NULL;
    }
}

void update_features_handle(struct controller *controller, struct api_call *call,
                            struct record_list *records)
{
    const struct update_features_request *request = call->request;
    struct name_set seen = {0};
    enum kafka_error error = 0;
    for (int32_t i = 0; i < request->feature_updates.count && error == 0; i++) {
        struct update update =
            update_of(controller, call, &request->feature_updates.items[i], records);
        /* Reject duplicate features. The set key includes the terminating NUL, so that an empty
         * feature name is a valid key too. */
        if (!name_set_add(&seen, update.name, strlen(update.name) + 1)) {
            reject_update(&update, KAFKA_INVALID_REQUEST,
                          "the request contains this feature more than once");
        } else {
            update_one(&update);
        }
        error = update.error;
        if (error != 0) {
            reject_request(&update);
        }
    }
    for (int32_t i = 0; i < request->feature_updates.count && error == 0; i++) {
        struct update update =
            update_of(controller, call, &request->feature_updates.items[i], records);
        int16_t current = current_level(&update);
        if (update.level == current || request->validate_only) {
            continue;
        }
        controller_audit(controller, call, "changed feature %s from level %d to %d", update.name,
                         current, update.level);
        if (is_kraft_version(&update)) {
            upgrade_quorum(&update, false);
            error = update.error;
        }
        if (error != 0) {
            audit_discard(&controller->audit);
            reject_request(&update);
        }
    }
    if (error == 0) {
        fill_response(call);
    }
    if (error != 0 || request->validate_only) {
        record_list_truncate(records, 0);
    } else {
        struct image *next_image = controller_image_with(controller, records, 0);
        if (next_image != NULL) { /* Otherwise the append fails. */
            failover_clear_unsafe_elrs(controller, next_image, records);
        }
        image_free(next_image);
    }
    name_set_free(&seen);
}
