/* Applies config, feature level and producer id records. */
#include "broker/metadata/image_internal.h"
#include "broker/metadata/topic_memory.h"
#include "common/old_formats/old_rows.h"
#include "common/wire/messages/config_record.h"
#include "common/wire/messages/feature_level_record.h"
#include "common/wire/messages/producer_ids_record.h"

static size_t size_of(struct wire_str s)
{
    return s.size < 0 ? 0 : (size_t)s.size;
}

size_t image_group_config_cost(const char *group, const char *value)
{
    enum { OVERHEAD_BYTES = 256 };
    return value != NULL ? OVERHEAD_BYTES + 2 * strlen(group) + strlen(value) : 0;
}

/* Adds a config, if it is set, to the image's sums (`sign` is 1), or takes it out of them (-1). */
static void count_config(struct image *image, const struct configs_node *node, struct wire_str key,
                         int sign)
{
    bool found = false;
    int32_t at = configs_find(&node->pub, key.data, size_of(key), &found);
    const char *value = found ? node->items[at].value : NULL;
    if (node->pub.type == IMAGE_RESOURCE_GROUP) {
        size_t bytes = image_group_config_cost(node->pub.name, value);
        image->group_config_bytes =
            sign > 0 ? image->group_config_bytes + bytes : image->group_config_bytes - bytes;
    } else if (node->pub.type == IMAGE_RESOURCE_TOPIC) {
        image->topic_metadata_bytes += sign * topic_memory_of_config(value);
    }
}

enum err apply_config(struct apply_ctx *ctx, const void *msg)
{
    const struct config_record *record = msg;
    enum stored_table table;
    if (stored_table_of_resource(record->resource_type, record->resource_name, &table)) {
        const char *key = wire_str_dup(ctx->arena, record->name);
        const char *text =
            old_rows_convert(&table, key, wire_str_dup(ctx->arena, record->value), ctx->arena);
        stored_table_apply(ctx->image, table, key, text);
        if (ctx->delta != NULL) {
            ctx->delta->released_topics |=
                table == STORED_BACKUP_PURGES || table == STORED_FORMER_NAMES ||
                ((table == STORED_HELD_TOPICS || table == STORED_DELETED_BACKUPS) &&
                 record->value.size < 0);
        }
        return ERR_NONE;
    }
    enum image_resource type = (enum image_resource)record->resource_type;
    const char *name = record->resource_name.data;
    size_t size = size_of(record->resource_name);
    struct configs_node *node = configs_unshare(ctx->image, type, name, size);
    if (node == NULL && record->value.size < 0) {
        return ERR_NONE; /* The record deletes a config that is not set. */
    }
    if (node == NULL) {
        node = configs_new(type, name, size);
        LOCAL_BYTES(scratch);
        pmap_put(&ctx->image->configs, configs_key(type, name, size, &scratch), &node->value);
    }
    delta_configs(ctx->delta, type, node->pub.name);
    count_config(ctx->image, node, record->name, -1);
    if (record->value.size >= 0) {
        configs_set(node, record->name.data, size_of(record->name), record->value.data,
                    size_of(record->value));
        count_config(ctx->image, node, record->name, 1);
        return ERR_NONE;
    }
    configs_unset(node, record->name.data, size_of(record->name));
    if (node->pub.count == 0) {
        configs_remove(ctx->image, type, name, size);
    }
    return ERR_NONE;
}

enum err apply_feature_level(struct apply_ctx *ctx, const void *msg)
{
    const struct feature_level_record *record = msg;
    if (record->name.size <= 0 || record->feature_level < 0) {
        err_set(ctx->text, "FeatureLevelRecord has an empty name or a negative level (%d)",
                record->feature_level);
        return ERR_INVALID;
    }
    struct pmap_key key = KEY_TEXT(record->name.data, size_of(record->name));
    if (record->feature_level == 0) {
        pmap_remove(&ctx->image->features, key);
    } else {
        struct feature_node *node =
            feature_new(record->name.data, size_of(record->name), record->feature_level);
        pmap_put(&ctx->image->features, key, &node->value);
    }
    if (ctx->delta != NULL) {
        ctx->delta->features = true;
    }
    return ERR_NONE;
}

enum err apply_producer_ids(struct apply_ctx *ctx, const void *msg)
{
    const struct producer_ids_record *record = msg;
    if (record->next_producer_id <= ctx->image->next_producer_id) {
        err_set(ctx->text,
                "next producer id %" PRId64 " must be greater than the current value %" PRId64,
                record->next_producer_id, ctx->image->next_producer_id);
        return ERR_INVALID;
    }
    ctx->image->next_producer_id = record->next_producer_id;
    return ERR_NONE;
}
