#include "broker/security/authorizer.h"

#include "broker/config/sasl_config.h"
#include "broker/metadata/security_entries.h"
#include "broker/security/principal.h"
#include "common/base/crc32c.h"

/* Producers and consumers repeat the same few actions, and searching thousands of ACLs costs
 * several microseconds in cache misses. A colliding action replaces the slot's decision. */
enum { CACHE_SLOTS = 2048, CACHE_KEY_MAX = 496 };
/* Bits in the key's operation. The first keeps a resource name from imitating a digest. */
enum { KEY_HAS_GROUPS = 0x40, KEY_HAS_UNKNOWN_GROUPS = 0x20 };

struct cached_decision {
    uint64_t version;
    uint32_t key_size; /* 0 if the slot is unused. */
    enum acl_outcome outcome;
    char key[CACHE_KEY_MAX];
};

struct authorizer {
    struct acl_index *acls;
    uint64_t version;
    int64_t group_denial_count;
    struct setting_list super_users;
    bool allows_if_no_acl_found;
    struct arena arena;
    struct cached_decision cache[CACHE_SLOTS];
};

struct authorizer *authorizer_new(const struct broker_settings *settings)
{
    if (!broker_settings_has_authorizer(settings)) {
        return NULL;
    }
    struct authorizer *authorizer = mem_zalloc(sizeof *authorizer);
    authorizer->acls = acl_index_new();
    authorizer->super_users = broker_settings_super_users(settings, &authorizer->arena);
    authorizer->allows_if_no_acl_found =
        settings_bool(settings->values, "allow.everyone.if.no.acl.found");
    return authorizer;
}

void authorizer_free(struct authorizer *authorizer)
{
    if (authorizer != NULL) {
        acl_index_free(authorizer->acls);
        arena_free(&authorizer->arena);
        mem_free(authorizer);
    }
}

static bool is_group_denial(const struct acl *acl)
{
    return acl->permission_type == ACL_DENY && starts_with(acl->principal, ACL_GROUP_PREFIX);
}

void authorizer_apply(struct authorizer *authorizer, const struct image_entry_change *change)
{
    if (change->kind != IMAGE_ACL) {
        return;
    }
    authorizer->version++;
    if (change->before != NULL) {
        acl_index_remove(authorizer->acls, &change->before->acl);
        authorizer->group_denial_count -= is_group_denial(&change->before->acl);
    }
    if (change->after != NULL) {
        acl_index_add(authorizer->acls, &change->after->acl);
        authorizer->group_denial_count += is_group_denial(&change->after->acl);
    }
    ASSERT(authorizer->group_denial_count >= 0);
}

bool authorizer_denies_groups(const struct authorizer *authorizer)
{
    return authorizer != NULL && authorizer->group_denial_count > 0;
}

uint64_t authorizer_version(const struct authorizer *authorizer)
{
    return authorizer != NULL ? authorizer->version : 0;
}

bool authorizer_is_super_user(const struct authorizer *authorizer, const char *principal)
{
    return ARRAY_ANY(user, authorizer->super_users.items, authorizer->super_users.count,
                     strcmp(*user, principal) == 0);
}

/* Returns the ACLs' outcome, from the cache if possible. A matching Deny ACL denies, and otherwise
 * a matching Allow ACL allows: Read, Write, Delete and Alter include Describe, and AlterConfigs
 * includes DescribeConfigs.
 *
 * The caller allows super users, even if their groups are unknown. It applies
 * allow.everyone.if.no.acl.found only if no ACL of any principal covers the resource. ClusterAction
 * of the nodes' own users is exempt from the denials for unknown groups. */
static enum acl_outcome decide(struct authorizer *authorizer, const struct acl_action *action)
{
    size_t principal_size = strlen(action->principal) + 1;
    size_t host_size = strlen(action->host) + 1;
    size_t name_size = (size_t)action->resource_name.size;
    bool has_unknown_groups = action->groups == &acl_unknown_groups;
    size_t groups_size = action->groups != NULL && !has_unknown_groups ? PRINCIPAL_DIGEST_BYTES : 0;
    size_t size = 2 + principal_size + host_size + groups_size + name_size;
    if (size > CACHE_KEY_MAX) {
        return acl_index_decide(authorizer->acls, action).outcome;
    }
    char key[CACHE_KEY_MAX];
    key[0] = (char)action->operation;
    key[1] = (char)action->resource_type;
    memcpy(key + 2, action->principal, principal_size);
    memcpy(key + 2 + principal_size, action->host, host_size);
    if (has_unknown_groups) {
        key[0] |= KEY_HAS_UNKNOWN_GROUPS;
    } else if (action->groups != NULL) {
        ASSERT(action->groups->digest != NULL);
        key[0] |= KEY_HAS_GROUPS;
        memcpy(key + 2 + principal_size + host_size, action->groups->digest,
               PRINCIPAL_DIGEST_BYTES);
    }
    memcpy(key + size - name_size, action->resource_name.data, name_size);
    struct cached_decision *slot = &authorizer->cache[crc32c(key, size) % CACHE_SLOTS];
    if (slot->version != authorizer->version || slot->key_size != size ||
        memcmp(slot->key, key, size) != 0) {
        slot->version = authorizer->version;
        slot->key_size = (uint32_t)size;
        slot->outcome = acl_index_decide(authorizer->acls, action).outcome;
        memcpy(slot->key, key, size);
    }
    return slot->outcome;
}

bool authorizer_allows(struct authorizer *authorizer, const struct acl_action *action)
{
    if (authorizer_is_super_user(authorizer, action->principal)) {
        return true;
    }
    enum acl_outcome outcome = decide(authorizer, action);
    return outcome == ACL_ALLOWED ||
           (outcome == ACL_NO_ACL_FOUND && authorizer->allows_if_no_acl_found);
}

bool authorizer_denies(struct authorizer *authorizer, const struct acl_action *action)
{
    return !authorizer_is_super_user(authorizer, action->principal) &&
           decide(authorizer, action) == ACL_DENIED;
}

bool authorizer_allows_all(const struct authorizer *authorizer, const struct acl_action *action)
{
    return authorizer_is_super_user(authorizer, action->principal) ||
           acl_index_allows_all(authorizer->acls, action);
}

bool authorizer_allows_any(struct authorizer *authorizer, const struct acl_action *action)
{
    /* The empty name stands for the resources that only a wildcard ACL covers. */
    struct acl_action unnamed = *action;
    unnamed.resource_name = wire_str("");
    return authorizer_allows(authorizer, &unnamed) ||
           acl_index_allows_any(authorizer->acls, action);
}

const char *authorizer_explain_denial(const struct authorizer *authorizer,
                                      const struct acl_action *action, struct arena *arena)
{
    const struct acl *acl = acl_index_decide(authorizer->acls, action).acl;
    bool has_unknown_groups = action->groups == &acl_unknown_groups;
    if (acl != NULL && has_unknown_groups && is_group_denial(acl)) {
        return arena_printf(arena,
                            "the ACL \"%s\" applies because the user's groups are unknown; "
                            "set " SASL_GROUPS_CLAIM_SETTING
                            " for the client's listener on every broker, and have the provider "
                            "put that claim into the user's tokens",
                            acl_format(acl, arena));
    }
    if (acl != NULL) {
        return arena_printf(arena, "the ACL \"%s\" applies", acl_format(acl, arena));
    }
    if (action->groups == NULL || has_unknown_groups) {
        return "no ACL allows it";
    }
    return arena_printf(arena, "no ACL allows it to the user or its groups (%s)",
                        action->groups->count > 0 ? action->groups->names : "none");
}
