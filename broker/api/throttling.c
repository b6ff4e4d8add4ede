#include "broker/api/throttling.h"

#include "broker/api/fetch/fetch_request.h"
#include "broker/api/request_metrics.h"
#include "broker/metrics/quota_usage.h"
#include "broker/security/client_quotas.h"
#include "common/wire/decoded_frame.h"
#include "common/wire/messages/produce.h"
#include "common/wire/reflection.h"
#include "common/wire/request_response.h"

/* A token of request_percentage is one percent of a second. As in Kafka, a response states a
 * throttle time of at most a second for this quota. A debt beyond CPU_DEBT_MAX_SECONDS is forgiven,
 * so that a single slow request cannot end a consumer's session. */
enum { CPU_US_PER_TOKEN = 10000, CPU_THROTTLE_MAX_MS = 1000, CPU_DEBT_MAX_SECONDS = 10 };
enum { DEBT_RECHECK_MS = 1000, RESERVATION_MS = 50 };
/* A quota that delays one request for a third of the default request.timeout.ms starves its client.
 * Shorter delays only pace it. */
enum { STARVATION_MS = 10000 };
/* By default no producer keeps a batch for longer, so older timestamps are the application's own.
 */
enum { BATCH_AGE_MAX_MS = 300000 };

/* Replication and controller traffic are exempt from quotas. */
static bool is_cluster_traffic(const struct request *request)
{
    int16_t key = request->header.api_key;
    bool is_internal =
        request->context.listener == API_CONTROLLER || key == WIRE_WRITE_TXN_MARKERS ||
        (key == WIRE_ADD_PARTITIONS_TO_TXN && request->header.api_version >= 4) ||
        (key == WIRE_FETCH && fetch_replica_id(request) >= 0) ||
        (key == WIRE_PRODUCE && ((const struct produce_request *)request->body)->is_forwarded);
    return request->envelope != NULL || request->is_own ||
           (is_internal &&
            api_is_allowed(request, ACL_CLUSTER_ACTION, ACL_CLUSTER, ACL_CLUSTER_NAME));
}

/* Returns true for the requests that precede authentication. Throttling them would let anyone delay
 * all logins, because they all belong to User:ANONYMOUS. */
static bool is_handshake(int16_t key)
{
    return key == WIRE_API_VERSIONS || key == WIRE_SASL_HANDSHAKE || key == WIRE_SASL_AUTHENTICATE;
}

static struct quota_bucket *bucket_of(struct request *request, enum quota_kind kind)
{
    struct api_context *api = request->api;
    if (api->image == NULL || image_entry_count(api->image, IMAGE_QUOTA) == 0 ||
        is_handshake(request->header.api_key) ||
        (kind != QUOTA_MUTATIONS && is_cluster_traffic(request))) {
        return NULL;
    }
    if (request->quota_client_id == NULL) {
        struct wire_str id = request->header.client_id;
        request->quota_client_id = id.size > 0 ? wire_str_dup(&request->arena, id) : "";
    }
    const char *names[IMAGE_QUOTA_TYPES] = {[IMAGE_QUOTA_USER] = request->context.principal->name,
                                            [IMAGE_QUOTA_CLIENT_ID] = request->quota_client_id};
    return client_quotas_bucket(api->quotas, api->image, kind, names, env_now_ms(api->env));
}

static void count_usage(const struct api_context *api, enum quota_kind kind,
                        const struct quota_bucket *bucket, struct quota_amounts amounts)
{
    struct quota_holder holder = {.kind = (int)kind,
                                  .user = bucket->names[IMAGE_QUOTA_USER],
                                  .client_id = bucket->names[IMAGE_QUOTA_CLIENT_ID],
                                  .limit = bucket->tokens.rate};
    quota_usage_add(api->counters, &holder, amounts, env_now_ms(api->env));
}

static void take_tokens(const struct api_context *api, enum quota_kind kind,
                        struct quota_bucket *bucket, double tokens)
{
    token_bucket_take(&bucket->tokens, tokens);
    if (tokens > 0) {
        count_usage(api, kind, bucket, (struct quota_amounts){.tokens = tokens});
    }
}

static void report_starvation(const struct request *request, enum quota_kind kind,
                              const struct quota_bucket *bucket, const char *effect,
                              int64_t wait_ms)
{
    if (kind != QUOTA_MUTATIONS && wait_ms > STARVATION_MS) {
        struct err_text detail;
        err_set(&detail, "a quota of %.0f %s %lld s", bucket->tokens.rate, effect,
                (long long)(wait_ms / 1000));
        request_metrics_failure(
            request,
            (struct client_failure){.kind = CLIENT_FAILURE_QUOTA,
                                    .object = wire_str(wire_api_of(request->header.api_key)->name),
                                    .error = quota_keys[kind],
                                    .detail = detail.text,
                                    .lasts_ms = STARVATION_MS});
    }
}

void throttling_check_batch_age(struct request *request, int64_t timestamp_ms)
{
    ASSERT(request->throttled_kinds != 0);
    enum quota_kind kind =
        request->throttled_kinds & 1u << QUOTA_PRODUCE ? QUOTA_PRODUCE : QUOTA_REQUEST_TIME;
    const struct quota_bucket *bucket = bucket_of(request, kind);
    int64_t now_ms = env_timestamp_ms(request->api->env);
    if (bucket != NULL && timestamp_ms >= now_ms - BATCH_AGE_MAX_MS && timestamp_ms < now_ms) {
        report_starvation(request, kind, bucket,
                          "delays batches whose age by the client's timestamps is",
                          now_ms - timestamp_ms);
    }
}

/* `bucket` is NULL if the quota is that of another node. */
static void throttle(struct request *request, enum quota_kind kind,
                     const struct quota_bucket *bucket, int32_t delay_ms)
{
    int64_t until_ms = env_now_ms(request->api->env) + delay_ms;
    if (delay_ms <= 0 || until_ms <= request->throttled_until_ms) {
        return;
    }
    int64_t added_ms = until_ms - request->throttled_until_ms;
    added_ms = added_ms < delay_ms ? added_ms : delay_ms;
    if (request->api->counters != NULL) {
        request->api->counters->throttled_ms[kind] += added_ms;
    }
    client_count_throttle(&request->counted_as, added_ms, env_now_ms(request->api->env));
    request->throttled_total_ms += added_ms;
    if (bucket != NULL) {
        report_starvation(
            request, kind, bucket, "delays a request for",
            MAX(request->throttled_total_ms, token_bucket_wait_ms(&bucket->tokens, 0)));
        count_usage(
            request->api, kind, bucket,
            (struct quota_amounts){.throttled_requests = !(request->throttled_kinds & 1u << kind),
                                   .throttled_ms = added_ms});
    }
    request->throttled_kinds |= 1u << kind;
    request->throttled_until_ms = until_ms;
    /* An Envelope's connection belongs to the forwarding broker, which throttles the client. */
    if (request->envelope == NULL) {
        request->api->throttle_connection(request->api->ctx, request, quota_keys[kind]);
    }
}

static struct quota_bucket *charge(struct request *request, enum quota_kind kind, double tokens)
{
    struct quota_bucket *bucket = bucket_of(request, kind);
    if (bucket != NULL) {
        take_tokens(request->api, kind, bucket, tokens);
        int32_t delay_ms = token_bucket_wait_ms(&bucket->tokens, 0);
        bool capped = kind == QUOTA_REQUEST_TIME && delay_ms > CPU_THROTTLE_MAX_MS;
        throttle(request, kind, bucket, capped ? CPU_THROTTLE_MAX_MS : delay_ms);
    }
    return bucket;
}

void throttling_charge(struct request *request, enum quota_kind kind, double tokens)
{
    charge(request, kind, tokens);
}

/* Returns true, and throttles the client, if the quota is in debt or an earlier request waits for
 * it. Without that order, one connection could take the whole quota.
 *
 * An overdrawn request quota holds all requests back, but for at most CPU_DEBT_MAX_SECONDS, so that
 * one slow request cannot end a consumer's session. */
static bool waits_for(struct request *request, enum quota_kind kind, struct quota_bucket *bucket)
{
    if (bucket == NULL) {
        return false;
    }
    int64_t now_ms = env_now_ms(request->api->env);
    bool is_first = now_ms >= bucket->reserved_until_ms ||
                    (request->quota_ticket != 0 && request->quota_ticket <= bucket->first_ticket);
    if (is_first && bucket->tokens.balance >= 0) {
        bucket->reserved_until_ms = 0;
        return false;
    }
    if (request->quota_ticket == 0) {
        request->quota_ticket = ++request->api->quota_tickets;
    }
    /* The wait is in steps, so that it ends soon after an operator has raised the quota. */
    int32_t wait_ms = MAX(1, MIN(token_bucket_wait_ms(&bucket->tokens, 0), DEBT_RECHECK_MS));
    if (is_first) {
        bucket->first_ticket = request->quota_ticket;
        bucket->reserved_until_ms = now_ms + wait_ms + RESERVATION_MS;
    }
    throttle(request, kind, bucket, wait_ms);
    return true;
}

bool throttling_admit(struct request *request)
{
    bool has_waited = request->quota_ticket != 0;
    struct quota_bucket *cpu = bucket_of(request, QUOTA_REQUEST_TIME);
    bool waits = waits_for(request, QUOTA_REQUEST_TIME, cpu) ||
                 (request->header.api_key == WIRE_PRODUCE &&
                  waits_for(request, QUOTA_PRODUCE, bucket_of(request, QUOTA_PRODUCE)));
    /* Repeated checks are free. Otherwise many waiting connections could sustain a debt forever. */
    bool is_charged = cpu != NULL && !(waits && has_waited);
    scheduler_client_set_quota(request->client,
                               is_charged ? request->context.principal->name : NULL,
                               request->quota_client_id);
    if (!waits && request->header.api_key == WIRE_PRODUCE) {
        charge(request, QUOTA_PRODUCE, (double)request->frame->size);
    }
    if (!waits && request->decoded != NULL) {
        scheduler_charge_quota(request->client, request->decoded->cpu_us);
    }
    return !waits;
}

/* The request quota counts the time to decode and handle requests, including every pass of a
 * waiting Fetch, and the validation of records, patterns and assignors on workers. It does not
 * count logins, the network, TLS or the disk. */
void throttling_on_cpu_used(void *ctx, const char *user, const char *client_id, int64_t cpu_us)
{
    struct api_context *api = ctx;
    const char *names[IMAGE_QUOTA_TYPES] = {
        [IMAGE_QUOTA_USER] = user, [IMAGE_QUOTA_CLIENT_ID] = client_id};
    struct quota_bucket *bucket = client_quotas_bucket(api->quotas, api->image, QUOTA_REQUEST_TIME,
                                                       names, env_now_ms(api->env));
    if (bucket != NULL) {
        take_tokens(api, QUOTA_REQUEST_TIME, bucket, (double)cpu_us / CPU_US_PER_TOKEN);
        token_bucket_limit_debt(&bucket->tokens, bucket->tokens.rate * CPU_DEBT_MAX_SECONDS);
    }
}

/* While the fetch quota is overdrawn, responses have no records. */
int32_t throttling_fetch_allowance(struct request *request)
{
    const struct quota_bucket *bucket = bucket_of(request, QUOTA_FETCH);
    if (bucket == NULL) {
        return INT32_MAX;
    }
    /* Allowing one second of overdraft keeps each throttle short and the consumer's rate even. */
    double bytes = bucket->tokens.balance < 0 ? 0 : bucket->tokens.balance + bucket->tokens.rate;
    return bytes < INT32_MAX ? (int32_t)bytes : INT32_MAX;
}

bool throttling_admit_mutation(struct request *request, int32_t partitions)
{
    int16_t key = request->header.api_key;
    /* Older versions do not know THROTTLING_QUOTA_EXCEEDED, so their clients are only delayed. */
    int first_strict_version = key == WIRE_CREATE_TOPICS       ? 6
                               : key == WIRE_DELETE_TOPICS     ? 5
                               : key == WIRE_CREATE_PARTITIONS ? 3
                                                               : 0;
    if (request->header.api_version < first_strict_version) {
        charge(request, QUOTA_MUTATIONS, partitions);
        return true;
    }
    struct quota_bucket *bucket = charge(request, QUOTA_MUTATIONS, 0);
    if (bucket == NULL || bucket->tokens.balance < 0) {
        return bucket == NULL;
    }
    take_tokens(request->api, QUOTA_MUTATIONS, bucket, partitions);
    return true;
}

const void *throttling_finish(struct request *request, const void *response)
{
    if (scheduler_client_has_quota(request->client)) {
        /* This states the debt so far. The current turn is charged only when it ends. */
        charge(request, QUOTA_REQUEST_TIME, 0);
    }
    bool forwardable = request->row->listeners & API_IN_ENVELOPE;
    if (request->throttled_until_ms == 0 && !forwardable) {
        return response;
    }
    const struct wire_message *message = wire_api_of(request->header.api_key)->response;
    void *copy = arena_dup(&request->arena, response, wire_message_size(message));
    int32_t *throttle_ms =
        wire_value_field(wire_value_of(message, request->encode_version, copy), "throttle_time_ms")
            .at;
    if (throttle_ms != NULL) {
        /* The response to a forwarded request already holds the controller's throttle time. */
        throttle(request, QUOTA_MUTATIONS, NULL, *throttle_ms);
        int64_t left_ms = request->throttled_until_ms - env_now_ms(request->api->env);
        *throttle_ms = left_ms > 0 ? (int32_t)left_ms : 0;
    }
    return copy;
}
