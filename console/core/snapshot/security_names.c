#include "console/core/snapshot/security_names.h"

const struct quota_entity_info quota_entities[QUOTA_ENTITIES] = {
    {"user", "user", "users"}, {"client", "client-id", "clients"}, {"ip", "ip", "ips"}};

const char *security_escape_only(struct arena *arena, const char *name, const char *special)
{
    char *word = arena_alloc(arena, 3 * strlen(name) + 1);
    for (char *to = word; *name != '\0'; name++) {
        if ((uint8_t)*name <= ' ' || strchr(special, *name) != NULL) {
            to += snprintf(to, 4, "%%%02X", (uint8_t)*name);
        } else {
            *to++ = *name;
        }
    }
    return word;
}

const char *security_escape(struct arena *arena, const char *name)
{
    /* Commands drop a leading "User:", so a name that really starts with it is disguised. */
    return security_escape_only(arena, name, security_user_name(name) == name ? "%*'\"" : "%*'\":");
}

const char *security_unescape(struct arena *arena, const char *word)
{
    char *name = arena_alloc(arena, strlen(word) + 1);
    for (char *to = name; *word != '\0'; to++) {
        bool escaped = word[0] == '%' && isxdigit((uint8_t)word[1]) && isxdigit((uint8_t)word[2]);
        long byte = escaped ? strtol((char[]){word[1], word[2], '\0'}, NULL, 16) : 0;
        *to = (char)(byte != 0 ? byte : *word);
        word += byte != 0 ? 3 : 1;
    }
    return name;
}

const char *security_quota_value(struct arena *arena, double limit)
{
    const char *brief = arena_printf(arena, "%.15g", limit);
    return strtod(brief, NULL) == limit ? brief : arena_printf(arena, "%.17g", limit);
}

const char *security_resource_type_word(int type)
{
    static const char *const words[ACL_RESOURCE_TYPES] = {
        [ACL_TOPIC] = "topic",
        [ACL_GROUP] = "group",
        [ACL_CLUSTER] = "cluster",
        [ACL_TRANSACTIONAL_ID] = "transactional-id",
        [ACL_DELEGATION_TOKEN] = "delegation-token",
        [ACL_USER] = "user-principal",
    };
    return type >= ACL_TOPIC && type < ACL_RESOURCE_TYPES ? words[type] : "unknown";
}

const char *security_permission_word(int type)
{
    return type == ACL_ALLOW ? "allow" : type == ACL_DENY ? "deny" : "unknown";
}

const char *security_resource_word(struct arena *arena, const struct acl *acl)
{
    const char *type = security_resource_type_word(acl->resource_type);
    const char *name = acl->resource_name;
    if (acl->pattern_type == ACL_PREFIXED) {
        return arena_printf(arena, "%s:%s*", type, security_escape(arena, name));
    }
    return acl->resource_type == ACL_CLUSTER && wire_str_is(ACL_CLUSTER_NAME, name)
               ? type
               : arena_printf(arena, "%s:%s", type,
                              strcmp(name, "*") == 0 ? name : security_escape(arena, name));
}

static const char *quota_principal(struct arena *arena, const struct security_entry *e)
{
    const char *user = e->entity[QUOTA_USER];
    return user == NULL
               ? ""
               : arena_printf(arena, SECURITY_USER_PREFIX "%s", security_unescape(arena, user));
}

void security_set_entity(struct arena *arena, struct security_entry *e, const char *type,
                         const char *name)
{
    for (int i = 0; i < QUOTA_ENTITIES; i++) {
        if (strcmp(type, quota_entities[i].type) == 0) {
            e->entity[i] = name == NULL ? "*" : security_escape(arena, name);
        }
    }
}

void security_name_entry(struct arena *arena, struct security_entry *e)
{
    if (e->kind == SECURITY_USER) {
        e->name = arena_printf(arena, "user %s %s",
                               security_escape(arena, security_user_name(e->principal)),
                               sasl_mechanism_name(e->mechanism));
    } else if (e->kind == SECURITY_ACL) {
        bool any_host = strcmp(e->acl.host, "*") == 0;
        e->principal = e->acl.principal;
        e->name = arena_printf(
            arena, "acl %s %s %s %s%s%s", security_permission_word(e->acl.permission_type),
            security_escape_only(arena, e->principal, "%"), acl_operation_name(e->acl.operation),
            security_resource_word(arena, &e->acl),
            any_host ? "" : " host=", any_host ? "" : security_escape(arena, e->acl.host));
    } else if (e->kind == SECURITY_POLICY) {
        e->principal = "";
        e->name = arena_printf(arena, "policy %s* %s", e->prefix, e->quota);
    } else {
        e->principal = quota_principal(arena, e);
        e->name = "quota";
        for (int i = 0; i < QUOTA_ENTITIES; i++) {
            if (e->entity[i] != NULL) {
                e->name =
                    arena_printf(arena, "%s %s=%s", e->name, quota_entities[i].word, e->entity[i]);
            }
        }
        e->name = arena_printf(arena, "%s %s", e->name, e->quota);
    }
}
