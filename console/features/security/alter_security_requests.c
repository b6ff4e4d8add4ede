/* The requests that change users, ACLs, quotas and policy rules. */
#include <unistd.h>

#include "common/sasl/scram.h"
#include "console/client/admin/private_apis.h"
#include "console/client/admin/security.h"
#include "console/features/security/security_internal.h"

enum { SALT_BYTES = 32 };

/* The changes of a plan, and how far they have been sent. */
struct sender {
    struct admin_request *request;
    const char *password;
    int from; /* The request in flight has the rows [from, to) that are not skipped. */
    int to;
    uint8_t salt[SALT_BYTES];
    uint8_t salted_password[SCRAM_KEY_BYTES]; /* Sufficient for a login, so it is erased. */
};

static void send_credential(struct admin admin, struct sender *s, const struct action_row *row)
{
    const struct security_entry *e = alter_security_entry(row);
    struct admin_credential credential = {security_user_name(e->principal),
                                          .mechanism = e->mechanism};
    if (row->to_text != NULL) {
        int failed = getentropy(s->salt, SALT_BYTES);
        ASSERT(failed == 0 && s->password[0] != '\0');
        /* A changed password keeps the count that the broker reported, which may be anything. */
        int iterations = (int)strtol(row->to_text, NULL, 10);
        bool is_valid = iterations >= SCRAM_MIN_ITERATIONS && iterations <= SCRAM_MAX_ITERATIONS;
        credential.iterations = is_valid ? iterations : SCRAM_MAX_ITERATIONS;
        credential.salt = (struct slice){.data = s->salt, .size = SALT_BYTES};
        credential.salted_password = s->salted_password;
        scram_salt_password(e->mechanism, s->password, credential.salt, credential.iterations,
                            s->salted_password);
    }
    admin_alter_credential(admin, credential);
}

static void send_acls(struct admin admin, const struct action_row *const rows[], int count)
{
    struct acl *acls = arena_array(admin.arena, (size_t)count, sizeof *acls);
    for (int i = 0; i < count; i++) {
        acls[i] = alter_security_entry(rows[i])->acl;
    }
    (rows[0]->to_text != NULL ? admin_create_acls : admin_delete_acls)(admin, acls, count);
}

/* All quotas of a request belong to one entity. */
static void send_quotas(struct admin admin, const struct action_row *const rows[], int count)
{
    struct admin_entity entity[QUOTA_ENTITIES];
    int entity_count = 0;
    for (int i = 0; i < QUOTA_ENTITIES; i++) {
        const char *name = alter_security_entry(rows[0])->entity[i];
        if (name != NULL) {
            entity[entity_count++] = (struct admin_entity){
                quota_entities[i].type,
                strcmp(name, "*") == 0 ? NULL : security_unescape(admin.arena, name)};
        }
    }
    struct admin_quota *quotas = arena_array(admin.arena, (size_t)count, sizeof *quotas);
    for (int i = 0; i < count; i++) {
        const char *limit = rows[i]->to_text;
        quotas[i] = (struct admin_quota){alter_security_entry(rows[i])->quota,
                                         limit == NULL ? 0 : strtod(limit, NULL), limit == NULL};
    }
    admin_alter_quotas(admin, entity, entity_count, quotas, count);
}

static void send_policies(struct admin admin, const struct action_row *const rows[], int count)
{
    struct alter_policies_request body = {.validate_only = admin.validate_only};
    for (int i = 0; i < count; i++) {
        const struct security_entry *e = alter_security_entry(rows[i]);
        *PUSH_ITEM(admin.arena, body.rules) = (struct alter_policies_request_rule){
            wire_str(e->prefix), wire_str(e->quota), wire_str(rows[i]->to_text)};
    }
    admin_alter_policies(admin, body);
}

void alter_security_send_rows(struct admin admin, const struct action_row *rows, int count)
{
    const struct action_row **sent = NULL;
    int sent_count = 0;
    FOR_EACH(row, rows, count) {
        if (row->skip_reason == NULL) {
            *ARENA_PUSH(admin.arena, sent, sent_count) = row;
        }
    }
    ASSERT(sent_count > 0);
    enum security_kind kind = alter_security_entry(sent[0])->kind;
    (kind == SECURITY_QUOTA    ? send_quotas
     : kind == SECURITY_POLICY ? send_policies
                               : send_acls)(admin, sent, sent_count);
}

static bool send_next(struct sender *s);

static void read_results(const struct sender *s, const struct admin_result *from)
{
    struct admin_request *r = s->request;
    for (int row = s->from, index = 0; row < s->to; row++) {
        if (r->plan->rows[row].skip_reason != NULL) {
            continue;
        }
        struct admin_entry result = admin_entry_at(from, index);
        index += alter_security_entry(&r->plan->rows[row])->kind == SECURITY_ACL;
        r->failed[row] = result.code != KAFKA_NONE;
        r->result.done += result.code == KAFKA_NONE;
        if (action_error_takes_priority(result.code, r->result.code)) {
            admin_request_set_error(r, result.code, result.message);
        }
    }
}

static void on_response(void *ctx, const struct admin_result *from)
{
    struct sender *s = ctx;
    struct admin_request *r = s->request;
    explicit_bzero(s->salted_password, sizeof s->salted_password);
    if (from->error == ERR_NONE) {
        read_results(s, from);
    } else if (r->result.done > 0) {
        /* A transport error would hide the changes that have already succeeded. */
        admin_request_set_error(
            r, from->not_sent ? KAFKA_BROKER_NOT_AVAILABLE : KAFKA_REQUEST_TIMED_OUT,
            from->message);
    } else {
        r->result = (struct action_response){
            .error = from->error, .why = from->message, .not_sent = from->not_sent};
    }
    if (from->error != ERR_NONE || r->result.code != KAFKA_NONE || !send_next(s)) {
        admin_request_complete(r);
    }
}

/* Returns false if no row is left. */
static bool send_next(struct sender *s)
{
    const struct action_plan *plan = s->request->plan;
    s->from = FIND_INDEX(i, plan->row_count, i >= s->to && plan->rows[i].skip_reason == NULL);
    if (s->from < 0) {
        return false;
    }
    const struct action_row *first = &plan->rows[s->from];
    struct admin admin = admin_request_admin_with(s->request, on_response, s);
    if (alter_security_entry(first)->kind == SECURITY_USER) {
        s->to = s->from + 1;
        send_credential(admin, s, first);
    } else {
        s->to = plan->row_count;
        alter_security_send_rows(admin, first, s->to - s->from);
    }
    return true;
}

/* One request carries all changes: CreateAcls or DeleteAcls (KIP-140), or AlterClientQuotas
 * (KIP-546). Credentials (KIP-554) take one request each, in sequence, because Kafka rejects a
 * request that names a user twice. The first failure ends the sequence. */
void alter_security_send(struct admin_request *r, const struct action *a)
{
    struct sender sender = {.request = r, .password = a->password};
    r->result.failed = r->failed;
    send_next(arena_dup(&r->arena, &sender, sizeof sender));
}
