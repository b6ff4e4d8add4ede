#include "console/core/engine/rights.h"

#include "console/core/engine/action_ops.h"
#include "console/core/engine/change_entry.h"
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

static struct right_list list_rights(const struct action_rights *needs,
                                     const struct action_plan *plan, const struct action_spec *spec,
                                     const struct model *m, struct arena *arena)
{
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
    /* A broker reports no operations for a topic that the change has yet to create. */
    bool is_reported = right->type == ACL_GROUP ||
                       (right->type == ACL_TOPIC && (right->operation != ACL_WRITE ||
                                                     model_find_topic(m, right->name) != nullptr));
    return !is_reported && is_denied_by_acls(m, right);
}

static const struct {
    const char *noun;
    enum kafka_error code;
} types[ACL_RESOURCE_TYPES] = {
    [ACL_TOPIC] = {"topic", KAFKA_TOPIC_AUTHORIZATION_FAILED},
    [ACL_GROUP] = {"group", KAFKA_GROUP_AUTHORIZATION_FAILED},
    [ACL_CLUSTER] = {"the cluster", KAFKA_CLUSTER_AUTHORIZATION_FAILED},
    [ACL_TRANSACTIONAL_ID] = {"transactional id", KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED},
    [ACL_USER] = {"user", KAFKA_DELEGATION_TOKEN_AUTHORIZATION_FAILED}};

/* Writes, as in "Alter on topic orders", and returns `out`. */
static char *format_right(const struct right *right, char out[TEXT_MAX])
{
    text_format(out, "%s on %s", acl_operation_name((int)right->operation),
                types[right->type].noun);
    if (right->type != ACL_CLUSTER) {
        text_add(out, " %.250s", TEXT_SAFE(right->name));
    }
    return out;
}

void rights_format_refusal(const struct right *first, int other_count, char out[TEXT_MAX])
{
    text_format(out, "Not authorized: this user lacks %s", format_right(first, TEXT_BUFFER));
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

DEFINE_ORDER(by_object, struct checked_object, change_entry_compare_objects(a, b))

bool rights_were_checked(const struct change_entry *entry, struct right right)
{
    /* The undo of a commit may delete the offset, and that of a deletion commits it. */
    enum { MOVES_OFFSETS = 1 << ACL_READ | 1 << ACL_DELETE };
    struct checked_object key = {(int)right.type,
                                 .name = right.type == ACL_CLUSTER ? "" : right.name};
    const struct checked_object *object =
        ARRAY_SEARCH(&key, entry->stored.objects, entry->stored.checked_count, by_object);
    int32_t wanted = 1 << right.operation;
    wanted = right.type == ACL_GROUP && (wanted & MOVES_OFFSETS) != 0 ? MOVES_OFFSETS : wanted;
    return object != nullptr && (object->operations & wanted) != 0;
}

/* Returns false if it has refused the plan. */
static bool review_author(struct action_plan *plan, const struct action_spec *spec,
                          const struct model *m)
{
    LOCAL_ARENA(arena);
    const struct action_ops *original = action_kind_named(spec->entry->kind);
    const struct action_rights *needs =
        spec->undo && original != nullptr ? original->replay.author_rights : nullptr;
    struct right_list needed =
        list_rights(needs != nullptr ? needs : &spec->ops->rights, plan, spec, m, &arena);
    if (needed.count == 0) {
        *PUSH_ITEM(&arena, needed) = RIGHT_OF_LAST_RESORT;
    }
    const struct right *unchecked =
        ARRAY_FIND(right, needed.items, needed.count, !rights_were_checked(spec->entry, *right));
    if (unchecked != nullptr) {
        plan->possible = false;
        plan->survey = nullptr;
        text_format(plan->notice,
                    "Refused: the stored plan needs %s, which the broker has not checked for its "
                    "author, so it may be forged. Make the change yourself if you want it.",
                    format_right(unchecked, TEXT_BUFFER));
    }
    return unchecked == nullptr;
}

void rights_review(struct action_plan *plan, const struct action *a, const struct model *m)
{
    if (a->spec.entry != nullptr && a->spec.entry->is_remote && !review_author(plan, &a->spec, m)) {
        return;
    }
    struct right_list needed = list_rights(&a->spec.ops->rights, plan, &a->spec, m, &plan->arena);
    const struct right *first = nullptr;
    int denied_count = 0;
    plan->rights = needed.items;
    plan->right_count = needed.count;
    FOR_EACH_MUTABLE(right, needed.items, needed.count) {
        right->name = arena_strdup(&plan->arena, right->name); /* The spec may move. */
        if (is_denied(m, right) && denied_count++ == 0) {
            first = right;
        }
        if (needs_request(right, m)) {
            *ARENA_PUSH(&plan->arena, plan->unknown_rights, plan->unknown_right_count) = *right;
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
