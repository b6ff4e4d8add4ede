#include "console/core/text/topic_access.h"

#include "console/core/text/acl_explanation.h"

struct names {
    const char **items;
    size_t count;
    size_t capacity;
};

static void add_name(struct names *names, const char *name)
{
    size_t at = BISECT(i, names->count, strcmp(names->items[i], name) < 0);
    if (at == names->count || strcmp(names->items[at], name) != 0) {
        (void)MEM_PUSH(names->items, names->count, names->capacity);
        memmove(names->items + at + 1, names->items + at, (names->count - 1 - at) * sizeof name);
        names->items[at] = name;
    }
}

/* Indexes the topic's ACLs, and collects the principals and hosts that they tell apart. */
static struct acl_index *index_acls(const struct topic_access *access, struct names *principals,
                                    struct names *hosts)
{
    struct acl_index *index = acl_index_new();
    struct acl resource = {.resource_type = ACL_TOPIC, .resource_name = access->topic};
    FOR_EACH(list, access->acls, ARRAY_LENGTH(access->acls)) {
        FOR_EACH_ITEM(entry, *list) {
            if (entry->kind == SECURITY_ACL && acl_covers_resource(&entry->acl, &resource)) {
                acl_index_add(index, &entry->acl);
                add_name(principals, entry->acl.principal);
                add_name(hosts, entry->acl.host);
            }
        }
    }
    FOR_EACH_ITEM(principal, access->blocked) {
        add_name(principals, *principal);
    }
    return index;
}

static bool is_allowed(const struct topic_access *access, const struct acl_index *index,
                       struct acl request)
{
    request.resource_type = ACL_TOPIC;
    request.resource_name = access->topic;
    enum acl_outcome outcome = acl_decide(index, &request).outcome;
    bool is_authorized =
        access->default_access == BACKUP_ACCESS_UNCHECKED || outcome == ACL_ALLOWED ||
        (access->default_access == BACKUP_ACCESS_ALLOWED && outcome == ACL_NO_ACL_FOUND);
    return is_authorized && !ARRAY_ANY(name, access->blocked.items, access->blocked.count,
                                       strcmp(*name, request.principal) == 0);
}

bool topic_access_format_gains(const struct topic_access *before, const struct topic_access *after,
                               enum acl_operation operation, char out[TEXT_MAX])
{
    struct names principals = {0};
    struct names hosts = {0};
    add_name(&principals, SECURITY_EVERYONE);
    add_name(&hosts, "*");
    struct acl_index *old_acls = index_acls(before, &principals, &hosts);
    struct acl_index *new_acls = index_acls(after, &principals, &hosts);
    int count = 0;
    int unnamed_count = 0;
    FOR_EACH_ITEM(principal, principals) {
        struct acl request = {.operation = (int8_t)operation, .principal = *principal};
        bool gains = false;
        for (size_t i = 0; !gains && i < hosts.count; i++) {
            request.host = hosts.items[i];
            gains = is_allowed(after, new_acls, request) && !is_allowed(before, old_acls, request);
        }
        if (gains && strlen(out) > TEXT_MAX / 2) {
            unnamed_count++;
        } else if (gains) {
            text_add(out, "%s%s", count++ > 0 ? ", " : "",
                     strcmp(*principal, SECURITY_EVERYONE) == 0 ? "everyone" : *principal);
        }
    }
    if (unnamed_count > 0) {
        text_add(out, " and %d more", unnamed_count);
    }
    acl_index_free(old_acls);
    acl_index_free(new_acls);
    mem_free(principals.items);
    mem_free(hosts.items);
    return count > 0;
}
