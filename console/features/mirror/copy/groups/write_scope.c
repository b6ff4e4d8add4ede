/* The ACLs must have been read after the offsets, or they could lack a right that the
 * application has used. A revoked right still counts, because an operator may cut a producer off
 * while its last records have yet to be copied.
 *
 * Known limit: a mirror knows only the ACLs that it has read since its start. If a producer's
 * right to write was revoked before that, and another application may write the topic, the
 * producer's group does not wait for the records that are still missing. */
#include "console/features/mirror/copy/groups/write_scope.h"

#include "common/base/hash.h"

/* Beyond this many remembered rights, every application may write everything. */
enum { GRANTS_MAX = 1000000 };

struct grant {
    UT_hash_handle hh;
    uint64_t update; /* The last one that had it. */
    char principal[];
};

/* A literal name or a prefix, with the principals who may read such groups or write such topics. */
struct pattern {
    UT_hash_handle hh;
    struct grant *grants;
    char name[];
};

struct resources {
    struct pattern *literals;
    struct pattern *prefixes;
};

struct write_scope {
    struct resources groups;
    struct resources topics;
    struct grant *consumers; /* The users whom an ACL names as the readers of an existing group. */
    uint64_t update;
    size_t entry_count;
};

struct write_scope *write_scope_new(void)
{
    return mem_zalloc(sizeof(struct write_scope));
}

static void free_grants(struct grant *table)
{
    struct grant *first = table;
    HASH_CLEAR(hh, table);
    HASH_FOREACH(grant, first) {
        mem_free(grant);
    }
}

static void free_patterns(struct pattern *table)
{
    struct pattern *first = table;
    HASH_CLEAR(hh, table);
    HASH_FOREACH(pattern, first) {
        free_grants(pattern->grants);
        mem_free(pattern);
    }
}

void write_scope_free(struct write_scope *scope)
{
    free_patterns(scope->groups.literals);
    free_patterns(scope->groups.prefixes);
    free_patterns(scope->topics.literals);
    free_patterns(scope->topics.prefixes);
    free_grants(scope->consumers);
    mem_free(scope);
}

static struct pattern *get_pattern(struct write_scope *scope, struct pattern **table,
                                   const char *name)
{
    size_t size = strlen(name);
    struct pattern *pattern = HASH_GET(*table, name, size);
    if (pattern == NULL) {
        pattern = mem_zalloc(sizeof *pattern + size + 1);
        memcpy(pattern->name, name, size + 1);
        HASH_ADD_KEYPTR(hh, *table, pattern->name, size, pattern);
        scope->entry_count++;
    }
    return pattern;
}

static void add_grant(struct write_scope *scope, struct grant **table, const char *principal)
{
    size_t size = strlen(principal);
    struct grant *grant = HASH_GET(*table, principal, size);
    if (grant == NULL) {
        grant = mem_zalloc(sizeof *grant + size + 1);
        memcpy(grant->principal, principal, size + 1);
        HASH_ADD_KEYPTR(hh, *table, grant->principal, size, grant);
        scope->entry_count++;
    }
    grant->update = scope->update;
}

static void add_acl(struct write_scope *scope, const struct acl *acl)
{
    bool is_group = acl->resource_type == ACL_GROUP;
    struct resources *resources = is_group ? &scope->groups : &scope->topics;
    /* A vendor's own kind of pattern or right may cover anything. */
    bool is_known = acl->pattern_type == ACL_LITERAL || acl->pattern_type == ACL_PREFIXED;
    if (acl->permission_type != ACL_DENY &&
        (acl->operation <= ACL_ALL || acl->operation == (is_group ? ACL_READ : ACL_WRITE))) {
        struct pattern *pattern = get_pattern(
            scope, acl->pattern_type == ACL_PREFIXED ? &resources->prefixes : &resources->literals,
            is_known ? acl->resource_name : "*");
        add_grant(scope, &pattern->grants, acl->principal);
    }
}

void write_scope_update(struct write_scope *scope, const struct acl *acls, size_t count)
{
    scope->update++;
    FOR_EACH(acl, acls, count) {
        if ((acl->resource_type == ACL_GROUP || acl->resource_type == ACL_TOPIC) &&
            scope->entry_count < GRANTS_MAX) {
            add_acl(scope, acl);
        }
    }
}

struct search {
    const struct write_scope *scope;
    struct arena *arena;
    struct user_set users;
    bool has_grant; /* A current ACL gives the right. */
};

static void add_users(struct search *search, const struct pattern *pattern)
{
    if (pattern == NULL) {
        return;
    }
    HASH_FOREACH(grant, pattern->grants) {
        /* The members of a role or of a group of users are not in the ACLs. */
        search->users.has_anyone |=
            !starts_with(grant->principal, "User:") || strcmp(grant->principal, "User:*") == 0;
        search->has_grant |= grant->update == search->scope->update;
        *PUSH_ITEM(search->arena, search->users) = grant->principal;
    }
}

static void add_named_users(struct search *search, const struct resources *resources,
                            const char *name)
{
    size_t size = strlen(name);
    add_users(search, HASH_GET(resources->literals, name, size));
    for (size_t i = 0; resources->prefixes != NULL && i <= size; i++) {
        add_users(search, HASH_GET(resources->prefixes, name, i));
    }
}

/* An administrator may read every group and write every topic, while their application is a super
 * user without ACLs. A right to all of them therefore does not show whose resource this is. */
static struct user_set find_users(const struct write_scope *scope,
                                  const struct resources *resources, const char *name,
                                  struct arena *arena)
{
    struct search search = {.scope = scope, .arena = arena};
    add_named_users(&search, resources, name);
    search.users.has_anyone |= !search.has_grant || scope->entry_count >= GRANTS_MAX;
    add_users(&search, HASH_GET(resources->literals, "*", 1));
    ARRAY_SORT(search.users.items, search.users.count, str_compare_elements);
    return search.users;
}

void write_scope_add_group(struct write_scope *scope, const char *group)
{
    LOCAL_ARENA(arena);
    struct search search = {.scope = scope, .arena = &arena};
    add_named_users(&search, &scope->groups, group);
    FOR_EACH_ITEM(user, search.users) {
        add_grant(scope, &scope->consumers, *user);
    }
}

struct user_set write_scope_find_readers(const struct write_scope *scope, const char *group,
                                         struct arena *arena)
{
    return find_users(scope, &scope->groups, group, arena);
}

/* An application reads orders as billing-in, and writes invoices as billing-out. No ACL connects
 * the two users, so a writer without a group may be producing for any group. */
struct user_set write_scope_find_writers(const struct write_scope *scope, const char *topic,
                                         struct arena *arena)
{
    struct user_set writers = find_users(scope, &scope->topics, topic, arena);
    FOR_EACH_ITEM(user, writers) {
        const struct grant *consumer = HASH_GET(scope->consumers, *user, strlen(*user));
        writers.has_anyone |= consumer == NULL || consumer->update != scope->update;
    }
    return writers;
}

bool write_scope_may_write(const struct user_set *readers, const struct user_set *writers)
{
    return readers->has_anyone || writers->has_anyone ||
           ARRAY_ANY(reader, readers->items, readers->count,
                     ARRAY_SEARCH(reader, writers->items, writers->count, str_compare_elements) !=
                         NULL);
}
