#include "console/features/backups/restore_cluster.h"

#include "console/base/config_value.h"
#include "console/client/admin/configs.h"
#include "console/client/admin/private_apis.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/undo.h"
#include "console/features/security/security.h"

/* The names of rows start with their kind, as those of security entries do. */
#define BLOCK_ROW   "block "
#define DEFAULT_ROW "default "

enum { ROWS_PER_REQUEST = 1000 };

struct cluster_state {
    const struct list_blocked_principals_response *blocks;
    const struct admin_configs *defaults;
};

static void check_defaults(struct action_query *q, const struct admin_result *result,
                           UNUSED void *item)
{
    if (result->code != KAFKA_NONE) {
        err_set(
            &q->error,
            "cannot read the cluster's defaults: %s; --defaults needs AlterConfigs on the cluster",
            kafka_error_name(result->code));
    }
}

void restore_cluster_query(struct action_query *q, const struct catalog *c)
{
    struct cluster_state *state = q->data = arena_alloc(&q->arena, sizeof *state);
    if (c->blocked.count > 0) {
        admin_list_blocked_users(action_query_admin(q, action_query_store, &state->blocks));
    }
    if (c->defaults.count > 0) {
        state->defaults = admin_describe_resource(action_query_admin(q, check_defaults, NULL),
                                                  CONFIG_RESOURCE_BROKER, "", NULL);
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
        const struct admin_resource *all = state->defaults->items;
        const struct admin_config *now = ARRAY_FIND(one, all->configs.items, all->configs.count,
                                                    wire_str_is(saved->name, one->name));
        const char *name = TEXT_FORMAT(DEFAULT_ROW "%s", saved->name.data);
        const char *value = saved->value.data;
        const char *current = now != NULL ? now->value : NULL;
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
    if (plan->row_count > first && alter_acls_review(plan, first, m)) {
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

int restore_cluster_send(struct admin admin, const struct action_plan *plan, int from)
{
    const struct action_row *rows = plan->rows + from;
    int count = 1;
    while (count < MIN(plan->row_count - from, ROWS_PER_REQUEST) && rows[count].detail == NULL &&
           shares_request(rows, &rows[count])) {
        count++;
    }
    if (starts_with(rows->topic, BLOCK_ROW)) {
        admin_block_user(admin, rows->topic + strlen(BLOCK_ROW), false);
    } else if (starts_with(rows->topic, DEFAULT_ROW)) {
        struct resource_change change = {.name = ""};
        FOR_EACH(row, rows, count) {
            *PUSH_ITEM(admin.arena, change.configs) =
                (struct config_change){row->topic + strlen(DEFAULT_ROW), row->to_text};
        }
        admin_alter_configs(admin, CONFIG_RESOURCE_BROKER, &change, 1);
    } else {
        alter_security_send_rows(admin, rows, count);
    }
    return from + count;
}
