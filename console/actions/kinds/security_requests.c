/* Sends the changes of a security plan: CreateAcls or DeleteAcls (KIP-140), AlterClientQuotas
 * (KIP-546) or AlterUserScramCredentials (KIP-554).
 *
 * Happy path: one request carries all changes. Credentials take one request each, in sequence,
 * because Kafka rejects a request that names a user twice.
 * Failure modes: the first failed request ends the sequence, and earlier changes count as done. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/assert.h"
#include "common/sasl/scram.h"
#include "console/actions/engine/admin_request.h"
#include "console/model/security_syntax.h"

enum { SALT_BYTES = 32 };

/* One request, and the rows of the plan that it changes. */
struct step {
    struct admin_request *request;
    struct admin_client *client;
    const struct action_row **rows;
    int count;
    int16_t api_key;
    const void *body;
    uint8_t salted_password[SCRAM_KEY_BYTES]; /* Sufficient for a login, so it is erased. */
    struct step *next;
};

#define RESERVE(arena, array, size)                                                                \
    ((array).count = (size),                                                                       \
     (array).items = arena_array(arena, (size_t)(size), sizeof *(array).items))

static void build_credential(struct step *s, struct arena *arena, const char *password)
{
    const struct security_entry *e = s->rows[0]->security;
    struct wire_str name = wire_str(security_user_name(e->principal));
    struct alter_user_scram_credentials_request *r = arena_alloc(arena, sizeof *r);
    s->api_key = WIRE_ALTER_USER_SCRAM_CREDENTIALS;
    s->body = r;
    if (s->rows[0]->to_text == NULL) {
        *RESERVE(arena, r->deletions, 1) =
            (struct alter_user_scram_credentials_request_deletion){name, (int8_t)e->mechanism};
        return;
    }
    int iterations = (int)strtol(s->rows[0]->to_text, NULL, 10);
    uint8_t *salt = arena_alloc(arena, SALT_BYTES);
    int failed = getentropy(salt, SALT_BYTES);
    ASSERT(failed == 0 && password[0] != '\0');
    /* A changed password keeps the count that the broker reported, which may be anything. */
    if (iterations < SCRAM_MIN_ITERATIONS || iterations > SCRAM_MAX_ITERATIONS) {
        iterations = SCRAM_MAX_ITERATIONS;
    }
    scram_salt_password(e->mechanism, password, (struct slice){.data = salt, .size = SALT_BYTES},
                        iterations, s->salted_password);
    *RESERVE(arena, r->upsertions, 1) = (struct alter_user_scram_credentials_request_upsertion){
        .name = name,
        .mechanism = (int8_t)e->mechanism,
        .iterations = iterations,
        .salt = {salt, SALT_BYTES},
        .salted_password = {s->salted_password, (int32_t)scram_key_size(e->mechanism)}};
}

/* A creation and a deletion filter have the same fields in the same order. */
#define ACL_FIELDS(acl)                                                                            \
    (acl).resource_type, wire_str((acl).resource_name), (acl).pattern_type,                        \
        wire_str((acl).principal), wire_str((acl).host), (acl).operation, (acl).permission_type

static void build_acl_creations(struct step *s, struct arena *arena)
{
    struct create_acls_request *r = arena_alloc(arena, sizeof *r);
    RESERVE(arena, r->creations, s->count);
    for (int i = 0; i < s->count; i++) {
        r->creations.items[i] =
            (struct create_acls_request_creation){ACL_FIELDS(s->rows[i]->security->acl)};
    }
    s->api_key = WIRE_CREATE_ACLS;
    s->body = r;
}

static void build_acl_deletions(struct step *s, struct arena *arena)
{
    struct delete_acls_request *r = arena_alloc(arena, sizeof *r);
    RESERVE(arena, r->filters, s->count);
    for (int i = 0; i < s->count; i++) {
        r->filters.items[i] =
            (struct delete_acls_request_filter){ACL_FIELDS(s->rows[i]->security->acl)};
    }
    s->api_key = WIRE_DELETE_ACLS;
    s->body = r;
}

/* All quotas of a plan belong to one entity. */
static void build_quotas(struct step *s, struct arena *arena, bool validate_only)
{
    struct alter_client_quotas_request *r = arena_alloc(arena, sizeof *r);
    struct alter_client_quotas_request_entry *entry = RESERVE(arena, r->entries, 1);
    entry->entity.items = arena_array(arena, QUOTA_ENTITIES, sizeof *entry->entity.items);
    for (int i = 0; i < QUOTA_ENTITIES; i++) {
        const char *name = s->rows[0]->security->entity[i];
        if (name != NULL) {
            entry->entity.items[entry->entity.count++] =
                (struct alter_client_quotas_request_entity){
                    wire_str(quota_entities[i].type),
                    strcmp(name, "*") == 0 ? WIRE_STR_NULL
                                           : wire_str(security_unescape(arena, name))};
        }
    }
    RESERVE(arena, entry->ops, s->count);
    for (int i = 0; i < s->count; i++) {
        const char *limit = s->rows[i]->to_text;
        entry->ops.items[i] = (struct alter_client_quotas_request_op){
            .key = wire_str(s->rows[i]->security->quota),
            .value = limit == NULL ? 0 : strtod(limit, NULL),
            .remove = limit == NULL};
    }
    r->validate_only = validate_only;
    s->api_key = WIRE_ALTER_CLIENT_QUOTAS;
    s->body = r;
}

struct result {
    int16_t code;
    struct wire_str message;
};

#define RESULT_AT(array, index)                                                                    \
    ((index) < (array).count                                                                       \
         ? (struct result){(array).items[index].error_code, (array).items[index].error_message}    \
         : (struct result){KAFKA_UNKNOWN_SERVER_ERROR, wire_str("the response omits a result")})

static struct result result_of(const struct step *s, const void *body, int row)
{
    if (s->api_key == WIRE_CREATE_ACLS) {
        return RESULT_AT(((const struct create_acls_response *)body)->results, row);
    }
    if (s->api_key == WIRE_ALTER_CLIENT_QUOTAS) {
        return RESULT_AT(((const struct alter_client_quotas_response *)body)->entries, 0);
    }
    if (s->api_key == WIRE_ALTER_USER_SCRAM_CREDENTIALS) {
        return RESULT_AT(((const struct alter_user_scram_credentials_response *)body)->results, 0);
    }
    const struct delete_acls_response *r = body;
    struct result filter = RESULT_AT(r->filter_results, row);
    return filter.code != KAFKA_NONE || r->filter_results.items[row].matching_acls.count == 0
               ? filter
               : RESULT_AT(r->filter_results.items[row].matching_acls, 0);
}

static void send_step(struct step *s);

static void on_response(void *ctx, const struct client_result *from)
{
    struct step *s = ctx;
    struct admin_request *r = s->request;
    for (int i = 0; from->error == ERR_NONE && i < s->count; i++) {
        struct result result = result_of(s, from->response, i);
        r->failed[s->rows[i] - r->plan->rows] = result.code != KAFKA_NONE;
        r->result.done += result.code == KAFKA_NONE;
        if (action_error_takes_priority(result.code, r->result.code)) {
            admin_request_set_error(r, result.code, result.message);
        }
    }
    if (from->error != ERR_NONE && r->result.done > 0) {
        /* A transport error would hide the changes that have already succeeded. */
        admin_request_set_error(
            r, from->not_sent ? KAFKA_BROKER_NOT_AVAILABLE : KAFKA_REQUEST_TIMED_OUT,
            wire_str(from->error_message));
    } else if (from->error != ERR_NONE) {
        r->result = (struct action_response){
            .error = from->error, .why = from->error_message, .not_sent = from->not_sent};
    } else if (r->result.code == KAFKA_NONE && s->next != NULL) {
        explicit_bzero(s->salted_password, sizeof s->salted_password);
        send_step(s->next);
        return;
    }
    for (; s != NULL; s = s->next) {
        explicit_bzero(s->salted_password, sizeof s->salted_password);
    }
    admin_request_complete(r);
}

static void send_step(struct step *s)
{
    struct client_request request =
        client_request_of(s->api_key, s->body, ADMIN_CLIENT_TIMEOUT_MS, on_response, s);
    admin_client_send(s->client, cluster_any(), &request);
}

void admin_send_security(struct admin_request *r, struct admin_client *client,
                         const struct action *a, bool validate_only, admin_request_done_fn *done,
                         void *ctx)
{
    enum security_kind kind = a->spec.security_kind;
    ASSERT(!validate_only || kind == SECURITY_QUOTA);
    *r = (struct admin_request){.id = a->spec.id, .plan = &a->plan, .done = done, .ctx = ctx};
    r->failed = arena_array(&r->arena, (size_t)a->plan.row_count, sizeof *r->failed);
    r->result =
        (struct action_response){.why = "", .message = r->message.text, .failed = r->failed};
    const struct action_row **rows =
        arena_array(&r->arena, (size_t)a->plan.row_count, sizeof *rows);
    int count = 0;
    for (int i = 0; i < a->plan.row_count; i++) {
        if (a->plan.rows[i].skip_reason == NULL) {
            rows[count++] = &a->plan.rows[i];
            r->failed[i] = true;
        }
    }
    int step_count = kind == SECURITY_USER ? count : 1;
    struct step *steps = arena_array(&r->arena, (size_t)step_count, sizeof *steps);
    for (int i = 0; i < step_count; i++) {
        struct step *s = &steps[i];
        *s = (struct step){.request = r,
                           .client = client,
                           .rows = rows + i,
                           .count = count / step_count,
                           .next = i + 1 < step_count ? s + 1 : NULL};
        if (kind == SECURITY_USER) {
            build_credential(s, &r->arena, a->password);
        } else if (kind == SECURITY_QUOTA) {
            build_quotas(s, &r->arena, validate_only);
        } else if (rows[0]->to_text != NULL) {
            build_acl_creations(s, &r->arena);
        } else {
            build_acl_deletions(s, &r->arena);
        }
    }
    send_step(steps);
}
