/* Validates changes of cordoned.log.dirs (KIP-1066) before they reach the controller, which knows
 * log directories only by ID. A broker accepts only its own paths. A controller accepts from a
 * client only the paths that are cordoned already. One invalid value rejects the whole request. */
#include "broker/api/handlers.h"
#include "broker/config/broker_config.h"
#include "broker/config/cordoned_dirs.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_configs.h"
#include "common/wire/messages/incremental_alter_configs.h"

#define KEY "cordoned.log.dirs"

enum { SET = 0, APPEND = 2 };
enum { REQUEST_BYTES_MAX = 256 << 10 };

struct validation {
    struct request *request;
    size_t bytes; /* The size of the new and stored values so far. */
    struct err_text text;
};

/* Splits a comma-separated list, and drops the spaces around its items. */
static struct setting_list split(struct arena *arena, struct wire_str value)
{
    size_t size = value.size > 0 ? (size_t)value.size : 0;
    size_t capacity = 1 + ARRAY_SUM(size_t, c, value.data, size, *c == ',');
    const char **items = arena_array(arena, capacity, sizeof *items);
    struct setting_list list = {items, 0};
    for (const char *at = size > 0 ? wire_str_dup(arena, value) : NULL; at != NULL;) {
        at += strspn(at, " ");
        size_t length = strcspn(at, ",");
        const char *next = at[length] == ',' ? at + length + 1 : NULL;
        while (length > 0 && at[length - 1] == ' ') {
            length--;
        }
        items[list.count++] = arena_printf(arena, "%.*s", (int)length, at);
        at = next;
    }
    return list;
}

static enum kafka_error check_paths(struct validation *validation, struct arena *arena,
                                    struct wire_str broker, struct wire_str value, bool appends)
{
    struct request *request = validation->request;
    struct err_text *text = &validation->text;
    const char *stored = image_config_value(request->api->image, IMAGE_RESOURCE_BROKER,
                                            wire_str_dup(arena, broker), KEY);
    validation->bytes += (size_t)value.size + (stored != NULL ? strlen(stored) : 0);
    if (validation->bytes > REQUEST_BYTES_MAX) {
        err_set(text, "the current and new values of " KEY " exceed 256 KiB; split the request");
        return KAFKA_POLICY_VIOLATION;
    }
    if (stored != NULL && wire_str_is(value, stored)) {
        return KAFKA_NONE;
    }
    if (stored != NULL && stored[0] != '\0' && appends) {
        value = wire_str(arena_printf(arena, "%s,%.*s", stored, (int)value.size, value.data));
    }
    struct setting_list paths = split(arena, value);
    bool on_controller = request->context.listener == API_CONTROLLER;
    if (!on_controller && api_is_this_node(request, broker)) {
        return cordoned_dirs_check(paths, request->api->settings->log_dir_spellings, text) ==
                       ERR_NONE
                   ? KAFKA_NONE
                   : KAFKA_INVALID_REQUEST;
    }
    bool cordons_all = paths.count == 1 && strcmp(paths.items[0], "*") == 0;
    if (on_controller && !cordons_all &&
        cordoned_dirs_check(paths, split(arena, wire_str(stored)), text) == ERR_NONE) {
        return KAFKA_NONE;
    }
    err_set(text, "only a broker itself can check its " KEY "; send the request to that broker");
    return on_controller ? KAFKA_INVALID_CONFIG : KAFKA_INVALID_REQUEST;
}

static enum kafka_error check_value(struct validation *validation, struct wire_str broker,
                                    struct wire_str value, bool appends)
{
    const struct request *request = validation->request;
    /* The result reveals this node's paths, so only a client that may make the change gets it. The
     * controller rejects the other clients, and a cluster-wide or oversized value. */
    if (request->envelope != NULL ||
        !api_is_allowed(request, ACL_ALTER_CONFIGS, ACL_CLUSTER, ACL_CLUSTER_NAME) ||
        broker.size <= 0 || value.size <= 0 || value.size > INT16_MAX) {
        return KAFKA_NONE;
    }
    LOCAL_ARENA(arena);
    return check_paths(validation, &arena, broker, value, appends);
}

bool api_reject_invalid_cordon(struct request *request)
{
    const struct incremental_alter_configs_request *body = request->body;
    struct validation validation = {.request = request};
    enum kafka_error error = KAFKA_NONE;
    FOR_EACH_ITEM(resource, body->resources) {
        for (int32_t k = 0; error == KAFKA_NONE && k < resource->configs.count; k++) {
            int8_t operation = resource->configs.items[k].config_operation;
            if (resource->resource_type == IMAGE_RESOURCE_BROKER &&
                (operation == SET || operation == APPEND) &&
                wire_str_is(resource->configs.items[k].name, KEY)) {
                error = check_value(&validation, resource->resource_name,
                                    resource->configs.items[k].value, operation == APPEND);
            }
        }
    }
    if (error != KAFKA_NONE) {
        api_respond_error(request, error, validation.text.text);
    }
    return error != KAFKA_NONE;
}

void api_alter_configs(struct request *request)
{
    const struct alter_configs_request *body = request->body;
    struct validation validation = {.request = request};
    enum kafka_error error = KAFKA_NONE;
    FOR_EACH_ITEM(resource, body->resources) {
        for (int32_t k = 0; error == KAFKA_NONE && k < resource->configs.count; k++) {
            if (resource->resource_type == IMAGE_RESOURCE_BROKER &&
                wire_str_is(resource->configs.items[k].name, KEY)) {
                error = check_value(&validation, resource->resource_name,
                                    resource->configs.items[k].value, false);
            }
        }
    }
    if (error == KAFKA_NONE) {
        api_controller_call(request);
    } else {
        api_respond_error(request, error, validation.text.text);
    }
}
