/* The what-if view: one row for each partition, group and transactional id that the loss of a rack
 * or of some nodes would affect. */
#include "console/core/app/output/listing.h"
#include "console/core/app/prompt_options.h"
#include "console/core/prediction/outage_report.h"
#include "console/core/term/column.h"
#include "console/core/ui/commands.h"
#include "console/core/views/view.h"
#include "console/features/transactions/transactions.h"
#include "console/features/what_if/commands.h"
#include "console/features/what_if/outage_text.h"
#include "console/features/what_if/screens.h"

/* The number in the id of a row that is not a partition. */
enum { GROUP_ROW = -1, TRANSACTION_ROW = -2 };

struct prediction {
    bool is_valid;
    struct err_text error; /* Why the nodes could not be selected. */
    struct outage_report report;
};

/* Returns NULL for a group or a transactional id. */
static const struct outage_partition_risk *partition_of(const struct row *row)
{
    return row->id.number >= 0 ? row->item : NULL;
}

DEFINE_CELL(type_value, void,
            cell_text(c, row->id.number == GROUP_ROW         ? "group"
                         : row->id.number == TRANSACTION_ROW ? "transaction"
                                                             : "partition"))

static void name_value(const struct row *row, struct cell *c)
{
    cell_text(c, row->id.name);
    if (partition_of(row) != NULL) {
        text_add(c->text, "-%d", (int)row->id.number);
    }
}

static void effect_value(const struct row *row, struct cell *c)
{
    const struct outage_partition_risk *p = partition_of(row);
    c->style = STYLE_WARNING;
    if (p != NULL) {
        cell_text(c, outage_effect_name(p->predicted.effect));
        c->style = p->predicted.effect >= OUTAGE_UNCLEAN_ELECTION ? STYLE_CRITICAL : STYLE_WARNING;
    } else if (row->id.number == GROUP_ROW) {
        outage_group_text(row->item, c->text);
    } else {
        outage_transaction_text(row->item, c->text);
    }
}

static void replicas_value(const struct row *row, struct cell *c)
{
    const struct outage_partition_risk *p = partition_of(row);
    for (int i = 0; p != NULL && i < p->partition->replica_count; i++) {
        text_add(c->text, "%s%d", i == 0 ? "" : ",", (int)p->partition->replicas[i].broker);
    }
}

static void in_sync_value(const struct row *row, struct cell *c)
{
    const struct outage_partition_risk *p = partition_of(row);
    if (p != NULL) {
        text_add(c->text, "%d, needs %s", p->predicted.in_sync_left,
                 TEXT_NUMBER(p->predicted.min_isr));
    }
}

static void remedy_value(const struct row *row, struct cell *c)
{
    const struct outage_partition_risk *p = partition_of(row);
    if (p != NULL && p->replica_count > 0) {
        text_add(c->text, "reassign to ");
        outage_ids_text(p->replicas, p->replica_count, c->text);
    } else if (p != NULL && p->advice != NULL) {
        cell_text(c, p->advice);
    }
}

static const struct column columns[] = {
    {"type", 9, 0, TEXT_LEFT, 2, .value = type_value},
    {"name", 12, 60, TEXT_NAME, 0, .value = name_value},
    {"effect", 13, 56, TEXT_LEFT, 0, .value = effect_value},
    {"replicas", 8, 24, TEXT_LEFT, 4, .value = replicas_value},
    {"ISR left", 10, 0, TEXT_LEFT, 5, .value = in_sync_value},
    {"remedy", 17, 56, TEXT_LEFT, 0, .value = remedy_value},
};

/* The target's name is the rack, and its arguments are the nodes; see outage_select(). */
static void keep_nodes(struct view *v, const void *nodes)
{
    v->state = arena_strdup_or_null(&v->scope_arena, nodes);
}

static void load(struct view *v)
{
    struct prediction *prediction = arena_alloc(&v->arena, sizeof *prediction);
    struct outage outage;
    v->summary = prediction;
    prediction->is_valid = outage_select(v->model, v->scope.name, v->state, &v->arena, &outage,
                                         &prediction->error) == ERR_NONE;
    if (!prediction->is_valid) {
        return;
    }
    prediction->report = outage_report_of(&outage, &v->arena);
    const struct outage_report *r = &prediction->report;
    for (int i = 0; i < r->partition_count; i++) {
        const struct model_partition *p = r->partitions[i].partition;
        table_add(&v->table, (struct row){{p->topic->name, p->partition}, &r->partitions[i], r});
    }
    for (int i = 0; i < r->group_count; i++) {
        table_add(&v->table, (struct row){{r->groups[i].name, GROUP_ROW}, &r->groups[i], r});
    }
    FOR_EACH(t, r->transactions, r->transaction_count) {
        table_add(&v->table, (struct row){{t->name, TRANSACTION_ROW}, t, r});
    }
}

static void head(const struct view *v, struct view_head *h)
{
    static const enum style styles[] = {[OUTAGE_SAFE] = STYLE_GOOD,
                                        [OUTAGE_UNKNOWN] = STYLE_WARNING,
                                        [OUTAGE_UNSAFE] = STYLE_CRITICAL};
    const struct prediction *prediction = v->summary;
    const struct outage_report *r = &prediction->report;
    char notes[TEXT_MAX] = "";
    if (!prediction->is_valid) {
        view_head_text(h, STYLE_WARNING, prediction->error.text);
        return;
    }
    for (int i = 0; i < OUTAGE_SUMMARY_LINES; i++) {
        outage_report_line(r, i,
                           view_head_line(h, i == 0 ? styles[r->verdict.safety] : STYLE_NORMAL));
    }
    /* The notes share one line, so that a small screen has space for the table. */
    for (int i = 0; i < r->note_count; i++) {
        text_add(notes, "%s%s", i == 0 ? "" : " ", r->notes[i]);
    }
    view_head_text(h, r->is_complete ? STYLE_NORMAL : STYLE_WARNING, notes);
}

static bool open_row(UNUSED const struct view *v, const struct row *row, struct view_target *to)
{
    if (row->id.number == GROUP_ROW) {
        to->ops = view_named("group");
        to->group = row->id.name;
    } else if (row->id.number == TRANSACTION_ROW) {
        to->ops = view_named("transaction");
        to->name = row->id.name;
    } else {
        const struct outage_partition_risk *p = row->item;
        to->ops = view_named("partition");
        to->topic = row->id.name;
        to->partition = p->partition->partition;
    }
    return true;
}

static bool suggest_replicas(const struct row *row, char out[TEXT_MAX])
{
    const struct outage_partition_risk *p = partition_of(row);
    if (p == NULL || p->replica_count == 0) {
        return false;
    }
    outage_ids_text(p->replicas, p->replica_count, out);
    return true;
}

static void identify_row(struct object *o)
{
    o->kind = o->number == GROUP_ROW         ? &object_group
              : o->number == TRANSACTION_ROW ? &object_transaction
                                             : &object_partition;
}

const struct view_ops view_what_if = {
    .name = "what-if",
    .position = 330,
    .tab = "brokers",
    .identify_row = identify_row,
    VIEW_COLUMNS(columns),
    .parts = OUTAGE_REPORT_PARTS,
    .load = load,
    .head = head,
    .open = open_row,
    .suggest_replicas = suggest_replicas,
    .create = keep_nodes,
    .name_prefix = "for rack ",
    LISTING(.polls_restart_safety = true, .json = what_if_json, .csv_lists = {"partitions"}),
};

static void open_what_if_for_selection(struct ui *ui)
{
    LOCAL_BYTES(ids);
    struct object o = object_find(ui_view(ui), &object_broker);
    FOR_EACH(row, o.view->table.rows, o.kind == &object_broker ? o.view->table.row_count : 0) {
        if (object_includes_row(&o, row)) {
            bytes_printf(&ids, "%s%lld", ids.size == 0 ? "" : ",", (long long)row->id.number);
        }
    }
    if (ids.size == 0) {
        UI_INFORM(
            ui,
            "select or mark brokers in the brokers view (2), or type :cluster what-if --rack RACK");
        return;
    }
    bytes_append(&ids, "", 1);
    view_stack_push(ui, &VIEW_TARGET(&view_what_if, .arguments = (const char *)ids.data));
}

void what_if_prompt(struct ui *ui, const struct command_call *call)
{
    LOCAL_ARENA(arena);
    struct options o;
    if (call->count == 0) {
        open_what_if_for_selection(ui);
    } else if (prompt_options_parse(ui, call, &arena, &o)) {
        const struct what_if_options *given = o.own;
        view_stack_push(
            ui, &VIEW_TARGET(&view_what_if, .name = given->rack, .arguments = given->brokers));
    }
}
