/* Creates, changes and deletes SCRAM credentials, ACLs, quotas and the rules of policies.
 *
 * A command or an undo yields the wanted value of each entry, and the plan is the difference from
 * the snapshot. A deletion therefore names exactly the previewed entries, never a broader filter.
 */
#include "console/features/security/alter_security.h"

#include <unistd.h>

#include "common/sasl/scram.h"
#include "common/wire/messages/alter_client_quotas.h"
#include "common/wire/messages/alter_policies.h"
#include "common/wire/messages/alter_user_scram_credentials.h"
#include "common/wire/messages/create_acls.h"
#include "common/wire/messages/delete_acls.h"
#include "console/client/admin_client.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/change_entry.h"
#include "console/core/engine/consequences.h"
#include "console/core/engine/kafka_command.h"
#include "console/core/engine/undo.h"
#include "console/core/snapshot/clients.h"
#include "console/core/snapshot/fields.h"
#include "console/core/text/acl_explanation.h"
#include "console/core/text/security_syntax.h"
#include "console/features/security/kinds.h"
#include "console/features/security/policy_preview.h"

struct security_spec {
    enum security_kind kind;
    char command[SECURITY_LINE_BYTES]; /* In the syntax of security_syntax.h; empty for an undo. */
};

/* The tables differ only in what a broker can validate and preview. */
static const struct action_ops quotas;
static const struct action_ops policies;

static struct security_spec *set_kind(struct action_spec *spec, enum security_kind kind)
{
    struct security_spec *s =
        action_spec_set_kind(spec, kind == SECURITY_QUOTA    ? &quotas
                                   : kind == SECURITY_POLICY ? &policies
                                                             : &action_security);
    s->kind = kind;
    return s;
}

static enum security_kind kind_of(const struct action_spec *spec)
{
    return ((const struct security_spec *)spec->data)->kind;
}

static const struct security_entry *entry_of(const struct action_row *row)
{
    return row->data;
}

static enum err parse(struct action_spec *spec, enum security_kind kind, const char *verb,
                      struct err_text *text)
{
    struct security_spec *s = set_kind(spec, kind);
    struct security_command c = {0};
    const char **words = arena_array(&spec->arena, (size_t)spec->arg_count + 2, sizeof *words);
    words[0] = security_kinds[kind].command;
    words[1] = verb;
    memcpy(words + 2, spec->args, (size_t)spec->arg_count * sizeof *spec->args);
    bool valid = security_join(words, spec->arg_count + 2, s->command, text) &&
                 security_parse_command(&spec->arena, s->command, &c, text);
    spec->needs_password = kind == SECURITY_USER && c.verb != SECURITY_DELETE;
    return valid ? ERR_NONE : ERR_INVALID;
}

static enum err undo(struct action_spec *spec, UNUSED struct err_text *text)
{
    for (int kind = 0; spec->entry->row_count > 0 && kind < SECURITY_KINDS; kind++) {
        const char *command = security_kinds[kind].command;
        if (starts_with(spec->entry->rows[0].topic, command)) {
            set_kind(spec, (enum security_kind)kind);
        }
    }
    return ERR_NONE;
}

struct action_row *alter_security_add_row(struct action_plan *plan, const struct model *m,
                                          const struct security_entry *e, const char *value)
{
    const struct security_entry *now = security_find(m->security.entries[e->kind], e);
    struct action_row *row =
        action_resource_row(plan, e->name, now == NULL ? NULL : now->value, value);
    struct security_entry *copy = arena_dup(&plan->arena, e, sizeof *e);
    fields_copy(&plan->arena, &security_entry_fields, copy);
    row->data = copy;
    bool sets_password = e->kind == SECURITY_USER && value != NULL;
    if (!sets_password && str_equal(row->from_text, value)) {
        row->skip_reason = "unchanged";
        plan->change_count--;
    }
    return row;
}

static bool add_undo_rows(struct action_plan *plan, const struct action_spec *spec,
                          const struct model *m, struct err_text *text)
{
    action_resource_begin(plan, spec->entry->row_count);
    FOR_EACH(original, spec->entry->rows, spec->entry->row_count) {
        struct security_entry e;
        if (!security_parse_name(&plan->arena, original->topic, &e) ||
            (e.kind == SECURITY_USER && original->from_text != NULL) || e.kind != kind_of(spec)) {
            err_set(text, "the change entry for %.300s cannot be restored", original->topic);
            return false;
        }
        const struct security_entry *now = security_find(m->security.entries[e.kind], &e);
        if (undo_restores_text(plan, original, now == NULL ? NULL : now->value)) {
            alter_security_add_row(plan, m, &e, original->from_text);
        }
    }
    return true;
}

static bool add_command_rows(struct action_plan *plan, struct security_command *c,
                             const struct model *m, struct err_text *text)
{
    struct security_list now = m->security.entries[c->kind];
    action_resource_begin(plan, c->verb == SECURITY_SET ? c->entries.count : now.count);
    if (c->verb == SECURITY_SET) {
        security_sort(&c->entries);
        FOR_EACH(e, c->entries.items, c->entries.count) {
            if (alter_security_add_row(plan, m, e, e->value)->from_text != NULL &&
                c->kind == SECURITY_USER) {
                err_set(text, "%.300s already exists; use `user alter` to change it", e->name);
                return false;
            }
        }
        return true;
    }
    const char *iterations = c->entries.items[0].value;
    for (int i = 0; i < now.count; i++) {
        if (security_command_selects(c, &now.items[i])) {
            alter_security_add_row(plan, m, &now.items[i],
                                   c->verb == SECURITY_DELETE ? NULL
                                   : iterations != NULL       ? iterations
                                                              : now.items[i].value);
        }
    }
    for (int i = 0; c->kind >= SECURITY_QUOTA && i < c->entries.count; i++) {
        const struct security_entry *wanted = &c->entries.items[i];
        bool exists =
            wanted->quota == NULL || ARRAY_ANY(row, plan->rows, plan->row_count,
                                               str_equal(entry_of(row)->quota, wanted->quota));
        if (!exists) {
            PLAN_NOTE(plan, "%s is not set.", wanted->quota);
        }
    }
    /* A mistyped revocation must not look like a success. */
    if (plan->row_count == 0) {
        static const char *const listings[SECURITY_KINDS] = {[SECURITY_USER] = "`user list`",
                                                             [SECURITY_ACL] = "`acl list`",
                                                             [SECURITY_QUOTA] = "`quota list`",
                                                             [SECURITY_POLICY] = "`policy list`"};
        err_set(text, "no %s matches; see %s", security_kinds[c->kind].noun, listings[c->kind]);
    }
    return plan->row_count > 0;
}

static void warn(struct action_plan *plan, const char *sentence)
{
    if (strstr(plan->notice, sentence) == NULL) {
        PLAN_NOTE(plan, "%s", sentence);
    }
}

static void review_users(struct action_plan *plan, const struct model *m)
{
    const struct action_row *row = &plan->rows[0];
    const char *principal = entry_of(row)->principal;
    if (row->from_text == NULL && row->to_text != NULL) {
        if (security_of_principal(m->security.entries[SECURITY_ACL], principal).count > 0) {
            warn(plan, "ACLs for this name already exist, and will apply to the new user.");
        }
        return;
    }
    plan->irreversible = "brokers never reveal a credential, so the old one cannot be restored";
    if (str_equal(principal, m->security.principal)) {
        warn(plan, "This console logs in as this user, and may be unable to reconnect.");
    }
    PLAN_EFFECT(plan, EFFECT_USES_PRINCIPAL, .name = principal);
    bool removes_user =
        row->to_text == NULL &&
        plan->row_count ==
            security_of_principal(m->security.entries[SECURITY_USER], principal).count;
    warn(plan, removes_user ? "Barnabas closes the user's connections; Apache Kafka does not."
                            : "Open connections stay authenticated. `user block` closes them.");
    if (row->to_text == NULL) {
        warn(plan, "The user's ACLs and quotas are kept.");
        text_format(plan->confirm_name, "%s", security_user_name(principal));
    }
}

/* Returns true if the console would lose the right to list or to change ACLs from `host`. */
static bool loses_control(const struct acl_index *before, const struct acl_index *after,
                          const char *principal, const char *host)
{
    struct acl request = {.resource_type = ACL_CLUSTER,
                          .resource_name = ACL_CLUSTER_NAME.data,
                          .principal = principal,
                          .host = host};
    bool loses = false;
    /* NOLINTNEXTLINE(bugprone-too-small-loop-variable): every ACL operation fits. */
    for (request.operation = ACL_ALTER; request.operation <= ACL_DESCRIBE; request.operation++) {
        enum acl_outcome was = acl_decide(before, &request).outcome;
        enum acl_outcome next = acl_decide(after, &request).outcome;
        /* A user who manages ACLs without an ACL for it is a super user, and stays one. */
        if (was == ACL_DENIED || was == ACL_NOT_GRANTED) {
            return false;
        }
        loses = loses || (next != was && next != ACL_ALLOWED);
    }
    return loses;
}

/* Returns true if the row takes the right to change ACLs from a group of the console's user. The
 * console does not know all its groups, so it cannot tell whether another one keeps that right. */
static bool restricts_own_group(const struct action_row *row, const struct model *m)
{
    const struct acl *acl = &entry_of(row)->acl;
    const char *self = security_user_name(m->security.principal);
    bool restricts = (acl->permission_type == ACL_ALLOW) == (row->to_text == NULL);
    return restricts && acl->resource_type == ACL_CLUSTER && acl_covers_operation(acl, ACL_ALTER) &&
           ARRAY_ANY(client, clients_of(m)->items, clients_of(m)->count,
                     str_equal(client->user, self) &&
                         consequences_is_member(client, acl->principal));
}

/* Brokers store an ACL for any type of principal, and a denial that matches nobody looks like one
 * that works. Other types are not refused, because a Kafka plug-in may use them. */
static bool creates_unmatched_acl(const struct action_row *row)
{
    const char *principal = entry_of(row)->principal;
    const char *name = strchr(principal, ':');
    return row->to_text != NULL && (name == NULL || name[1] == '\0' ||
                                    !(starts_with(principal, SECURITY_USER_PREFIX) ||
                                      starts_with(principal, ACL_GROUP_PREFIX)));
}

static void review_principal(struct action_plan *plan, const struct action_row *row)
{
    if (creates_unmatched_acl(row)) {
        warn(plan, "A principal other than User:NAME or Group:NAME can match no client, except "
                   "through a plug-in of Apache Kafka.");
    } else if (row->to_text != NULL && starts_with(entry_of(row)->principal, ACL_GROUP_PREFIX)) {
        warn(plan, entry_of(row)->acl.permission_type == ACL_DENY
                       ? "This denial applies only to OAuth logins, and to all of them on a "
                         "listener without sasl.oauthbearer.groups.claim.name."
                       : "Only OAuth logins have groups, and only on Barnabas with "
                         "sasl.oauthbearer.groups.claim.name.");
    }
}

static void review_acl(struct action_plan *plan, const struct action_row *row,
                       const struct acl_index *before, const struct acl_index *after)
{
    const struct acl *acl = &entry_of(row)->acl;
    enum acl_outcome next = acl_decide(after, acl).outcome;
    bool allows = acl->permission_type == ACL_ALLOW;
    if (allows == (row->to_text == NULL)) {
        PLAN_EFFECT(plan, EFFECT_USES_PRINCIPAL, .name = acl->principal);
    }
    if (row->to_text != NULL && allows && next == ACL_DENIED) {
        warn(plan, "A deny rule takes precedence over some of this access; see `acl check`.");
    } else if (row->to_text == NULL &&
               (next == ACL_ALLOWED || (!allows && next == ACL_NOT_GRANTED))) {
        warn(plan, allows ? "Other ACLs still allow some of this access; see `acl check`."
                          : "Deleting a deny rule grants the access that other ACLs allow.");
    } else if (next == ACL_NO_ACL_FOUND) {
        warn(plan, "A resource loses its last ACL, which opens it to all users if "
                   "allow.everyone.if.no.acl.found is true.");
    } else if (acl_decide(before, acl).outcome == ACL_NO_ACL_FOUND) {
        warn(plan, "A resource gets its first ACL, which ends any access to it through "
                   "allow.everyone.if.no.acl.found.");
    }
}

/* Returns the ACL with an id, by which an index can remove it. */
static struct acl numbered_acl(struct security_list list, const struct security_entry *e)
{
    struct acl acl = e->acl;
    ptrdiff_t number = e - list.items + 1;
    memcpy(acl.id.bytes, &number, sizeof number);
    return acl;
}

bool alter_security_review_acls(struct action_plan *plan, int first, const struct model *m)
{
    struct security_list now = m->security.entries[SECURITY_ACL];
    const char *self = m->security.principal;
    struct acl_index *before = acl_index_new();
    struct acl_index *after = acl_index_new();
    for (int i = 0; i < now.count; i++) {
        struct acl acl = numbered_acl(now, &now.items[i]);
        acl_index_add(before, &acl);
        acl_index_add(after, &acl);
    }
    for (const struct action_row *row = plan->rows + first; row < plan->rows + plan->row_count;
         row++) {
        const struct security_entry *old = security_find(now, entry_of(row));
        if (old == NULL && row->to_text != NULL) {
            acl_index_add(after, &entry_of(row)->acl);
        } else if (old != NULL && row->to_text == NULL) {
            struct acl acl = numbered_acl(now, old);
            acl_index_remove(after, &acl);
        }
    }
    /* The console does not know the address that brokers see, so it tries all that ACLs name. */
    bool locks_out = self != NULL && loses_control(before, after, self, "*");
    for (int i = 0; self != NULL && !locks_out && i < now.count + plan->row_count - first; i++) {
        const struct acl *acl =
            i < now.count ? &now.items[i].acl : &entry_of(&plan->rows[first + i - now.count])->acl;
        locks_out =
            acl->resource_type == ACL_CLUSTER && loses_control(before, after, self, acl->host);
    }
    for (int i = first; self != NULL && !locks_out && i < plan->row_count; i++) {
        locks_out = restricts_own_group(&plan->rows[i], m);
    }
    if (locks_out) {
        text_add(plan->notice,
                 "You may lock yourself out: %.100s could no longer manage ACLs, unless it is in "
                 "super.users.",
                 TEXT_SAFE(self));
    }
    for (int i = first; i < plan->row_count; i++) {
        review_principal(plan, &plan->rows[i]);
        review_acl(plan, &plan->rows[i], before, after);
    }
    acl_index_free(before);
    acl_index_free(after);
    return locks_out;
}

static void review_acls(struct action_plan *plan, const struct model *m)
{
    if (alter_security_review_acls(plan, 0, m) || creates_unmatched_acl(&plan->rows[0])) {
        text_format(plan->confirm_name, "cluster");
    }
}

static void review_quotas(struct action_plan *plan, UNUSED const struct model *m)
{
    for (int i = 0; i < QUOTA_ENTITIES; i++) {
        if (str_equal(entry_of(&plan->rows[0])->entity[i], "*")) {
            warn(plan, "A default applies to every client that has no more specific quota.");
        }
    }
}

static void review_policies(struct action_plan *plan, const struct model *m)
{
    if (m->security.policy_warning != NULL) {
        PLAN_NOTE(plan, "Note: %s.", TEXT_SAFE(m->security.policy_warning));
    }
}

static void query_policies(struct action_query *q, const struct action_spec *spec,
                           const struct model *m)
{
    struct security_command c = {0};
    if (spec->undo) {
        ITEMS_RESERVE(&q->arena, c.entries, spec->entry->row_count);
        FOR_EACH(row, spec->entry->rows, spec->entry->row_count) {
            if (security_parse_name(&q->arena, row->topic, &c.entries.items[c.entries.count])) {
                c.entries.items[c.entries.count++].value = row->from_text;
            }
        }
    } else {
        security_parse_command(&q->arena, ((struct security_spec *)spec->data)->command, &c,
                               &q->error);
    }
    q->data = arena_alloc(&q->arena, sizeof(struct policy_preview));
    policy_preview_query(q, m, c.entries, q->data);
}

static const struct {
    const char *titles[SECURITY_DELETE + 1];
    /* Adds warnings, and requires a typed confirmation where that is warranted. */
    void (*review)(struct action_plan *plan, const struct model *m);
} kinds[SECURITY_KINDS] = {
    [SECURITY_USER] = {{[SECURITY_SET] = "Create user",
                        [SECURITY_PASSWORD] = "Change the password of",
                        [SECURITY_DELETE] = "Delete SCRAM credentials of"},
                       review_users},
    [SECURITY_ACL] = {{[SECURITY_SET] = "Create ACLs for", [SECURITY_DELETE] = "Delete ACLs of"},
                      review_acls},
    [SECURITY_QUOTA] = {{[SECURITY_SET] = "Set quotas of", [SECURITY_DELETE] = "Delete quotas of"},
                        review_quotas},
    [SECURITY_POLICY] = {{[SECURITY_SET] = "Set rules for topics",
                          [SECURITY_DELETE] = "Delete rules for topics"},
                         review_policies},
};

static void add_title(struct action_plan *plan, const struct security_command *c)
{
    const struct security_entry *e = &c->entries.items[0];
    text_add(plan->title, "%s", kinds[c->kind].titles[c->verb]);
    if (c->verb == SECURITY_SET) { /* The list of users has a row for each principal. */
        plan->created =
            arena_strdup(&plan->arena, c->kind == SECURITY_USER ? e->principal : e->name);
    }
    if (c->kind == SECURITY_POLICY) {
        text_add(plan->title, " %s*", TEXT_SAFE(e->prefix));
    } else if (c->kind != SECURITY_QUOTA) {
        text_add(plan->title, " %s", TEXT_SAFE(security_user_name(e->principal)));
    }
    for (int i = 0; i < QUOTA_ENTITIES; i++) {
        if (e->entity[i] != NULL) {
            text_add(plan->title, " %s=%s", quota_entities[i].word, TEXT_SAFE(e->entity[i]));
        }
    }
}

static bool plan_security(struct action_plan *plan, const struct action_spec *spec,
                          const struct model *m, struct err_text *text)
{
    char why[TEXT_MAX];
    struct security_command c = {0};
    struct err_text error;
    const struct policy_preview *preview = spec->queried; /* NULL for the other kinds */
    const struct security_kind_info *info = &security_kinds[kind_of(spec)];
    if (spec->undo) {
        text_add(plan->title, "%s", TEXT_SAFE(spec->entry->title));
    } else if (security_parse_command(&plan->arena, ((struct security_spec *)spec->data)->command,
                                      &c, text)) {
        add_title(plan, &c);
    } else {
        return false;
    }
    if (security_unavailable(m, kind_of(spec), why) != NULL) {
        text_add(plan->notice, "Cannot continue: %s.", TEXT_SAFE(why));
    } else if (m->parts[info->part].state != MODEL_READ ||
               (preview != NULL && !preview->is_requested)) {
        PLAN_WAIT(plan, "Waiting for the list of %ss.", info->noun);
    } else if (preview != NULL && preview->error != NULL) {
        text_add(plan->notice, "Cannot continue: %s.", TEXT_SAFE(preview->error));
        return true;
    } else if (!(spec->undo ? add_undo_rows(plan, spec, m, &error)
                            : add_command_rows(plan, &c, m, &error))) {
        plan->row_count = plan->change_count = 0;
        text_add(plan->notice, "Cannot continue: %s.", TEXT_SAFE(error.text));
    } else if (plan->change_count == 0) {
        PLAN_NOTHING_TO_DO(plan, "the %ss are already as requested.", info->noun);
    } else {
        plan->possible = true;
        kinds[kind_of(spec)].review(plan, m);
    }
    if (preview != NULL) {
        policy_preview_show(plan, preview);
    }
    return true;
}

static bool is_fresh(const struct action_spec *spec, const struct model *m, int64_t since_ms,
                     char why[TEXT_MAX])
{
    return security_unavailable(m, kind_of(spec), why) == NULL &&
           m->parts[security_kinds[kind_of(spec)].part].read_ms >= since_ms;
}

static void add_limit(const struct action_row *row, const char *value, char out[TEXT_MAX])
{
    if (value == NULL) {
        text_add(out, "not set");
    } else if (entry_of(row)->kind == SECURITY_POLICY) {
        LOCAL_ARENA(arena);
        text_add(out, "%s", TEXT_SAFE(policy_format(&arena, entry_of(row)->quota, value)));
    } else {
        quota_format(entry_of(row)->quota, value, out);
    }
}

void alter_security_format_row(const struct action_row *row, char out[TEXT_MAX])
{
    if (row->skip_reason != NULL) {
        text_add(out, "(%s)", row->skip_reason);
    } else if (entry_of(row)->kind >= SECURITY_QUOTA) {
        add_limit(row, row->from_text, out);
        text_add(out, " -> ");
        add_limit(row, row->to_text, out);
    } else if (entry_of(row)->kind == SECURITY_USER && row->to_text != NULL) {
        text_add(out, "(new password, %s iterations)", row->to_text);
    } else {
        text_add(out, "(%s)", row->to_text == NULL ? "delete" : "new");
    }
}

static void add_credential(struct bytes *out, const struct action *a, const struct action_row *row)
{
    const char *mechanism = sasl_mechanism_name(entry_of(row)->mechanism);
    kafka_command_begin(out, a, "kafka-configs.sh");
    kafka_command_option(out, "--alter --user", security_user_name(entry_of(row)->principal));
    if (row->to_text == NULL) {
        bytes_printf(out, " --delete-config %s", mechanism);
    } else {
        bytes_printf(out, " --add-config \"%s=[iterations=%s,password=$PASSWORD]\"", mechanism,
                     row->to_text);
    }
}

/* Appends a kafka-acls.sh command without its operations. */
static void add_acl(struct bytes *out, const struct action *a, const struct action_row *row)
{
    const struct acl *acl = &entry_of(row)->acl;
    bool allows = acl->permission_type == ACL_ALLOW;
    kafka_command_begin(out, a, "kafka-acls.sh");
    bytes_printf(out, " %s", row->to_text == NULL ? "--remove --force" : "--add");
    kafka_command_option(out, allows ? "--allow-principal" : "--deny-principal", acl->principal);
    if (strcmp(acl->host, "*") != 0) {
        kafka_command_option(out, allows ? "--allow-host" : "--deny-host", acl->host);
    }
    bytes_printf(out, " --%s", security_resource_type_word(acl->resource_type));
    if (acl->resource_type != ACL_CLUSTER) {
        kafka_command_option(out, "", acl->resource_name);
    }
    bytes_printf(out, "%s",
                 acl->pattern_type == ACL_PREFIXED ? " --resource-pattern-type prefixed" : "");
}

static void add_quotas(struct bytes *out, const struct action *a)
{
    LOCAL_ARENA(arena);
    struct config_list list = {arena_array(&arena, (size_t)a->plan.row_count, sizeof *list.items),
                               0};
    kafka_command_begin(out, a, "kafka-configs.sh");
    bytes_printf(out, " --alter");
    for (int i = 0; i < QUOTA_ENTITIES; i++) {
        const char *name = entry_of(a->plan.rows)->entity[i];
        if (str_equal(name, "*")) {
            bytes_printf(out, " --entity-type %s --entity-default", quota_entities[i].cli_type);
        } else if (name != NULL) {
            kafka_command_option(out, "--entity-type", quota_entities[i].cli_type);
            kafka_command_option(out, "--entity-name", security_unescape(&arena, name));
        }
    }
    FOR_EACH(row, a->plan.rows, a->plan.row_count) {
        if (row->skip_reason == NULL) {
            list.items[list.count++] = (struct config_change){entry_of(row)->quota, row->to_text};
        }
    }
    config_list_add_options(&list, out);
}

static bool differ_only_in_operation(const struct acl *a, const struct acl *b)
{
    return a->permission_type == b->permission_type && a->resource_type == b->resource_type &&
           a->pattern_type == b->pattern_type && strcmp(a->principal, b->principal) == 0 &&
           strcmp(a->host, b->host) == 0 && strcmp(a->resource_name, b->resource_name) == 0;
}

static void kafka_command(const struct action *a, struct bytes *out)
{
    const struct acl *last = NULL;
    FOR_EACH(row, a->plan.rows, a->plan.row_count) {
        const struct security_entry *e = entry_of(row);
        if (e->kind == SECURITY_QUOTA) {
            add_quotas(out, a);
            return;
        }
        if (row->skip_reason == NULL && e->kind == SECURITY_USER) {
            add_credential(out, a, row);
        } else if (row->skip_reason == NULL && e->kind == SECURITY_ACL) {
            if (last == NULL || !differ_only_in_operation(last, &e->acl)) {
                add_acl(out, a, row);
            }
            last = &e->acl;
            kafka_command_option(out, "--operation", acl_operation_name(last->operation));
        }
    }
}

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
    const struct security_entry *e = entry_of(s->rows[0]);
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
        r->creations.items[i] =
            (struct create_acls_request_creation){ACL_FIELDS(entry_of(s->rows[i])->acl)};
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
            (struct delete_acls_request_filter){ACL_FIELDS(entry_of(s->rows[i])->acl)};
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
        const char *name = entry_of(s->rows[0])->entity[i];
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
            .key = wire_str(entry_of(s->rows[i])->quota),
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
        const struct security_entry *e = entry_of(s->rows[i]);
        r->rules.items[i] = (struct alter_policies_request_rule){
            wire_str(e->prefix), wire_str(e->quota), wire_str(s->rows[i]->to_text)};
    }
    r->validate_only = s->request->validate_only;
    s->api_key = WIRE_ALTER_POLICIES;
    s->body = r;
}

static void build_shared_request(struct step *s, struct arena *arena)
{
    if (entry_of(s->rows[0])->kind == SECURITY_QUOTA) {
        build_quotas(s, arena);
    } else if (entry_of(s->rows[0])->kind == SECURITY_POLICY) {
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
static void send_changes(struct admin_request *r, const struct action *a)
{
    enum security_kind kind = kind_of(&a->spec);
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

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    int matching = 0;
    FOR_EACH(row, a->plan.rows, a->plan.row_count) {
        const struct security_entry *e =
            security_find(m->security.entries[kind_of(&a->spec)], entry_of(row));
        matching += str_equal(e == NULL ? NULL : e->value, row->to_text);
    }
    if (a->spec.needs_password && a->plan.irreversible != NULL) {
        text_add(now, "a password can be verified only by logging in");
    } else {
        text_add(now, "%d of %d %s%s as planned", matching, a->plan.row_count,
                 security_kinds[kind_of(&a->spec)].noun, text_plural(a->plan.row_count));
    }
    return matching == a->plan.row_count;
}

static const char *advice(enum kafka_error code)
{
    return code == KAFKA_CLUSTER_AUTHORIZATION_FAILED
               ? "Users and ACLs require Alter on the cluster, and quotas require AlterConfigs."
               : action_resource_advice(code);
}

#define SHARED_OPERATIONS                                                                          \
    .name = "security", .data_size = sizeof(struct security_spec), .reads.is_fresh = is_fresh,     \
    .plan = plan_security, .preview.row = alter_security_format_row,                               \
    .preview.kafka_command = kafka_command, .send = send_changes, .verify = verify,                \
    .outcome.failed = "The change failed", .outcome.api = "changing users, ACLs or quotas",        \
    .outcome.advice = advice,                                                                      \
    .replay.lasting_effect = "what clients were allowed or denied in the meantime",                \
    .replay.undo = undo

const struct action_ops action_security = {SHARED_OPERATIONS,
                                           .reads.needs.parts = SECURITY_ENTRY_PARTS};
static const struct action_ops quotas = {
    SHARED_OPERATIONS, .reads.needs.parts = SECURITY_ENTRY_PARTS, .can_validate = true};
static const struct action_ops policies = {SHARED_OPERATIONS,
                                           .reads.needs.parts = 1u << MODEL_POLICIES,
                                           .reads.query = query_policies, .can_validate = true};

#define COMMAND(symbol, kind, verb)                                                                \
    static enum err parse_##symbol(struct action_spec *spec, struct err_text *text)                \
    {                                                                                              \
        return parse(spec, kind, verb, text);                                                      \
    }                                                                                              \
    const struct action_ops action_##symbol = {.parse = parse_##symbol}

COMMAND(user_create, SECURITY_USER, "create");
COMMAND(user_set_password, SECURITY_USER, "alter");
COMMAND(user_delete, SECURITY_USER, "delete");
COMMAND(acl_allow, SECURITY_ACL, "create");
COMMAND(acl_deny, SECURITY_ACL, "deny");
COMMAND(acl_delete, SECURITY_ACL, "delete");
COMMAND(quota_set, SECURITY_QUOTA, "alter");
COMMAND(quota_delete, SECURITY_QUOTA, "delete");
COMMAND(policy_set, SECURITY_POLICY, "alter");
COMMAND(policy_delete, SECURITY_POLICY, "delete");
