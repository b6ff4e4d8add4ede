/* `user block` and `user unblock`. They end when every node has applied the change. */

#include "console/client/admin/private_apis.h"
#include "console/core/app/output/list_options.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/change_entry.h"
#include "console/core/engine/consequences.h"
#include "console/core/term/column.h"
#include "console/features/security/commands.h"
#include "console/features/security/facts.h"
#include "console/features/security/kinds.h"
#include "console/features/security/security_syntax.h"

enum { CONFIRMATION_TIMEOUT_MS = 5000 };

static enum err set_user(struct action_spec *spec, const char *word, UNUSED struct err_text *text)
{
    *(const char **)spec->data =
        arena_printf(&spec->arena, SECURITY_USER_PREFIX "%s",
                     security_unescape(&spec->arena, security_user_name(word)));
    return ERR_NONE;
}

int user_block_list(const struct options *o)
{
    LOCAL_ADMIN(admin, &o->target, o->timeout_ms);
    const struct admin_result *result = admin_list_blocked_users(admin);
    const struct list_blocked_principals_response *listed = result->response;
    struct err_text error;
    if (!admin_check(result, &error)) {
        PRINT_ERROR("%s", TEXT_SAFE(error.text));
        return 3;
    }
    struct table table;
    list_options_begin_table(&table, &blocked_user_fields, admin.arena);
    FOR_EACH_ITEM(p, listed->principals) {
        table_add(&table, (struct row){{"", 0}, p, NULL});
    }
    FOR_EACH_ITEM(id, listed->unconfirmed_nodes) {
        PRINT_ERROR("node %d has not confirmed that it enforces this list", (int)*id);
    }
    int status = list_options_print(o, &table) ? listed->unconfirmed_nodes.count > 0 : 2;
    return fflush(stdout) == 0 ? status : 3;
}

static void query(struct action_query *q, UNUSED const struct action_spec *spec,
                  UNUSED const struct model *m)
{
    admin_list_blocked_users(action_query_admin(q, action_query_store, &q->data));
}

static const char *block_state_of(const struct action_spec *spec)
{
    const struct list_blocked_principals_response *list = spec->queried;
    return ARRAY_ANY(p, list->principals.items, list->principals.count,
                     wire_str_is(p->name, *(const char **)spec->data))
               ? "blocked"
               : "not blocked";
}

/* A misspelt name would be blocked successfully, and leave the intended user connected. */
static void warn_if_user_unknown(struct action_plan *plan, const struct model *m,
                                 const char *principal)
{
    bool is_waiting = false;
    for (int kind = 0; kind <= SECURITY_QUOTA; kind++) {
        const struct model_part *part = &m->parts[security_kinds[kind].part];
        if (security_of_principal(m->security.entries[kind], principal).count > 0) {
            return;
        }
        is_waiting |= part->state != MODEL_READ && part->error == NULL;
    }
    plan->pending = is_waiting;
    plan->possible = !is_waiting;
    PLAN_NOTE(plan, "%s",
              is_waiting
                  ? "Waiting for the list of users."
                  : "Check the spelling: no visible SCRAM user, ACL or quota has this name.");
}

static bool plan_block(struct action_plan *plan, const struct action_spec *spec,
                       const struct model *m, UNUSED struct err_text *text)
{
    const char *principal = *(const char **)spec->data;
    bool blocks = spec->ops == &action_user_block;
    const char *wanted = blocks ? "blocked" : "not blocked";
    action_resource_begin(plan, 1);
    action_resource_row(plan, principal, block_state_of(spec), wanted);
    text_add(plan->title, "%s %s", blocks ? "Block" : "Unblock", TEXT_SAFE(principal));
    plan->possible = plan->needs_verification = true;
    if (str_equal(block_state_of(spec), wanted)) {
        text_add(plan->notice, "The user is %s now, so this only checks the nodes.", wanted);
        plan->irreversible = "it changes nothing";
    } else {
        text_add(plan->notice,
                 "%s passwords, certificates and tokens, including the tokens that it "
                 "requested for others.",
                 blocks ? "Every node will close the user's connections, and refuse its"
                        : "Every node will again accept the user's");
    }
    if (blocks) {
        PLAN_EFFECT(plan, EFFECT_USES_PRINCIPAL, .name = principal);
        warn_if_user_unknown(plan, m, principal);
    }
    return true;
}

static void send_request(struct admin_request *r, const struct action *a)
{
    admin_block_user(admin_request_admin(r, NULL), a->plan.rows->topic,
                     a->spec.ops == &action_user_unblock);
}

static bool verify(const struct action *a, UNUSED const struct model *m, char now[TEXT_MAX])
{
    const struct list_blocked_principals_response *list = a->spec.queried;
    int count = list->unconfirmed_nodes.count;
    text_add(now, "the user is %s%s", block_state_of(&a->spec),
             count > 0 ? ", but these nodes have not confirmed it: "
             : str_equal(block_state_of(&a->spec), "blocked") ? " on every node"
                                                              : " on any node");
    action_brokers_list(now, (struct action_brokers){list->unconfirmed_nodes.items, count});
    return count == 0 && str_equal(block_state_of(&a->spec), a->plan.rows->to_text);
}

static enum batch_step await_nodes(struct action *a, const struct model *m, char why[TEXT_MAX])
{
    batch_mark_rows(a, ACTION_ROW_DONE);
    return verify(a, m, why)                                        ? BATCH_STEP_END
           : m->taken_ms - a->response_ms < CONFIRMATION_TIMEOUT_MS ? BATCH_STEP_WAIT
                                                                    : BATCH_STEP_STOP;
}

static enum err replan_block(struct action_spec *spec, struct err_text *text)
{
    if (spec->entry->row_count != 1) {
        return ERR_FAIL(text, ERR_CORRUPT, "the change entry does not name one user");
    }
    bool blocks = (spec->ops == &action_user_block) != spec->undo;
    *(const char **)action_spec_set_kind(spec, blocks ? &action_user_block : &action_user_unblock) =
        spec->entry->rows->topic;
    return ERR_NONE;
}

#define BLOCKING                                                                                   \
    .data_size = sizeof(const char *), .arguments = {set_user}, .reads.query = query,              \
    .plan = plan_block, .send = send_request, .can_validate = true, .advance = await_nodes,        \
    .verify = verify, .outcome.advice = action_common_advice,                                      \
    .replay.lasting_effect = "what the user was allowed or denied in the meantime",                \
    .replay.undo = replan_block, .replay.resume = replan_block

const struct action_ops action_user_block = {BLOCKING, .name = "user-block", .sharing = SHARES_PLAN,
                                             .reads.needs.parts = SECURITY_ENTRY_PARTS,
                                             .rights.on_cluster = ACL_ALTER};
const struct action_ops action_user_unblock = {
    BLOCKING, .name = "user-unblock", .sharing = SHARES_PLAN, .rights.on_cluster = ACL_ALTER};
