#include "console/core/snapshot/security.h"

#include "console/core/snapshot/parts.h"

const struct security_kind_info security_kinds[SECURITY_KINDS] = {
    [SECURITY_USER] = {"user", "SCRAM credential", MODEL_USERS, "Describe"},
    [SECURITY_ACL] = {"acl", "ACL", MODEL_ACLS, "Describe"},
    [SECURITY_QUOTA] = {"quota", "quota", MODEL_QUOTAS, "DescribeConfigs"},
    [SECURITY_POLICY] = {"policy", "policy rule", MODEL_POLICIES, "DescribeConfigs"},
};

static int compare_entries(const void *left, const void *right)
{
    const struct security_entry *a = left;
    const struct security_entry *b = right;
    int order = strcmp(a->principal, b->principal);
    if (order == 0 && a->kind == SECURITY_ACL) {
        order = a->acl.resource_type - b->acl.resource_type;
        order = order != 0 ? order : strcmp(a->acl.resource_name, b->acl.resource_name);
        order = order != 0 ? order : a->acl.pattern_type - b->acl.pattern_type;
        order = order != 0 ? order : strcmp(a->acl.host, b->acl.host);
    }
    return order != 0 ? order : strcmp(a->name, b->name);
}

void security_sort(struct security_list *list)
{
    int kept = 0;
    ARRAY_SORT(list->items, list->count, compare_entries);
    for (int i = 0; i < list->count; i++) {
        if (kept == 0 || compare_entries(&list->items[kept - 1], &list->items[i]) != 0) {
            list->items[kept++] = list->items[i];
        }
    }
    list->count = kept;
}

const struct security_entry *security_find(struct security_list list,
                                           const struct security_entry *like)
{
    return ARRAY_SEARCH(like, list.items, list.count, compare_entries);
}

/* Returns the index of the first entry whose principal sorts after the given one. */
static int end_of_principal(struct security_list list, const char *principal)
{
    return BISECT(i, list.count, strcmp(list.items[i].principal, principal) <= 0);
}

struct security_list security_of_principal(struct security_list list, const char *principal)
{
    int end = end_of_principal(list, principal);
    int start = BISECT(i, end, strcmp(list.items[i].principal, principal) < 0);
    return (struct security_list){start == end ? NULL : list.items + start, end - start};
}

const char *security_next_principal(const struct model *m, const char *after)
{
    const char *next = NULL;
    for (int kind = 0; kind < SECURITY_KINDS; kind++) {
        struct security_list list = m->security.entries[kind];
        int at = end_of_principal(list, after);
        if (at < list.count && (next == NULL || strcmp(list.items[at].principal, next) < 0)) {
            next = list.items[at].principal;
        }
    }
    return next;
}

const char *security_user_name(const char *principal)
{
    size_t size = strlen(SECURITY_USER_PREFIX);
    return strncmp(principal, SECURITY_USER_PREFIX, size) == 0 ? principal + size : principal;
}

const char *security_unavailable(const struct model *m, enum security_kind kind, char out[TEXT_MAX])
{
    const struct security_kind_info *info = &security_kinds[kind];
    const struct model_part *part = &m->parts[info->part];
    out[0] = '\0';
    if (part->state == MODEL_UNAUTHORIZED) {
        text_add(out, "%ss are hidden: listing them requires %s on the cluster", info->noun,
                 info->read_operation);
    } else if (part->error != NULL) {
        text_add(out, "%ss cannot be listed: %s", info->noun, part->error);
    } else if (kind == SECURITY_ACL && m->security.no_authorizer) {
        text_add(out, "ACLs are off and everything is allowed: authorizer.class.name is not set");
    }
    return out[0] == '\0' ? NULL : out;
}

const char *security_hidden(const struct model *m, unsigned parts, char out[TEXT_MAX])
{
    const char *separator = "hidden by ACLs: ";
    out[0] = '\0';
    for (int i = 0; i < MODEL_PART_COUNT; i++) {
        if ((parts >> i & 1) != 0 && m->parts[i].state == MODEL_UNAUTHORIZED) {
            text_add(out, "%s%s", separator,
                     text_or(part_info_of((enum model_part_id)i)->name, m->parts[i].error));
            separator = ", ";
        }
    }
    /* Brokers omit unauthorized topics and groups from listings without an error. */
    if ((parts & (1u << MODEL_OFFSETS | 1u << MODEL_GROUPS | 1u << MODEL_SET_ASIDE)) != 0 &&
        model_may_hide_names(&m->security)) {
        text_add(out, "%spossibly some topics%s", separator,
                 (parts >> MODEL_GROUPS & 1) != 0 ? " and groups" : "");
    }
    return m->security.restricted && out[0] != '\0' ? out : NULL;
}

const struct model_certificate *security_first_expiry(const struct model *m)
{
    const struct model_certificate *first = NULL;
    FOR_EACH(c, m->security.certificates, m->security.certificate_count) {
        first = first == NULL || c->expires_ms < first->expires_ms ? c : first;
    }
    return first;
}

void security_describe_expiry(const struct model *m, const struct model_certificate *c,
                              char out[TEXT_MAX])
{
    int64_t left_ms = c->expires_ms - model_now_ms(m);
    text_add(out, "%s certificate of ", c->is_issuer ? "a CA" : "the");
    if (c->broker == MODEL_NO_BROKER) {
        text_add(out, "this console");
    } else {
        text_add(out, "broker %d", (int)c->broker);
    }
    text_add(out, left_ms > 0 ? " expires in %s" : " expired %s ago", TEXT_AGE(llabs(left_ms)));
}
