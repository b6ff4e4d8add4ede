/* CreateDelegationToken, RenewDelegationToken and ExpireDelegationToken (KIP-48, KIP-373), and the
 * removal of expired tokens. broker/api/admin/delegation_tokens.c has decided that the client may
 * send the request. Source: Kafka's DelegationTokenControlManager.
 *
 * Happy path: a token is created -> its owner or a renewer presents the HMAC to move its expiry ->
 * it expires, and the next periodic check removes it.
 *
 * Failure modes: a rejected request changes nothing. No log line contains an HMAC. */
#include "broker/controller/controller_internal.h"
#include "broker/controller/security/token_index.h"
#include "common/sasl/delegation_token.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/create_delegation_token.h"
#include "common/wire/messages/delegation_token_record.h"
#include "common/wire/messages/expire_delegation_token.h"
#include "common/wire/messages/remove_delegation_token_record.h"
#include "common/wire/messages/renew_delegation_token.h"
#include "common/wire/principal_text.h"

enum {
    WEIGHT_MAX = 32, /* of one token, which keeps its strings within the protocol's limit */
    SWEEP_TOKENS_MAX = 500,
    SWEEP_PAUSE_MS = 10
};

/* Returns false if the request has been answered with `*error`, or must wait for the next slice. */
static bool prepare_index(struct controller *controller, enum kafka_error *error)
{
    const char *secret_key = controller->config.tokens.secret_key;
    if (secret_key == NULL) {
        *error = KAFKA_DELEGATION_TOKEN_AUTH_DISABLED;
        return false;
    }
    if (controller->token_index == NULL) {
        controller->token_index = token_index_new(secret_key);
    }
    while (token_index_update_one(controller->token_index, controller->image)) {
        if (!task_may_continue(controller, 0)) {
            return false;
        }
    }
    return true;
}

/* Returns the time `period_ms` from now, but no later than `limit_ms`. */
static int64_t time_after(const struct controller *controller, int64_t period_ms, int64_t limit_ms)
{
    int64_t at_ms = env_deadline_ms(env_retention_start_ms(controller->env), period_ms);
    return at_ms < limit_ms ? at_ms : limit_ms;
}

/* A requested period that is not positive stands for the longest one. */
static int64_t allowed_period_ms(int64_t requested_ms, int64_t longest_ms)
{
    return requested_ms > 0 && requested_ms < longest_ms ? requested_ms : longest_ms;
}

static void add_token_record(struct record_list *records, const struct image_token *token,
                             struct arena *arena)
{
    struct delegation_token_record record = {.owner = wire_str(token->owner),
                                             .requester = wire_str(token->requester),
                                             .issue_timestamp = token->issue_ms,
                                             .max_timestamp = token->max_ms,
                                             .expiration_timestamp = token->expiry_ms,
                                             .token_id = wire_str(token->id)};
    ITEMS_NEW_EXACT(arena, record.renewers, token->renewer_count);
    for (int32_t i = 0; i < token->renewer_count; i++) {
        record.renewers.items[i] = wire_str(token->renewers[i]);
    }
    record_list_add(records, RECORD_DELEGATION_TOKEN, 0, &record);
}

static void add_removal_record(struct controller *controller, struct record_list *records,
                               const char *id)
{
    record_list_add(records, RECORD_REMOVE_DELEGATION_TOKEN, 0,
                    &(struct remove_delegation_token_record){wire_str(id)});
    token_index_invalidate(controller->token_index, id);
}

/* Names the owner and the requester in the response, and returns the owner. */
static const char *describe_principals(struct api_call *call)
{
    const struct create_delegation_token_request *request = call->request;
    struct create_delegation_token_response *response = call->response;
    ASSERT(call->client_principal != NULL);
    if (call->version >= 3) {
        principal_text_split(call->client_principal, &response->token_requester_principal_type,
                             &response->token_requester_principal_name);
    }
    if (request->owner_principal_name.size <= 0) {
        principal_text_split(call->client_principal, &response->principal_type,
                             &response->principal_name);
        return call->client_principal;
    }
    response->principal_type =
        request->owner_principal_type.size >= 0 ? request->owner_principal_type : wire_str("");
    response->principal_name = request->owner_principal_name;
    return principal_text_join(call->arena, response->principal_type, response->principal_name);
}

void create_delegation_token_reject(struct api_call *call, enum kafka_error error,
                                    UNUSED const char *message)
{
    struct create_delegation_token_response *response = call->response;
    describe_principals(call);
    response->error_code = error;
    response->issue_timestamp_ms = response->expiry_timestamp_ms = response->max_timestamp_ms = -1;
}

/* The response has no message, so the cause is logged. */
static bool admit_token(struct controller *controller, const struct api_call *call,
                        const struct image_token *token)
{
    int64_t weight = token_index_weigh(token);
    int32_t limit = controller->config.tokens.max_per_principal;
    const char *problem = NULL;
    if (weight > WEIGHT_MAX) {
        problem = "its principals exceed 16 KiB; name fewer renewers";
    } else if (token_index_weight_of(controller->token_index, token->requester) + weight > limit) {
        problem = "the principal has created too many; expire the tokens that it no longer uses, "
                  "or raise delegation.token.max.per.principal";
    }
    if (problem != NULL) {
        env_warn(controller->env, "controller: refused to create a delegation token for %.200s: %s",
                 call->principal, problem);
    }
    return problem == NULL;
}

/* Returns the new token, whose strings are in the call's arena. */
static struct image_token build_token(struct controller *controller, struct api_call *call,
                                      const char *owner)
{
    const struct controller_token_config *config = &controller->config.tokens;
    const struct create_delegation_token_request *request = call->request;
    const char **renewers =
        arena_array(call->arena, (size_t)request->renewers.count, sizeof *renewers);
    for (int32_t i = 0; i < request->renewers.count; i++) {
        renewers[i] = principal_text_join(call->arena, request->renewers.items[i].principal_type,
                                          request->renewers.items[i].principal_name);
    }
    struct uuid id = env_random_uuid(controller->env);
    int64_t max_ms =
        time_after(controller, allowed_period_ms(request->max_lifetime_ms, config->max_lifetime_ms),
                   INT64_MAX);
    return (struct image_token){.id = uuid_format(&id, arena_alloc(call->arena, UUID_TEXT_BYTES)),
                                .owner = owner,
                                .requester = call->client_principal,
                                .renewers = renewers,
                                .renewer_count = request->renewers.count,
                                .issue_ms = env_retention_start_ms(controller->env),
                                .expiry_ms = time_after(controller, config->expiry_time_ms, max_ms),
                                .max_ms = max_ms};
}

static void audit_creation(struct controller *controller, const struct api_call *call,
                           const struct image_token *token)
{
    LOCAL_BYTES(renewers);
    bytes_printf(&renewers, "%s", token->renewer_count > 0 ? "" : "none");
    for (int32_t i = 0; i < token->renewer_count; i++) {
        bytes_printf(&renewers, "%s%s", i > 0 ? ", " : "", token->renewers[i]);
    }
    controller_audit(controller, call,
                     "created delegation token %s for %s, which expires in %" PRId64
                     " ms and can be renewed for %" PRId64 " ms (renewers: %s)",
                     token->id, token->owner, token->expiry_ms - token->issue_ms,
                     token->max_ms - token->issue_ms, (const char *)renewers.data);
}

void create_delegation_token_handle(struct controller *controller, struct api_call *call,
                                    struct record_list *records)
{
    struct create_delegation_token_response *response = call->response;
    const char *owner = describe_principals(call);
    if (!prepare_index(controller, &response->error_code)) {
        return;
    }
    struct image_token token = build_token(controller, call, owner);
    if (!admit_token(controller, call, &token)) {
        create_delegation_token_reject(call, KAFKA_POLICY_VIOLATION, NULL);
        return;
    }
    uint8_t *hmac = arena_alloc(call->arena, DELEGATION_TOKEN_HMAC_BYTES);
    delegation_token_hmac(controller->config.tokens.secret_key, token.id, hmac);
    response->hmac = (struct wire_bytes){hmac, DELEGATION_TOKEN_HMAC_BYTES};
    response->token_id = wire_str(token.id);
    response->issue_timestamp_ms = token.issue_ms;
    response->expiry_timestamp_ms = token.expiry_ms;
    response->max_timestamp_ms = token.max_ms;
    add_token_record(records, &token, call->arena);
    token_index_invalidate(controller->token_index, token.id);
    audit_creation(controller, call, &token);
}

/* Returns NULL if the request has been answered with `*error`, or must wait for the next slice. */
static const struct image_token *find_token(struct controller *controller, struct wire_bytes hmac,
                                            enum kafka_error *error)
{
    if (!prepare_index(controller, error)) {
        return NULL;
    }
    const char *id = token_index_find(controller->token_index, hmac);
    if (id == NULL) {
        *error = KAFKA_DELEGATION_TOKEN_NOT_FOUND;
        return NULL;
    }
    const struct image_token *token = image_token(controller->image, id);
    ASSERT(token != NULL);
    return token;
}

/* As in Kafka, neither the requester nor a super user may change a token unless it is a renewer. */
static bool may_change(const struct image_token *token, const char *principal)
{
    bool is_renewer =
        ARRAY_ANY(renewer, token->renewers, token->renewer_count, strcmp(*renewer, principal) == 0);
    return is_renewer || strcmp(token->owner, principal) == 0;
}

/* Returns the new expiry time, which may be earlier than the old one. */
static int64_t set_expiry(struct controller *controller, struct api_call *call,
                          const struct image_token *token, int64_t period_ms,
                          struct record_list *records)
{
    struct image_token changed = *token;
    changed.expiry_ms = time_after(controller, period_ms, token->max_ms);
    add_token_record(records, &changed, call->arena);
    controller_audit(controller, call, "set delegation token %s of %s to expire in %" PRId64 " ms",
                     token->id, token->owner,
                     changed.expiry_ms - env_retention_start_ms(controller->env));
    return changed.expiry_ms;
}

void renew_delegation_token_reject(struct api_call *call, enum kafka_error error,
                                   UNUSED const char *message)
{
    *(struct renew_delegation_token_response *)call->response =
        (struct renew_delegation_token_response){.error_code = error, .expiry_timestamp_ms = -1};
}

void renew_delegation_token_handle(struct controller *controller, struct api_call *call,
                                   struct record_list *records)
{
    const struct renew_delegation_token_request *request = call->request;
    struct renew_delegation_token_response *response = call->response;
    const struct image_token *token = find_token(controller, request->hmac, &response->error_code);
    if (token == NULL) {
        return;
    }
    if (image_token_is_expired(token, env_retention_start_ms(controller->env))) {
        response->error_code = KAFKA_DELEGATION_TOKEN_EXPIRED;
    } else if (!may_change(token, call->client_principal)) {
        response->error_code = KAFKA_DELEGATION_TOKEN_OWNER_MISMATCH;
    } else {
        int64_t period_ms =
            allowed_period_ms(request->renew_period_ms, controller->config.tokens.expiry_time_ms);
        response->expiry_timestamp_ms = set_expiry(controller, call, token, period_ms, records);
    }
}

void expire_delegation_token_reject(struct api_call *call, enum kafka_error error,
                                    UNUSED const char *message)
{
    *(struct expire_delegation_token_response *)call->response =
        (struct expire_delegation_token_response){.error_code = error, .expiry_timestamp_ms = -1};
}

void expire_delegation_token_handle(struct controller *controller, struct api_call *call,
                                    struct record_list *records)
{
    const struct expire_delegation_token_request *request = call->request;
    struct expire_delegation_token_response *response = call->response;
    const struct image_token *token = find_token(controller, request->hmac, &response->error_code);
    if (token == NULL) {
        return;
    }
    if (!may_change(token, call->client_principal)) {
        response->error_code = KAFKA_DELEGATION_TOKEN_OWNER_MISMATCH;
    } else if (request->expiry_time_period_ms < 0) {
        response->expiry_timestamp_ms = env_retention_start_ms(controller->env);
        add_removal_record(controller, records, token->id);
        controller_audit(controller, call, "deleted delegation token %s of %s", token->id,
                         token->owner);
    } else if (image_token_is_expired(token, env_retention_start_ms(controller->env))) {
        response->error_code = KAFKA_DELEGATION_TOKEN_EXPIRED;
    } else {
        response->expiry_timestamp_ms =
            set_expiry(controller, call, token, request->expiry_time_period_ms, records);
    }
}

/* Examines the next SWEEP_TOKENS_MAX tokens. Returns false if the append failed. */
static bool sweep_tokens(struct controller *controller)
{
    struct record_list records = {0};
    const struct image_token *token =
        image_token_after(controller->image, controller->token_sweep_after);
    for (int count = 1; token != NULL; count++) {
        if (image_token_is_expired(token, env_expiry_ms(controller->env))) {
            add_removal_record(controller, &records, token->id);
        }
        if (count == SWEEP_TOKENS_MAX) {
            break;
        }
        token = image_token_after(controller->image, token->id);
    }
    mem_free(controller->token_sweep_after);
    controller->token_sweep_after = token != NULL ? mem_strdup(token->id) : NULL;
    bool ok = records.count == 0 || controller_append(controller, &records, false) == ERR_NONE;
    if (ok && records.count > 0) {
        env_info(controller->env, "controller: removed %zu expired delegation token(s)",
                 records.count);
    }
    record_list_free(&records);
    return ok;
}

static void on_sweep_timer(struct env_timer *timer)
{
    struct controller *controller = CONTAINER_OF(timer, struct controller, token_timer);
    ASSERT(controller->epoch != -1);
    if (controller_is_busy(controller)) {
        env_timer_after(controller->env, timer, SWEEP_PAUSE_MS);
    } else if (sweep_tokens(controller)) {
        env_timer_after(controller->env, timer,
                        controller->token_sweep_after != NULL
                            ? SWEEP_PAUSE_MS
                            : controller->config.tokens.expiry_check_interval_ms);
    }
}

void delegation_tokens_start(struct controller *controller)
{
    int64_t interval_ms = controller->config.tokens.expiry_check_interval_ms;
    controller->token_timer.fire = on_sweep_timer;
    if (interval_ms > 0) {
        env_timer_after(controller->env, &controller->token_timer, interval_ms);
    }
}

void delegation_tokens_stop(struct controller *controller)
{
    env_timer_cancel(controller->env, &controller->token_timer);
    token_index_free(controller->token_index);
    mem_free(controller->token_sweep_after);
    controller->token_index = NULL;
    controller->token_sweep_after = NULL;
}
