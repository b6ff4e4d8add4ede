/* `set-aside purge`: erases set-aside items.
 *
 * Happy path: each batch has items of one broker, and ends when that broker no longer lists them.
 *
 * Failure modes: a broker whose items are unknown is left out, so the result is partial. The action
 * stops if a broker refuses an item, stops answering, or makes no progress. */
#include "common/wire/kafka_error.h"
#include "console/client/admin/private_apis.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/consequences.h"
#include "console/core/engine/undo.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/storage/set_aside_report.h"
#include "console/features/set_aside/kinds.h"
#include "console/features/set_aside/set_aside_filter.h"

enum { BATCH_ITEMS = 500 };

/* The `data` of a row. */
struct purged_item {
    struct purge_set_aside_request_item named;
    int32_t broker;
    int32_t offline_dirs; /* The broker's, when the plan was made. */
};

struct purge {
    struct word_list words;
    struct set_aside_filter filter;
};

static const struct parameter parameters[] = {
    {PARAMETER_ARGUMENT, STORED_IN(struct purge, words)},
    {.name = nullptr},
};

static enum err parse(struct action_spec *spec, struct err_text *text)
{
    struct purge *p = spec->data;
    bool is_valid =
        set_aside_filter_parse(&p->filter, p->words.items, p->words.count, &spec->arena, text);
    spec->broker = p->filter.broker;
    return is_valid ? ERR_NONE : ERR_INVALID;
}

static bool selects_broker(const struct action_spec *spec, const struct model_broker *b)
{
    return spec->broker == MODEL_NO_BROKER || spec->broker == b->id;
}

static bool is_fresh(const struct action_spec *spec, const struct model *m, int64_t since_ms,
                     UNUSED char why[TEXT_MAX])
{
    FOR_EACH(b, m->brokers, m->broker_count) {
        const struct set_aside_report *r = set_aside_report_of(b);
        if (selects_broker(spec, b) && model_broker_responds(m, b->id) &&
            (r->requested_ms < since_ms || (r->error == NULL && !r->is_listed))) {
            return false;
        }
    }
    return true;
}

/* A held topic yields its space to producers, but has no other copy. */
static bool may_be_last_replica(const struct set_aside_entry *item)
{
    return item->state != SET_ASIDE_ERASING &&
           (item->state != SET_ASIDE_RECLAIMABLE ||
            (item->kind != SET_ASIDE_UNASSIGNED && item->kind != SET_ASIDE_STRAY));
}

static void add_row(struct action_plan *plan, const struct set_aside_report *r,
                    const struct set_aside_entry *item)
{
    struct purged_item purged = {{wire_str(arena_strdup(&plan->arena, item->log_dir)),
                                  wire_str(arena_strdup(&plan->arena, item->name))},
                                 item->broker,
                                 r->offline_dirs};
    const struct purged_item *previous =
        plan->row_count % BATCH_ITEMS > 0 ? plan->rows[plan->row_count - 1].data : NULL;
    const char *name = item->topic[0] != '\0'
                           ? TEXT_FORMAT("%s-%d", item->topic, (int)item->partition)
                           : item->name;
    struct action_row *row = action_resource_row(
        plan, item->id,
        TEXT_FORMAT("%s on broker %d, %s, %s, %s", name, (int)item->broker,
                    set_aside_kind_name((int)item->kind), set_aside_state_name((int)item->state),
                    TEXT_SIZE(item->size_bytes)),
        NULL);
    row->data = arena_dup(&plan->arena, &purged, sizeof purged);
    row->topic_id = item->topic_id;
    row->joins_previous = previous != NULL && previous->broker == item->broker;
}

static void add_rows(struct action_plan *plan, const struct action_spec *spec,
                     const struct model *m)
{
    const struct set_aside_filter *f = &((const struct purge *)spec->data)->filter;
    action_resource_begin(
        plan, ARRAY_SUM(int, b, m->brokers, m->broker_count, set_aside_report_of(b)->item_count));
    FOR_EACH(b, m->brokers, m->broker_count) {
        const struct set_aside_report *r = set_aside_report_of(b);
        const char *gap = set_aside_report_gap(m, b);
        if (gap != NULL && f->id_count == 0 && selects_broker(spec, b)) {
            action_leave_out(plan, TEXT_FORMAT("broker %d", (int)b->id), -1, "it %s", gap);
        }
        FOR_EACH(item, r->items, r->item_count) {
            if (!set_aside_filter_matches(f, item)) {
                continue;
            }
            add_row(plan, r, item);
            PLAN_EFFECT(plan, EFFECT_ERASES_COPY, .records = MODEL_NONE, .bytes = item->size_bytes);
            if (may_be_last_replica(item)) {
                bool has_one_topic =
                    item->topic[0] != '\0' &&
                    (plan->confirm_name[0] == '\0' || str_equal(plan->confirm_name, item->topic));
                text_format(plan->confirm_name, "%s", has_one_topic ? item->topic : "cluster");
            }
        }
    }
}

static bool plan_purge(struct action_plan *plan, const struct action_spec *spec,
                       const struct model *m, struct err_text *text)
{
    const struct set_aside_filter *f = &((const struct purge *)spec->data)->filter;
    text_add(plan->title, "Purge set-aside data");
    if (m->loading || !is_fresh(spec, m, spec->now_ms, TEXT_BUFFER)) {
        PLAN_WAIT(plan, "Waiting for the brokers to list their items.");
        return true;
    }
    if ((spec->broker != MODEL_NO_BROKER && action_find_broker(spec, m, text) == NULL) ||
        ARRAY_ANY(id, f->ids, f->id_count, set_aside_filter_find(f, m, *id, text) == NULL)) {
        return false;
    }
    add_rows(plan, spec, m);
    plan->batch_rows = 1;
    plan->needs_verification = true;
    if (plan->row_count == 0) {
        PLAN_NOTHING_TO_DO(plan, "no item matches.");
    } else if (plan->confirm_name[0] != '\0') {
        PLAN_ALLOW(plan, "This may be the last copy of these records. They will be erased "
                         "permanently, and no undelete or adoption can bring them back.");
    } else {
        PLAN_ALLOW(plan, "The cluster no longer needs these copies.");
    }
    action_warn_hidden_topics(plan, m);
    return true;
}

static void read_purge(struct admin_request *r, const struct admin_result *result)
{
    const struct purge_set_aside_response *response = result->response;
    for (int i = r->batch.from; i < r->batch.to; i++) {
        bool is_accepted = i - r->batch.from < response->accepted_count;
        admin_request_add_row_result(r, i, is_accepted ? KAFKA_NONE : result->code,
                                     result->message);
    }
    if (result->code == KAFKA_NONE) {
        r->result.failed = NULL; /* The rows are accepted, but not done yet. */
    }
}

static void send_purge(struct admin_request *r, UNUSED const struct action *a)
{
    const struct purged_item *first = r->plan->rows[r->batch.from].data;
    struct purge_set_aside_request body = {.only_reclaimable = r->plan->confirm_name[0] == '\0'};
    FOR_EACH_BATCH_ROW(row, r->plan, r->batch) {
        const struct purged_item *item = row->data;
        ASSERT(item->broker == first->broker);
        *PUSH_ITEM(&r->arena, body.items) = item->named;
    }
    admin_purge_set_aside(admin_request_admin(r, read_purge), first->broker, body);
}

static bool is_erased(const struct model *m, const struct purged_item *purged)
{
    const struct set_aside_report *r = set_aside_report_of(model_find_broker(m, purged->broker));
    return r->is_listed && r->is_measured && r->offline_dirs <= purged->offline_dirs &&
           !ARRAY_ANY(item, r->items, r->item_count,
                      str_equal(purged->named.name.data, item->name) &&
                          str_equal(purged->named.log_dir.data, item->log_dir));
}

static enum batch_step await_erasure(struct action *a, const struct model *m, char why[TEXT_MAX])
{
    const struct purged_item *waiting = NULL;
    FOR_EACH_BATCH_ROW(row, &a->plan, a->batch) {
        if (row->state != ACTION_ROW_DONE && is_erased(m, row->data)) {
            row->state = ACTION_ROW_DONE;
            a->progress_ms = m->taken_ms;
        }
        waiting = row->state != ACTION_ROW_DONE ? row->data : waiting;
    }
    if (waiting != NULL) {
        if (!action_is_stalled(a, m)) {
            return BATCH_STEP_WAIT;
        }
        text_add(why, "broker %d has not confirmed the erasure; check its log, and purge again",
                 (int)waiting->broker);
        batch_mark_rows(a, ACTION_ROW_FAILED);
        return BATCH_STEP_STOP;
    }
    if (!batch_select_next(a)) {
        return BATCH_STEP_END;
    }
    text_add(why, "the operator asked to stop");
    return a->stop ? BATCH_STEP_STOP : BATCH_STEP_SEND;
}

static bool verify(const struct action *a, UNUSED const struct model *m, char now[TEXT_MAX])
{
    int done = action_progress(a).done;
    text_add(now, "%d of %d erased", done, a->plan.row_count);
    return done == a->plan.row_count;
}

const struct action_ops action_set_aside_purge = {
    .name = "set-aside-purge",
    .sharing = SHARES_TITLE,
    .parameters = parameters,
    .parse = parse,
    .reads.needs = {.parts = 1u << MODEL_SET_ASIDE},
    .reads.is_fresh = is_fresh,
    .reads.awaited_node = "the brokers",
    .rights.on_cluster = ACL_ALTER,
    .plan = plan_purge,
    .preview.row = action_format_old_value,
    .send = send_purge,
    .advance = await_erasure,
    .verify = verify,
    .outcome.state_label = "items",
    .outcome.failed = "Purge failed",
    .outcome.unknown = "The command can be repeated safely.",
    .replay.irreversible = "erased records cannot be restored",
};
