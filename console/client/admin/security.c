#include "console/client/admin/security.h"

#include "common/sasl/scram.h"
#include "common/wire/messages/alter_client_quotas.h"
#include "common/wire/messages/alter_user_scram_credentials.h"
#include "common/wire/messages/create_acls.h"
#include "common/wire/messages/create_delegation_token.h"
#include "common/wire/messages/delete_acls.h"
#include "common/wire/messages/describe_acls.h"
#include "common/wire/messages/describe_client_quotas.h"
#include "common/wire/messages/describe_delegation_token.h"
#include "common/wire/messages/expire_delegation_token.h"
#include "common/wire/messages/renew_delegation_token.h"
#include "console/client/admin/call.h"

/* A creation and a filter have the same fields in the same order. */
#define ACL_FIELDS(acl)                                                                            \
    (acl)->resource_type, wire_str((acl)->resource_name), (acl)->pattern_type,                     \
        wire_str((acl)->principal), wire_str((acl)->host), (acl)->operation,                       \
        (acl)->permission_type

static void read_acls(struct admin_result *result, struct arena *arena)
{
    const struct describe_acls_response *from = result->response;
    FOR_EACH_ITEM(resource, from->resources) {
        FOR_EACH_ITEM(acl, resource->acls) {
            *PUSH_ITEM(arena, *(struct admin_acls *)result) =
                (struct acl){.resource_type = resource->resource_type,
                             .pattern_type = resource->pattern_type,
                             .resource_name = resource->resource_name.data,
                             .principal = acl->principal.data,
                             .host = acl->host.data,
                             .operation = acl->operation,
                             .permission_type = acl->permission_type};
        }
    }
}

const struct admin_acls *admin_list_acls(struct admin admin)
{
    const struct acl any = {.resource_type = ACL_ANY,
                            .pattern_type = ACL_ANY,
                            .operation = ACL_ANY,
                            .permission_type = ACL_ANY};
    struct describe_acls_request body = {ACL_FIELDS(&any)};
    return ADMIN_CALL(admin, describe_acls, &body, ADMIN_READS(admin_acls, read_acls));
}

const struct admin_result *admin_create_acls(struct admin admin, const struct acl *acls, int count)
{
    struct create_acls_request body = {};
    FOR_EACH(acl, acls, count) {
        *PUSH_ITEM(admin.arena, body.creations) =
            (struct create_acls_request_creation){ACL_FIELDS(acl)};
    }
    return ADMIN_CALL(admin, create_acls, &body, .entries = "results");
}

/* Each filter matches at most one ACL, which has an error of its own. */
static void read_deletions(struct admin_result *result, UNUSED struct arena *arena)
{
    const struct delete_acls_response *from = result->response;
    for (int i = 0; i < result->entries.count; i++) {
        struct admin_entry *entry = &result->entries.items[i];
        auto matches = from->filter_results.items[i].matching_acls;
        if (entry->code == KAFKA_NONE && matches.count > 0) {
            entry->code = matches.items->error_code;
            entry->message =
                matches.items->error_message.size > 0 ? matches.items->error_message.data : "";
        }
    }
}

const struct admin_result *admin_delete_acls(struct admin admin, const struct acl *acls, int count)
{
    struct delete_acls_request body = {};
    FOR_EACH(acl, acls, count) {
        *PUSH_ITEM(admin.arena, body.filters) =
            (struct delete_acls_request_filter){ACL_FIELDS(acl)};
    }
    return ADMIN_CALL(admin, delete_acls, &body, .entries = "filter_results",
                      .read = read_deletions);
}

static void read_addresses(struct admin_result *result, struct arena *arena)
{
    const struct describe_client_quotas_response *from = result->response;
    FOR_EACH_ITEM(entry, from->entries) {
        FOR_EACH_ITEM(entity, entry->entity) {
            if (entity->entity_name.size > 0) {
                *PUSH_ITEM(arena, result->entries) =
                    (struct admin_entry){entity->entity_name.data, -1, .message = ""};
            }
        }
    }
}

const struct admin_result *admin_list_ip_quotas(struct admin admin)
{
    enum { MATCH_ANY = 2 };
    struct describe_client_quotas_request_component filter = {wire_str("ip"), MATCH_ANY,
                                                              WIRE_STR_NULL};
    struct describe_client_quotas_request body = {.components = {&filter, 1}};
    return ADMIN_CALL(admin, describe_client_quotas, &body, .read = read_addresses);
}

const struct admin_result *admin_alter_quotas(struct admin admin, const struct admin_entity *entity,
                                              int entity_count, const struct admin_quota *quotas,
                                              int count)
{
    struct alter_client_quotas_request_entry entry = {};
    FOR_EACH(part, entity, entity_count) {
        *PUSH_ITEM(admin.arena, entry.entity) =
            (struct alter_client_quotas_request_entity){wire_str(part->type), wire_str(part->name)};
    }
    FOR_EACH(q, quotas, count) {
        *PUSH_ITEM(admin.arena, entry.ops) =
            (struct alter_client_quotas_request_op){wire_str(q->key), q->value, q->is_removed};
    }
    struct alter_client_quotas_request body = {{&entry, 1}, admin.validate_only};
    return ADMIN_CALL(admin, alter_client_quotas, &body, .entries = "entries");
}

const struct admin_result *admin_alter_credential(struct admin admin,
                                                  struct admin_credential credential)
{
    struct alter_user_scram_credentials_request *body = arena_alloc(admin.arena, sizeof *body);
    struct wire_str user = wire_str(arena_strdup(admin.arena, credential.user));
    if (credential.salted_password == nullptr) {
        *PUSH_ITEM(admin.arena, body->deletions) =
            (struct alter_user_scram_credentials_request_deletion){user,
                                                                   (int8_t)credential.mechanism};
    } else {
        *PUSH_ITEM(admin.arena, body->upsertions) =
            (struct alter_user_scram_credentials_request_upsertion){
                .name = user,
                .mechanism = (int8_t)credential.mechanism,
                .iterations = credential.iterations,
                .salt = {credential.salt.data, (int32_t)credential.salt.size},
                .salted_password = {credential.salted_password,
                                    (int32_t)scram_key_size(credential.mechanism)}};
    }
    return ADMIN_CALL(admin, alter_user_scram_credentials, body, .borrows_body = true,
                      .entries = "results");
}

static void read_tokens(struct admin_result *result, struct arena *arena)
{
    const struct describe_delegation_token_response *from = result->response;
    FOR_EACH_ITEM(t, from->tokens) {
        *PUSH_ITEM(arena, *(struct admin_tokens *)result) =
            (struct admin_listed_token){t->token_id.data, t->principal_name.data,
                                        t->token_requester_principal_name.data, t->hmac, t};
    }
}

const struct admin_tokens *admin_describe_tokens(struct admin admin, bool lists_none)
{
    struct describe_delegation_token_request body = {.owners.count = lists_none ? 0 : -1};
    return ADMIN_CALL(admin, describe_delegation_token, &body,
                      ADMIN_READS(admin_tokens, read_tokens));
}

const struct admin_listed_token *admin_find_token(const struct admin_tokens *tokens, const char *id)
{
    return ARRAY_FIND(token, tokens->items, tokens->count, str_equal(token->id, id));
}

static void read_new_token(struct admin_result *result, UNUSED struct arena *arena)
{
    const struct create_delegation_token_response *from = result->response;
    ((struct admin_token *)result)->id = from->token_id.data;
}

const struct admin_token *admin_create_token(struct admin admin, const char *owner,
                                             const char *const renewers[], int renewer_count,
                                             int64_t max_lifetime_ms)
{
    WIRE_MESSAGE(create_delegation_token_request, body);
    if (owner != nullptr) {
        body.owner_principal_type = wire_str("User");
        body.owner_principal_name = wire_str(owner);
    }
    FOR_EACH(name, renewers, renewer_count) {
        auto renewer = PUSH_ITEM(admin.arena, body.renewers);
        renewer->principal_type = wire_str("User");
        renewer->principal_name = wire_str(*name);
    }
    body.max_lifetime_ms = max_lifetime_ms;
    return ADMIN_CALL(admin, create_delegation_token, &body,
                      ADMIN_READS(admin_token, read_new_token));
}

static void read_renewal(struct admin_result *result, UNUSED struct arena *arena)
{
    const struct renew_delegation_token_response *from = result->response;
    ((struct admin_token *)result)->expires_ms = from->expiry_timestamp_ms;
}

const struct admin_token *admin_renew_token(struct admin admin, struct wire_bytes hmac,
                                            int64_t period_ms)
{
    struct renew_delegation_token_request body = {hmac, period_ms};
    return ADMIN_CALL(admin, renew_delegation_token, &body, ADMIN_READS(admin_token, read_renewal));
}

const struct admin_result *admin_expire_token(struct admin admin, struct wire_bytes hmac)
{
    struct expire_delegation_token_request body = {hmac, -1}; /* A negative period means now. */
    return ADMIN_CALL(admin, expire_delegation_token, &body);
}
