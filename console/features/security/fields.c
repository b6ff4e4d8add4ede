/* The fields of users, blocks, ACLs, quotas, policies and tokens. See rows.h for the notation. */

#include "console/client/admin/private_apis.h"
#include "console/core/snapshot/fields/rows.h"
#include "console/core/snapshot/security.h"
#include "console/core/snapshot/security_names.h"
#include "console/features/security/facts.h"
#include "console/features/security/policy_usage.h"

static struct field_value list_entities(const struct field_source *at)
{
    const struct security_entry *e = at->item;
    struct field_value entities = {0};
    /* Only the entry's name, "quota TYPE=NAME... KEY", also has the types that Kafka lacks. */
    for (char *rest = arena_strdup(at->arena, e->name); rest != NULL;) {
        char *name = strsep(&rest, " ");
        const char *word = strsep(&name, "=");
        if (name != NULL) {
            const struct quota_entity_info *known =
                ARRAY_FIND(info, quota_entities, QUOTA_ENTITIES, str_equal(info->word, word));
            struct field_entry *entry = value_append(at->arena, &entities);
            entry->name = known != NULL ? known->type : word;
            entry->text = strcmp(name, "*") == 0 ? NULL : security_unescape(at->arena, name);
        }
    }
    return entities;
}

static struct field_value list_entries(const struct model *m, const char *principal,
                                       enum security_kind kind)
{
    struct security_list own = security_of_principal(m->security.entries[kind], principal);
    bool is_read = m->parts[security_kinds[kind].part].read_ms != 0;
    return value_list(own.items, is_read ? own.count : MODEL_UNKNOWN);
}

/* clang-format off */
#define OWNER struct security_entry
GETTER(get_credential_mechanism, sasl_mechanism_name(it->mechanism))
GETTER(get_credential_iterations, strtol(it->value, NULL, 10))
static struct field_table credential_fields = TABLE(
    {DERIVED(get_credential_mechanism), JSON("mechanism", TEXT, "The SCRAM mechanism")},
    {DERIVED(get_credential_iterations), JSON("iterations", COUNT, "Its iteration count")},
);

GETTER(get_rule_permission, security_permission_word(it->acl.permission_type))
GETTER(get_rule_operation, acl_operation_name(it->acl.operation))
GETTER(get_rule_resource_type, acl_resource_type_name(it->acl.resource_type))
GETTER(get_rule_pattern, it->acl.pattern_type == ACL_PREFIXED ? "prefixed"
    : it->acl.pattern_type == ACL_LITERAL ? "literal" : "unknown")
GETTER(get_rule_resource_word, security_resource_word(at->arena, &it->acl))
struct field_table rule_fields = TABLE(
    {MEMBER(acl.principal), JSON("principal", TEXT, "Such as `User:alice`")},
    {DERIVED(get_rule_permission),
        OUTPUT("permission", TEXT, "rule", "`allow`, `deny` or `unknown`")},
    {DERIVED(get_rule_operation), OUTPUT("operation", TEXT, "operation", "The operation")},
    {DERIVED(get_rule_resource_type), JSON("resource_type", TEXT, "The resource's type")},
    {MEMBER(acl.resource_name), JSON("resource", TEXT, "Its name or prefix")},
    {DERIVED(get_rule_pattern), JSON("pattern", TEXT, "`literal`, `prefixed` or `unknown`")},
    {MEMBER(acl.host), JSON("host", TEXT, "The client's host, or `*`")},
    {DERIVED(get_rule_resource_word), COLUMN("resource_word", TEXT, "resource")},
);

struct field_table quota_fields = TABLE(
    {DERIVED(list_entities), JSON("entity", MAP,
        "Maps `user`, `client-id` or `ip` to a name, or to `null` for the default")},
    {MEMBER(quota), OUTPUT("quota", TEXT, "Kafka name", "Kafka's name of the quota")},
    {MEMBER(value), JSON("limit", DECIMAL, "The limit, in Kafka's unit")},
);

#define USAGE policy_usage_of(m, it->prefix)
GETTER(get_policy_disk, value_sum(USAGE.disk_bytes, USAGE.is_complete))
GETTER(get_policy_set_aside, value_sum(USAGE.set_aside_bytes, USAGE.is_complete))
struct field_table policy_fields = TABLE(
    {MEMBER(prefix), JSON("prefix", TEXT, "The start of the topics' names; empty for all topics")},
    {MEMBER(quota), OUTPUT("rule", TEXT, "rule", "The rule's name")},
    {MEMBER(value), JSON("allowed", TEXT, "Its range, values, pattern or limit, in Kafka's units")},
    {MEMBER(used), JSON("used", COUNT, "The current amount of a total; otherwise `null`")},
    {DERIVED(get_policy_disk), OUTPUT("disk_bytes", BYTES, "on disk",
        "The disk space of the prefix's topics, for one replica of each partition")},
    {DERIVED(get_policy_set_aside), OUTPUT("set_aside_bytes", BYTES, "set aside",
        "The part of it that is set aside, such as held topics")},
);
#undef OWNER

#define OWNER char /* A user is the name of a principal. */
GETTER(get_user_principal, it)
GETTER(get_user_credentials, list_entries(m, it, SECURITY_USER))
GETTER(get_user_acls, list_entries(m, it, SECURITY_ACL))
GETTER(get_user_quotas, list_entries(m, it, SECURITY_QUOTA))
struct field_table user_fields = TABLE(
    {DERIVED(get_user_principal), JSON("principal", TEXT, "Such as `User:alice`")},
    {DERIVED(get_user_credentials), .of = &credential_fields,
        JSON("credentials", LIST, "`null` if hidden")},
    {DERIVED(get_user_acls), .of = &rule_fields, JSON("acls", LIST, "`null` if hidden")},
    {DERIVED(get_user_quotas), .of = &quota_fields, JSON("quotas", LIST, "`null` if hidden")},
);
#undef OWNER

#define OWNER struct model_token
GETTER(get_token_left, it->expires_ms - model_now_ms(m))
GETTER(get_token_renewable, (it->expires_ms > model_now_ms(m) ? it->max_ms : 0) - model_now_ms(m))
struct field_table token_fields = STORED_TABLE(
    {AT(id), OUTPUT("id", TEXT, "token id", "The token's id")},
    {AT(owner), OUTPUT("owner", PRINCIPAL, "owner", "Its owner")},
    {AT(requester), OUTPUT("requester", PRINCIPAL, "created by", "Its creator")},
    {AT(renewers), OUTPUT("renewers", TEXT, "renewers", "Principals, with `; ` between them")},
    {AT(issued_ms), OUTPUT("issued_ms", TIME_OR_0, "created (UTC)", "Its creation")},
    {AT(expires_ms), JSON("expires_ms", TIME_OR_0, "Its expiry")},
    {AT(max_ms), JSON("max_ms", TIME_OR_0, "The limit on renewals")},
    {DERIVED(get_token_left), COLUMN("left_ms", DURATION, "left")},
    {DERIVED(get_token_renewable), COLUMN("renewable_ms", DURATION, "renewable")},
);
#undef OWNER

#define OWNER struct list_blocked_principals_response_principal
struct field_table blocked_user_fields = TABLE(
    {MEMBER(name.data), OUTPUT("principal", PRINCIPAL, "principal", "The blocked user")},
    {MEMBER(blocked_by.data), OUTPUT("blocked_by", PRINCIPAL, "blocked by", "A principal")},
    {MEMBER(blocked_ms), OUTPUT("blocked_ms", TIME, "blocked (UTC)", "When it was blocked")},
);
#undef OWNER

struct field_table security_fact_fields = STORED_STRUCT(security_facts);
/* clang-format on */

const struct feature_facts security_feature_facts = {
    .cluster = &security_fact_fields,
    .parts =
        (const struct part_info[]){
            {MODEL_TOKENS,
             .required_acls =
                 "DescribeDelegationToken (for the tokens of others, DESCRIBE on them or "
                 "DESCRIBE_TOKENS on their owners)",
             .is_private = true},
            {}},
};
