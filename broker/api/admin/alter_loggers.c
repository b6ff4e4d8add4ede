/* IncrementalAlterConfigs for broker loggers (KIP-412). The only logger is "root", and a changed
 * level lasts until the node restarts. Other resources in the request go to the controller, and the
 * results are merged. */

#include "broker/api/handlers.h"
#include "broker/env/audit.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/incremental_alter_configs.h"

typedef struct incremental_alter_configs_request_resource request_resource;
typedef struct incremental_alter_configs_response_response resource_result;

enum { SET = 0 };

/* Maps Kafka's six log levels to the four that Barnabas has. */
static bool level_of(struct wire_str name, enum logger_level *level)
{
    static const struct {
        const char *name;
        enum logger_level level;
    } levels[] = {{"FATAL", LOGGER_ERROR}, {"ERROR", LOGGER_ERROR}, {"WARN", LOGGER_WARN},
                  {"INFO", LOGGER_INFO},   {"DEBUG", LOGGER_DEBUG}, {"TRACE", LOGGER_DEBUG}};
    for (size_t i = 0; i < ARRAY_LENGTH(levels); i++) {
        if (wire_str_is(name, levels[i].name)) {
            *level = levels[i].level;
            return true;
        }
    }
    return false;
}

/* Validates a log level change, and applies it unless the request sets validate_only. Stores the
 * Kafka error code in *error, and returns an error message or NULL on success. */
static const char *alter_logger(struct request *request, request_resource *resource,
                                enum kafka_error *error)
{
    const struct incremental_alter_configs_request *body = request->body;
    enum logger_level level = LOGGER_INFO;
    *error = access_alter_config(request, resource);
    if (*error != KAFKA_NONE) {
        return "not authorized to change the log level";
    }
    *error = KAFKA_INVALID_REQUEST;
    if (!api_is_this_node(request, resource->resource_name)) {
        return "the resource name must be the id of the node that receives the request";
    }
    for (int32_t i = 0; i < resource->configs.count; i++) {
        if (!wire_str_is(resource->configs.items[i].name, API_ROOT_LOGGER)) {
            *error = KAFKA_INVALID_CONFIG;
            return "unknown logger; the only logger is " API_ROOT_LOGGER;
        }
        if (resource->configs.items[i].config_operation != SET || i > 0) {
            return "the level of " API_ROOT_LOGGER " accepts only a single SET operation";
        }
        if (!level_of(resource->configs.items[i].value, &level)) {
            *error = KAFKA_INVALID_CONFIG;
            return "unknown log level (expected FATAL, ERROR, WARN, INFO, DEBUG or TRACE)";
        }
    }
    *error = api_admit_change(request);
    if (*error != KAFKA_NONE) {
        return API_AUDIT_BACKLOG_MESSAGE;
    }
    if (resource->configs.count > 0 && !body->validate_only) {
        struct audit_batch audit = {0};
        audit_add(&audit, api_requester(request), "changed the log level to %s",
                  logger_level_name(level));
        audit_write(request->api->env, &audit, true);
        env_set_log_level(request->api->env, level);
    }
    return NULL;
}

/* Applies the request's BROKER_LOGGER resources on this node and writes their results to the
 * response, replacing any results that the controller returned for them. */
static void fill_logger_results(struct request *request, void *message)
{
    const struct incremental_alter_configs_request *body = request->body;
    struct incremental_alter_configs_response *response = message;
    int32_t next = 0;
    FOR_EACH_MUTABLE(resource, body->resources.items, body->resources.count) {
        if (resource->resource_type != API_BROKER_LOGGER) {
            continue;
        }
        while (next < response->responses.count &&
               response->responses.items[next].resource_type != API_BROKER_LOGGER) {
            next++;
        }
        if (next < response->responses.count) {
            resource_result *out = &response->responses.items[next++];
            out->resource_name = resource->resource_name;
            out->error_message = wire_str(alter_logger(request, resource, &out->error_code));
        }
    }
}

void api_incremental_alter_configs(struct request *request)
{
    const struct incremental_alter_configs_request *body = request->body;
    if (api_reject_invalid_cordon(request)) {
        return;
    }
    int32_t loggers = 0;
    /* The loggers in a forwarded request are those of the forwarding broker. */
    for (int32_t i = 0; request->envelope == NULL && i < body->resources.count; i++) {
        loggers += body->resources.items[i].resource_type == API_BROKER_LOGGER;
    }
    if (loggers == 0 || loggers < body->resources.count) {
        api_controller_call_then(request, loggers > 0 ? fill_logger_results : NULL);
        return;
    }
    struct incremental_alter_configs_response *response = api_response(request);
    API_ARRAY(request, response->responses, loggers);
    for (int32_t i = 0; i < loggers; i++) {
        response->responses.items[i].resource_type = API_BROKER_LOGGER;
    }
    fill_logger_results(request, response);
    request_respond(request, response);
}
