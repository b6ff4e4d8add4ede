#include "broker/rpc/topic_creator.h"

#include "broker/config/memory_plan.h"
#include "broker/env/audit.h"
#include "broker/env/warning_limit.h"
#include "broker/metadata/internal_topics.h"
#include "broker/metadata/replication_defaults.h"
#include "common/base/hash.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/state_topic.h"

enum { FAILURES_MAX = 1000, MESSAGE_MAX_BYTES = 1000 };
/* This outlasts the request's own timeout_ms, after which the controller client responds. */
enum { CALL_TIMEOUT_MS = 70000 };

struct pending_creation {
    struct topic_creator *creator;
    const char *name;
    const char *requester;
    const char *replication_setting; /* The setting that gave the replication factor, or NULL. */
    int64_t error_ttl_ms;
    struct arena arena;
    struct rpc_call call;
    UT_hash_handle hh;
};

struct failed_creation {
    char *name;
    char *message;
    int64_t expiry_ms;
    UT_hash_handle hh;
};

struct topic_creator {
    struct env *env;
    struct topic_creator_config config;
    struct pending_creation *pending; /* Keyed by name. */
    size_t pending_bytes;
    struct failed_creation *failures; /* Keyed by name, oldest first. */
    struct warning_limit warning;
    bool is_stopped;
};

static void free_pending(struct pending_creation *topic)
{
    rpc_cancel(&topic->call);
    HASH_DEL(topic->creator->pending, topic);
    topic->creator->pending_bytes -= sizeof *topic + topic->arena.used_bytes;
    arena_free(&topic->arena);
    mem_free(topic);
}

static void free_failure(struct topic_creator *creator, struct failed_creation *failure)
{
    HASH_DEL(creator->failures, failure);
    mem_free(failure->name);
    mem_free(failure->message);
    mem_free(failure);
}

static void remember_failure(const struct pending_creation *topic, struct wire_str message)
{
    struct topic_creator *creator = topic->creator;
    struct failed_creation *failure = HASH_GET(creator->failures, topic->name, strlen(topic->name));
    if (failure != NULL || HASH_COUNT(creator->failures) == FAILURES_MAX) {
        free_failure(creator, failure != NULL ? failure : creator->failures);
    }
    size_t size = message.size < MESSAGE_MAX_BYTES ? (size_t)message.size : MESSAGE_MAX_BYTES;
    while (size < (size_t)message.size && size > 0 && (message.data[size] & 0xC0) == 0x80) {
        size--; /* Do not cut a UTF-8 sequence. */
    }
    failure = mem_zalloc(sizeof *failure);
    failure->name = mem_strdup(topic->name);
    failure->message = memcpy(mem_zalloc(size + 1), message.data, size);
    failure->expiry_ms = env_deadline_ms(env_now_ms(creator->env), topic->error_ttl_ms);
    HASH_ADD_KEYPTR(hh, creator->failures, failure->name, (unsigned)strlen(failure->name), failure);
}

const char *topic_creator_last_error(const struct topic_creator *creator, const char *name)
{
    struct failed_creation *failure = HASH_GET(creator->failures, name, strlen(name));
    return failure != NULL && env_now_ms(creator->env) < failure->expiry_ms ? failure->message
                                                                            : NULL;
}

static void report_failure(struct pending_creation *topic, enum kafka_error error,
                           struct wire_str message)
{
    struct env *env = topic->creator->env;
    bool has_remedy =
        error == KAFKA_INVALID_REPLICATION_FACTOR && topic->replication_setting != NULL;
    env_log(env, warning_limit_level(env, &topic->creator->warning, error),
            "cannot auto-create topic %s: %s%s%.*s%s%s", topic->name, kafka_error_name(error),
            message.size > 0 ? ": " : "", message.size > 0 ? (int)message.size : 0,
            message.size > 0 ? message.data : "",
            has_remedy ? "; start more brokers, or lower " : "",
            has_remedy ? topic->replication_setting : "");
    if (topic->error_ttl_ms > 0) {
        remember_failure(topic, message.size > 0 ? message : wire_str(kafka_error_name(error)));
    }
}

static void on_response(struct rpc_call *call, const struct client_result *result)
{
    struct pending_creation *topic = CONTAINER_OF(call, struct pending_creation, call);
    const struct create_topics_response *response = result->response;
    enum kafka_error error = KAFKA_UNKNOWN_SERVER_ERROR;
    struct wire_str message = wire_str(result->error_message);
    if (response != NULL && response->topics.count == 1) {
        error = response->topics.items[0].error_code;
        message = response->topics.items[0].error_message;
    }
    if (error != KAFKA_NONE && error != KAFKA_TOPIC_ALREADY_EXISTS) {
        report_failure(topic, error, message);
    } else if (error == KAFKA_NONE && call->principal == NULL) {
        /* The controller audits what it creates in a client's name. */
        struct audit_batch audit = {0};
        audit_about_topic(&audit, topic->name);
        audit_add(&audit, topic->requester, "auto-created topic %s", topic->name);
        audit_write(topic->creator->env, &audit, true);
    }
    free_pending(topic);
}

static void describe_internal_topic(struct pending_creation *topic,
                                    const struct internal_topic *internal,
                                    struct create_topics_request_topic *out)
{
    const struct settings *values = topic->creator->config.settings->values;
    const char *factor = internal->replication_factor_setting;
    topic->replication_setting = factor;
    out->num_partitions = settings_int(values, internal->partitions_setting);
    out->replication_factor = (int16_t)settings_int(values, factor);
    out->has_default_factor = !settings_is_set(values, factor);
    ITEMS_RESERVE_EXACT(&topic->arena, out->configs, INTERNAL_TOPIC_CONFIGS_MAX);
    for (int i = 0; i < INTERNAL_TOPIC_CONFIGS_MAX && internal->configs[i].name != NULL; i++) {
        const struct internal_topic_config *config = &internal->configs[i];
        out->configs.items[i].name = wire_str(config->name);
        out->configs.items[i].value =
            wire_str(config->value != NULL ? config->value
                     : config->setting == NULL
                         ? state_topic_safe_value(internal->name, config->name)
                         : arena_printf(&topic->arena, "%lld",
                                        (long long)settings_long(values, config->setting)));
        out->configs.count++;
        out->has_default_min_isr |=
            strcmp(config->name, MIN_ISR_CONFIG) == 0 && !settings_is_set(values, config->setting);
    }
}

/* Returns this broker's value of num.partitions or default.replication.factor if it is set
 * explicitly. Otherwise returns -1, which makes the controller use its own default (KIP-464). */
static int32_t creation_default(const struct settings *values, const char *name)
{
    return settings_is_set(values, name) ? settings_int(values, name) : -1;
}

static void describe_topic(struct pending_creation *topic, const struct topic_creation *creation,
                           struct create_topics_request_topic *out)
{
    const struct settings *values = topic->creator->config.settings->values;
    struct arena *arena = &topic->arena;
    out->num_partitions = creation->partitions > 0 ? creation->partitions
                                                   : creation_default(values, "num.partitions");
    out->replication_factor = creation->replication_factor;
    if (creation->replication_factor <= 0) {
        topic->replication_setting = "default.replication.factor";
        out->replication_factor = (int16_t)creation_default(values, topic->replication_setting);
    }
    ITEMS_NEW_EXACT(arena, out->configs, creation->config_count);
    for (int32_t i = 0; i < creation->config_count; i++) {
        out->configs.items[i].name = wire_str(wire_str_dup(arena, creation->configs[i].name));
        out->configs.items[i].value = wire_str(wire_str_dup(arena, creation->configs[i].value));
    }
}

static const void *build_request(struct pending_creation *topic,
                                 const struct topic_creation *creation)
{
    int internal = broker_topic_index_of(topic->name);
    struct create_topics_request *request = arena_alloc(&topic->arena, sizeof *request);
    wire_defaults(&wire_create_topics_request, request);
    ITEMS_NEW_EXACT(&topic->arena, request->topics, 1)->name = wire_str(topic->name);
    if (internal >= 0) {
        describe_internal_topic(topic, broker_topic_at(internal), request->topics.items);
    } else {
        describe_topic(topic, creation, request->topics.items);
    }
    return request;
}

void topic_creator_create(struct topic_creator *creator, const struct topic_creation *creation)
{
    struct pending_creation *topic =
        HASH_GET(creator->pending, creation->name, strlen(creation->name));
    /* No client may hold up the creation of an internal topic by filling the limit. */
    bool is_full = creator->pending_bytes >= (size_t)memory_plan_value(creator->config.settings,
                                                                       PLANNED_TOPIC_CREATIONS) &&
                   broker_topic_index_of(creation->name) < 0;
    if (topic != NULL || creator->is_stopped || is_full ||
        (creation->error_ttl_ms > 0 && topic_creator_last_error(creator, creation->name) != NULL)) {
        return;
    }
    if (creator->config.image != NULL &&
        stored_table_has(creator->config.image, STORED_CLUSTER, STORED_KEY_AWAITS_ADOPTION)) {
        env_log(creator->env,
                warning_limit_level(creator->env, &creator->warning, KAFKA_POLICY_VIOLATION),
                "cannot auto-create topic %s: the cluster was formatted with --keep-partitions; "
                "run `barnabas topic undelete --strays '*'` first",
                creation->name);
        return;
    }
    topic = mem_zalloc(sizeof *topic);
    topic->creator = creator;
    topic->name = arena_strdup(&topic->arena, creation->name);
    topic->error_ttl_ms = creation->error_ttl_ms;
    topic->call = (struct rpc_call){.broker_id = RPC_CONTROLLER,
                                    .api_key = WIRE_CREATE_TOPICS,
                                    .max_version = wire_message_max(&wire_create_topics_request),
                                    .request = build_request(topic, creation),
                                    .timeout_ms = CALL_TIMEOUT_MS,
                                    .done = on_response};
    if (creation->principal != NULL) {
        /* This broker forwards the request in an Envelope, as if the client had sent it. */
        topic->call.broker_id = creator->config.settings->node_id;
        struct wire_bytes principal = *creation->principal;
        principal.data = arena_dup(&topic->arena, principal.data, (size_t)principal.size);
        topic->call.principal = arena_dup(&topic->arena, &principal, sizeof principal);
        topic->call.client_host = arena_strdup(&topic->arena, creation->client_host);
    } else {
        topic->requester = arena_strdup(&topic->arena, creation->requester);
    }
    HASH_ADD_KEYPTR(hh, creator->pending, topic->name, (unsigned)strlen(topic->name), topic);
    creator->pending_bytes += sizeof *topic + topic->arena.used_bytes;
    rpc_send(creator->config.rpc, &topic->call);
}

struct topic_creator *topic_creator_new(struct env *env, const struct topic_creator_config *config)
{
    return MEM_NEW(struct topic_creator, .env = env, .config = *config);
}

void topic_creator_stop(struct topic_creator *creator)
{
    if (creator == NULL) {
        return;
    }
    creator->is_stopped = true;
    HASH_FOREACH(topic, creator->pending) {
        free_pending(topic);
    }
}

void topic_creator_free(struct topic_creator *creator)
{
    if (creator == NULL) {
        return;
    }
    topic_creator_stop(creator);
    HASH_FOREACH(failure, creator->failures) {
        free_failure(creator, failure);
    }
    mem_free(creator);
}
