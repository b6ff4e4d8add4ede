#include "console/core/app/reference/json_reference.h"
#include "console/core/feature.h"
#include "console/core/snapshot/clients.h"
#include "console/core/snapshot/security.h"
#include "console/core/text/command.h"
#include "console/core/text/command_completion.h"
#include "console/core/ui/page.h"
#include "console/core/ui/row_actions.h"
#include "console/features/security/commands.h"
#include "console/features/security/facts.h"
#include "console/features/security/kinds.h"
#include "console/features/security/policy_syntax.h"
#include "console/features/security/screens.h"
#include "console/features/security/security_syntax.h"

static const struct command commands[] = {
    {"cluster describe --certificates", "",
     "list the brokers' TLS certificates and when they expire", .view = &view_expiry,
     .section = &section_certificates, .options = "filter", .position = 80},

    {"user list --blocked", "", "list the blocked users", .run = user_block_list,
     .options = "filter", .formats = "csv", .position = 20},
    {"user list", "", "list the users that have SCRAM credentials, ACLs or quotas",
     .view = &view_users, .position = 10},
    {"user create", "NAME [scram-sha-256|scram-sha-512] [iterations=N]",
     "create SCRAM credentials, by default for both mechanisms; the password is asked for, or read "
     "from standard input",
     .action = &action_user_create, .options = "new-password-file", .example = "alice",
     .position = 30},
    {"user alter", "USER [scram-sha-256|scram-sha-512] [iterations=N]",
     "change the password of a user's SCRAM credentials", .action = &action_user_set_password,
     .options = "new-password-file", .example = "alice --new-password-file alice.txt",
     .position = 50},
    {"user delete", "USER [scram-sha-256|scram-sha-512]", "delete a user's SCRAM credentials",
     .action = &action_user_delete, .confirm = "USER", .example = "alice --confirm alice"},
    {"user block", "USER",
     "close a user's connections on all nodes, and refuse its passwords, tokens and certificates",
     .action = &action_user_block, .example = "alice"},
    {"user block --off", "USER", "the same as user unblock", .action = &action_user_unblock,
     .example = "alice"},
    {"user unblock", "USER", "let a blocked user log in again", .action = &action_user_unblock,
     .example = "alice"},

    {"acl list", "[USER] [RESOURCE]... [member-of=GROUP]...",
     "list all ACLs, or those that apply to a user or resource", .view = &view_acls,
     .example = "topic:orders"},
    {"acl create", "USER OPERATIONS [RESOURCE]... [host=ADDRESS]...",
     "allow access. OPERATIONS is producer, consumer or a list such as read,describe. RESOURCE is "
     "cluster, topic:NAME, group:NAME or transactional-id:NAME; a final * makes NAME a prefix. "
     "role=viewer or role=operator replaces both. USER can be Group:NAME, a group in OAuth tokens",
     .action = &action_acl_allow, .example = "alice consumer topic:orders 'group:billing-*'"},
    {"acl create --deny", "USER OPERATIONS RESOURCE... [host=ADDRESS]...",
     "forbid access, whatever other ACLs allow", .action = &action_acl_deny,
     .confirm = "cluster if you could be locked out",
     .example = "alice write topic:orders host=10.9.0.0/16"},
    {"acl delete", "USER [OPERATIONS] [RESOURCE]... [host=ADDRESS] [allow|deny]",
     "delete a user's ACLs; an omitted argument matches everything", .action = &action_acl_delete,
     .confirm = "cluster if you could be locked out", .example = "alice topic:orders --dry-run"},
    {"acl check", "USER OPERATION RESOURCE [host=ADDRESS] [member-of=GROUP]...",
     "name the ACL that decides a request; in a shell, exits with 1 if the ACLs do not allow it",
     .view = &view_acls, .example = "alice read topic:orders"},

    {"quota list", "[ENTITY]...", "list all quotas, or those of an entity and their defaults",
     .view = &view_limits, .section = &section_quotas, .example = "user=alice"},
    {"quota alter", "ENTITY QUOTA=LIMIT...",
     "create or change limits for clients, per second and broker. ENTITY is user=NAME, client=ID, "
     "both, or ip=ADDRESS; * "
     "is the default. QUOTA is produce or fetch (10MB), request (50%), mutations or connections",
     .action = &action_quota_set, .example = "user=alice produce=10MB request=50%"},
    {"quota delete", "ENTITY [QUOTA]...", "delete all quotas of an entity, or the named ones",
     .action = &action_quota_delete, .example = "user=alice produce"},

    {"policy list", "[PREFIX]", "list the rules for topics, and each tenant's use of its totals",
     .view = &view_limits, .section = &section_policies, .example = "team-a."},
    {"policy alter", "PREFIX RULE=VALUE...",
     "create or change the rules for the topics whose names start with PREFIX. RULE is partitions, "
     "replication.factor or "
     "a topic config (MIN..MAX, A,B or not:A,B), name (a pattern), manual.assignment (false), "
     "total.topics, total.partitions or total.retention.bytes. With exception=true, the rules "
     "replace those of shorter prefixes",
     .action = &action_policy_set, .example = "team-a. retention.ms=1h..7d total.partitions=500"},
    {"policy delete", "PREFIX [RULE]...", "delete all rules of a prefix, or the named ones",
     .action = &action_policy_delete, .example = "team-a. retention.ms"},

    {"token list", "", "list the delegation tokens that you may see, without their passwords",
     .view = &view_expiry, .section = &section_tokens},
    {"token create", "[owner=NAME] [renewer=NAME]... [lifetime=DURATION]",
     "create a delegation token, by default for yourself and with the cluster's longest lifetime",
     .action = &action_token_create, .example = "renewer=scheduler lifetime=3d"},
    {"token export", "TOKEN_ID",
     "print the client properties that log in with a token, including its password",
     .run = token_export_run, .example = "Zk3sRJ0GQ1CqVwBPzYt7Lw"},
    {"token renew", "TOKEN_ID [DURATION]",
     "make a token expire DURATION from now, by default after the cluster's longest period",
     .action = &action_token_renew, .example = "Zk3sRJ0GQ1CqVwBPzYt7Lw 12h"},
    {"token delete", "TOKEN_ID",
     "expire a token now; sessions that have used it continue until its former expiry",
     .action = &action_token_expire, .example = "Zk3sRJ0GQ1CqVwBPzYt7Lw"},
    {.name = nullptr},
};

static void offer_users(const struct completion *c, const struct model *m)
{
    for (const char *name = ""; (name = security_next_principal(m, name)) != nullptr;) {
        completion_offer(c, security_user_name(name));
    }
}

static void offer_resources(const struct completion *c, const struct model *m)
{
    for (int i = 0; i < m->topic_count + m->group_count; i++) {
        bool is_topic = i < m->topic_count;
        char *word =
            TEXT_FORMAT(is_topic ? "topic:%s" : "group:%s",
                        is_topic ? m->topics[i].name : m->groups[i - m->topic_count].group);
        completion_offer(c, word);
    }
    completion_offer(c, "cluster");
}

static void offer_clients(const struct completion *c, const struct model *m)
{
    LOCAL_ARENA(arena);
    FOR_EACH(client, clients_of(m)->items, clients_of(m)->count) {
        const char *id = text_or(client->client_id, "");
        if (client->kind != CLIENT_NODE && !client->is_truncated && id[0] != '\0') {
            completion_offer_name(c,
                                  arena_printf(&arena, "client=%s", security_escape(&arena, id)));
        }
    }
}

static const struct placeholder placeholders[] = {
    {"USER", .offer = offer_users},
    {"RESOURCE RESOURCE...", .offer = offer_resources},
    {"ENTITY", .offer = offer_clients},
    {"OPERATIONS", .choices = "producer|consumer|OPERATION|all"},
    {"OPERATION",
     .choices =
         "read|write|create|delete|alter|describe|describe-configs|alter-configs|cluster-action"},
    {.names = nullptr},
};

static const char *format_delete_entry(struct arena *arena, const struct object *o)
{
    return security_delete_command(arena, o->row->item);
}

static const char *format_edit_quota(struct arena *arena, const struct object *o)
{
    const char *deletion = format_delete_entry(arena, o);
    ASSERT(starts_with(deletion, "quota delete "));
    return arena_printf(arena, "quota alter %s=", deletion + strlen("quota delete "));
}

static const char *format_edit_rule(struct arena *arena, const struct object *o)
{
    const struct security_entry *rule = o->row->item;
    return row_actions_append_value(
        arena, arena_printf(arena, "policy alter %s* %s=", rule->prefix, rule->quota),
        policy_format(arena, rule->quota, rule->value));
}

static bool has_acls(const struct view *v)
{
    return !v->model->security.no_authorizer;
}

static void name_principal(const struct view *v, struct screen *s, int row, int first_column)
{
    if (v->model->security.principal != NULL) {
        char *note = TEXT_FORMAT("%sas %s", screen_columns(s) > 90 ? "connected " : "",
                                 TEXT_SAFE(v->model->security.principal));
        screen_put(s, row, MAX(screen_columns(s) - text_cells(note), first_column), STYLE_DIM,
                   note);
    }
}

static const struct row_action menu[] = {
    {KINDS(&object_user), "create a user", "user create ", .input = INPUT_CREATE, .position = 1270},
    {KINDS(&object_user), "change the password", "user alter {id}", .input = INPUT_EDIT},
    {KINDS(&object_user), "block", "user block {id}", .needs_barnabas = true},
    {KINDS(&object_user), "unblock", "user unblock {id}", .needs_barnabas = true},
    {KINDS(&object_user), "delete the credentials", "user delete {id}", .input = INPUT_DELETE},
    {KINDS(&object_acl), "allow access", "acl create ", .input = INPUT_CREATE},
    {KINDS(&object_acl), "deny access", .line = "acl create --deny "},
    {KINDS(&object_acl), "explain a request", .line = "acl check "},
    {KINDS(&object_acl), "delete the ACL", "acl delete {id}", INPUT_DELETE,
     .format = format_delete_entry},
    {KINDS(&object_quota), "create a quota", "quota alter ", .input = INPUT_CREATE},
    {KINDS(&object_quota), "edit the limit", "quota alter {id}=", INPUT_EDIT,
     .format = format_edit_quota},
    {KINDS(&object_quota), "delete the quota", "quota delete {id}", INPUT_DELETE,
     .format = format_delete_entry},
    {KINDS(&object_quota), "create a rule for topics", "policy alter ", .needs_barnabas = true},
    {KINDS(&object_policy), "create a rule", "policy alter ", INPUT_CREATE, .needs_barnabas = true},
    {KINDS(&object_policy), "create a quota", .line = "quota alter "},
    {KINDS(&object_policy), "edit the rule", "policy alter {id}=", INPUT_EDIT,
     .format = format_edit_rule},
    {KINDS(&object_policy), "delete the rule", "policy delete {id}", INPUT_DELETE,
     .format = format_delete_entry},
    {KINDS(&object_token), "create a token", "token create ", .input = INPUT_CREATE},
    {KINDS(&object_token), "renew", "token renew {id} ", .input = INPUT_EDIT, .hint = "renew"},
    {KINDS(&object_token), "delete the token", "token delete {id}", .input = INPUT_DELETE},
    {.label = nullptr},
};

static const struct json_section json_sections[] = {
    {"user list",
     "An array. `acl list` and `quota list` print the elements of its `acls` and `quotas`. If the "
     "list is hidden or cannot be read, the exit status is 3.",
     .view = &view_users},
    {"user list --blocked", "An array of blocked users, by name.", .fields = &blocked_user_fields},
    {"acl check",
     .text =
         "An object.\n\n"
         "| Field | Meaning |\n"
         "|---|---|\n"
         "| `outcome` | `allowed` or `no_authorizer` (exit status 0); `denied`, `not_granted` or "
         "`no_acl_found` (1); `unknown` (3) |\n"
         "| `rule`, `acls` | The deciding ACL or `null`, and all ACLs that cover the resource |\n"
         "| `depends_on_host` | True if no host was given and some hosts get another outcome |\n"
         "| `depends_on_groups` | True if no `member-of=` was given and the members of some group "
         "get another outcome |\n"
         "| `reason`, `caveats` | Text, and an array of texts about what the console cannot see |"},
    {"policy list", "An array. If the list is hidden or cannot be read, the exit status is 3.",
     .section = &section_policies},
    {"token list",
     "An array. If the list is hidden or cannot be read, the exit status is 3. `token export` "
     "prints one object, `{id, password}`.",
     .section = &section_tokens},
    {"cluster describe --certificates",
     "An array with the first certificate to expire in each chain. If the list is hidden or cannot "
     "be read, the exit status is 3.",
     .section = &section_certificates},
    {},
};

const struct feature feature_security = {
    .nouns = NOUNS({"user", "credentials", .takes_passwords = true, .position = 80},
                   {"acl", "access rights", .position = 90},
                   {"quota", "limits for clients", .position = 100},
                   {"policy", "rules for topics", .position = 180},
                   {"token", "delegation tokens", .position = 190}),
    .commands = commands,
    .aliases = ALIASES(
        {"certificates", "cluster describe --certificates", .position = 50},
        {"users", "user list", .position = 230}, {"acls", "acl list", .position = 240},
        {"quotas", "quota list", .position = 250}, {"policies", "policy list", .position = 260},
        {"tokens", "token list", .position = 270}),
    .placeholders = placeholders,
    .actions = ACTIONS(&action_security, &action_token_create, &action_token_expire,
                       &action_token_renew, &action_user_block, &action_user_unblock),
    .views = VIEWS(&view_users, &view_acls, &view_limits, &view_expiry),
    .tabs = TABS({"Security", INPUT_VIEW_0, &view_users, .draw_note = name_principal}),
    .subtabs = SUBTABS({"Topics", 50, "Access", &view_acls, .is_available = has_acls},
                       {"Groups", 60, "Access", &view_acls, .is_available = has_acls},
                       {"Security", 10, "Users", .view = &view_users},
                       {"Security", 20, "ACLs", .view = &view_acls},
                       {"Security", 30, "Limits", .view = &view_limits},
                       {"Security", 40, "Expiry", .view = &view_expiry}),
    .menu = menu,
    .extensions = VIEW_EXTENSIONS(&security_in_all_views),
    .bundle = BUNDLE_LISTINGS({"certificates.json", "cluster describe --certificates", false}),
    .facts = &security_feature_facts,
    .polling = &security_polling,
    .conditions = security_conditions,
    .json_sections = json_sections,
};
