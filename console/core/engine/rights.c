#include "console/core/engine/rights.h"

#include "console/core/engine/action_ops.h"
#include "console/core/engine/marked.h"
#include "console/core/text/acl_explanation.h"

void rights_add(struct right_list *list, enum acl_resource_type type, const char *name,
                enum acl_operation operation)
{
    enum { RECENT_COUNT = 4 }; /* The rows of one object are adjacent. */
    name = type == ACL_CLUSTER ? ACL_CLUSTER_NAME.data : name;
    int recent = MIN(list->count, RECENT_COUNT);
    for (int i = list->count - recent; i < list->count; i++) {
        const struct right *known = &list->items[i];
        if (known->type == type && known->operation == operation && str_equal(known->name, name)) {
            return;
        }
    }
    *ARENA_PUSH(list->arena, list->items, list->count) = (struct right){type, name, operation};
}

static struct right_list list_rights(const struct action_plan *plan, const struct action_spec *spec,
                                     const struct model *m, struct arena *arena)
{
    const struct action_rights *needs = &spec->ops->rights;
    struct right_list list = {arena, .model = m};
    if (needs->on_cluster != 0) {
        rights_add(&list, ACL_CLUSTER, nullptr, needs->on_cluster);
    }
    FOR_EACH(row, plan->rows, plan->row_count) {
        if (needs->on_groups != 0 && action_row_changes(plan, row)) {
            bool is_marked = str_equal(spec->group, MARKED_ARGUMENT);
            rights_add(&list, ACL_GROUP, is_marked ? row->topic : spec->group, needs->on_groups);
        }
        if (needs->on_topics != 0 && action_row_changes(plan, row)) {
            rights_add(&list, ACL_TOPIC, row->topic, needs->on_topics);
        }
    }
    if (needs->list != nullptr) {
        needs->list(&list, plan, spec);
    }
    return list;
}

static bool is_allowed_on_cluster(const struct model *m, enum acl_operation operation)
{
    return (m->security.allowed_operations >> operation & 1) != 0;
}

/* Returns true if only a request can tell whether the user has the right. */
static bool needs_request(const struct right *right, const struct model *m)
{
    /* Create on the cluster covers every topic, and so does Delete. A broker does not report that
     * one, but a user who has all the reported operations probably has All. */
    bool is_covered_by_cluster =
        right->type == ACL_TOPIC &&
        ((right->operation == ACL_CREATE && is_allowed_on_cluster(m, ACL_CREATE)) ||
         (right->operation == ACL_DELETE && !m->security.restricted));
    return (right->type == ACL_TOPIC || right->type == ACL_GROUP) && !m->security.no_authorizer &&
           (m->security.restricted || m->security.allowed_operations != 0) &&
           !is_covered_by_cluster;
}

bool rights_lack_on_cluster(const struct model *m, enum acl_operation operation)
{
    /* Without Describe, a broker reports no operation. Alter would have implied Describe, but the
     * other operations would not. */
    bool is_reported = is_allowed_on_cluster(m, ACL_DESCRIBE) || operation == ACL_ALTER;
    return operation != 0 && m->security.restricted && is_reported &&
           !is_allowed_on_cluster(m, operation);
}

static void explain(const struct model *m, struct right right, struct acl_explanation *out)
{
    struct acl request = {.resource_type = (int8_t)right.type,
                          .pattern_type = ACL_LITERAL,
                          .operation = (int8_t)right.operation,
                          .permission_type = ACL_ALLOW,
                          .resource_name = right.name,
                          .principal = m->security.principal,
                          .host = "*"};
    acl_explain(m, &request, nullptr, out);
}

bool rights_know_principal(const struct model *m)
{
    struct acl_explanation e;
    if (m->security.principal == nullptr) {
        return false;
    }
    explain(m, (struct right){ACL_CLUSTER, ACL_CLUSTER_NAME.data, ACL_DESCRIBE}, &e);
    return e.allowed && e.rule != nullptr &&
           str_equal(e.rule->acl.principal, m->security.principal);
}

/* A restricted user is no super user, so the ACLs decide. */
static bool is_denied_by_acls(const struct model *m, const struct right *right)
{
    struct acl_explanation e;
    if (!m->security.restricted || !rights_know_principal(m)) {
        return false;
    }
    explain(m, *right, &e);
    return !e.allowed && !e.depends_on_host && !e.depends_on_groups &&
           !str_equal(e.outcome, "no_acl_found");
}

static bool is_denied(const struct model *m, const struct right *right)
{
    if (right->type == ACL_CLUSTER) {
        return rights_lack_on_cluster(m, right->operation);
    }
    return right->type != ACL_TOPIC && right->type != ACL_GROUP && is_denied_by_acls(m, right);
}

void rights_format_refusal(const struct right *first, int other_count, char out[TEXT_MAX])
{
    static const struct {
        const char *noun;
        enum kafka_error code;
    } types[ACL_RESOURCE_TYPES] = {
        [ACL_TOPIC] = {"topic", KAFKA_TOPIC_AUTHORIZATION_FAILED},
        [ACL_GROUP] = {"group", KAFKA_GROUP_AUTHORIZATION_FAILED},
        [ACL_CLUSTER] = {"the cluster", KAFKA_CLUSTER_AUTHORIZATION_FAILED},
        [ACL_TRANSACTIONAL_ID] = {"transactional id", KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED},
        [ACL_USER] = {"user", KAFKA_DELEGATION_TOKEN_AUTHORIZATION_FAILED}};
    text_format(out, "Not authorized: this user lacks %s on %s",
                acl_operation_name((int)first->operation), types[first->type].noun);
    if (first->type != ACL_CLUSTER) {
        text_add(out, " %.250s", TEXT_SAFE(first->name));
    }
    if (other_count > 0) {
        text_add(out, ", and %d more right%s", other_count, text_plural(other_count));
    }
    text_add(out, " (%s). Ask an administrator for an ACL, or connect as another user.",
             kafka_error_name(types[first->type].code));
}

static void refuse(struct action_plan *plan, const char *refusal)
{
    plan->possible = false;
    plan->is_unauthorized = true;
    plan->survey = nullptr;
    text_format(plan->notice, "%s", refusal);
}

void rights_review(struct action_plan *plan, const struct action *a, const struct model *m)
{
    LOCAL_ARENA(arena);
    struct right_list needed = list_rights(plan, &a->spec, m, &arena);
    const struct right *first = nullptr;
    int denied_count = 0;
    FOR_EACH_ITEM(right, needed) {
        if (is_denied(m, right) && denied_count++ == 0) {
            first = right;
        }
        if (needs_request(right, m)) {
            *ARENA_PUSH(&plan->arena, plan->unknown_rights, plan->unknown_right_count) =
                (struct right){right->type, arena_strdup(&plan->arena, right->name),
                               right->operation};
        }
    }
    plan->may_lack_rights = m->security.restricted;
    if (first != nullptr) {
        char refusal[TEXT_MAX];
        rights_format_refusal(first, denied_count - 1, refusal);
        refuse(plan, refusal);
    } else if (a->rights_refusal[0] != '\0') {
        refuse(plan, a->rights_refusal);
    }
}

bool rights_are_awaited(const struct action *a)
{
    return a->state == ACTION_PREVIEW && a->plan.possible && a->plan.unknown_right_count > 0 &&
           !a->has_rights_report;
}

/* A plan that is being checked differs from the next one, and so returns to its preview too. */
void rights_on_report(struct action *a, const char *refusal)
{
    a->has_rights_report = true;
    text_format(a->rights_refusal, "%s", refusal);
    if (refusal[0] != '\0' && a->state >= ACTION_PREVIEW && a->state <= ACTION_PASSWORD) {
        refuse(&a->plan, refusal);
        action_enter(a, ACTION_PREVIEW);
    }
}
