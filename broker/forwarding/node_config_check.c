/* The proposed values are applied to the node's settings and withdrawn within one event-loop
 * callback, so that the usual rules of precedence decide which stores and sizes the node would get.
 */
#include "broker/forwarding/node_config_check.h"

#include "broker/config/memory_plan.h"
#include "broker/security/tls_settings.h"
#include "common/sasl/mechanism.h"
#include "common/wire/messages/alter_configs.h"
#include "common/wire/messages/incremental_alter_configs.h"

enum { OPERATION_SET = 0, OPERATION_DELETE = 1, OPERATION_APPEND = 2 };

struct node_config_check {
    struct env *env;
    env_tls_checked done; /* NULL once the check has been cancelled. */
    void *ctx;
    int running; /* The number of listeners whose stores are being loaded. */
    struct env_post completion;
    struct err_text failure; /* Empty unless the node cannot use the settings. */
};

struct replaced_value {
    struct replaced_value *earlier;
    enum setting_layer layer;
    const char *key;
    const char *value; /* NULL if the key had no dynamic value. */
};

struct proposal {
    const struct settings_table *table;
    struct settings *values;
    enum setting_layer layer;
    struct arena arena;
    struct replaced_value *replaced;
    bool may_change_logins;
    struct err_text missing_library; /* Empty unless a proposed SASL mechanism lacks its library. */
};

static void load_mechanisms(struct proposal *proposal, struct wire_str name, struct wire_str value)
{
    const char *key = wire_str_dup(&proposal->arena, name);
    if (proposal->layer != SETTING_LAYER_BROKER || !proposal->may_change_logins ||
        value.size <= 0 ||
        !(ends_with(key, "sasl.enabled.mechanisms") ||
          ends_with(key, "sasl.mechanism.inter.broker.protocol"))) {
        return;
    }
    const char *names = wire_str_dup(&proposal->arena, value);
    struct err_text *failure = &proposal->missing_library;
    for (enum sasl_mechanism m = 1; m < SASL_MECHANISMS && failure->text[0] == '\0'; m++) {
        if (strstr(names, sasl_mechanism_name(m)) != NULL &&
            sasl_mechanism_load(m, failure) != ERR_NONE) {
            err_wrap(failure, "%.150s", key);
        }
    }
}

/* Applies a TLS setting or a size. Invalid values are left for the controller to reject. */
static void propose(struct proposal *proposal, struct wire_str name, struct wire_str value)
{
    struct arena *arena = &proposal->arena;
    struct replaced_value old = {proposal->replaced, proposal->layer, wire_str_dup(arena, name),
                                 NULL};
    load_mechanisms(proposal, name, value);
    struct setting_info info;
    const struct setting_def *def = settings_table_resolve(proposal->table, old.key);
    if (def == NULL || (strncmp(def->name, "ssl.", 4) == 0
                            ? old.layer != SETTING_LAYER_BROKER || !proposal->may_change_logins
                            : memory_plan_find(old.key) == PLANNED_ITEMS)) {
        return;
    }
    if (settings_info_of(proposal->values, old.key, &info)) {
        old.value = wire_str_dup(arena, wire_str(info.layers[old.layer]));
    }
    if (settings_override(proposal->values, old.key, old.layer, wire_str_dup(arena, value), NULL) ==
        ERR_NONE) {
        proposal->replaced = arena_dup(arena, &old, sizeof old);
    }
}

static void withdraw(struct proposal *proposal)
{
    for (const struct replaced_value *old = proposal->replaced; old != NULL; old = old->earlier) {
        enum err error =
            settings_override(proposal->values, old->key, old->layer, old->value, NULL);
        ASSERT(error == ERR_NONE);
    }
    arena_free(&proposal->arena);
}

static void propose_changes(struct proposal *proposal, const struct request *request,
                            const char *node)
{
    const struct incremental_alter_configs_request *body = request->body;
    FOR_EACH_ITEM(resource, body->resources) {
        bool is_own = resource->resource_type == IMAGE_RESOURCE_BROKER &&
                      wire_str_is(resource->resource_name, node);
        for (int32_t k = 0; is_own && k < resource->configs.count; k++) {
            int8_t operation = resource->configs.items[k].config_operation;
            if (operation == OPERATION_SET || operation == OPERATION_DELETE) {
                propose(proposal, resource->configs.items[k].name,
                        operation == OPERATION_SET ? resource->configs.items[k].value
                                                   : WIRE_STR_NULL);
            } else if (operation == OPERATION_APPEND) {
                load_mechanisms(proposal, resource->configs.items[k].name,
                                resource->configs.items[k].value);
            }
        }
    }
}

static void propose_replacement(struct proposal *proposal, const struct request *request,
                                const char *node)
{
    const struct alter_configs_request *body = request->body;
    const struct image_configs *current =
        image_configs(request->api->image, IMAGE_RESOURCE_BROKER, node);
    FOR_EACH_ITEM(resource, body->resources) {
        if (resource->resource_type != IMAGE_RESOURCE_BROKER ||
            !wire_str_is(resource->resource_name, node)) {
            continue;
        }
        for (int32_t k = 0; current != NULL && k < current->count; k++) {
            propose(proposal, wire_str(current->items[k].key), WIRE_STR_NULL);
        }
        for (int32_t k = 0; k < resource->configs.count; k++) {
            propose(proposal, resource->configs.items[k].name, resource->configs.items[k].value);
        }
        return; /* The controller rejects a repeated resource. */
    }
}

/* Other listeners are not checked, so that expired certificates can be replaced one at a time. */
static bool affects(struct proposal *proposal, const char *listener)
{
    const char *prefix = arena_printf(&proposal->arena, "listener.name.%s.ssl.", listener);
    for (const struct replaced_value *old = proposal->replaced; old != NULL; old = old->earlier) {
        if (strncmp(old->key, "ssl.", 4) == 0 ||
            strncasecmp(old->key, prefix, strlen(prefix)) == 0) {
            return true;
        }
    }
    return false;
}

static void complete(struct env_post *post)
{
    struct node_config_check *check = CONTAINER_OF(post, struct node_config_check, completion);
    if (check->done != NULL) {
        check->done(check->ctx, check->failure.text[0] != '\0' ? check->failure.text : NULL);
    }
    mem_free(check);
}

static void on_checked(void *ctx, const char *failure)
{
    struct node_config_check *check = ctx;
    if (failure != NULL) {
        err_set(&check->failure, "%s", failure);
    }
    if (--check->running == 0) {
        complete(&check->completion);
    }
}

static struct node_config_check *check_listeners(const struct api_context *api,
                                                 struct proposal *proposal, env_tls_checked done,
                                                 void *ctx)
{
    struct node_config_check *check =
        MEM_NEW(struct node_config_check, .env = api->env, .done = done, .ctx = ctx);
    check->failure = proposal->missing_library;
    env_post_init(&check->completion, complete);
    struct channel_config listeners[TLS_LISTENERS_MAX];
    size_t count = tls_settings_listeners(api->settings, listeners);
    FOR_EACH(listener, listeners, count) {
        struct env_tls_config config;
        if (affects(proposal, listener->listener) &&
            tls_settings_read(listener, &proposal->arena, &config, &check->failure) == ERR_NONE) {
            check->running++;
            env_tls_check(api->env, &config, on_checked, check);
        }
    }
    if (check->running == 0) {
        env_post(api->env, &check->completion);
    }
    return check;
}

struct node_config_check *node_config_check_start(struct request *request, env_tls_checked done,
                                                  void *ctx)
{
    const struct api_context *api = request->api;
    int16_t key = request->header.api_key;
    /* The result tells the client about this node's files, so authorization must come first. */
    if ((key != WIRE_ALTER_CONFIGS && key != WIRE_INCREMENTAL_ALTER_CONFIGS) ||
        !api_is_allowed(request, ACL_ALTER_CONFIGS, ACL_CLUSTER, ACL_CLUSTER_NAME)) {
        return NULL;
    }
    struct proposal proposal = {
        .table = api->settings->broker_table,
        .values = api->settings->values,
        .may_change_logins = api_is_allowed(request, ACL_ALTER, ACL_CLUSTER, ACL_CLUSTER_NAME)};
    int64_t old_excess_bytes = memory_plan_excess_bytes(api->settings, NULL);
    for (; proposal.layer < SETTING_LAYERS; proposal.layer++) {
        const char *node = proposal.layer == SETTING_LAYER_CLUSTER
                               ? ""
                               : arena_printf(&proposal.arena, "%d", api->broker_id);
        if (key == WIRE_ALTER_CONFIGS) {
            propose_replacement(&proposal, request, node);
        } else {
            propose_changes(&proposal, request, node);
        }
    }
    bool has_result = proposal.replaced != NULL || proposal.missing_library.text[0] != '\0';
    struct node_config_check *check =
        has_result ? check_listeners(api, &proposal, done, ctx) : NULL;
    /* Stored values that do not fit can be corrected one at a time. */
    if (check != NULL && memory_plan_excess_bytes(api->settings, NULL) > old_excess_bytes) {
        memory_plan_excess_bytes(api->settings, &check->failure);
    }
    withdraw(&proposal);
    return check;
}

void node_config_check_cancel(struct node_config_check *check)
{
    check->done = NULL;
    if (check->running == 0) {
        env_post_cancel(check->env, &check->completion);
        mem_free(check);
    }
}
