/* Applies broker and controller registration records. Registrations are small and rarely change, so
 * every change makes a full copy. */
#include "broker/metadata/image_internal.h"
#include "common/wire/messages/broker_registration_change_record.h"
#include "common/wire/messages/fence_broker_record.h"
#include "common/wire/messages/register_broker_record.h"
#include "common/wire/messages/register_controller_record.h"
#include "common/wire/messages/unfence_broker_record.h"
#include "common/wire/messages/unregister_broker_record.h"
#include "common/wire/messages/unregister_controller_record.h"

enum { FLAG_FENCE = 1, FLAG_NONE = 0, FLAG_UNFENCE = -1 };

static const struct uuid *uuids_copy(struct arena *arena, const struct uuid *ids, int32_t count)
{
    return count <= 0 ? NULL : arena_dup(arena, ids, (size_t)count * sizeof *ids);
}

static void put_broker(struct apply_ctx *ctx, struct broker_node *node)
{
    int32_t id = node->pub.id;
    const struct image_broker *old = image_broker(ctx->image, id);
    if (old != NULL && ctx->delta != NULL && ctx->delta->observer != NULL) {
        ctx->delta->observer->broker(ctx->delta->observer, old, &node->pub);
    }
    pmap_put(&ctx->image->brokers, KEY_ID(id), &node->value);
    delta_broker(ctx->delta, id);
}

/* Brokers and controllers have the same fields, but in distinct types. */
#define READ_ENDPOINTS_AND_FEATURES(arena, to, record)                                             \
    do {                                                                                           \
        struct image_endpoint *endpoints =                                                         \
            arena_array(arena, (size_t)(record)->end_points.count, sizeof *endpoints);             \
        FOR_EACH_ITEM(in, (record)->end_points) {                                                  \
            endpoints[(to)->endpoint_count++] = (struct image_endpoint){                           \
                wire_str_dup(arena, in->name), wire_str_dup(arena, in->host), in->port,            \
                in->security_protocol};                                                            \
        }                                                                                          \
        (to)->endpoints = endpoints;                                                               \
        struct image_feature_range *features =                                                     \
            arena_array(arena, (size_t)(record)->features.count, sizeof *features);                \
        FOR_EACH_ITEM(in, (record)->features) {                                                    \
            features[(to)->feature_count++] = (struct image_feature_range){                        \
                wire_str_dup(arena, in->name), in->min_supported_version,                          \
                in->max_supported_version};                                                        \
        }                                                                                          \
        (to)->features = features;                                                                 \
    } while (0)

enum err apply_register_broker(struct apply_ctx *ctx, const void *msg)
{
    const struct register_broker_record *record = msg;
    struct broker_node *node = broker_new();
    struct arena *arena = &node->arena;
    struct image_broker *pub = &node->pub;
    pub->id = record->broker_id;
    pub->epoch = record->broker_epoch;
    pub->incarnation_id = record->incarnation_id;
    pub->rack = wire_str_dup(arena, record->rack);
    pub->fenced = record->fenced;
    pub->in_controlled_shutdown = record->in_controlled_shutdown;

    READ_ENDPOINTS_AND_FEATURES(arena, pub, record);

    pub->log_dirs = uuids_copy(arena, record->log_dirs.items, record->log_dirs.count);
    pub->log_dir_count = record->log_dirs.count;
    pub->cordoned_log_dirs =
        uuids_copy(arena, record->cordoned_log_dirs.items, record->cordoned_log_dirs.count);
    pub->cordoned_log_dir_count = MAX(record->cordoned_log_dirs.count, 0);
    put_broker(ctx, node);
    return ERR_NONE;
}

/* Returns the broker that a record refers to. Returns NULL and sets the error text if the broker is
 * not registered with that epoch. */
static const struct image_broker *find_broker(const struct apply_ctx *ctx, int32_t id,
                                              int64_t epoch)
{
    const struct image_broker *broker = image_broker(ctx->image, id);
    if (broker == NULL) {
        return ERR_FAIL(ctx->text, NULL, "broker %" PRId32 " is not registered", id);
    }
    if (broker->epoch != epoch) {
        return ERR_FAIL(ctx->text, NULL,
                        "broker %" PRId32 " has epoch %" PRId64
                        ", but the record has epoch %" PRId64,
                        id, broker->epoch, epoch);
    }
    return broker;
}

enum err apply_unregister_broker(struct apply_ctx *ctx, const void *msg)
{
    const struct unregister_broker_record *record = msg;
    if (find_broker(ctx, record->broker_id, record->broker_epoch) == NULL) {
        return ERR_NOT_FOUND;
    }
    pmap_remove(&ctx->image->brokers, KEY_ID(record->broker_id));
    delta_broker(ctx->delta, record->broker_id);
    return ERR_NONE;
}

static struct broker_node *copy_broker(const struct image_broker *source)
{
    struct broker_node *node = broker_new();
    struct arena *arena = &node->arena;
    node->pub = *source;
    node->pub.rack = source->rack == NULL ? NULL : arena_strdup(arena, source->rack);
    struct image_endpoint *endpoints =
        arena_array(arena, (size_t)source->endpoint_count, sizeof *endpoints);
    for (int32_t i = 0; i < source->endpoint_count; i++) {
        endpoints[i] = source->endpoints[i];
        endpoints[i].listener = arena_strdup(arena, source->endpoints[i].listener);
        endpoints[i].host = arena_strdup(arena, source->endpoints[i].host);
    }
    node->pub.endpoints = endpoints;
    struct image_feature_range *features =
        arena_array(arena, (size_t)source->feature_count, sizeof *features);
    for (int32_t i = 0; i < source->feature_count; i++) {
        features[i] = source->features[i];
        features[i].name = arena_strdup(arena, source->features[i].name);
    }
    node->pub.features = features;
    node->pub.log_dirs = uuids_copy(arena, source->log_dirs, source->log_dir_count);
    node->pub.cordoned_log_dirs =
        uuids_copy(arena, source->cordoned_log_dirs, source->cordoned_log_dir_count);
    return node;
}

static enum err set_fenced(struct apply_ctx *ctx, int32_t id, int64_t epoch, bool fenced)
{
    const struct image_broker *broker = find_broker(ctx, id, epoch);
    if (broker == NULL) {
        return ERR_NOT_FOUND;
    }
    struct broker_node *node = copy_broker(broker);
    node->pub.fenced = fenced;
    put_broker(ctx, node);
    return ERR_NONE;
}

enum err apply_fence_broker(struct apply_ctx *ctx, const void *msg)
{
    const struct fence_broker_record *record = msg;
    return set_fenced(ctx, record->id, record->epoch, true);
}

enum err apply_unfence_broker(struct apply_ctx *ctx, const void *msg)
{
    const struct unfence_broker_record *record = msg;
    return set_fenced(ctx, record->id, record->epoch, false);
}

enum err apply_broker_registration_change(struct apply_ctx *ctx, const void *msg)
{
    const struct broker_registration_change_record *record = msg;
    const struct image_broker *broker = find_broker(ctx, record->broker_id, record->broker_epoch);
    if (broker == NULL) {
        return ERR_NOT_FOUND;
    }
    if (record->fenced < FLAG_UNFENCE || record->fenced > FLAG_FENCE ||
        record->in_controlled_shutdown < FLAG_NONE || record->in_controlled_shutdown > 1) {
        return ERR_FAIL(
            ctx->text, ERR_INVALID,
            "unsupported broker registration change: fenced=%d, inControlledShutdown=%d",
            record->fenced, record->in_controlled_shutdown);
    }
    struct broker_node *node = copy_broker(broker);
    if (record->fenced != FLAG_NONE) {
        node->pub.fenced = record->fenced == FLAG_FENCE;
    }
    if (record->in_controlled_shutdown == 1) {
        node->pub.in_controlled_shutdown = true;
    }
    if (record->log_dirs.count > 0) {
        node->pub.log_dirs =
            uuids_copy(&node->arena, record->log_dirs.items, record->log_dirs.count);
        node->pub.log_dir_count = record->log_dirs.count;
    }
    if (record->cordoned_log_dirs.count >= 0) {
        node->pub.cordoned_log_dirs = uuids_copy(&node->arena, record->cordoned_log_dirs.items,
                                                 record->cordoned_log_dirs.count);
        node->pub.cordoned_log_dir_count = record->cordoned_log_dirs.count;
    }
    put_broker(ctx, node);
    return ERR_NONE;
}

enum err apply_register_controller(struct apply_ctx *ctx, const void *msg)
{
    const struct register_controller_record *record = msg;
    struct controller_node *node = controller_new_node();
    struct arena *arena = &node->arena;
    node->pub.id = record->controller_id;
    node->pub.incarnation_id = record->incarnation_id;
    READ_ENDPOINTS_AND_FEATURES(arena, &node->pub, record);
    pmap_put(&ctx->image->controllers, KEY_ID(node->pub.id), &node->value);
    return ERR_NONE;
}

enum err apply_unregister_controller(struct apply_ctx *ctx, const void *msg)
{
    const struct unregister_controller_record *record = msg;
    int32_t id = record->controller_id;
    if (!pmap_remove(&ctx->image->controllers, KEY_ID(id))) {
        return ERR_FAIL(ctx->text, ERR_NOT_FOUND, "controller %d is not registered", id);
    }
    return ERR_NONE;
}
