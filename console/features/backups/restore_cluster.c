#include "console/features/backups/restore_cluster.h"

#include "common/wire/messages/block_principal.h"
#include "common/wire/messages/describe_configs.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "common/wire/messages/list_blocked_principals.h"
#include "common/wire/reflection.h"
#include "console/base/config_value.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/undo.h"
#include "console/features/security/alter_security.h"

/* The names of rows start with their kind, as those of security entries do. */
#define BLOCK_ROW   "block "
#define DEFAULT_ROW "default "

enum { ROWS_PER_REQUEST = 1000 };

struct cluster_state {
    const struct list_blocked_principals_response *blocks;
    struct describe_configs_response defaults;
};

static void read_blocks(struct action_query *q, const void *response, void *item)
{
    struct cluster_state *state = item;
    state->blocks =
        restore_api_copy_response(WIRE_LIST_BLOCKED_PRINCIPALS, response, &q->arena, &q->error);
}

static void read_defaults(struct action_query *q, const void *response, void *item)
{
    struct cluster_state *state = item;
    wire_value_copy(wire_value_of(&wire_describe_configs_response, 1, &state->defaults),
                    wire_value_view(&wire_describe_configs_response, 1, response), &q->arena);
    enum kafka_error code = RESOURCE_RESULT_AT(state->defaults.results, 0).code;
    if (code != KAFKA_NONE) {
        err_set(
            &q->error,
            "cannot read the cluster's defaults: %s; --defaults needs AlterConfigs on the cluster",
            kafka_error_name(code));
    }
}

void restore_cluster_query(struct action_query *q, const struct catalog *c)
{
    static const struct list_blocked_principals_request all_blocks;
    q->data = arena_alloc(&q->arena, sizeof(struct cluster_state));
    if (c->blocked.count > 0) {
        action_query_send(q, cluster_any(), WIRE_LIST_BLOCKED_PRINCIPALS, 0, &all_blocks,
                          read_blocks, q->data);
    }
    if (c->defaults.count > 0) {
        struct describe_configs_request *body = arena_alloc(&q->arena, sizeof *body);
        *ITEMS_NEW(&q->arena, body->resources, 1) = (struct describe_configs_request_resource){
            CONFIG_RESOURCE_BROKER, wire_str(""), .configuration_keys.count = -1};
        action_query_send(q, cluster_any(), WIRE_DESCRIBE_CONFIGS, INT16_MAX, body, read_defaults,
                          q->data);
    }
}

bool restore_cluster_check(const struct catalog *c, struct err_text *text)
{
    if (c->source->time_ms < 0 && (c->options.with_acls || c->options.with_quotas)) {
        return ERR_FAIL(text, false,
                        "the backup has no intact description of its cluster; create the ACLs and "
                        "quotas yourself, and omit --acls and --quotas");
    }
    if (!catalog_has_settings(c) && (c->options.with_defaults || c->options.with_policies)) {
        return ERR_FAIL(text, false,
                        "the backup has no intact description of its cluster, or release 0.10.0 "
                        "wrote it; set the defaults and policies yourself, and omit --defaults and "
                        "--policies");
    }
    return true;
}

static void plan_defaults(struct action_plan *plan, const struct catalog *c,
                          const struct cluster_state *state)
{
    int first = plan->row_count;
    FOR_EACH_ITEM(saved, c->defaults) {
        const struct describe_configs_response_result *all = state->defaults.results.items;
        const struct describe_configs_response_config *now = ARRAY_FIND(
            one, all->configs.items, all->configs.count, wire_str_equal(one->name, saved->name));
        const char *name = TEXT_FORMAT(DEFAULT_ROW "%.*s", saved->name.size, saved->name.data);
        const char *value = wire_str_dup(&plan->arena, saved->value);
        const char *current = now != NULL ? wire_str_dup(&plan->arena, now->value) : NULL;
        if (now == NULL) {
            action_resource_row(plan, name, NULL, value);
        } else if (!config_value_equal(current, value)) {
            action_leave_out(plan, name, -1, "it is already set to %s",
                             text_or(current, "a hidden value"));
        }
    }
    if (plan->row_count > first) {
        PLAN_NOTE(plan,
                  "The defaults also apply to existing topics, and can delete their records.");
        text_format(plan->confirm_name, "cluster");
    }
}

static struct principal_list plan_blocks(struct action_plan *plan, const struct catalog *c,
                                         const struct cluster_state *state)
{
    struct principal_list blocked = {0};
    ITEMS_RESERVE(&plan->arena, blocked, c->blocked.count);
    FOR_EACH_ITEM(name, c->blocked) {
        bool exists = ARRAY_ANY(one, state->blocks->principals.items,
                                state->blocks->principals.count, wire_str_is(one->name, *name));
        if (!exists && c->options.with_acls) {
            action_resource_row(plan, arena_printf(&plan->arena, BLOCK_ROW "%s", *name), NULL,
                                "blocked");
        }
        if (exists || c->options.with_acls) {
            blocked.items[blocked.count++] = *name;
        }
    }
    return blocked;
}

static void plan_entries(struct action_plan *plan, const struct catalog *c, const struct model *m,
                         enum security_kind kind)
{
    FOR_EACH_ITEM(e, c->entries) {
        if (e->kind != kind) {
            continue;
        }
        const struct security_entry *now = security_find(m->security.entries[kind], e);
        if (e->value == NULL) {
            action_leave_out(plan, e->name, -1, "this release cannot read its saved value");
        } else if (now == NULL) {
            alter_security_add_row(plan, m, e, e->value);
        } else if (strcmp(now->value, e->value) != 0) {
            action_leave_out(plan, e->name, -1, "it is already set to %s", now->value);
        }
    }
}

/* The ACLs come last, because they would admit a blocked principal, and can lock the operator out.
 */
struct principal_list restore_cluster_plan(struct action_plan *plan, const struct action_spec *spec,
                                           const struct catalog *c, const struct model *m)
{
    plan_defaults(plan, c, spec->queried);
    struct principal_list blocked = plan_blocks(plan, c, spec->queried);
    plan_entries(plan, c, m, SECURITY_QUOTA);
    int first = plan->row_count;
    if (c->options.with_acls) {
        plan_entries(plan, c, m, SECURITY_ACL);
    }
    if (plan->row_count > first && alter_security_review_acls(plan, first, m)) {
        text_format(plan->confirm_name, "cluster");
    }
    return blocked;
}

void restore_cluster_plan_policies(struct action_plan *plan, const struct catalog *c,
                                   const struct model *m)
{
    if (c->options.with_policies) {
        plan_entries(plan, c, m, SECURITY_POLICY);
    }
}

void restore_cluster_format_row(const struct action_row *row, char out[TEXT_MAX])
{
    if (starts_with(row->topic, BLOCK_ROW)) {
        text_add(out, "(new)");
    } else if (starts_with(row->topic, DEFAULT_ROW)) {
        text_add(out, "not set -> %s", TEXT_SAFE(row->to_text));
    } else {
        alter_security_format_row(row, out);
    }
}

/* Defaults, and the rules of policies, share a request because they constrain each other. */
static bool shares_request(const struct action_row *first, const struct action_row *row)
{
    static const char *const kinds[] = {DEFAULT_ROW, "acl ", "policy "};
    return ARRAY_ANY(kind, kinds, ARRAY_LENGTH(kinds),
                     starts_with(first->topic, *kind) && starts_with(row->topic, *kind));
}

int16_t restore_cluster_send(struct admin_request *r, int from, int *to)
{
    const struct action_row *rows = r->plan->rows + from;
    int count = 1;
    while (count < MIN(r->plan->row_count - from, ROWS_PER_REQUEST) && rows[count].detail == NULL &&
           shares_request(rows, &rows[count])) {
        count++;
    }
    *to = from + count;
    if (starts_with(rows->topic, BLOCK_ROW)) {
        ADMIN_BODY(r, block_principal_request, body);
        body->principal = wire_str(rows->topic + strlen(BLOCK_ROW));
        admin_request_send(r, cluster_any(), WIRE_BLOCK_PRINCIPAL, 0, body);
        return WIRE_BLOCK_PRINCIPAL;
    }
    if (starts_with(rows->topic, DEFAULT_ROW)) {
        struct resource_change change = {.name = ""};
        ADMIN_ARRAY(r, change.configs, count);
        for (int i = 0; i < count; i++) {
            change.configs.items[i] =
                (struct config_change){rows[i].topic + strlen(DEFAULT_ROW), rows[i].to_text};
        }
        resource_requests_alter_configs(r, cluster_any(), CONFIG_RESOURCE_BROKER, &change, 1);
        return WIRE_INCREMENTAL_ALTER_CONFIGS;
    }
    return alter_security_send_rows(r, from, *to);
}

struct resource_result restore_cluster_result(int16_t api_key, const void *body, int row)
{
    if (api_key == WIRE_BLOCK_PRINCIPAL) {
        const struct block_principal_response *response = body;
        return (struct resource_result){response->error_code, response->error_message};
    }
    if (api_key == WIRE_INCREMENTAL_ALTER_CONFIGS) {
        const struct incremental_alter_configs_response *response = body;
        return RESOURCE_RESULT_AT(response->responses, 0);
    }
    return alter_security_result(api_key, body, row);
}
