/* Applies dynamic broker configs (KIP-226) from the metadata image, before other modules see the
 * change. Cluster-wide configs have an empty resource name, and per-broker configs use the broker
 * id.
 *
 * Failure modes: the metadata log may contain invalid or unsupported configs that Apache Kafka or
 * another version wrote. They are logged and have no effect. The node keeps running, and
 * DescribeConfigs reports unsupported configs, so that an operator can delete them. */
#include "broker/config/memory_plan.h"
#include "broker/config/resource_config.h"
#include "broker/connections/listener_tls.h"
#include "broker/connections/network_offload.h"
#include "broker/server/server_internal.h"

static void warn_not_applied(const struct broker *broker, const struct image_configs *configs,
                             const char *key, const struct err_text *text)
{
    const struct resource_config *resource = resource_config_of((int)configs->type);
    env_warn(broker->env,
             "settings: cannot apply a dynamic config: %s. To remove it, run: %s %s%s%s",
             text->text,
             resource != NULL           ? resource->alter_command
             : configs->name[0] == '\0' ? "barnabas cluster alter"
                                        : "barnabas broker alter",
             configs->name, configs->name[0] == '\0' ? "" : " ", key);
}

void dynamic_config_check_overrides(const struct broker *broker,
                                    const struct image_configs *configs)
{
    const struct resource_config *resource = resource_config_of((int)configs->type);
    for (int32_t i = 0; resource != NULL && i < configs->count; i++) {
        const struct image_config *config = &configs->items[i];
        struct err_text text = {""};
        if (resource->check(broker->settings, config->key, config->value, &text) != ERR_NONE) {
            warn_not_applied(broker, configs, config->key, &text);
        }
    }
}

static const char *layer_name(enum setting_layer layer)
{
    return layer == SETTING_LAYER_CLUSTER ? "all brokers" : "this broker";
}

/* Removes the dynamic broker configs that have been deleted or changed in the metadata image. */
static void remove_stale_values(struct broker *broker, const char *resource,
                                enum setting_layer layer)
{
    struct settings *values = broker->settings->values;
    for (size_t i = settings_count(values); i-- > 0;) {
        struct setting_info info = settings_info(values, i);
        const char *stored =
            image_config_value(broker->image, IMAGE_RESOURCE_BROKER, resource, info.name);
        if (info.layers[layer] == NULL ||
            (stored != NULL && strcmp(stored, info.layers[layer]) == 0)) {
            continue;
        }
        if (stored == NULL) {
            env_info(broker->env, "settings: dynamic value of %s deleted for %s", info.name,
                     layer_name(layer));
        }
        enum err error = settings_override(values, info.name, layer, NULL, NULL);
        ASSERT(error == ERR_NONE);
    }
}

static enum err apply_value(struct broker *broker, const struct image_config *config,
                            enum setting_layer layer, struct err_text *text)
{
    struct settings *values = broker->settings->values;
    struct setting_info info;
    if (settings_info_of(values, config->key, &info) && info.layers[layer] != NULL) {
        return ERR_NONE; /* The value has not changed. */
    }
    enum err error =
        broker_settings_override_check(broker->settings, config->key, layer, config->value, text);
    if (error == ERR_NONE || error == ERR_UNSUPPORTED) {
        enum err store_error = settings_override(values, config->key, layer, config->value, text);
        error = store_error != ERR_NONE ? store_error : error;
    }
    if (error == ERR_NONE && settings_info_of(values, config->key, &info)) {
        env_info(broker->env, "settings: %s set dynamically to %s for %s%s", info.name,
                 info.def->type == SETTING_PASSWORD ? "(hidden)" : config->value, layer_name(layer),
                 info.def->effect == EFFECT_IMPLEMENTED ? "" : " (ignored by Barnabas)");
        if (info.source != SETTING_FROM_DEFAULT && info.text != NULL &&
            strcmp(info.text, config->value) != 0) {
            env_warn(broker->env,
                     "settings: %s from %s has no effect while a dynamic value is set for %s; "
                     "change that value with: %s",
                     info.name, info.origin, layer_name(layer),
                     layer == SETTING_LAYER_CLUSTER ? "barnabas cluster alter"
                                                    : "barnabas broker alter");
        }
    }
    return error;
}

static void apply_layer(struct broker *broker, const char *resource, enum setting_layer layer)
{
    remove_stale_values(broker, resource, layer);
    const struct image_configs *configs =
        image_configs(broker->image, IMAGE_RESOURCE_BROKER, resource);
    for (int32_t i = 0; configs != NULL && i < configs->count; i++) {
        struct err_text text = {""};
        if (apply_value(broker, &configs->items[i], layer, &text) != ERR_NONE) {
            warn_not_applied(broker, configs, configs->items[i].key, &text);
        }
    }
}

bool dynamic_config_apply(struct broker *broker, const struct image_delta *delta)
{
    char id[16];
    bool changed = false;
    ASSERT(broker->image != NULL);
    snprintf(id, sizeof id, "%" PRId32, broker->node_id);
    for (size_t i = 0; i < delta->configs_count; i++) {
        const char *name = delta->configs[i]->name;
        enum image_resource type = delta->configs[i]->type;
        if (type == IMAGE_RESOURCE_BROKER && (name[0] == '\0' || strcmp(name, id) == 0)) {
            apply_layer(broker, name,
                        name[0] == '\0' ? SETTING_LAYER_CLUSTER : SETTING_LAYER_BROKER);
            changed = true;
            if (name[0] != '\0') {
                listener_tls_reload_all(&broker->sockets);
            }
        }
    }
    if (changed) {
        broker_settings_refresh(broker->settings);
        memory_plan_warn(broker->settings, env_logger(broker->env));
        module_config_apply_memory(broker);
        if (broker->replicas != NULL) {
            struct replication_settings now = module_config_replication(broker);
            replicas_set_fetchers(broker->replicas, now.fetcher_count,
                                  now.fetch_response_max_bytes);
        }
        network_offload_configure(&broker->sockets);
        broker_lifecycle_report_cordoned_dirs(broker);
        for (int i = 0; i < broker->all_dir_count; i++) {
            module_config_apply_log_dir(broker, broker->dirs[i]);
        }
    }
    return changed;
}
