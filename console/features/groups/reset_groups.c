/* Resets several groups as one change, like --all-groups of kafka-consumer-groups.sh. Each group is
 * planned and sent as an ordinary reset (reset_offsets.c).
 *
 * Failure modes: a group that cannot be reset, such as an active one, is left out. The first
 * request that fails ends the action, and the remaining rows count as failed. */
#include <fnmatch.h>

#include "common/wire/kafka_error.h"
#include "console/core/engine/change_entry.h"
#include "console/core/engine/undo.h"
#include "console/features/groups/group_rights.h"
#include "console/features/groups/kinds.h"
#include "console/features/groups/offsets_csv.h"
#include "console/features/groups/reset_offsets.h"

enum { MAX_FILE_GROUPS = 100'000 };

/* What the requests of one group need. A whole action for each would take 4 GB for 100,000. */
struct group_reset {
    struct action_spec spec;
    struct action_row *rows;
    int row_count;
    int change_count;
    const void *plan_data;
};

/* The data of a plan: the resets whose rows it lists, in the same order. */
struct group_resets {
    struct group_reset *items;
    int count;
    struct sender *sender;
};

struct sender {
    struct admin_request *request;
    const struct group_resets *resets;
    int index; /* The reset that is being sent, and the index of its first row. */
    int first_row;
    struct action current; /* That reset as an action. */
    bool *failed;
    int done_count;
    admin_request_done_fn *done;
    void *ctx;
};

static void add_group(struct reset *reset, const char *group)
{
    if (group != NULL &&
        (reset->group_count == 0 || strcmp(reset->groups[reset->group_count - 1], group) != 0)) {
        reset->groups[reset->group_count++] = group;
    }
}

static enum err undo(struct action_spec *spec, struct err_text *text)
{
    struct reset *reset = spec->data;
    reset->groups = arena_array(&spec->arena, (size_t)spec->entry->row_count + 1, sizeof(char *));
    FOR_EACH(row, spec->entry->rows, spec->entry->row_count) {
        add_group(reset, row->group);
    }
    return action_reset.replay.undo(spec, text);
}

static void poll_scope(const struct action_spec *spec, struct poll_scope *scope)
{
    const struct reset *reset = spec->data;
    action_reset.reads.poll_scope(spec, scope);
    for (int i = 0; i < reset->group_count; i++) {
        poll_scope_add_group(scope, reset->groups[i]);
    }
}

static bool is_fresh(const struct action_spec *spec, const struct model *m, int64_t since_ms,
                     UNUSED char why[TEXT_MAX])
{
    const struct reset *reset = spec->data;
    struct action_spec one = {0};
    bool fresh = true;
    for (int i = 0; i < reset->group_count && fresh; i++) {
        char error[TEXT_MAX] = ""; /* The plan leaves out a group that cannot be read. */
        fresh = action_spec_set_group(&one, reset->groups[i], NULL) != ERR_NONE ||
                action_group_fresh(&one, m, since_ms, error) || error[0] != '\0';
    }
    return fresh;
}

/* Makes the spec of one group, which borrows from `spec` and `arena`. */
static bool narrow_spec(struct action_spec *one, const struct action_spec *spec, const char *group,
                        struct arena *arena, struct err_text *text)
{
    struct reset *reset = arena_dup(arena, spec->data, sizeof *reset);
    *one = *spec;
    one->ops = &action_reset;
    one->data = reset;
    reset->list = offset_list_of_group(reset->list, group);
    if (spec->undo) {
        struct change_entry *entry = one->entry = arena_dup(arena, spec->entry, sizeof *entry);
        entry->row_count = 0;
        for (int i = spec->entry->row_count - 1; i >= 0; i--) {
            if (str_equal(spec->entry->rows[i].group, group)) {
                entry->rows = &spec->entry->rows[i];
                entry->row_count++;
            }
        }
        action_reset.replay.undo(one, text);
    }
    return action_spec_set_group(one, group, text) == ERR_NONE;
}

static struct action_plan plan_of(const struct group_reset *one)
{
    return (struct action_plan){.rows = one->rows,
                                .row_count = one->row_count,
                                .change_count = one->change_count,
                                .phases = 1u << ACTION_PHASE_OFFSETS,
                                .data = one->plan_data};
}

/* Plans the group of one->spec. Returns true if its rows belong in `plan`. */
static bool plan_group(struct action_plan *plan, struct group_reset *one, const struct model *m,
                       const struct group_reset *shown)
{
    struct err_text why;
    const char *name = one->spec.group;
    const struct model_group *g = model_find_group(m, name);
    const struct action_plan previewed = shown != NULL ? plan_of(shown) : (struct action_plan){0};
    struct action_plan own = {.previewed = shown != NULL ? &previewed : NULL, .arena = plan->arena};
    bool exists = action_reset.plan(&own, &one->spec, m, &why);
    plan->arena = own.arena;
    one->rows = own.rows;
    one->row_count = own.row_count;
    one->change_count = own.change_count;
    one->plan_data = own.data;
    FOR_EACH(o, own.omissions, own.omission_count) {
        action_leave_out(plan, o->name, o->partition, "in group %s, %s", name, o->reason);
    }
    if (own.pending && !plan->pending) {
        PLAN_WAIT(plan, "%s",
                  g != NULL && g->offsets_unconfirmed
                      ? own.notice
                      : "Waiting for the groups' members and offsets.");
    }
    bool is_included = own.possible || own.already_applied;
    bool is_unaffected =
        exists && own.row_count == 0 && (g == NULL || g->offsets_state == MODEL_READ);
    if (!is_included && !is_unaffected && !own.pending) {
        action_leave_out(plan, name, -1, "%s", exists ? own.notice : why.text);
    }
    return is_included;
}

static void merge_rows(struct action_plan *plan, const struct group_resets *resets,
                       const struct model *m)
{
    size_t count = 0;
    int created = 0;
    bool discards = false;
    FOR_EACH(one, resets->items, resets->count) {
        count += (size_t)one->row_count;
        created += model_find_group(m, one->spec.group) == NULL;
    }
    plan->rows = arena_array(&plan->arena, count + 1, sizeof *plan->rows);
    FOR_EACH(one, resets->items, resets->count) {
        plan->change_count += one->change_count;
        FOR_EACH(row, one->rows, one->row_count) {
            discards |= row->detail != NULL && action_row_changes(plan, row);
            plan->rows[plan->row_count] = *row;
            plan->rows[plan->row_count++].group = one->spec.group;
        }
    }
    PLAN_DETAIL(plan, "groups", "%d existing, %d to create", resets->count - created, created);
    plan->possible = plan->change_count > 0;
    plan->already_applied = !plan->possible;
    reset_offsets_declare_effects(plan);
    text_add(plan->notice, "%s",
             !plan->possible ? "Nothing to do: all offsets are already at the target."
             : discards ? "Share groups lose their acknowledgements, and no undo restores them."
                        : "");
}

static bool plan_resets(struct action_plan *plan, const struct action_spec *spec,
                        const struct model *m, struct err_text *text)
{
    const struct reset *reset = spec->data;
    const struct group_resets *shown = plan->previewed == NULL ? NULL : plan->previewed->data;
    struct group_resets *resets = arena_alloc(&plan->arena, sizeof *resets);
    resets->items =
        arena_array(&plan->arena, (size_t)reset->group_count + 1, sizeof *resets->items);
    text_add(plan->title, "Reset the offsets of the groups");
    if (reset->path == NULL || strcmp(spec->group, "*") != 0) {
        text_add(plan->title, " that match %s", TEXT_SAFE(spec->group));
    }
    if (reset->path != NULL) {
        text_add(plan->title, " in ");
        action_add_path(plan, reset->path);
    }
    plan->phases = 1u << ACTION_PHASE_OFFSETS;
    plan->data = resets;
    for (int i = 0; i < reset->group_count; i++) {
        int at = resets->count;
        if (!narrow_spec(&resets->items[at].spec, spec, reset->groups[i], &plan->arena, text)) {
            action_leave_out(plan, reset->groups[i], -1, "%s", text->text);
            continue;
        }
        resets->count += plan_group(plan, &resets->items[at], m,
                                    shown != NULL && at < shown->count ? &shown->items[at] : NULL);
    }
    if (plan->pending) {
        return true;
    }
    merge_rows(plan, resets, m);
    resets->sender = arena_alloc(&plan->arena, sizeof *resets->sender);
    resets->sender->failed = arena_array(&plan->arena, (size_t)plan->row_count + 1, sizeof(bool));
    return true;
}

static void on_group_response(void *ctx, const struct action_response *response);

/* Sends the next group that has changes. Returns false if there is none. */
static bool send_next(struct sender *s)
{
    for (; s->index < s->resets->count; s->index++) {
        const struct group_reset *one = &s->resets->items[s->index];
        if (one->change_count > 0) {
            s->current = (struct action){.spec = one->spec, .plan = plan_of(one)};
            admin_request_init(s->request, s->request->client, &s->current.plan,
                               (struct action_batch){ACTION_PHASE_OFFSETS, 0, one->row_count},
                               on_group_response, s);
            action_reset.send(s->request, &s->current);
            return true;
        }
        s->first_row += one->row_count;
    }
    return false;
}

static void on_group_response(void *ctx, const struct action_response *response)
{
    struct sender *s = ctx;
    const struct group_reset *one = &s->resets->items[s->index++];
    struct action_response total = *response;
    for (int i = 0; i < one->row_count && response->failed != NULL; i++) {
        s->failed[s->first_row + i] = response->failed[i];
    }
    s->first_row += one->row_count;
    s->done_count += response->done;
    if (response->error == ERR_NONE && response->code == KAFKA_NONE && send_next(s)) {
        return;
    }
    /* A transport error must not hide the groups that have been reset. */
    if (response->error != ERR_NONE && s->done_count > 0) {
        total.error = ERR_NONE;
        total.code = response->not_sent ? KAFKA_BROKER_NOT_AVAILABLE : KAFKA_NETWORK_EXCEPTION;
    }
    const char *detail = response->error != ERR_NONE ? response->why : response->message;
    total.message = total.code == KAFKA_NONE ? ""
                                             : TEXT_FORMAT("group %s%s%s", one->spec.group,
                                                           detail[0] == '\0' ? "" : ": ", detail);
    total.done = s->done_count;
    total.failed = s->failed;
    s->done(s->ctx, &total);
}

/* The groups take turns with `r`, so that the executor can free it at any time. */
static void send_requests(struct admin_request *r, const struct action *a)
{
    const struct group_resets *resets = a->plan.data;
    struct sender *s = resets->sender;
    *s = (struct sender){r, resets, .failed = s->failed, .done = r->done, .ctx = r->ctx};
    memcpy(s->failed, r->failed, (size_t)a->plan.row_count * sizeof *s->failed);
    admin_request_free(r);
    send_next(s);
}

static void kafka_command(const struct action *a, struct bytes *out)
{
    const struct group_resets *resets = a->plan.data;
    FOR_EACH(one, resets->items, resets->count) {
        const struct action own = {.spec = one->spec,
                                   .plan = plan_of(one),
                                   .bootstrap = a->bootstrap,
                                   .command_config = a->command_config};
        action_reset.preview.kafka_command(&own, out);
    }
}

const struct action_ops action_reset_groups = {
    .name = "reset-groups",
    .sharing = SHARES_PLAN,
    .reads.poll_scope = poll_scope,
    .reads.is_fresh = is_fresh,
    .reads.awaited_node = "the group coordinators",
    .rights.list = group_rights_list_offsets,
    .plan = plan_resets,
    .preview.kafka_command = kafka_command,
    .send = send_requests,
    .verify = reset_offsets_verify,
    .replay.lasting_effect = "any processing of records by consumers since the reset",
    .replay.undo = undo,
    RESET_OFFSETS_OPS,
};

/* Finds the groups that match the pattern: those of the file, or else those of the cluster. */
static enum err select_groups(struct action_spec *spec, const struct model *m,
                              struct err_text *text)
{
    struct reset *reset = spec->data;
    if (reset->when_stopped) {
        return ERR_FAIL(text, ERR_INVALID, "--when-stopped waits for one group; name that group");
    }
    int count = reset->path != NULL ? reset->list.count : m->group_count;
    reset->groups = arena_array(&spec->arena, (size_t)count + 1, sizeof(char *));
    spec->ops = &action_reset_groups;
    for (int i = 0; i < count; i++) {
        const char *group = reset->path != NULL ? reset->list.items[i].group : m->groups[i].group;
        if (group == NULL) {
            err_set(text, "%.300s has no column for the group; use: group reset GROUP @FILE",
                    reset->path);
            return ERR_INVALID;
        }
        if (fnmatch(spec->group, group, 0) == 0) {
            add_group(reset, arena_strdup(&spec->arena, group));
        }
    }
    if (reset->path != NULL && reset->group_count > MAX_FILE_GROUPS) {
        return ERR_FAIL(text, ERR_INVALID, "%.300s has more than %d groups; split it", reset->path,
                        MAX_FILE_GROUPS);
    }
    if (m->parts[MODEL_GROUPS].state != MODEL_READ) {
        action_set_missing_group_error(m, spec->group, text);
        return ERR_NOT_FOUND;
    }
    err_set(text, "no group matches %.300s", spec->group);
    return reset->group_count == 0 ? ERR_NOT_FOUND : reset_offsets_check_scope(spec, m, text);
}

/* A group id is a pattern if it contains an asterisk and no group has exactly that id. */
static enum err resolve(struct action_spec *spec, const struct model *m, struct err_text *text)
{
    if (model_find_group(m, spec->group) == NULL) {
        return select_groups(spec, m, text);
    }
    spec->ops = &action_reset;
    return action_reset.resolve(spec, m, text);
}

static enum err choose_kind(struct action_spec *spec, UNUSED struct err_text *text)
{
    spec->ops = strchr(spec->group, '*') == NULL ? &action_reset : spec->ops;
    return ERR_NONE;
}

static enum err set_file(struct action_spec *spec, const char *word, struct err_text *text)
{
    RETURN_IF_ERROR(action_spec_set_group(spec, "*", text));
    return reset_offsets_set_target(spec, word, text);
}

const struct action_ops action_reset_matching = {
    .data_size = sizeof(struct reset),
    RESET_OFFSETS_ARGUMENTS,
    .parse = choose_kind,
    .resolve = resolve,
    .reads.poll_scope = poll_scope,
};
const struct action_ops action_reset_file = {
    .data_size = sizeof(struct reset),
    .arguments = {set_file},
    .parameters = reset_offsets_parameters,
    .resolve = select_groups,
    .reads.poll_scope = poll_scope,
};
