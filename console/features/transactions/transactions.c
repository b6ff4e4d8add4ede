/* The list of transactions, and the partitions of one transaction. */
#include "console/base/json_strings.h"
#include "console/core/app/output/json_output.h"
#include "console/core/app/output/listing.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/transactions.h"
#include "console/core/term/column.h"
#include "console/core/views/pane.h"
#include "console/core/views/view.h"
#include "console/features/transactions/screens.h"

static void cell_status(struct cell *c, enum transaction_status status)
{
    static const enum style styles[] = {STYLE_DIM, STYLE_GOOD, STYLE_WARNING, STYLE_WARNING,
                                        STYLE_CRITICAL};
    cell_sort_by(c, status);
    c->style = styles[status];
}

static void cell_waiting_groups(struct cell *c, const struct model *m,
                                const struct transaction_partition *partitions, int count)
{
    cell_styled(c, STYLE_NOTICE, "");
    for (int i = 0; count > 0 && i < m->group_count; i++) {
        bool waits = ARRAY_ANY(partition, partitions, count,
                               transaction_blocks_group(partition, &m->groups[i]));
        if (waits) {
            text_add(c->text, "%s%s", c->text[0] == '\0' ? "" : ", ", m->groups[i].group);
        }
    }
}

static bool is_overdue(const struct model *m, const struct model_transaction *t)
{
    return t->status == TRANSACTION_OWNED && t->timeout_ms > 0 &&
           transaction_age_ms(m, t) > t->timeout_ms;
}

DEFINE_CELL(status_value, struct model_transaction, cell_status(c, it->status))
DEFINE_STYLE(style_age, void, is_overdue(row->owner, it) ? STYLE_WARNING : c->style)

static void elapsed_value(const struct row *row, struct cell *c)
{
    const struct model_transaction *t = row->item;
    int64_t age_ms = transaction_age_ms(row->owner, t);
    if (t->status == TRANSACTION_OWNED && t->timeout_ms > 0 && model_known(age_ms)) {
        cell_meter(c, age_ms * 100 / t->timeout_ms, 100);
        text_add(c->text, "%lld%%", (long long)c->number); /* Printed tables have no meters. */
    }
}

DEFINE_CELL(partitions_value, void, transaction_list_partitions(it, c->text))
DEFINE_CELL(groups_value, struct model_transaction,
            cell_waiting_groups(c, row->owner, it->partitions, it->partition_count))

static const struct column list_columns[] = {
    {FIELD(transaction, "name"), 20, 0, TEXT_NAME, 0},
    {FIELD(transaction, "status"), 7, 0, TEXT_LEFT, 0, status_value},
    {FIELD(transaction, "state"), 7, 0, TEXT_LEFT, 1},
    {FIELD(transaction, "age_ms"), 3, 0, TEXT_RIGHT, 0, style_age},
    {FIELD(transaction, "timeout_ms"), 7, 0, TEXT_RIGHT, 2},
    {"timeout used", 12, 12, TEXT_LEFT, 8, .value = elapsed_value},
    {FIELD(transaction, "coordinator"), 5, 0, TEXT_RIGHT, 3},
    {FIELD(transaction, "producer_id"), 8, 0, TEXT_RIGHT, 4},
    {FIELD(transaction, "producer_epoch"), 5, 0, TEXT_RIGHT, 7},
    {FIELD(transaction, "partitions"), 5, 0, TEXT_RIGHT, 1},
    {"partitions", 14, 48, TEXT_LEFT, 6, .value = partitions_value},
    {"waiting groups", 14, 32, TEXT_NAME, 3, .value = groups_value},
};

static void load_list(struct view *v)
{
    FOR_EACH_ITEM(t, v->model->transactions) {
        if (v->scope.reason == MODEL_REASON_NONE || t->status == TRANSACTION_HANGING) {
            table_add(&v->table, (struct row){{t->name, 0}, t, v->model});
        }
    }
}

static bool has_problem(const struct row *row)
{
    const struct model_transaction *t = row->item;
    struct cell groups = {0};
    groups_value(row, &groups);
    return t->status > TRANSACTION_OWNED || is_overdue(row->owner, t) || groups.text[0] != '\0';
}

static void list_header(const struct view *v, struct view_head *h)
{
    const struct model_transactions *all = &v->model->transactions;
    int counts[TRANSACTION_HANGING + 1] = {0};
    if (v->model->parts[MODEL_TRANSACTIONS].read_ms == 0) {
        return;
    }
    struct cell *line = &h->lines[h->count++];
    for (int i = 0; i < all->count; i++) {
        counts[all->items[i].status]++;
    }
    for (enum transaction_status status = TRANSACTION_HANGING; status > TRANSACTION_IDLE;
         status--) {
        if (counts[status] > 0 || status == TRANSACTION_OWNED) {
            text_add(line->text, "%s %s, ", TEXT_COUNT(counts[status]),
                     transaction_status_name(status));
        }
    }
    if (all->idle_omitted) {
        text_add(line->text, "too many idle ids to show");
    } else {
        text_add(line->text, "%s idle", TEXT_COUNT(counts[TRANSACTION_IDLE]));
    }
    if (all->unchecked > 0) {
        text_add(line->text, "; partitions not checked (unavailable or no Read ACL): %s",
                 TEXT_COUNT(all->unchecked));
    }
    line->style = counts[TRANSACTION_HANGING] + all->unchecked > 0 ? STYLE_WARNING : STYLE_NORMAL;
}

DEFINE_CELL(partition_name_value, struct transaction_partition,
            text_add(c->text, "%s-%d", it->topic, (int)it->partition))
DEFINE_CELL(partition_status_value, struct transaction_partition, cell_status(c, it->status))

static void partition_leader_value(const struct row *row, struct cell *c)
{
    const struct transaction_partition *p = row->item;
    const struct model_partition *part = model_find_partition(row->owner, p->topic, p->partition);
    cell_id(c, part == NULL || part->leader == MODEL_NO_BROKER ? MODEL_NONE : part->leader);
}

static void partition_record_value(const struct row *row, struct cell *c)
{
    const struct transaction_partition *p = row->item;
    int64_t age_ms = model_age_ms(row->owner, MAX(p->last_record_ms, 0));
    cell_value(c, UNIT_DURATION, value_number(age_ms));
    text_add(c->text, "%s", model_known(c->number) ? " ago" : "");
}

DEFINE_CELL(partition_groups_value, void, cell_waiting_groups(c, row->owner, it, 1))

static const struct column partition_columns[] = {
    {"partition", 14, 0, TEXT_NAME, 0, .value = partition_name_value},
    {FIELD(transaction_partition, "status"), 7, 0, TEXT_LEFT, 0, partition_status_value},
    {"leader", 6, 0, TEXT_RIGHT, 3, .value = partition_leader_value},
    {FIELD(transaction_partition, "first_offset"), 12, 0, TEXT_RIGHT, 0},
    {FIELD(transaction_partition, "producer_epoch"), 5, 0, TEXT_RIGHT, 4},
    {"last record", 11, 0, TEXT_RIGHT, 2, .value = partition_record_value},
    {"waiting groups", 14, 64, TEXT_NAME, 1, .value = partition_groups_value},
};

static void load_partitions(struct view *v)
{
    const struct model_transaction *t = transaction_find(v->model, v->scope.name);
    for (int i = 0; t != NULL && i < t->partition_count; i++) {
        const struct transaction_partition *p = &t->partitions[i];
        table_add(&v->table, (struct row){{p->topic, p->partition}, p, v->model});
    }
}

static bool open_records(UNUSED const struct view *v, const struct row *row, struct view_target *to)
{
    const struct transaction_partition *p = row->item;
    to->ops = view_named("messages");
    to->topic = p->topic;
    to->partition = p->partition;
    to->has_offset = true;
    to->offset = p->first_offset;
    return model_known(p->first_offset);
}

static void summarize(const struct model *m, const struct model_transaction *t, char out[TEXT_MAX])
{
    if (t->state == NULL) {
        text_add(out, "no coordinator lists producer %lld", (long long)t->producer_id);
        return;
    }
    text_add(out, "state %s", t->state);
    if (t->status == TRANSACTION_OWNED && t->started_ms > 0) {
        text_add(out, ", age %s", TEXT_AGE(transaction_age_ms(m, t)));
    }
    if (t->timeout_ms > 0) {
        text_add(out, ", timeout %s", TEXT_AGE(t->timeout_ms));
    }
    text_add(out, ", coordinator %d, producer %lld, epoch %s", (int)t->coordinator,
             (long long)t->producer_id, TEXT_NUMBER(t->producer_epoch));
}

static void detail_header(const struct view *v, struct view_head *h)
{
    const struct model_transaction *t = transaction_find(v->model, v->scope.name);
    if (t == NULL) {
        view_head_text(h, STYLE_WARNING,
                       v->model->parts[MODEL_TRANSACTIONS].state == MODEL_READ
                           ? "no such transaction is open"
                           : "waiting for the transaction coordinators");
        return;
    }
    summarize(v->model, t, view_head_line(h, STYLE_NORMAL));
    if (t->status == TRANSACTION_HANGING) {
        view_head_text(
            h, STYLE_WARNING,
            "hanging: it will not time out, and blocks read_committed consumers until aborted");
    } else if (t->doubt != NULL) {
        HEAD_LINE(h, STYLE_WARNING, "cannot tell if it is hanging: %s", t->doubt);
    } else if (is_overdue(v->model, t)) {
        view_head_text(
            h, STYLE_WARNING,
            "past its timeout: if it does not end soon, check its partitions' leaders and ISRs");
    }
}

enum {
    PARTS =
        1u << MODEL_CLUSTER | 1u << MODEL_TRANSACTIONS | 1u << MODEL_GROUPS | 1u << MODEL_MEMBERS
};

DEFINE_RANK(rank_row, void, has_problem(row), MODEL_NONE)

const struct object_kind object_transaction = {NAME_OWN, .placeholder = "TXN"};

const struct view_ops view_transactions = {
    .name = "transactions",
    .position = 100,
    .is_kept = true,
    .rows = &object_transaction,
    .pane = pane_opened_view,
    .fields = &transaction_fields,
    VIEW_COLUMNS(list_columns),
    .parts = PARTS,
    .rows_from = MODEL_TRANSACTIONS,
    .load = load_list,
    .has_problem = has_problem,
    .rank = rank_row,
    .opens = "transaction",
    .head = list_header,
    LISTING(.needs = NEEDS_LIVE_BROKERS),
};

static enum err check_target(const struct view_target *t, const struct model *m,
                             struct err_text *text)
{
    if (transaction_find(m, t->name) != NULL) {
        return ERR_NONE;
    }
    bool is_listed = m->parts[MODEL_TRANSACTIONS].state == MODEL_READ;
    return ERR_FAIL(text, is_listed ? ERR_NOT_FOUND : ERR_IO, "transaction %.255s: %s", t->name,
                    is_listed ? "not found" : "not all transactions could be listed");
}

static json_t *transaction_json(const struct view *v)
{
    const struct model_transaction *t = transaction_find(v->model, v->scope.name);
    return JSON_ARRAY_OF(one, t, t != NULL,
                         json_of_struct(&transaction_fields, v->model, v->model, one));
}

const struct view_ops view_transaction = {
    .name = "transaction",
    .position = 270,
    .object = &object_transaction,
    .tab = "transactions",
    VIEW_COLUMNS(partition_columns),
    .parts = PARTS,
    .rows_from = MODEL_TRANSACTIONS,
    .load = load_partitions,
    .open = open_records,
    .head = detail_header,
    .check_target = check_target,
    .is_read_on_demand = true,
    LISTING(.json = transaction_json, .csv_fields = &transaction_partition_fields,
            .csv_lists = {"partitions"}),
};
