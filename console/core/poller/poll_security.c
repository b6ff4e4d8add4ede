/* Polls SCRAM credentials, ACLs and quotas while a view or an action needs them,
 * and copies what the connections know about identities into the snapshot. */

#include "common/sasl/scram.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_acls.h"
#include "common/wire/messages/describe_client_quotas.h"
#include "common/wire/messages/describe_user_scram_credentials.h"
#include "common/wire/node_conditions.h"
#include "console/base/clock.h"
#include "console/client/admin_client.h"
#include "console/client/config/connection_options.h"
#include "console/core/poller/poller_internal.h"
#include "console/core/poller/responses/outage_marks.h"
#include "console/core/snapshot/security_names.h"

enum { PROBE_EVERY_MS = 30000 };

bool poll_begin_security_listing(struct call *c, enum security_kind kind,
                                 enum kafka_error error_code, size_t count)
{
    struct model *m = c->poll->draft;
    struct model_part *part = &m->parts[c->part];
    if (c->round != c->poll->round && c->sent_ms < part->read_ms) {
        return false;
    }
    apply_part_status(m, c->part, c->api->name, error_code, clock_ms());
    poll_keep_error(c);
    /* An action must not take a response to an earlier request for the effect of its change. */
    part->read_ms = error_code == KAFKA_NONE ? c->sent_ms : 0;
    m->security.entries[kind] =
        (struct security_list){arena_array(&m->arena, count, sizeof(struct security_entry)), 0};
    return error_code == KAFKA_NONE;
}

void poll_add_security_entry(struct model *m, struct security_entry e)
{
    struct security_list *list = &m->security.entries[e.kind];
    security_name_entry(&m->arena, &e);
    list->items[list->count++] = e;
}

static void on_users(struct call *c, const void *response)
{
    const struct describe_user_scram_credentials_response *r = response;
    struct model *m = c->poll->draft;
    size_t count = COUNT_NESTED(r->results, credential_infos);
    if (!poll_begin_security_listing(c, SECURITY_USER, r->error_code, count)) {
        return;
    }
    FOR_EACH_ITEM(user, r->results) {
        struct security_entry e = {.kind = SECURITY_USER};
        e.principal =
            arena_printf(&m->arena, SECURITY_USER_PREFIX "%s", wire_str_dup(&c->arena, user->user));
        for (int j = 0; j < user->credential_infos.count; j++) {
            e.mechanism = (enum sasl_mechanism)user->credential_infos.items[j].mechanism;
            e.value =
                arena_printf(&m->arena, "%d", (int)user->credential_infos.items[j].iterations);
            if (scram_key_size(e.mechanism) > 0) {
                poll_add_security_entry(m, e);
            }
        }
    }
    security_sort(&m->security.entries[SECURITY_USER]);
}

static void on_acls(struct call *c, const void *response)
{
    const struct describe_acls_response *r = response;
    struct model *m = c->poll->draft;
    size_t count = COUNT_NESTED(r->resources, acls);
    m->security.has_probed_authorizer = true;
    m->security.no_authorizer = r->error_code == KAFKA_SECURITY_DISABLED;
    if (!poll_begin_security_listing(
            c, SECURITY_ACL, m->security.no_authorizer ? KAFKA_NONE : r->error_code, count)) {
        return;
    }
    FOR_EACH_ITEM(resource, r->resources) {
        struct security_entry e = {.kind = SECURITY_ACL, .value = SECURITY_ACL_VALUE};
        e.acl.resource_type = resource->resource_type;
        e.acl.pattern_type = resource->pattern_type;
        e.acl.resource_name = wire_str_dup(&m->arena, resource->resource_name);
        FOR_EACH_ITEM(acl, resource->acls) {
            e.acl.principal = wire_str_dup(&m->arena, acl->principal);
            e.acl.host = wire_str_dup(&m->arena, acl->host);
            e.acl.operation = acl->operation;
            e.acl.permission_type = acl->permission_type;
            poll_add_security_entry(m, e);
        }
    }
    security_sort(&m->security.entries[SECURITY_ACL]);
}

/* An entity with a type that Kafka lacks, such as Redpanda's client-id-prefix, is kept only in the
 * entry's name. With its other parts alone, the quota would seem to apply to other clients. */
static void add_foreign_quota(struct model *m,
                              const struct describe_client_quotas_response_entry *entry)
{
    const char *entity = "quota";
    FOR_EACH_ITEM(part, entry->entity) {
        const char *name = wire_str_dup(&m->arena, part->entity_name);
        entity =
            arena_printf(&m->arena, "%s %s=%s", entity, wire_str_dup(&m->arena, part->entity_type),
                         name == NULL ? "*" : security_escape(&m->arena, name));
    }
    FOR_EACH_ITEM(limit, entry->values) {
        struct security_list *list = &m->security.entries[SECURITY_QUOTA];
        const char *key = wire_str_dup(&m->arena, limit->key);
        list->items[list->count++] =
            (struct security_entry){.kind = SECURITY_QUOTA,
                                    .name = arena_printf(&m->arena, "%s %s", entity, key),
                                    .value = security_quota_value(&m->arena, limit->value),
                                    .principal = "",
                                    .quota = key};
    }
}

static bool is_kafka_entity(const struct describe_client_quotas_response_entry *entry)
{
    FOR_EACH_ITEM(part, entry->entity) {
        if (!ARRAY_ANY(known, quota_entities, QUOTA_ENTITIES,
                       wire_str_is(part->entity_type, known->type))) {
            return false;
        }
    }
    return true;
}

static void on_quotas(struct call *c, const void *response)
{
    const struct describe_client_quotas_response *r = response;
    struct model *m = c->poll->draft;
    size_t count = COUNT_NESTED(r->entries, values);
    if (!poll_begin_security_listing(c, SECURITY_QUOTA, r->error_code, count)) {
        return;
    }
    FOR_EACH_ITEM(entry, r->entries) {
        if (outage_marks_has_quota(entry)) {
            continue;
        }
        if (!is_kafka_entity(entry)) {
            add_foreign_quota(m, entry);
            continue;
        }
        struct security_entry e = {.kind = SECURITY_QUOTA};
        FOR_EACH_ITEM(part, entry->entity) {
            security_set_entity(&m->arena, &e, wire_str_dup(&m->arena, part->entity_type),
                                wire_str_dup(&m->arena, part->entity_name));
        }
        for (int j = 0; j < entry->values.count; j++) {
            e.quota = wire_str_dup(&m->arena, entry->values.items[j].key);
            e.value = security_quota_value(&m->arena, entry->values.items[j].value);
            poll_add_security_entry(m, e);
        }
    }
    security_sort(&m->security.entries[SECURITY_QUOTA]);
}

const struct describe_acls_request poll_all_acls = {.resource_type_filter = ACL_ANY,
                                                    .resource_name_filter.size = -1,
                                                    .pattern_type_filter = ACL_ANY,
                                                    .principal_filter.size = -1,
                                                    .host_filter.size = -1,
                                                    .operation = ACL_ANY,
                                                    .permission_type = ACL_ANY};

void poll_request_security(struct poll *p)
{
    static const struct describe_user_scram_credentials_request all_users = {.users.count = 0};
    static const struct describe_client_quotas_request all_quotas = {.strict = false};
    static const struct listing {
        int16_t api_key;
        int16_t min_version;
        const void *request;
        void (*handler)(struct call *c, const void *response);
    } listings[] = {{WIRE_DESCRIBE_USER_SCRAM_CREDENTIALS, 0, &all_users, on_users},
                    {WIRE_DESCRIBE_ACLS, 1, &poll_all_acls, on_acls},
                    {WIRE_DESCRIBE_CLIENT_QUOTAS, 0, &all_quotas, on_quotas}};
    for (int kind = 0; kind < (int)ARRAY_LENGTH(listings); kind++) {
        const struct listing *l = &listings[kind];
        enum model_part_id part = security_kinds[kind].part;
        if (poll_part_in_scope(p, part)) {
            struct call *c = poll_call_new(p, ANY_BROKER, l->api_key, part, l->handler);
            memcpy(c->request, l->request, wire_message_size(c->api->request));
            poll_call_send(c, l->min_version);
        } else {
            /* A later preview must not start from old entries. */
            p->draft->security.entries[kind].count = 0;
            p->draft->parts[part] = (struct model_part){.state = MODEL_UNREAD};
        }
    }
}

/* Adds the certificate of a broker, or the console's own if `b` is NULL. Returns true if it is near
 * its expiry. */
static bool add_certificate(struct poll *p, const struct model_broker *b)
{
    struct model_security *s = &p->draft->security;
    const struct net_tls_expiry *e = connection_options_certificate(
        p->connection, b == NULL ? NULL : b->host, b == NULL ? 0 : (uint16_t)b->port);
    if (e == NULL || p->scope.ignore_certificates) {
        return false;
    }
    int64_t warning_ms = connection_options_warning_ms(p->connection);
    /* A period above the default is the operator's wish, whatever the certificate's lifetime. */
    if (warning_ms <= connection_options_warning_ms(NULL)) {
        warning_ms = MIN(warning_ms, node_condition_certificate_warning_ms(e->lifetime_ms));
    }
    bool expiring = e->expires_ms - clock_ms() < warning_ms;
    s->certificates[s->certificate_count++] =
        (struct model_certificate){.broker = b == NULL ? MODEL_NO_BROKER : b->id,
                                   .subject = arena_strdup(&p->draft->arena, e->subject),
                                   .expires_ms = e->expires_ms,
                                   .is_issuer = e->is_issuer,
                                   .expiring = expiring};
    return expiring;
}

void poll_read_identities(struct poll *p)
{
    struct model *m = p->draft;
    struct model_security *s = &m->security;
    const char *user = connection_options_user(p->connection);
    /* Connections outlive a certificate reload, so only a new handshake can clear a warning. */
    bool probes =
        p->stage == STAGE_COUNT && p->round > 1 &&
        uv_now(p->loop) - p->probed_ms >= (p->is_refresh ? POLL_RETRY_MS : PROBE_EVERY_MS);
    s->principal = user == NULL ? NULL : arena_printf(&m->arena, SECURITY_USER_PREFIX "%s", user);
    s->certificates = arena_array(&m->arena, (size_t)m->broker_count + 1, sizeof *s->certificates);
    s->certificate_count = 0;
    if (probes) {
        admin_client_close_probes(p->client);
        p->probed_ms = uv_now(p->loop);
    }
    FOR_EACH(b, m->brokers, m->broker_count) {
        if (b->host != NULL && add_certificate(p, b) && probes) {
            admin_client_probe(p->client, b->host, (uint16_t)b->port);
        }
    }
    add_certificate(p, NULL);
}
