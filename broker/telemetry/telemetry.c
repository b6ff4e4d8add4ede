#include "broker/telemetry/telemetry.h"

#include <math.h>

#include "broker/memory/budget.h"
#include "common/base/hash.h"
#include "common/base/logger_limit.h"
#include "common/wire/kafka_error.h"

enum { MIN_RETENTION_MS = 60000, SWEEP_INTERVAL_MS = 15000, WARNING_INTERVAL_MS = 600000 };

/* The metric's name, the labels' names, the instance id and the value in a line of a scrape. */
enum { LINE_OVERHEAD_BYTES = 128 };

#define NEVER (INT64_MIN / 2)

struct instance_key {
    struct memory_account *account; /* The charge holds the reference. */
    struct uuid id;
};

/* What decides whether a request is accepted. */
struct pacing {
    uint16_t port;
    int32_t subscription_id;
    int64_t get_ms;
    int64_t push_ms;
    bool may_push; /* The last accepted request was a GetTelemetrySubscriptions. */
    bool may_get;  /* The last push failed in a way that the client corrects by asking again. */
    bool terminated;
};

struct instance {
    UT_hash_handle hh;
    struct instance_key key;
    struct memory_charge charge;
    struct pacing pacing;
    int64_t expires_ms;
    int64_t point_bytes;
    struct telemetry_values values; /* The points and their keys are one allocation. */
    char names[];
};

struct telemetry {
    struct env *env;
    struct instance *instances;
    struct instance *scan;
    int64_t bytes;
    struct telemetry_totals totals;
    struct env_timer sweep;
    struct logger_limit warnings;
};

static void remove_instance(struct telemetry *telemetry, struct instance *instance)
{
    if (telemetry->scan == instance) {
        telemetry->scan = instance->hh.next;
    }
    HASH_DEL(telemetry->instances, instance);
    telemetry->totals.instances--;
    telemetry->bytes -= instance->charge.bytes;
    memory_charge_release(&instance->charge);
    mem_free(instance->values.points);
    mem_free(instance);
}

static void sweep(struct env_timer *timer)
{
    struct telemetry *telemetry = CONTAINER_OF(timer, struct telemetry, sweep);
    HASH_FOREACH(instance, telemetry->instances) {
        if (instance->expires_ms <= env_now_ms(telemetry->env)) {
            remove_instance(telemetry, instance);
        }
    }
    if (telemetry->instances != NULL) {
        env_timer_after(telemetry->env, timer, SWEEP_INTERVAL_MS);
    }
}

struct telemetry *telemetry_new(struct env *env)
{
    return MEM_NEW(struct telemetry, .env = env, .sweep.fire = sweep);
}

void telemetry_free(struct telemetry *telemetry)
{
    if (telemetry == NULL) {
        return;
    }
    while (telemetry->instances != NULL) {
        remove_instance(telemetry, telemetry->instances);
    }
    env_timer_cancel(telemetry->env, &telemetry->sweep);
    mem_free(telemetry);
}

/* Telemetry has limits of its own, so that it leaves room for the state that clients depend on. */
static bool has_room(const struct telemetry *telemetry, const struct memory_account *account,
                     int64_t bytes)
{
    struct shared_limit_use use = {telemetry->bytes,
                                   memory_account_bytes(account, MEMORY_TELEMETRY), 0};
    return memory_limit_admits(telemetry->env, shared_limit_of(LIMIT_TELEMETRY, 0), use, bytes) &&
           memory_has_room(account, MEMORY_TELEMETRY, bytes);
}

static const char *put_text(char **at, const char *text)
{
    const char *copy = *at;
    *at = stpcpy(*at, text) + 1;
    return copy;
}

static struct instance *add_instance(struct telemetry *telemetry, const struct instance_key *key,
                                     const struct telemetry_client *client)
{
    size_t size = sizeof(struct instance) + strlen(client->user) + strlen(client->peer->host) +
                  strlen(client->client_id) + 3;
    int64_t bytes = memory_block_bytes(size) + MEMORY_HASH_ITEM_BYTES;
    if (!has_room(telemetry, key->account, bytes)) {
        return NULL;
    }
    struct instance *instance = mem_zalloc(size);
    char *at = instance->names;
    instance->key = *key;
    instance->values.instance_id = key->id;
    instance->values.user = put_text(&at, client->user);
    instance->values.host = put_text(&at, client->peer->host);
    instance->values.client_id = put_text(&at, client->client_id);
    memory_charge_set(&instance->charge, key->account, MEMORY_TELEMETRY, bytes);
    telemetry->bytes += bytes;
    if (telemetry->totals.instances++ == 0) {
        env_timer_after(telemetry->env, &telemetry->sweep, SWEEP_INTERVAL_MS);
    }
    HASH_ADD(hh, telemetry->instances, key, sizeof instance->key, instance);
    return instance;
}

/* Returns the client's instance, or NULL if there is no room for it. As in Kafka, a client starts
 * afresh after it has reconnected or its subscription has changed. */
static struct instance *renew_instance(struct telemetry *telemetry,
                                       const struct telemetry_client *client)
{
    const struct instance_key key = {client->account, client->instance_id};
    struct instance *instance = HASH_GET(telemetry->instances, &key, sizeof key);
    bool is_new = instance == NULL;
    if (is_new && (instance = add_instance(telemetry, &key, client)) == NULL) {
        return NULL;
    }
    if (is_new || instance->pacing.port != client->peer->port ||
        instance->pacing.subscription_id != client->subscription->id) {
        instance->pacing = (struct pacing){client->peer->port, client->subscription->id,
                                           .get_ms = NEVER, .push_ms = NEVER};
    }
    int64_t retention_ms = INT64_C(3) * client->subscription->interval_ms;
    instance->expires_ms = env_now_ms(telemetry->env) +
                           (retention_ms > MIN_RETENTION_MS ? retention_ms : MIN_RETENTION_MS);
    return instance;
}

enum kafka_error telemetry_on_get(struct telemetry *telemetry,
                                  const struct telemetry_client *client)
{
    struct instance *instance = renew_instance(telemetry, client);
    if (instance == NULL) {
        return KAFKA_NONE;
    }
    struct pacing *pacing = &instance->pacing;
    int64_t now_ms = env_now_ms(telemetry->env);
    int64_t last_ms = pacing->get_ms > pacing->push_ms ? pacing->get_ms : pacing->push_ms;
    if (now_ms - last_ms >= client->subscription->interval_ms) {
        pacing->get_ms = now_ms;
        pacing->may_push = true;
    } else if (!pacing->may_get) {
        return KAFKA_THROTTLING_QUOTA_EXCEEDED;
    }
    pacing->may_get = false;
    return KAFKA_NONE;
}

static enum kafka_error check_push(struct pacing *pacing, const struct telemetry_client *client,
                                   const struct telemetry_push *push, int64_t now_ms)
{
    bool was_terminated = pacing->terminated;
    pacing->terminated = push->terminating;
    if (was_terminated) {
        return KAFKA_INVALID_REQUEST;
    }
    /* A client sends its first push after a random part of the interval. */
    if (pacing->may_push || now_ms - pacing->push_ms >= client->subscription->interval_ms) {
        pacing->push_ms = now_ms;
        pacing->may_push = false;
    } else if (!push->terminating) {
        return KAFKA_THROTTLING_QUOTA_EXCEEDED;
    }
    return push->subscription_id != client->subscription->id ? KAFKA_UNKNOWN_SUBSCRIPTION_ID
                                                             : push->error;
}

/* Replaces the instance's points. Returns false, and keeps none, if there is no room. A point is
 * also charged for the labels that its line repeats, so that the limits bound a scrape. */
static bool store_points(struct telemetry *telemetry, struct instance *instance,
                         const struct telemetry_payload *payload)
{
    struct telemetry_values *values = &instance->values;
    size_t size = payload->count * sizeof *payload->points;
    for (size_t i = 0; i < payload->count; i++) {
        size += strlen(payload->points[i].key) + 1;
    }
    size_t label_bytes = LINE_OVERHEAD_BYTES + strlen(values->user) + strlen(values->host) +
                         strlen(values->client_id);
    int64_t bytes = (int64_t)(size + payload->count * label_bytes);
    bool fits = has_room(telemetry, instance->key.account, bytes - instance->point_bytes);
    size_t count = fits ? payload->count : 0;
    struct telemetry_point *points = count > 0 ? mem_alloc(size) : NULL;
    char *at = count > 0 ? (char *)&points[count] : NULL;
    for (size_t i = 0, old = 0; i < count; i++) {
        points[i] = payload->points[i];
        points[i].key = put_text(&at, points[i].key);
        while (old < values->count && strcmp(values->points[old].key, points[i].key) < 0) {
            old++;
        }
        if (points[i].is_delta && old < values->count &&
            strcmp(values->points[old].key, points[i].key) == 0 &&
            isfinite(points[i].value + values->points[old].value)) {
            points[i].value += values->points[old].value;
        }
    }
    mem_free(values->points);
    values->points = points;
    values->count = count;
    int64_t growth = (fits ? bytes : 0) - instance->point_bytes;
    instance->point_bytes += growth;
    telemetry->bytes += growth;
    memory_charge_add(&instance->charge, growth);
    ASSERT(telemetry->bytes <= shared_limits[LIMIT_TELEMETRY].fixed_size);
    return fits;
}

static void warn(struct telemetry *telemetry, const struct telemetry_client *client,
                 const char *what)
{
    if (logger_limit_is_first(&telemetry->warnings, env_now_ms(telemetry->env),
                              WARNING_INTERVAL_MS)) {
        env_warn(telemetry->env,
                 "telemetry: dropped metrics of client \"%.100s\" of %.100s at %s, because %s; "
                 "narrow the subscription's metrics or match",
                 client->client_id, client->user, client->peer->host, what);
    }
}

/* Histograms are dropped, and so are values beyond 2,000 for a client or about 30,000 for a
 * principal. */
enum kafka_error telemetry_on_push(struct telemetry *telemetry,
                                   const struct telemetry_client *client,
                                   const struct telemetry_push *push)
{
    struct instance *instance = renew_instance(telemetry, client);
    struct pacing untracked = {.may_push = true};
    struct pacing *pacing = instance != NULL ? &instance->pacing : &untracked;
    enum kafka_error error = check_push(pacing, client, push, env_now_ms(telemetry->env));
    pacing->may_get =
        error == KAFKA_UNKNOWN_SUBSCRIPTION_ID || error == KAFKA_UNSUPPORTED_COMPRESSION_TYPE;
    if (error != KAFKA_NONE) {
        telemetry->totals.rejected_pushes++;
        if (error == KAFKA_TELEMETRY_TOO_LARGE || error == KAFKA_INVALID_RECORD) {
            warn(telemetry, client,
                 error == KAFKA_INVALID_RECORD ? "they are not valid OTLP data"
                                               : "they exceed telemetry.max.bytes");
        }
        return error;
    }
    telemetry->totals.pushes++;
    telemetry->totals.dropped_points += push->payload->dropped;
    if (instance == NULL || !store_points(telemetry, instance, push->payload)) {
        telemetry->totals.dropped_points += (int64_t)push->payload->count;
        warn(telemetry, client, "the memory for client metrics is full");
    } else if (push->payload->dropped > 0) {
        warn(telemetry, client, "there are too many, or their type or name is not supported");
    }
    return KAFKA_NONE;
}

struct telemetry_totals telemetry_totals(const struct telemetry *telemetry)
{
    return telemetry->totals;
}

void telemetry_scan_begin(struct telemetry *telemetry)
{
    telemetry->scan = telemetry->instances;
}

const struct telemetry_values *telemetry_scan_next(struct telemetry *telemetry)
{
    struct instance *instance = telemetry->scan;
    if (instance == NULL) {
        return NULL;
    }
    telemetry->scan = instance->hh.next;
    return &instance->values;
}
