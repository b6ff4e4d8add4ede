/* Restarts, pauses, stops or resumes several connectors of one Connect cluster. The spec's marks
 * are their names and patterns, and the plan has one row for each connector.
 *
 * Happy path: one listing gives the plan, the requests are sent one after another, and further
 * listings show that all connectors have settled.
 *
 * Failure modes: a connector that the worker refuses, or that fails afterwards, is reported with
 * its cause and does not hold up the others. Nothing is sent after a request without a clear
 * answer. */
#include "console/features/connect/connector_set.h"

#include <fnmatch.h>

#include "common/wire/kafka_error.h"
#include "console/client/config/cluster_context.h"
#include "console/core/engine/action_rest.h"
#include "console/core/engine/change_entry.h"
#include "console/core/engine/undo.h"
#include "console/features/connect/connect_config.h"
#include "console/features/connect/connect_poller.h"
#include "console/features/connect/connector_action.h"
#include "console/features/connect/kinds.h"
#include "console/features/connect/responses.h"

#define RESTART "restart" /* The to_text of a row that sets no state. */

/* The `data` of a row. */
struct row_request {
    const char *path;
    char *refusal; /* TEXT_MAX bytes: why the worker has not accepted the request, or empty. */
};
#define REQUEST_OF(row) ((const struct row_request *)(row)->data)

/* The spec->queried. */
struct connector_set {
    const struct settings *settings;
    struct connect_endpoint endpoint;
    struct connect_listing listing;
    struct model_connect all; /* Sorted by id. */
};

static void read_listing(struct action_query *q, const struct rest_response *r, UNUSED void *item)
{
    struct connector_set *set = q->data;
    if (connector_repeats_query(q, r)) {
        return;
    }
    set->listing =
        (struct connect_listing){set->endpoint.name, r->body, NULL, connector_new_object(q)};
    const char *error = r->error != ERR_NONE
                            ? connect_parse_error(&q->arena, r)
                            : connect_parse_listing(&q->arena, &set->listing, &set->all);
    err_set(&q->error, "%s", secret_text_mask(&q->arena, "", text_or(error, "")));
    ARRAY_SORT(set->all.connectors, set->all.connector_count, connector_compare);
}

static void query(struct action_query *q, const struct action_spec *spec,
                  UNUSED const struct model *m)
{
    const struct connector_args *args = spec->data;
    struct connector_set *set = q->data = arena_alloc(&q->arena, sizeof *set);
    set->settings = q->action->host->target->settings;
    if (connect_config_resolve(set->settings, args->id, &set->endpoint, &q->error) != NULL) {
        action_rest_query(q, "GET", CONNECT_LISTING_PATH, NULL, read_listing, NULL);
    }
}

static const struct model_connector *find_connector(const struct connector_set *set, const char *id)
{
    return ARRAY_SEARCH(&(struct model_connector){.id = id}, set->all.connectors,
                        set->all.connector_count, connector_compare);
}

/* Sets selected[i] if `word` means connector i. An existing name is never read as a pattern. */
static bool select_connectors(const struct connector_set *set, const char *word, bool *selected,
                              struct err_text *text)
{
    struct connect_endpoint endpoint;
    const char *name = connect_config_resolve(set->settings, word, &endpoint, text);
    if (name == NULL || !str_equal(endpoint.name, set->endpoint.name)) {
        return ERR_FAIL(text, false,
                        "%s is not in Connect cluster %s; change one cluster at a time", word,
                        set->endpoint.name);
    }
    bool is_pattern = strchr(name, '*') != NULL && json_object_get(set->listing.body, name) == NULL;
    bool matches = false;
    FOR_EACH(c, set->all.connectors, set->all.connector_count) {
        if (is_pattern ? fnmatch(name, c->name, 0) == 0 : str_equal(name, c->name)) {
            matches = selected[c - set->all.connectors] = true;
        }
    }
    return matches ||
           ERR_FAIL(text, false, "no connector matches %s; see `barnabas connector list`", word);
}

/* Plans to give `c` the state `wanted`, or to restart it if that is NULL. */
static void plan_connector(struct action_plan *plan, const struct connector_args *args,
                           const struct model_connector *c, const char *wanted)
{
    const char *state = connect_state_names[c->status.state];
    const char *worst = connect_state_names[connector_worst_status(c)->state];
    if (args->only_failed ? !str_equal(worst, "FAILED") : str_equal(state, wanted)) {
        return;
    }
    if (!connector_is_addressable(c->name)) {
        action_leave_out(plan, c->id, -1, "Kafka Connect cannot address this name");
    } else if (wanted == NULL && c->status.state == CONNECT_STOPPED) {
        action_leave_out(plan, c->id, -1, "a restart does not start a stopped connector");
    } else if (wanted != NULL && !connector_is_target_state(wanted)) {
        action_leave_out(plan, c->id, -1, "no request sets the state %s", wanted);
    } else {
        struct action_row *row = action_resource_row(plan, c->id, wanted == NULL ? worst : state,
                                                     text_or(wanted, RESTART));
        row->detail = row->topic;
        struct row_request request = {
            arena_printf(&plan->arena, "/connectors/%s/%s%s", rest_escape(&plan->arena, c->name),
                         connector_verb(wanted),
                         wanted == NULL ? CONNECTOR_RESTART_QUERY(args) : ""),
            text_format(arena_alloc(&plan->arena, TEXT_MAX), "its request was not sent")};
        row->data = arena_dup(&plan->arena, &request, sizeof request);
        plan->possible = plan->needs_verification = true;
    }
}

static bool plan_undo(struct action_plan *plan, const struct action_spec *spec)
{
    action_resource_begin(plan, spec->entry->row_count + 1);
    FOR_EACH(row, spec->entry->rows, spec->entry->row_count) {
        const struct model_connector *c = find_connector(spec->queried, row->topic);
        if (c == NULL) {
            action_leave_out(plan, row->topic, -1, "it has been deleted");
        } else if (undo_restores_text(plan, row, connect_state_names[c->status.state])) {
            plan_connector(plan, spec->data, c, text_or(row->from_text, "UNKNOWN"));
        }
    }
    return true;
}

static bool plan_set(struct action_plan *plan, const struct action_spec *spec,
                     UNUSED const struct model *m, struct err_text *text)
{
    const struct connector_args *args = spec->data;
    const struct connector_set *set = spec->queried;
    if (spec->undo) {
        return plan_undo(plan, spec);
    }
    bool *selected = arena_array(&plan->arena, (size_t)set->all.connector_count + 1, sizeof(bool));
    FOR_EACH(mark, spec->marks, spec->mark_count) {
        if (!select_connectors(set, mark->topic, selected, text)) {
            return false;
        }
    }
    action_resource_begin(plan, set->all.connector_count + 1);
    for (int i = 0; i < set->all.connector_count; i++) {
        if (selected[i]) {
            plan_connector(plan, args, &set->all.connectors[i], args->state);
        }
    }
    const char *verb = connector_verb(args->state);
    text_add(plan->title, "%c%s %d %sconnector%s", toupper(verb[0]), verb + 1, plan->row_count,
             args->only_failed ? "failed " : "", text_plural(plan->row_count));
    if (plan->row_count == 0) {
        PLAN_NOTHING_TO_DO(plan, "%s.",
                           args->only_failed ? "nothing has failed" : "all have this state");
    }
    struct connect_endpoint clusters[CONNECT_MAX_CLUSTERS];
    if (connect_config_list(set->settings, clusters) > 1) {
        PLAN_NOTE(plan, "This covers only Connect cluster %s; CLUSTER/* selects another.",
                  set->endpoint.name);
    }
    return true;
}

static void send_next(struct admin_request *r, const struct action *a)
{
    ASSERT(r->result_count < a->plan.row_count);
    const struct action_row *row = &a->plan.rows[r->result_count];
    action_rest_send(r, a, str_equal(row->to_text, RESTART) ? "POST" : "PUT", REQUEST_OF(row)->path,
                     NULL);
}

/* Keeps a refusal for advance(). The engine sees a success if any request was accepted. */
static void read_response(struct admin_request *r, const struct rest_response *response)
{
    const struct action *a = *(const struct action *const *)r->data;
    const struct connector_set *set = a->spec.queried;
    const struct action_row *row = &a->plan.rows[r->result_count++];
    char *refusal = REQUEST_OF(row)->refusal;
    refusal[0] = '\0';
    if (response->error != ERR_NONE) {
        const struct model_connector *c = find_connector(set, row->topic);
        struct connector_secrets secrets =
            connect_find_secrets(&set->listing, c == NULL ? NULL : c->name);
        text_format(
            refusal, "%s",
            connector_secret_scrub(&r->arena, connect_parse_error(&r->arena, response), &secrets));
        err_set(&r->message, "connector %s (request %d of %d): %s", row->topic, r->result_count,
                a->plan.row_count, refusal);
    }
    r->result.done += response->error == ERR_NONE;
    r->result.code = r->result.done > 0 ? KAFKA_NONE : r->result.code;
    if (response->status != 0 && !response->is_outcome_unknown &&
        r->result_count < a->plan.row_count) {
        send_next(r, a);
    }
}

static void send_first(struct admin_request *r, const struct action *a)
{
    r->read_response = read_response;
    r->data = arena_dup(&r->arena, &a, sizeof(void *));
    send_next(r, a);
}

/* Explains in `why` any result before CONNECTOR_IDLE. */
static enum connector_progress check_row(const struct action *a, const struct action_row *row,
                                         char why[TEXT_MAX])
{
    const struct model_connector *c = find_connector(a->spec.queried, row->topic);
    if (c == NULL) {
        text_format(why, "it has been deleted");
        return CONNECTOR_FAILING;
    }
    struct connector_args wanted = {.state =
                                        str_equal(row->to_text, RESTART) ? NULL : row->to_text};
    return connector_check_status(c, &wanted, false, why);
}

static enum batch_step advance(struct action *a, UNUSED const struct model *m, char why[TEXT_MAX])
{
    enum connector_progress least = CONNECTOR_READY;
    bool starts_tasks = false;
    FOR_EACH(row, a->plan.rows, a->plan.row_count) {
        if (REQUEST_OF(row)->refusal[0] == '\0') {
            least = MIN(least, check_row(a, row, why));
            starts_tasks |= str_equal(row->to_text, RESTART) || str_equal(row->to_text, "RUNNING");
        }
    }
    /* One failure must not end the wait for the others, so it counts as possibly stale. */
    if (!connector_has_settled(a, least, true, starts_tasks)) {
        return BATCH_STEP_WAIT;
    }
    for (struct action_row *row = a->plan.rows; row < a->plan.rows + a->plan.row_count; row++) {
        text_format(why, "%s", REQUEST_OF(row)->refusal);
        if (why[0] != '\0' || check_row(a, row, why) < CONNECTOR_IDLE) {
            row->state = ACTION_ROW_FAILED;
            action_leave_out(
                &a->plan, row->topic, -1, "%s%s",
                REQUEST_OF(row)->refusal[0] == '\0' ? "the request was accepted, but " : "", why);
        }
    }
    batch_mark_rows(a, ACTION_ROW_DONE);
    return BATCH_STEP_END;
}

static bool verify(const struct action *a, UNUSED const struct model *m, char now[TEXT_MAX])
{
    int ready = ARRAY_SUM(int, row, a->plan.rows, a->plan.row_count,
                          check_row(a, row, TEXT_BUFFER) >= CONNECTOR_IDLE);
    text_add(now, "%d of %d in the planned state", ready, a->plan.row_count);
    return action_progress(a).left == 0;
}

#define SET_OPS(kind)                                                                              \
    CONNECTOR_SERVICE_OPS(kind), .reads.query = query, .plan = plan_set, .send = send_first,       \
                                 .advance = advance, .verify = verify,                             \
                                 .outcome.state_label = "connectors"
const struct action_ops action_connectors_restart = {
    SET_OPS("restart-many"), .sharing = SHARES_TITLE, .outcome.done = connector_report_restart,
    .replay.irreversible = "a restart cannot be reversed"};
const struct action_ops action_connectors_state = {SET_OPS("state-many"), .sharing = SHARES_PLAN,
                                                   .replay.undo = connector_undo};

enum err connector_set_resolve(struct action_spec *spec, UNUSED const struct model *m,
                               struct err_text *text)
{
    struct connector_args *args = spec->data;
    args->id = spec->mark_count > 0 ? spec->marks[0].topic : args->id;
    if (args->has_task && spec->mark_count > 1) {
        return ERR_FAIL(text, ERR_INVALID, "a task number applies to only one connector");
    }
    if (!spec->undo && !args->has_task && (spec->mark_count > 1 || strchr(args->id, '*') != NULL)) {
        spec->ops = args->state == NULL ? &action_connectors_restart : &action_connectors_state;
    }
    return ERR_NONE;
}
