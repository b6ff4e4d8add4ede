/* Creates and deletes ACLs (KIP-140), and warns of what the change does to other access. */
#include "console/core/engine/consequences.h"
#include "console/core/engine/kafka_command.h"
#include "console/core/snapshot/clients.h"
#include "console/core/text/acl_explanation.h"
#include "console/features/security/alter_acls.h"
#include "console/features/security/kinds.h"
#include "console/features/security/security_internal.h"

static void add_title(struct action_plan *plan, enum security_verb verb,
                      const struct security_entry *e)
{
    text_add(plan->title, "%s %s", verb == SECURITY_SET ? "Create ACLs for" : "Delete ACLs of",
             TEXT_SAFE(security_user_name(e->principal)));
}

static void format_row(const struct action_row *row, char out[TEXT_MAX])
{
    if (alter_security_format_skipped(row, out)) {
        return;
    }
    text_add(out, "(%s)", row->to_text == NULL ? "delete" : "new");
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
    const struct acl *acl = &alter_security_entry(row)->acl;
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
    const char *principal = alter_security_entry(row)->principal;
    const char *name = strchr(principal, ':');
    return row->to_text != NULL && (name == NULL || name[1] == '\0' ||
                                    !(starts_with(principal, SECURITY_USER_PREFIX) ||
                                      starts_with(principal, ACL_GROUP_PREFIX)));
}

static void review_principal(struct action_plan *plan, const struct action_row *row)
{
    if (creates_unmatched_acl(row)) {
        alter_security_warn(
            plan, "A principal other than User:NAME or Group:NAME can match no client, except "
                  "through a plug-in of Apache Kafka.");
    } else if (row->to_text != NULL &&
               starts_with(alter_security_entry(row)->principal, ACL_GROUP_PREFIX)) {
        alter_security_warn(
            plan, alter_security_entry(row)->acl.permission_type == ACL_DENY
                      ? "This denial applies only to OAuth logins, and to all of them on a "
                        "listener without sasl.oauthbearer.groups.claim.name."
                      : "Only OAuth logins have groups, and only on Barnabas with "
                        "sasl.oauthbearer.groups.claim.name.");
    }
}

static void review_acl(struct action_plan *plan, const struct action_row *row,
                       const struct acl_index *before, const struct acl_index *after)
{
    const struct acl *acl = &alter_security_entry(row)->acl;
    enum acl_outcome next = acl_decide(after, acl).outcome;
    bool allows = acl->permission_type == ACL_ALLOW;
    if (allows == (row->to_text == NULL)) {
        PLAN_EFFECT(plan, EFFECT_USES_PRINCIPAL, .name = acl->principal);
    }
    if (row->to_text != NULL && allows && next == ACL_DENIED) {
        alter_security_warn(
            plan, "A deny rule takes precedence over some of this access; see `acl check`.");
    } else if (row->to_text == NULL &&
               (next == ACL_ALLOWED || (!allows && next == ACL_NOT_GRANTED))) {
        alter_security_warn(
            plan, allows ? "Other ACLs still allow some of this access; see `acl check`."
                         : "Deleting a deny rule grants the access that other ACLs allow.");
    } else if (next == ACL_NO_ACL_FOUND) {
        alter_security_warn(plan, "A resource loses its last ACL, which opens it to all users if "
                                  "allow.everyone.if.no.acl.found is true.");
    } else if (acl_decide(before, acl).outcome == ACL_NO_ACL_FOUND) {
        alter_security_warn(plan,
                            "A resource gets its first ACL, which ends any access to it through "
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

bool alter_acls_review(struct action_plan *plan, int first, const struct model *m)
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
        const struct security_entry *old = security_find(now, alter_security_entry(row));
        if (old == NULL && row->to_text != NULL) {
            acl_index_add(after, &alter_security_entry(row)->acl);
        } else if (old != NULL && row->to_text == NULL) {
            struct acl acl = numbered_acl(now, old);
            acl_index_remove(after, &acl);
        }
    }
    /* The console does not know the address that brokers see, so it tries all that ACLs name. */
    bool locks_out = self != NULL && loses_control(before, after, self, "*");
    for (int i = 0; self != NULL && !locks_out && i < now.count + plan->row_count - first; i++) {
        const struct acl *acl =
            i < now.count ? &now.items[i].acl
                          : &alter_security_entry(&plan->rows[first + i - now.count])->acl;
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
    if (alter_acls_review(plan, 0, m) || creates_unmatched_acl(&plan->rows[0])) {
        text_format(plan->confirm_name, "cluster");
    }
}

/* Appends a kafka-acls.sh command without its operations. */
static void add_acl(struct bytes *out, const struct action *a, const struct action_row *row)
{
    const struct acl *acl = &alter_security_entry(row)->acl;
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
        const struct acl *acl = &alter_security_entry(row)->acl;
        if (row->skip_reason != NULL) {
            continue;
        }
        if (last == NULL || !differ_only_in_operation(last, acl)) {
            add_acl(out, a, row);
        }
        kafka_command_option(out, "--operation", acl_operation_name(acl->operation));
        last = acl;
    }
}

static const struct action_ops alter_acls = {
    .reads.needs.parts = SECURITY_ENTRY_PARTS,
    .reads.topics = READS_NO_TOPICS,
    .rights.on_cluster = ACL_ALTER,
    .plan = alter_security_plan,
    .preview.kafka_command = kafka_command,
    .preview.row = format_row,
    ALTER_SECURITY_OPS,
};

const struct security_planner alter_acls_planner = {
    .kind = SECURITY_ACL,
    .ops = &alter_acls,
    .title = add_title,
    .review = review_acls,
};

ALTER_SECURITY_COMMAND(acl_allow, alter_acls_planner, SECURITY_SET, ACL_ALTER);
ALTER_SECURITY_COMMAND(acl_deny, alter_acls_planner, SECURITY_DENY, ACL_ALTER);
ALTER_SECURITY_COMMAND(acl_delete, alter_acls_planner, SECURITY_DELETE, ACL_ALTER);
