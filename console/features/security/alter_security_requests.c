/* The requests that change users, ACLs, quotas and policy rules. */
#include <unistd.h>

#include "common/sasl/scram.h"
#include "common/wire/messages/alter_client_quotas.h"
#include "common/wire/messages/alter_policies.h"
#include "common/wire/messages/alter_user_scram_credentials.h"
#include "common/wire/messages/create_acls.h"
#include "common/wire/messages/delete_acls.h"
#include "console/client/admin_client.h"
#include "console/features/security/security_internal.h"

enum { SALT_BYTES = 32 };

/* One request, and the rows of the plan that it changes. */
struct step {
    struct admin_request *request;
    const struct action_row **rows;
    int count;
    int16_t api_key;
    const void *body;
    uint8_t salted_password[SCRAM_KEY_BYTES]; /* Sufficient for a login, so it is erased. */
    struct step *next;
};

static void build_credential(struct step *s, struct arena *arena, const char *password)
{
    const struct security_entry *e = alter_security_entry(s->rows[0]);
    struct wire_str name = wire_str(security_user_name(e->principal));
    struct alter_user_scram_credentials_request *r = arena_alloc(arena, sizeof *r);
    s->api_key = WIRE_ALTER_USER_SCRAM_CREDENTIALS;
    s->body = r;
    if (s->rows[0]->to_text == NULL) {
        *ADMIN_ARRAY(s->request, r->deletions, 1) =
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
    *ADMIN_ARRAY(s->request, r->upsertions, 1) =
        (struct alter_user_scram_credentials_request_upsertion){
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
    ADMIN_ARRAY(s->request, r->creations, s->count);
    for (int i = 0; i < s->count; i++) {
        r->creations.items[i] = (struct create_acls_request_creation){
            ACL_FIELDS(alter_security_entry(s->rows[i])->acl)};
    }
    s->api_key = WIRE_CREATE_ACLS;
    s->body = r;
}

static void build_acl_deletions(struct step *s, struct arena *arena)
{
    struct delete_acls_request *r = arena_alloc(arena, sizeof *r);
    ADMIN_ARRAY(s->request, r->filters, s->count);
    for (int i = 0; i < s->count; i++) {
        r->filters.items[i] =
            (struct delete_acls_request_filter){ACL_FIELDS(alter_security_entry(s->rows[i])->acl)};
    }
    s->api_key = WIRE_DELETE_ACLS;
    s->body = r;
}

/* All quotas of a request belong to one entity. */
static void build_quotas(struct step *s, struct arena *arena)
{
    struct alter_client_quotas_request *r = arena_alloc(arena, sizeof *r);
    struct alter_client_quotas_request_entry *entry = ADMIN_ARRAY(s->request, r->entries, 1);
    entry->entity.items = arena_array(arena, QUOTA_ENTITIES, sizeof *entry->entity.items);
    for (int i = 0; i < QUOTA_ENTITIES; i++) {
        const char *name = alter_security_entry(s->rows[0])->entity[i];
        if (name != NULL) {
            entry->entity.items[entry->entity.count++] =
                (struct alter_client_quotas_request_entity){
                    wire_str(quota_entities[i].type),
                    strcmp(name, "*") == 0 ? WIRE_STR_NULL
                                           : wire_str(security_unescape(arena, name))};
        }
    }
    ADMIN_ARRAY(s->request, entry->ops, s->count);
    for (int i = 0; i < s->count; i++) {
        const char *limit = s->rows[i]->to_text;
        entry->ops.items[i] = (struct alter_client_quotas_request_op){
            .key = wire_str(alter_security_entry(s->rows[i])->quota),
            .value = limit == NULL ? 0 : strtod(limit, NULL),
            .remove = limit == NULL};
    }
    r->validate_only = s->request->validate_only;
    s->api_key = WIRE_ALTER_CLIENT_QUOTAS;
    s->body = r;
}

static void build_policies(struct step *s, struct arena *arena)
{
    struct alter_policies_request *r = arena_alloc(arena, sizeof *r);
    ADMIN_ARRAY(s->request, r->rules, s->count);
    for (int i = 0; i < s->count; i++) {
        const struct security_entry *e = alter_security_entry(s->rows[i]);
        r->rules.items[i] = (struct alter_policies_request_rule){
            wire_str(e->prefix), wire_str(e->quota), wire_str(s->rows[i]->to_text)};
    }
    r->validate_only = s->request->validate_only;
    s->api_key = WIRE_ALTER_POLICIES;
    s->body = r;
}

static void build_shared_request(struct step *s, struct arena *arena)
{
    if (alter_security_entry(s->rows[0])->kind == SECURITY_QUOTA) {
        build_quotas(s, arena);
    } else if (alter_security_entry(s->rows[0])->kind == SECURITY_POLICY) {
        build_policies(s, arena);
    } else if (s->rows[0]->to_text != NULL) {
        build_acl_creations(s, arena);
    } else {
        build_acl_deletions(s, arena);
    }
}

int16_t alter_security_send_rows(struct admin_request *r, int from, int to)
{
    struct step s = {r, .rows = arena_array(&r->arena, (size_t)(to - from), sizeof *s.rows)};
    for (int i = from; i < to; i++) {
        s.rows[s.count++] = &r->plan->rows[i];
    }
    build_shared_request(&s, &r->arena);
    admin_request_send(r, cluster_any(), s.api_key, INT16_MAX, s.body);
    return s.api_key;
}

struct resource_result alter_security_result(int16_t api_key, const void *body, int row)
{
    if (api_key == WIRE_ALTER_POLICIES) {
        const struct alter_policies_response *r = body;
        return (struct resource_result){r->error_code, r->error_message};
    }
    if (api_key == WIRE_CREATE_ACLS) {
        return RESOURCE_RESULT_AT(((const struct create_acls_response *)body)->results, row);
    }
    if (api_key == WIRE_ALTER_CLIENT_QUOTAS) {
        return RESOURCE_RESULT_AT(((const struct alter_client_quotas_response *)body)->entries, 0);
    }
    if (api_key == WIRE_ALTER_USER_SCRAM_CREDENTIALS) {
        return RESOURCE_RESULT_AT(
            ((const struct alter_user_scram_credentials_response *)body)->results, 0);
    }
    const struct delete_acls_response *r = body;
    struct resource_result filter = RESOURCE_RESULT_AT(r->filter_results, row);
    return filter.code != KAFKA_NONE || r->filter_results.items[row].matching_acls.count == 0
               ? filter
               : RESOURCE_RESULT_AT(r->filter_results.items[row].matching_acls, 0);
}

static void send_step(struct step *s);

static void on_response(void *ctx, const struct client_result *from)
{
    struct step *s = ctx;
    struct admin_request *r = s->request;
    for (int i = 0; from->error == ERR_NONE && i < s->count; i++) {
        struct resource_result result = alter_security_result(s->api_key, from->response, i);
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
    admin_client_send(s->request->client, cluster_any(), &request);
}

/* One request carries all changes: CreateAcls or DeleteAcls (KIP-140), or AlterClientQuotas
 * (KIP-546). Credentials (KIP-554) take one request each, in sequence, because Kafka rejects a
 * request that names a user twice. The first failure ends the sequence. */
void alter_security_send(struct admin_request *r, const struct action *a)
{
    enum security_kind kind = alter_security_kind(&a->spec);
    r->result.failed = r->failed;
    const struct action_row **rows =
        arena_array(&r->arena, (size_t)a->plan.row_count, sizeof *rows);
    int count = 0;
    for (int i = 0; i < a->plan.row_count; i++) {
        if (a->plan.rows[i].skip_reason == NULL) {
            rows[count++] = &a->plan.rows[i];
        }
    }
    int step_count = kind == SECURITY_USER ? count : 1;
    struct step *steps = arena_array(&r->arena, (size_t)step_count, sizeof *steps);
    for (int i = 0; i < step_count; i++) {
        struct step *s = &steps[i];
        *s = (struct step){.request = r,
                           .rows = rows + i,
                           .count = count / step_count,
                           .next = i + 1 < step_count ? s + 1 : NULL};
        if (kind == SECURITY_USER) {
            build_credential(s, &r->arena, a->password);
        } else {
            build_shared_request(s, &r->arena);
        }
    }
    send_step(steps);
}
