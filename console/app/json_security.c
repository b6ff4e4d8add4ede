/* The JSON documents of the users, acls, quotas and explain views; see docs/json.md. */
#include <stdlib.h>
#include <string.h>

#include "console/app/json_output.h"
#include "console/model/json_strings.h"
#include "console/ui/views/security.h"

static json_t *acl_of(const struct acl *acl)
{
    return json_pack("{so ss ss ss so ss so}", "principal", json_text_encode(acl->principal),
                     "permission", acl->permission_type == ACL_ALLOW ? "allow" : "deny",
                     "operation", acl_operation_name(acl->operation), "resource_type",
                     acl_resource_type_name(acl->resource_type), "resource",
                     json_text_encode(acl->resource_name), "pattern",
                     acl->pattern_type == ACL_PREFIXED ? "prefixed" : "literal", "host",
                     json_text_encode(acl->host));
}

static json_t *quota_of(const struct security_entry *e)
{
    struct arena arena = {0};
    json_t *entity = json_object();
    for (int i = 0; i < QUOTA_ENTITIES; i++) {
        const char *name = e->entity[i];
        if (name != NULL) {
            name = strcmp(name, "*") == 0 ? NULL : security_unescape(&arena, name);
            json_object_set_new(entity, quota_entities[i].type, json_text_encode(name));
        }
    }
    arena_free(&arena);
    return json_pack("{so so so?}", "entity", entity, "quota", json_text_encode(e->quota), "limit",
                     json_real(strtod(e->value, NULL)));
}

static json_t *entry_of(const struct security_entry *e)
{
    return e->kind == SECURITY_ACL ? acl_of(&e->acl)
           : e->kind == SECURITY_QUOTA
               ? quota_of(e)
               : json_pack("{ss si}", "mechanism", sasl_mechanism_name(e->mechanism), "iterations",
                           (int)strtol(e->value, NULL, 10));
}

static json_t *user_of(const struct model *m, const char *principal)
{
    static const char *const keys[SECURITY_KINDS] = {"credentials", "acls", "quotas"};
    json_t *user = json_pack("{so}", "principal", json_text_encode(principal));
    for (int kind = 0; kind < SECURITY_KINDS; kind++) {
        struct security_list own = security_of_principal(m->security.entries[kind], principal);
        json_t *list =
            m->parts[security_kinds[kind].part].read_ms == 0 ? json_null() : json_array();
        for (int i = 0; i < own.count; i++) {
            json_array_append_new(list, entry_of(&own.items[i]));
        }
        json_object_set_new(user, keys[kind], list);
    }
    return user;
}

static json_t *explanation_of(const struct acl_explanation *x, json_t *acls)
{
    json_t *caveats = json_array();
    for (int i = 0; i < x->caveat_count; i++) {
        json_array_append_new(caveats, json_string(x->caveats[i]));
    }
    return json_pack("{ss? so? sb so so so}", "outcome", x->outcome, "rule",
                     x->rule == NULL ? NULL : entry_of(x->rule), "depends_on_host",
                     x->depends_on_host, "reason", json_text_encode(x->reason), "caveats", caveats,
                     "acls", acls);
}

json_t *json_security_document(const struct model *m, const struct view_target *target)
{
    json_t *document = json_array();
    struct view *v = view_new(target);
    view_show(v, m);
    for (size_t i = 0; i < v->table.row_count; i++) {
        const struct row *row = &v->table.rows[i];
        json_array_append_new(document,
                              v->id == VIEW_USERS ? user_of(m, row->id.name) : entry_of(row->item));
    }
    if (v->id == VIEW_EXPLAIN) {
        document = explanation_of(security_view_explanation(v), document);
    }
    view_free(v);
    return document;
}
