/* Creates, changes and deletes SCRAM credentials, ACLs and quotas.
 *
 * A command or an undo yields the wanted value of each entry, and the plan is the difference from
 * the snapshot. A deletion therefore names exactly the previewed entries, never a broader filter.
 */
#include <stdio.h>
#include <string.h>

#include "common/wire/kafka_error.h"
#include "console/actions/engine/action_ops.h"
#include "console/actions/engine/journal_entry.h"
#include "console/model/acl_explanation.h"
#include "console/model/security_syntax.h"

_Static_assert((int)ACTION_CONFIGS_BYTES >= (int)SECURITY_LINE_BYTES, "a command fits in a spec");

enum err action_spec_security(struct action_spec *spec, const char *const words[], int count,
                              struct err_text *text)
{
    struct arena arena = {0};
    struct security_command c = {0};
    *spec = (struct action_spec){.id = ACTION_SECURITY, .partition = -1, .broker = MODEL_NO_BROKER};
    bool valid = security_join(words, count, spec->configs, text) &&
                 security_parse_command(&arena, spec->configs, &c, text);
    spec->security_kind = c.kind;
    spec->needs_password = c.kind == SECURITY_USER && c.verb != SECURITY_DELETE;
    arena_free(&arena);
    return valid ? ERR_NONE : ERR_INVALID;
}

/* Adds a row that gives the entry a new value, or deletes it if `value` is NULL. */
static struct action_row *add_row(struct action_plan *plan, const struct model *m,
                                  const struct security_entry *e, const char *value)
{
    const struct security_entry *now = security_find(m->security.entries[e->kind], e);
    struct action_row *row =
        action_resource_row(plan, e->name, now == NULL ? NULL : now->value, value);
    struct security_entry *copy = arena_dup(&plan->arena, e, sizeof *e);
    security_copy_entry(&plan->arena, copy);
    row->security = copy;
    bool sets_password = e->kind == SECURITY_USER && value != NULL;
    if (!sets_password && action_same_text(row->from_text, value)) {
        row->skip_reason = "unchanged";
        plan->change_count--;
    }
    return row;
}

static bool add_undo_rows(struct action_plan *plan, const struct action_spec *spec,
                          const struct model *m, struct err_text *text)
{
    action_resource_begin(plan, spec->entry->row_count);
    for (int i = 0; i < spec->entry->row_count; i++) {
        const struct action_row *original = &spec->entry->rows[i];
        struct security_entry e;
        if (!security_parse_name(&plan->arena, original->topic, &e) ||
            (e.kind == SECURITY_USER && original->from_text != NULL) ||
            e.kind != spec->security_kind) {
            err_set(text, "cannot restore %.300s; use Kafka's tools", original->topic);
            return false;
        }
        if (original->skip_reason != NULL) {
            continue;
        }
        const struct action_row *row = add_row(plan, m, &e, original->from_text);
        if (row->skip_reason == NULL && !action_same_text(row->from_text, original->to_text)) {
            err_set(text, "%.300s has changed again since action %s", e.name, spec->entry->id);
            return false;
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
        for (const struct security_entry *e = c->entries.items;
             e < c->entries.items + c->entries.count; e++) {
            if (add_row(plan, m, e, e->value)->from_text != NULL && c->kind == SECURITY_USER) {
                err_set(text, "%.300s already exists; use `user set-password` to change it",
                        e->name);
                return false;
            }
        }
        return true;
    }
    const char *iterations = c->entries.items[0].value;
    for (int i = 0; i < now.count; i++) {
        if (security_command_selects(c, &now.items[i])) {
            add_row(plan, m, &now.items[i],
                    c->verb == SECURITY_DELETE ? NULL
                    : iterations != NULL       ? iterations
                                               : now.items[i].value);
        }
    }
    /* A mistyped revocation must not look like a success. */
    if (plan->row_count == 0) {
        err_set(text, "no %s matches; see `%s list`", security_kinds[c->kind].noun,
                security_kinds[c->kind].command);
    }
    return plan->row_count > 0;
}

static void warn(struct action_plan *plan, const char *sentence)
{
    if (strstr(plan->notice, sentence) == NULL) {
        text_add(plan->notice, "%s%s", plan->notice[0] == '\0' ? "" : " ", sentence);
    }
}

static void review_users(struct action_plan *plan, const struct model *m)
{
    const struct action_row *row = &plan->rows[0];
    const char *principal = row->security->principal;
    if (row->from_text == NULL && row->to_text != NULL) {
        if (security_of_principal(m->security.entries[SECURITY_ACL], principal).count > 0) {
            warn(plan, "ACLs for this name already exist, and will apply to the new user.");
        }
        return;
    }
    plan->irreversible = true; /* Brokers never reveal a credential, so it cannot be restored. */
    if (action_same_text(principal, m->security.principal)) {
        warn(plan, "This console logs in as this user, and may be unable to reconnect.");
    }
    warn(plan, "Open connections stay authenticated.");
    if (row->to_text == NULL) {
        warn(plan, "The user's ACLs and quotas are kept.");
        snprintf(plan->confirm_name, sizeof plan->confirm_name, "%s",
                 security_user_name(principal));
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

static void review_acl(struct action_plan *plan, const struct action_row *row,
                       const struct acl_index *before, const struct acl_index *after)
{
    const struct acl *acl = &row->security->acl;
    enum acl_outcome next = acl_decide(after, acl).outcome;
    bool allows = acl->permission_type == ACL_ALLOW;
    if (row->to_text != NULL && allows && next == ACL_DENIED) {
        warn(plan, "A deny rule takes precedence over some of this access; see `acl explain`.");
    } else if (row->to_text == NULL &&
               (next == ACL_ALLOWED || (!allows && next == ACL_NOT_GRANTED))) {
        warn(plan, allows ? "Other ACLs still allow some of this access; see `acl explain`."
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

static void review_acls(struct action_plan *plan, const struct model *m)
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
    for (const struct action_row *row = plan->rows; row < plan->rows + plan->row_count; row++) {
        const struct security_entry *old = security_find(now, row->security);
        if (old == NULL && row->to_text != NULL) {
            acl_index_add(after, &row->security->acl);
        } else if (old != NULL && row->to_text == NULL) {
            struct acl acl = numbered_acl(now, old);
            acl_index_remove(after, &acl);
        }
    }
    /* The console does not know the address that brokers see, so it tries all that ACLs name. */
    bool locks_out = self != NULL && loses_control(before, after, self, "*");
    for (int i = 0; self != NULL && !locks_out && i < now.count + plan->row_count; i++) {
        const struct acl *acl =
            i < now.count ? &now.items[i].acl : &plan->rows[i - now.count].security->acl;
        locks_out =
            acl->resource_type == ACL_CLUSTER && loses_control(before, after, self, acl->host);
    }
    if (locks_out) {
        char safe[TEXT_MAX];
        text_add(plan->notice,
                 "You may lock yourself out: %.100s could no longer manage ACLs, unless it is in "
                 "super.users.",
                 text_sanitize(self, safe));
        snprintf(plan->confirm_name, sizeof plan->confirm_name, "cluster");
    }
    for (int i = 0; i < plan->row_count; i++) {
        review_acl(plan, &plan->rows[i], before, after);
    }
    acl_index_free(before);
    acl_index_free(after);
}

static void review_quotas(struct action_plan *plan, const struct model *m)
{
    (void)m;
    for (int i = 0; i < QUOTA_ENTITIES; i++) {
        if (action_same_text(plan->rows[0].security->entity[i], "*")) {
            warn(plan, "A default applies to every client that has no more specific quota.");
        }
    }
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
};

static void add_title(struct action_plan *plan, const struct security_command *c)
{
    char safe[TEXT_MAX];
    const struct security_entry *e = &c->entries.items[0];
    text_add(plan->title, "%s", kinds[c->kind].titles[c->verb]);
    if (c->kind != SECURITY_QUOTA) {
        text_add(plan->title, " %s", text_sanitize(security_user_name(e->principal), safe));
    }
    for (int i = 0; i < QUOTA_ENTITIES; i++) {
        if (e->entity[i] != NULL) {
            text_add(plan->title, " %s=%s", quota_entities[i].word,
                     text_sanitize(e->entity[i], safe));
        }
    }
}

static bool plan_security(struct action_plan *plan, const struct action_spec *spec,
                          const struct model *m, const struct action_plan *previewed,
                          struct err_text *text)
{
    char safe[TEXT_MAX];
    char why[TEXT_MAX];
    struct security_command c = {0};
    struct err_text error;
    const struct security_kind_info *info = &security_kinds[spec->security_kind];
    (void)previewed;
    if (spec->undo) {
        text_add(plan->title, "%s", text_sanitize(spec->entry->title, safe));
    } else if (security_parse_command(&plan->arena, spec->configs, &c, text)) {
        add_title(plan, &c);
    } else {
        return false;
    }
    if (security_unavailable(m, spec->security_kind, why) != NULL) {
        text_add(plan->notice, "Cannot continue: %s.", text_sanitize(why, safe));
    } else if (m->parts[info->part].state != MODEL_READ) {
        plan->pending = true;
        text_add(plan->notice, "Waiting for the list of %ss.", info->noun);
    } else if (!(spec->undo ? add_undo_rows(plan, spec, m, &error)
                            : add_command_rows(plan, &c, m, &error))) {
        plan->row_count = plan->change_count = 0;
        text_add(plan->notice, "Cannot continue: %s.", text_sanitize(error.text, safe));
    } else if (plan->change_count == 0) {
        plan->already_applied = true;
        text_add(plan->notice, "Nothing to do: the %ss are already as requested.", info->noun);
    } else {
        plan->possible = true;
        kinds[spec->security_kind].review(plan, m);
    }
    return true;
}

void action_spec_undo_security(struct action_spec *spec, const struct journal_entry *entry)
{
    spec->id = ACTION_SECURITY;
    for (int kind = 0; entry->row_count > 0 && kind < SECURITY_KINDS; kind++) {
        const char *command = security_kinds[kind].command;
        if (strncmp(entry->rows[0].topic, command, strlen(command)) == 0) {
            spec->security_kind = (enum security_kind)kind;
        }
    }
}

static bool is_fresh(const struct action_spec *spec, const struct model *m, int64_t since_ms,
                     char why[TEXT_MAX])
{
    return security_unavailable(m, spec->security_kind, why) == NULL &&
           m->parts[security_kinds[spec->security_kind].part].read_ms >= since_ms;
}

static void add_limit(const struct action_row *row, const char *value, char out[TEXT_MAX])
{
    if (value == NULL) {
        text_add(out, "not set");
    } else {
        quota_format(row->security->quota, value, out);
    }
}

static void format_row(const struct action_row *row, char out[TEXT_MAX])
{
    if (row->skip_reason != NULL) {
        text_add(out, "(%s)", row->skip_reason);
    } else if (row->security->kind == SECURITY_QUOTA) {
        add_limit(row, row->from_text, out);
        text_add(out, " -> ");
        add_limit(row, row->to_text, out);
    } else if (row->security->kind == SECURITY_USER && row->to_text != NULL) {
        text_add(out, "(new password, %s iterations)", row->to_text);
    } else {
        text_add(out, "(%s)", row->to_text == NULL ? "delete" : "new");
    }
}

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    int matching = 0;
    for (int i = 0; i < a->plan.row_count; i++) {
        const struct action_row *row = &a->plan.rows[i];
        const struct security_entry *e =
            security_find(m->security.entries[a->spec.security_kind], row->security);
        matching += action_same_text(e == NULL ? NULL : e->value, row->to_text);
    }
    if (a->spec.needs_password && a->plan.irreversible) {
        text_add(now, "a password can be verified only by logging in");
    } else {
        text_add(now, "%d of %d %s%s as planned", matching, a->plan.row_count,
                 security_kinds[a->spec.security_kind].noun, action_plural(a->plan.row_count));
    }
    return matching == a->plan.row_count;
}

static const char *advice(int16_t code)
{
    return code == KAFKA_CLUSTER_AUTHORIZATION_FAILED
               ? "Users and ACLs require Alter on the cluster, and quotas require AlterConfigs."
               : action_resource_advice(code);
}

const struct action_ops action_security = {
    .name = "security",
    .reversible = true,
    .plan = plan_security,
    .is_fresh = is_fresh,
    .confirm_hint = "y: apply",
    .failed = "The change failed",
    .api = "changing users, ACLs or quotas",
    .state_label = "now",
    .row = format_row,
    .verify = verify,
    .done = action_resource_done,
    .unknown = action_resource_unknown,
    .advice = advice,
};
