/* DescribeConfigs (KIP-133, KIP-226, KIP-569) returns config values, sources and documentation. */
#include "broker/api/handlers.h"
#include "broker/config/resource_config.h"
#include "broker/controller/brokers/cordons.h"
#include "broker/controller/topics/configured_replication.h"
#include "broker/metadata/min_isr.h"
#include "broker/metadata/replication_defaults.h"
#include "broker/security/access_audit.h"
#include "common/base/utf8.h"
#include "common/wire/kafka_constants.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_configs.h"
#include "common/wire/topic_name.h"

enum { SOURCE_LOGGER = 6 };
/* The limit on requested keys per resource; it exceeds the number of known settings. */
enum { CONFIGS_MAX = 512 };
enum { NAMED_MAX = 20000 };
/* Resources share their entries, so a response can take much longer to encode than to build. */
enum { LARGE_RESOURCE_COUNT = 50 };

struct resource_override {
    const struct image *image;
    enum image_resource type;
    const char *resource;
};

static const char *override_of(void *ctx, const char *name)
{
    const struct resource_override *from = ctx;
    return image_config_value(from->image, from->type, from->resource, name);
}

/* Collects the config entries to return for one resource of a DescribeConfigs request. */
struct collector {
    struct request *request;
    const struct describe_configs_request_resource *requested;
    struct describe_configs_response_config *entries;
    bool has_default_min_isr; /* The resource is a topic whose minimum the controller has chosen. */
    /* The resource, if it is a topic that gets a default minimum unless an operator sets one. */
    const struct image_topic *topic_with_defaults;
    size_t count;
    size_t capacity;
};

static bool is_requested(void *ctx, const char *name)
{
    const struct describe_configs_request_resource *requested =
        ((struct collector *)ctx)->requested;
    return ARRAY_ANY(key, requested->configuration_keys.items, requested->configuration_keys.count,
                     wire_str_is(*key, name)) ||
           requested->configuration_keys.count <= 0;
}

/* The settings may change before the response is encoded. */
static struct wire_str copy_text(struct request *request, const char *text)
{
    return text != NULL ? wire_str(arena_strdup(&request->arena, text)) : WIRE_STR_NULL;
}

static void set_invalid(struct describe_configs_response_result *result, const char *message)
{
    result->error_code = KAFKA_INVALID_REQUEST;
    result->error_message = wire_str(message);
}

static bool is_factor_setting(const char *name)
{
    return FIND_INDEX(i, CONFIGURED_FACTOR_COUNT,
                      strcmp(name, configured_replication_factor_setting(i)) == 0) >= 0;
}

static bool is_replicated(const struct image_topic *topic)
{
    return ARRAY_ALL(partition, topic->partitions, topic->partition_count,
                     *partition != NULL &&
                         min_isr_controller_cap(*partition) >= DEFAULT_REPLICATION_FACTOR);
}

/* Returns the console's entry for min.insync.replicas while no operator has set it for the cluster.
 * The controller's own 1 is left out, and a topic's default is the one for its replicas. If that
 * default is in effect, a last synonym without a source gives the minimum for fewer replicas. */
static const struct config_view *resolve_unchosen_min_isr(const struct collector *collector,
                                                          const struct config_view *view)
{
    enum { SOURCE_UNKNOWN = 0 };
    const struct image_topic *topic = collector->topic_with_defaults;
    struct config_view *resolved = arena_dup(&collector->request->arena, view, sizeof *view);
    resolved->synonym_count = 0;
    FOR_EACH(synonym, view->synonyms, view->synonym_count) {
        bool is_stored_default =
            synonym->source == CONFIG_SOURCE_DYNAMIC_DEFAULT_BROKER ||
            (collector->has_default_min_isr && synonym->source == view->source);
        if (!is_stored_default && synonym->source != CONFIG_SOURCE_DEFAULT) {
            resolved->synonyms[resolved->synonym_count++] = *synonym;
        }
    }
    bool is_set = resolved->synonym_count > 0;
    const char *value = topic != NULL && is_replicated(topic) ? "2" : "1";
    resolved->synonyms[resolved->synonym_count++] =
        (struct config_synonym){view->name, is_set ? value : view->value, CONFIG_SOURCE_DEFAULT};
    if (topic != NULL && !is_set) {
        resolved->synonyms[resolved->synonym_count++] =
            (struct config_synonym){view->name, "1", (enum config_source)SOURCE_UNKNOWN};
    }
    resolved->source = resolved->synonyms[0].source;
    resolved->value = topic != NULL ? view->value : resolved->synonyms[0].value;
    return resolved;
}

/* Returns the entry with the default that is in effect, where that depends on the cluster. */
static const struct config_view *resolve_default(const struct collector *collector,
                                                 const struct config_view *view)
{
    struct arena *arena = &collector->request->arena;
    const struct describe_configs_request *body = collector->request->body;
    const char *value = NULL;
    if (body->include_own_settings && strcmp(view->name, MIN_ISR_CONFIG) == 0 &&
        (collector->requested->resource_type == CONFIG_RESOURCE_BROKER ||
         collector->topic_with_defaults != NULL) &&
        !replication_defaults_is_cluster_min_isr_chosen(request_image(collector->request))) {
        return resolve_unchosen_min_isr(collector, view);
    }
    if (collector->has_default_min_isr && strcmp(view->name, MIN_ISR_CONFIG) == 0) {
        /* As an override, tools would copy it to other clusters, or try to delete it for ever. */
        value = view->value;
    } else if (collector->requested->resource_type == CONFIG_RESOURCE_BROKER &&
               view->source == CONFIG_SOURCE_DEFAULT && is_factor_setting(view->name)) {
        int32_t brokers = cordons_count_usable_brokers(request_image(collector->request));
        value = arena_printf(arena, "%" PRId32, MIN(MAX(brokers, 1), DEFAULT_REPLICATION_FACTOR));
    } else {
        return view;
    }
    struct config_view *resolved = arena_dup(arena, view, sizeof *view);
    resolved->value = value;
    resolved->source = CONFIG_SOURCE_DEFAULT;
    resolved->synonyms[0] = (struct config_synonym){view->name, value, CONFIG_SOURCE_DEFAULT};
    resolved->synonym_count = 1;
    return resolved;
}

static void collect(void *ctx, const struct config_view *view)
{
    struct collector *collector = ctx;
    struct request *request = collector->request;
    const struct describe_configs_request *body = request->body;
    if (!is_requested(collector, view->name)) {
        return;
    }
    view = resolve_default(collector, view);
    struct describe_configs_response_config *out =
        MEM_PUSH(collector->entries, collector->count, collector->capacity);
    memset(out, 0, sizeof *out);
    out->name = copy_text(request, view->name);
    out->value = copy_text(request, view->value);
    out->read_only = view->read_only;
    out->config_source = (int8_t)view->source;
    out->is_sensitive = view->sensitive;
    out->config_type = view->type;
    out->documentation = body->include_documentation
                             ? wire_str(setting_documentation(view->def, &request->arena))
                             : WIRE_STR_NULL;
    int count = body->include_synonyms ? view->synonym_count : 0;
    API_ARRAY(request, out->synonyms, count);
    for (int i = 0; i < count; i++) {
        out->synonyms.items[i].name = copy_text(request, view->synonyms[i].name);
        out->synonyms.items[i].value = copy_text(request, view->synonyms[i].value);
        out->synonyms.items[i].source = (int8_t)view->synonyms[i].source;
    }
}

/* Rejects a resource that was already described, so that repetition cannot inflate the response. */
static bool reject_duplicate(struct request *request, struct api_seen **seen, const void *resource,
                             struct describe_configs_response_result *result)
{
    if (!api_seen(request, seen, resource)) {
        return false;
    }
    set_invalid(result, "the request lists this resource more than once");
    return true;
}

struct describe_operation {
    struct describe_configs_response *response;
    struct api_seen *seen;
    /* For each resource type, the first result that has all keys and no overrides, or NULL. The
     * second index is 1 for a topic with replication defaults. */
    const struct describe_configs_response_result *plain[IMAGE_RESOURCE_GROUP + 1][2];
    struct collector collector;
    bool lists_own_settings;
    int32_t next;
};

/* Describes a topic, a group or a subscription. All those of a type without overrides have
 * identical entries, so they share one array to save memory. */
static void describe_overridable(struct describe_operation *state, const char *name,
                                 struct describe_configs_response_result *result,
                                 const struct config_visitor *visitor)
{
    struct request *request = state->collector.request;
    struct resource_override from = {request_image(request),
                                     (enum image_resource)result->resource_type, name};
    const struct image_configs *overrides = image_configs(from.image, from.type, name);
    if (overrides != NULL && reject_duplicate(request, &state->seen, overrides, result)) {
        return;
    }
    if (overrides == NULL && state->collector.requested->configuration_keys.count <= 0) {
        auto plain = &state->plain[from.type][state->collector.topic_with_defaults != NULL];
        if (*plain != NULL) {
            result->configs = (*plain)->configs;
            return;
        }
        *plain = result;
    }
    resource_config_of(result->resource_type)
        ->describe(request->api->settings, override_of, &from, visitor);
}

static void describe_topic(struct request *request, struct describe_operation *state,
                           struct describe_configs_response_result *result,
                           const struct config_visitor *visitor)
{
    const struct image_topic *topic =
        api_topic(request_image(request), result->resource_name, NULL);
    if (topic == NULL) {
        bool valid = topic_name_valid(result->resource_name, NULL);
        result->error_code =
            valid ? KAFKA_UNKNOWN_TOPIC_OR_PARTITION : KAFKA_INVALID_TOPIC_EXCEPTION;
    } else if (!reject_duplicate(request, &state->seen, topic, result)) {
        struct replication_defaults defaults;
        bool has_row = replication_defaults_find(request_image(request), topic, &defaults);
        state->collector.has_default_min_isr = defaults.min_isr > 0;
        state->collector.topic_with_defaults = has_row ? topic : NULL;
        describe_overridable(state, topic->name, result, visitor);
    }
}

/* A group or a subscription has configs even if it does not exist, so their number is limited. */
static void describe_named(struct request *request, struct describe_operation *state, int32_t index,
                           const struct config_visitor *visitor)
{
    struct describe_configs_response_result *result = &state->response->results.items[index];
    if (result->resource_name.size <= 0 || index >= NAMED_MAX) {
        set_invalid(result, index >= NAMED_MAX
                                ? "the request lists too many resources"
                                : arena_printf(&request->arena, "the %s name must not be empty",
                                               resource_config_of(result->resource_type)->noun));
        return;
    }
    describe_overridable(state, wire_str_dup(&request->arena, result->resource_name), result,
                         visitor);
}

static bool reject_other_node(struct request *request, struct wire_str name, const char *or_empty,
                              struct describe_configs_response_result *result)
{
    if (api_is_this_node(request, name)) {
        return false;
    }
    size_t shown =
        name.size < 0 ? 0 : utf8_prefix_size(name.data, (size_t)name.size, API_SHOWN_MAX);
    set_invalid(result, arena_printf(&request->arena,
                                     "Unexpected broker id, expected %d%s, but received %.*s",
                                     request->api->broker_id, or_empty, (int)shown, name.data));
    return true;
}

/* Describes a BROKER_LOGGER resource, which reports this node's log levels (KIP-412). */
static void describe_logger(struct request *request, struct api_seen **seen,
                            struct describe_configs_response_result *result,
                            const struct config_visitor *visitor)
{
    static const struct setting_def LOGGER = {
        .doc = "The minimum severity that a message must have to be written to the broker's log."};
    static const struct setting_def ACCESS_LOGGER = {
        .doc =
            "With INFO, the audit log has logins and denials; with DEBUG, also reads and writes."};
    const struct logger *logger = env_logger(request->api->env);
    struct config_view view = {
        .name = API_ROOT_LOGGER,
        .value = logger_level_name(logger != NULL ? logger->level : LOGGER_ERROR),
        .source = (enum config_source)SOURCE_LOGGER,
        .def = &LOGGER,
    };
    if (!reject_other_node(request, result->resource_name, "", result) &&
        !reject_duplicate(request, seen, request->api, result)) {
        visitor->visit(visitor->ctx, &view);
        view.name = ACCESS_AUDIT_LOGGER;
        view.value = logger_level_name(access_audit_level(request->api->access_audit));
        view.def = &ACCESS_LOGGER;
        visitor->visit(visitor->ctx, &view);
    }
}

static void describe_broker(struct request *request, struct api_seen **seen,
                            struct describe_configs_response_result *result,
                            const struct config_visitor *visitor)
{
    const struct broker_settings *settings = request->api->settings;
    if (result->resource_name.size <= 0) {
        if (!reject_duplicate(request, seen, settings->values, result)) {
            cluster_configs_describe(settings, visitor);
        }
    } else if (!reject_other_node(request, result->resource_name, " or empty string", result) &&
               !reject_duplicate(request, seen, settings, result)) {
        broker_configs_describe(settings, visitor);
    }
}

static void describe_resource(struct request *request, struct describe_operation *state,
                              int32_t index)
{
    const struct describe_configs_request *body = request->body;
    const struct describe_configs_request_resource *requested = &body->resources.items[index];
    struct describe_configs_response_result *result = &state->response->results.items[index];
    struct collector *collector = &state->collector;
    const struct config_visitor visitor = {
        collect, collector, &request->arena,
        requested->configuration_keys.count > 0 ? is_requested : NULL, state->lists_own_settings};
    result->resource_type = requested->resource_type;
    result->resource_name = requested->resource_name;
    result->error_message = WIRE_STR_NULL;
    collector->requested = requested;
    collector->count = 0;
    collector->has_default_min_isr = false;
    collector->topic_with_defaults = NULL;
    if (requested->configuration_keys.count > CONFIGS_MAX) {
        /* Limit the number of requested keys, because each key is compared with every known
         * setting. */
        set_invalid(result, "the request lists too many configuration keys for this resource");
    } else if (result->resource_type == CONFIG_RESOURCE_TOPIC) {
        describe_topic(request, state, result, &visitor);
    } else if (result->resource_type == CONFIG_RESOURCE_BROKER) {
        describe_broker(request, &state->seen, result, &visitor);
    } else if (resource_config_of(result->resource_type) != NULL) {
        describe_named(request, state, index, &visitor);
    } else if (result->resource_type == API_BROKER_LOGGER) {
        describe_logger(request, &state->seen, result, &visitor);
    } else {
        set_invalid(result, arena_printf(&request->arena,
                                         "this version of Barnabas does not support configs for %s",
                                         image_resource_type_name(result->resource_type)));
    }
    if (collector->count > 0) {
        result->configs.count = (int32_t)collector->count;
        result->configs.items = arena_dup(&request->arena, collector->entries,
                                          collector->count * sizeof *collector->entries);
    }
}

static void free_state(struct request *request)
{
    struct describe_operation *state = request->state;
    mem_free(state->collector.entries);
    api_seen_free(&state->seen);
}

static bool step(struct request *request)
{
    struct describe_operation *state = request->state;
    if (state->next < state->response->results.count) {
        describe_resource(request, state, state->next++);
        return true;
    }
    free_state(request);
    request_respond(request, state->response);
    return false;
}

void api_describe_configs(struct request *request)
{
    const struct describe_configs_request *body = request->body;
    struct describe_operation *state = arena_alloc(&request->arena, sizeof *state);
    state->response = api_response(request);
    state->collector.request = request;
    state->lists_own_settings = body->include_own_settings;
    API_ARRAY(request, state->response->results,
              body->resources.count > 0 ? body->resources.count : 0);
    if (body->resources.count >= LARGE_RESOURCE_COUNT) {
        request_mark_large(request);
    }
    request->state = state;
    request->cancel = free_state;
    request_run_in_slices(request, step);
}
