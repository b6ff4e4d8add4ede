#include "console/client/admin/configs.h"

#include "common/wire/messages/describe_configs.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "common/wire/messages/list_config_resources.h"
#include "console/client/admin/call.h"

static struct cluster_target node_of(enum config_resource type, const char *name)
{
    bool is_broker = type == CONFIG_RESOURCE_BROKER || type == CONFIG_RESOURCE_LOGGERS;
    return is_broker && name[0] != '\0' ? cluster_broker((int32_t)strtol(name, nullptr, 10))
                                        : cluster_any();
}

static void read_resources(struct admin_result *result, struct arena *arena)
{
    const struct describe_configs_response *response = result->response;
    FOR_EACH_ITEM(from, response->results) {
        struct admin_resource *to = PUSH_ITEM(arena, *(struct admin_configs *)result);
        *to = (struct admin_resource){(enum config_resource)from->resource_type,
                                      from->resource_name.data, from->error_code, .response = from};
        FOR_EACH_ITEM(c, from->configs) {
            *PUSH_ITEM(arena, to->configs) = (struct admin_config){
                c->name.data, c->value.data, c->config_source, c->config_type, c->is_sensitive};
        }
    }
}

static void read_only_resource(struct admin_result *result, struct arena *arena)
{
    struct admin_entry only = admin_entry_at(result, 0);
    result->code = only.code;
    result->message = only.message;
    if (only.code == KAFKA_NONE) {
        read_resources(result, arena);
    }
}

static const struct admin_configs *describe(struct admin admin, enum config_resource type,
                                            const char *const names[], int count,
                                            struct admin_config_query query,
                                            void (*read)(struct admin_result *, struct arena *))
{
    struct describe_configs_request body = {.include_synonyms = query.with_synonyms,
                                            .include_own_settings = query.with_own_settings};
    struct describe_configs_request_resource resource = {
        .resource_type = (int8_t)type, .configuration_keys.count = query.keys == nullptr ? -1 : 0};
    for (const char *const *key = query.keys; key != nullptr && *key != nullptr; key++) {
        *PUSH_ITEM(admin.arena, resource.configuration_keys) = wire_str(*key);
    }
    FOR_EACH(name, names, count) {
        resource.resource_name = wire_str(*name);
        *PUSH_ITEM(admin.arena, body.resources) = resource;
    }
    return ADMIN_CALL(admin, describe_configs, &body, .entries = "results",
                      .node = node_of(type, count == 1 ? names[0] : ""),
                      ADMIN_READS(admin_configs, read));
}

const struct admin_configs *admin_describe_configs(struct admin admin, enum config_resource type,
                                                   const char *const names[], int count,
                                                   struct admin_config_query query)
{
    return describe(admin, type, names, count, query, read_resources);
}

const struct admin_configs *admin_describe_resource(struct admin admin, enum config_resource type,
                                                    const char *name, const char *const keys[])
{
    return describe(admin, type, &name, 1, (struct admin_config_query){.keys = keys},
                    read_only_resource);
}

const struct admin_configs *admin_describe_broker(struct admin admin, int32_t id,
                                                  const char *const keys[])
{
    return admin_describe_resource(admin, CONFIG_RESOURCE_BROKER,
                                   arena_printf(admin.arena, "%d", (int)id), keys);
}

const char *admin_config_value(const struct admin_resource *resource, const char *name)
{
    for (int i = 0; resource != nullptr && i < resource->configs.count; i++) {
        const struct admin_config *c = &resource->configs.items[i];
        if (strcmp(c->name, name) == 0 && c->value != nullptr && c->value[0] != '\0') {
            return c->value;
        }
    }
    return nullptr;
}

const struct admin_result *admin_list_subscriptions(struct admin admin)
{
    struct list_config_resources_request body = {};
    /* Version 0 lists only subscriptions. */
    return ADMIN_CALL(admin, list_config_resources, &body, .below_version = 1,
                      .entries = "config_resources");
}

const struct admin_result *admin_alter_configs(struct admin admin, enum config_resource type,
                                               const struct resource_change *resources, int count)
{
    enum { SET = 0, DELETE = 1 };
    struct incremental_alter_configs_request body = {.validate_only = admin.validate_only};
    FOR_EACH(from, resources, count) {
        auto to = PUSH_ITEM(admin.arena, body.resources);
        to->resource_type = (int8_t)type;
        to->resource_name = wire_str(from->name);
        FOR_EACH_ITEM(c, from->configs) {
            *PUSH_ITEM(admin.arena, to->configs) =
                (struct incremental_alter_configs_request_config){
                    wire_str(c->key), c->value == nullptr ? DELETE : SET, wire_str(c->value)};
        }
    }
    return ADMIN_CALL(admin, incremental_alter_configs, &body, .entries = "responses",
                      .node = node_of(type, count == 1 ? resources->name : ""));
}
