/* The list of clients, the busiest first, and one client's traffic by topic and partition. */
#include "common/wire/kafka_error.h"
#include "console/base/json_strings.h"
#include "console/core/app/output/json_output.h"
#include "console/core/app/output/listing.h"
#include "console/core/health/client_failures.h"
#include "console/core/snapshot/clients.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/groups/client_groups.h"
#include "console/core/term/column.h"
#include "console/core/views/pane.h"
#include "console/core/views/view.h"
#include "console/features/clients/screens.h"

static int64_t rate_of(const struct row *row, enum client_measure measure)
{
    return ((const struct model_client *)row->item)->rates.milli[measure];
}

static void id_value(const struct row *row, struct cell *c)
{
    const struct model_client *client = row->item;
    cell_text(c, client_label(client->client_id, TEXT_BUFFER));
    c->style = client_is_flooding(row->owner, client) ? STYLE_NOTICE
               : client->kind != CLIENT_APPLICATION   ? STYLE_DIM
                                                      : STYLE_NORMAL;
}

DEFINE_STYLE(style_kind, struct model_client,
             it->kind != CLIENT_APPLICATION ? STYLE_DIM : STYLE_NORMAL)

static int64_t reported_of(const struct model_client *client, enum client_reported measure)
{
    return client->reported_ms == 0 ? MODEL_UNKNOWN : client->reported_milli[measure];
}

static void partition_name_value(const struct row *row, struct cell *c)
{
    const struct model_client *client = row->item;
    const struct client_partition *top = NULL;
    FOR_EACH(p, client->partitions, client->partition_count) {
        if (top == NULL || (client->user == NULL && p->rates.milli[CLIENT_RECORDS_OUT] >
                                                        top->rates.milli[CLIENT_RECORDS_OUT])) {
            top = p;
        }
    }
    if (top != NULL) {
        text_add(c->text, "%s-%d", top->topic, (int)top->partition);
    }
}

/* Brokers answer with these errors after every election or rebalance, and the client then retries.
 * Returns the meaning of the client's last error if it is one of them, or else NULL. */
static const char *describe_redirection(const struct model_client *c)
{
    static const struct {
        enum kafka_error error;
        const char *text;
    } rows[] = {{KAFKA_NOT_LEADER_OR_FOLLOWER, "leader moved"},
                {KAFKA_FENCED_LEADER_EPOCH, "leader moved"},
                {KAFKA_UNKNOWN_LEADER_EPOCH, "leader moved"},
                {KAFKA_OFFSET_NOT_AVAILABLE, "leader moved"},
                {KAFKA_NOT_COORDINATOR, "coordinator moved"},
                {KAFKA_COORDINATOR_LOAD_IN_PROGRESS, "coordinator moved"},
                {KAFKA_REBALANCE_IN_PROGRESS, "rebalancing"},
                {KAFKA_MEMBER_ID_REQUIRED, "rebalancing"}};
    auto found =
        ARRAY_FIND(r, rows, ARRAY_LENGTH(rows), str_equal(c->error, kafka_error_name(r->error)));
    return found != NULL ? found->text : NULL;
}

/* A redirected client has recovered if its records flow, and most of its requests succeed. */
static bool has_failing_requests(const struct model_client *c)
{
    const int64_t *milli = c->rates.milli;
    bool has_recovered = describe_redirection(c) != NULL &&
                         MAX(milli[CLIENT_RECORDS_IN], milli[CLIENT_RECORDS_OUT]) > 0 &&
                         milli[CLIENT_ERRORS] <= milli[CLIENT_REQUESTS] / 2;
    return milli[CLIENT_ERRORS] > 0 && !has_recovered;
}

DEFINE_ROW_TEST(has_problem, void,
                has_failing_requests(it) || rate_of(row, CLIENT_THROTTLE_MS) > 0 ||
                    reported_of(it, CLIENT_REPORTED_ERROR_RATE) > 0 ||
                    reported_of(it, CLIENT_REPORTED_RETRY_RATE) > 0 ||
                    client_is_flooding(row->owner, it))

static void state_value(const struct row *row, struct cell *c)
{
    const struct model_client *client = row->item;
    if (rate_of(row, CLIENT_THROTTLE_MS) > 0) {
        cell_text(c, "throttled");
    } else if (client_is_flooding(row->owner, client)) {
        cell_text(c, "flooding");
    } else if (has_failing_requests(client)) {
        cell_text(c, text_or(describe_redirection(client), client->error));
    } else if (reported_of(client, CLIENT_REPORTED_ERROR_RATE) > 0) {
        cell_text(c, "sends fail");
    } else if (reported_of(client, CLIENT_REPORTED_RETRY_RATE) > 0) {
        cell_text(c, "retrying");
    } else if (rate_of(row, CLIENT_ERRORS) > 0) {
        CELL_ADD(c, STYLE_DIM, "active, %s", describe_redirection(client));
        c->brief_bytes = strlen("active");
    } else {
        cell_text(c,
                  client->user == NULL       ? NULL
                  : client->connections == 0 ? "gone"
                  : client_load(&client->rates) == 0 && model_known(rate_of(row, CLIENT_REQUESTS))
                      ? "idle"
                      : "active");
    }
    c->style = has_problem(row) ? STYLE_NOTICE : STYLE_DIM;
}

static const struct column list_columns[] = {
    {FIELD(client, "client_id"), 14, 48, TEXT_NAME, 0, id_value},
    {FIELD(client, "kind"), 4, 0, TEXT_LEFT, 8, style_kind},
    {FIELD(client, "user"), 6, 24, TEXT_NAME, 3},
    {FIELD(client, "host"), 9, 39, TEXT_LEFT, 6},
    {FIELD(client, "per_second.bytes_in"), 10, 0, TEXT_RIGHT, 0},
    {FIELD(client, "per_second.bytes_out"), 10, 0, TEXT_RIGHT, 0},
    {FIELD(client, "per_second.records_in"), 8, 0, TEXT_RIGHT, 7, view_dim_zero},
    {FIELD(client, "per_second.records_out"), 9, 0, TEXT_RIGHT, 7, view_dim_zero},
    {FIELD(client, "per_second.requests"), 5, 0, TEXT_RIGHT, 1, view_dim_zero},
    {FIELD(client, "per_second.errors"), 5, 0, TEXT_RIGHT, 11, view_dim_zero},
    {FIELD(client, "connections"), 5, 0, TEXT_RIGHT, 9},
    {FIELD(client, "library"), 7, 32, TEXT_LEFT, 10},
    {"top partition", 13, 0, TEXT_NAME, 12, .value = partition_name_value},
    {"state", 9, 28, TEXT_LEFT, 2, .value = state_value},
    {FIELD(client, "member_of"), 9, 40, TEXT_LEFT, 5}, /* Shown only if a user has groups. */
    /* These two are shown only if a client has reported its own metrics. */
    {FIELD(client, "reported.latency_avg_ms"), 10, 0, TEXT_RIGHT, 4},
    {FIELD(client, "reported.retries_per_second"), 7, 0, TEXT_RIGHT, 8, view_dim_zero},
};

enum { LIST_COLUMNS = sizeof list_columns / sizeof *list_columns, REPORTED_COLUMNS = 2 };

enum { GROUPS_COLUMN = LIST_COLUMNS - REPORTED_COLUMNS - 1, UNFILLED_RANK = 9 };

/* The columns that a group member can fill are hidden last. */
static int rank_for_members(const struct column *c)
{
    return c->value == id_value || c->field == field_find(&rate_fields, "records_out") ? 0
           : c->field == field_find(&client_fields, "host")                            ? 1
           : c->value == partition_name_value                                          ? 4
                                              : UNFILLED_RANK;
}

/* Replication and monitoring would often be on top, so they follow the applications. Any client can
 * claim to be a console, but that does not hide a flood. */
static void load_list(struct view *v)
{
    const struct model_clients *all = clients_or_members(&v->arena, v->model);
    for (int i = 0; i < LIST_COLUMNS; i++) {
        struct column *c = &v->table.columns[i];
        c->rank = all->brokers > 0 ? list_columns[i].rank : rank_for_members(c);
        c->use = rank_for_members(c) == UNFILLED_RANK ? COLUMN_BARNABAS : COLUMN_ALWAYS;
    }
    bool has_groups = ARRAY_ANY(c, all->items, all->count, c->user_groups != NULL);
    v->table.columns[GROUPS_COLUMN].use = has_groups ? COLUMN_ALWAYS : COLUMN_ON_REQUEST;
    bool is_sorted_by_report = v->table.sort_column >= LIST_COLUMNS - REPORTED_COLUMNS;
    v->table.column_count = LIST_COLUMNS - (is_sorted_by_report ? 0 : REPORTED_COLUMNS);
    for (int i = 0; i < all->count; i++) {
        v->table.column_count =
            all->items[i].reported_ms != 0 ? LIST_COLUMNS : v->table.column_count;
    }
    for (int internal = 0; internal <= !v->hide_internal; internal++) {
        FOR_EACH(c, all->items, all->count) {
            if ((c->kind != CLIENT_APPLICATION && !client_is_flooding(v->model, c)) == internal &&
                (v->scope.topic == NULL ||
                 client_find_partition(c, v->scope.topic, ANY_PARTITION) != NULL)) {
                table_add(&v->table, (struct row){{c->key, 0}, c, v->model});
            }
        }
    }
}

static char *add_traffic(const struct client_rates *rates, char out[TEXT_MAX])
{
    struct cell in = {0};
    struct cell to = {0};
    cell_value(&in, UNIT_MILLI_BYTE_RATE, value_number(rates->milli[CLIENT_BYTES_IN]));
    cell_value(&to, UNIT_MILLI_BYTE_RATE, value_number(rates->milli[CLIENT_BYTES_OUT]));
    text_add(out, "%s in, %s out, %s requests/s", in.text, to.text,
             text_group_digits(TEXT_RATE(rates->milli[CLIENT_REQUESTS])));
    return out;
}

static void list_header(const struct view *v, struct view_head *h)
{
    const struct model_clients *all = clients_of(v->model);
    char gap[TEXT_MAX] = "";
    if (all->brokers > 0) {
        struct client_rates total = client_rates_unknown();
        int count = 0;
        for (int i = 0; i < all->count; i++) {
            if (all->items[i].kind == CLIENT_APPLICATION) {
                client_rates_add(&total, &all->items[i].rates);
                count++;
            }
        }
        HEAD_LINE(h, STYLE_NORMAL, "%s application client%s%s", TEXT_COUNT(count),
                  text_plural(count), count > 0 ? add_traffic(&total, TEXT_FORMAT(": ")) : "");
    }
    if (all->omitted_count > 0 || client_load(&all->omitted) > 0) {
        HEAD_LINE(h, STYLE_NORMAL, "not listed, because there are too many clients: %s",
                  add_traffic(&all->omitted, TEXT_BUFFER));
    }
    if (ARRAY_ANY(b, v->model->brokers, v->model->broker_count,
                  client_failures_of_broker(v->model, b) > 0)) {
        HEAD_LINE(h, STYLE_NOTICE,
                  "clients have failed recently; see: barnabas client list --failures");
    }
    view_head_text(h, STYLE_DIM, clients_describe_gap(v->model, gap) ? gap : NULL);
}

static struct view_quota quota_of(const struct model *m, const struct model_client *client)
{
    const struct client_flood *flood = client_flood_of(m, client);
    const int64_t *milli = client->rates.milli;
    bool reads = client->user == NULL || milli[CLIENT_BYTES_OUT] > milli[CLIENT_BYTES_IN];
    bool has_records = milli[CLIENT_RECORDS_IN] != 0 || milli[CLIENT_RECORDS_OUT] != 0;
    return (struct view_quota){client, flood != NULL  ? flood->measure
                                       : !has_records ? CLIENT_REQUESTS
                                       : reads        ? CLIENT_BYTES_OUT
                                                      : CLIENT_BYTES_IN};
}

static struct view_quota list_quota(const struct view *v, const struct row *row)
{
    return row == NULL ? (struct view_quota){0} : quota_of(v->model, row->item);
}

enum { PARTS = 1u << MODEL_CLUSTER | 1u << MODEL_GROUPS | 1u << MODEL_MEMBERS };

/* Of a client that is known only as a group's member, only the records are known. */
DEFINE_RANK(rank_row, struct model_client,
            client_is_flooding(row->owner, it) ? 2
            : it->kind != CLIENT_APPLICATION   ? -1
                                               : has_problem(row),
            client_load(&it->rates) > 0 ? client_load(&it->rates)
                                        : rate_of(row, CLIENT_RECORDS_OUT))

json_t *clients_json(const struct view *v)
{
    const struct model *m = v->model;
    const struct view_target *target = &v->scope;
    LOCAL_ARENA(arena);
    char gap[TEXT_MAX] = "";
    const struct model_clients *all = clients_or_members(&arena, m);
    json_t *list = json_array();
    FOR_EACH(c, all->items, all->count) {
        if ((target->client == NULL || strcmp(target->client, c->key) == 0) &&
            (target->topic == NULL ||
             client_find_partition(c, target->topic, target->partition) != NULL)) {
            json_array_append_new(list, json_of_struct(&client_fields, m, all, c));
        }
    }
    return json_pack("{so so so}", "clients", list, "omitted_per_second",
                     json_of_struct(&rate_fields, m, all, &all->omitted), "incomplete",
                     json_text_encode(clients_describe_gap(m, gap) ? gap : NULL));
}

const struct view_ops view_clients = {
    .name = "clients",
    .position = 90,
    .is_kept = true,
    .rows = &object_client,
    .pane = pane_opened_view,
    .columns = list_columns,
    .column_count = LIST_COLUMNS,
    .parts = PARTS,
    .load = load_list,
    .has_problem = has_problem,
    .rank = rank_row,
    .opens = "client",
    .head = list_header,
    .quota = list_quota,
    LISTING(.needs = NEEDS_LIVE_BROKERS | NEEDS_GROUPS | NEEDS_CLIENTS, .json = clients_json,
            .csv_fields = &client_fields, .csv_lists = {"clients"}),
};

/* The partition numbers of a topic's total, and of the traffic that no row lists. */
enum { WHOLE_TOPIC = ANY_PARTITION, UNLISTED = -2 };

DEFINE_STYLE(style_topic, void,
             row->id.number == WHOLE_TOPIC ? STYLE_EMPHASIS
             : row->id.number == UNLISTED  ? STYLE_DIM
                                           : STYLE_NORMAL)

static void number_value(const struct row *row, struct cell *c)
{
    if (row->id.number >= 0) {
        cell_id(c, row->id.number);
    } else if (row->id.number == WHOLE_TOPIC) {
        cell_text(c, "all");
    }
}

static void leader_value(const struct row *row, struct cell *c)
{
    const struct model_partition *p =
        model_find_partition(row->owner, row->id.name, (int32_t)row->id.number);
    if (p != NULL) {
        cell_id(c, p->leader == MODEL_NO_BROKER ? MODEL_NONE : p->leader);
    }
}

static const struct column detail_columns[] = {
    {FIELD(client_partition, "topic"), 12, 0, TEXT_NAME, 0, style_topic},
    {"part", 4, 0, TEXT_RIGHT, 0, .value = number_value},
    {"leader", 6, 0, TEXT_RIGHT, 8, .value = leader_value},
    {FIELD(client_partition, "per_second.bytes_in"), 10, 0, TEXT_RIGHT, 0, .use = COLUMN_BARNABAS},
    {FIELD(client_partition, "per_second.bytes_out"), 10, 0, TEXT_RIGHT, 0, .use = COLUMN_BARNABAS},
    {FIELD(client_partition, "per_second.records_in"), 8, 0, TEXT_RIGHT, 4, view_dim_zero,
     .use = COLUMN_BARNABAS},
    {FIELD(client_partition, "per_second.records_out"), 9, 0, TEXT_RIGHT, 4, view_dim_zero},
};

/* A client's partitions of one topic. */
struct topic_traffic {
    struct client_partition total;
    const struct client_partition *partitions;
    int count;
};

static int compare_traffic(const struct client_partition *x, const struct client_partition *y)
{
    int64_t left = client_load(&x->rates);
    int64_t right = client_load(&y->rates);
    if (left == right) {
        left = x->rates.milli[CLIENT_RECORDS_OUT];
        right = y->rates.milli[CLIENT_RECORDS_OUT];
    }
    return (left < right) - (left > right);
}

DEFINE_ORDER(by_topic, struct client_partition, strcmp(a->topic, b->topic), compare_traffic(a, b),
             COMPARE(a->partition, b->partition));
DEFINE_ORDER(by_total, struct topic_traffic, compare_traffic(&a->total, &b->total),
             strcmp(a->total.topic, b->total.topic));

static void add_partition_row(struct view *v, const struct client_partition *p)
{
    table_add(&v->table, (struct row){{p->topic, p->partition}, p, v->model});
}

static void add_topics(struct view *v, const struct model_client *client)
{
    size_t count = (size_t)client->partition_count;
    struct client_partition *sorted = arena_array(&v->arena, count, sizeof *sorted);
    struct topic_traffic *topics = arena_array(&v->arena, count, sizeof *topics);
    size_t topic_count = 0;
    for (size_t i = 0; i < count; i++) {
        sorted[i] = client->partitions[i];
    }
    qsort(sorted, count, sizeof *sorted, by_topic);
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || strcmp(sorted[i].topic, sorted[i - 1].topic) != 0) {
            topics[topic_count++] = (struct topic_traffic){
                {sorted[i].topic, WHOLE_TOPIC, .rates = client_rates_unknown()}, &sorted[i], 0};
        }
        client_rates_add(&topics[topic_count - 1].total.rates, &sorted[i].rates);
        topics[topic_count - 1].count++;
    }
    qsort(topics, topic_count, sizeof *topics, by_total);
    for (const struct topic_traffic *t = topics; t < topics + topic_count; t++) {
        if (t->count > 1) {
            add_partition_row(v, &t->total);
        }
        for (int i = 0; i < t->count; i++) {
            add_partition_row(v, &t->partitions[i]);
        }
    }
}

static void load_detail(struct view *v)
{
    const struct model_client *client =
        clients_find(clients_or_members(&v->arena, v->model), v->scope.client);
    v->summary = client; /* NULL if it is no longer listed. */
    if (client == NULL) {
        return;
    }
    add_topics(v, client);
    struct client_partition rest = {"(not listed)", UNLISTED,
                                    .rates = client_unlisted_rates(client)};
    if (rest.rates.milli[CLIENT_RECORDS_IN] > 0 || rest.rates.milli[CLIENT_RECORDS_OUT] > 0) {
        add_partition_row(v, arena_dup(&v->arena, &rest, sizeof rest));
    }
}

static void describe_connections(const struct model_client *c, char out[TEXT_MAX])
{
    text_add(out, "%s, %s connection%s", text_or(c->software, "unknown library"),
             TEXT_COUNT(c->connections), text_plural(c->connections));
    if (c->rates.milli[CLIENT_CONNECTIONS_OPENED] > 0) {
        text_add(out, " (%s new/s)",
                 text_group_digits(TEXT_RATE(c->rates.milli[CLIENT_CONNECTIONS_OPENED])));
    }
    text_add(out, ": ");
    add_traffic(&c->rates, out);
}

static void describe_problems(const struct model *m, const struct model_client *c,
                              char out[TEXT_MAX])
{
    if (c->rates.milli[CLIENT_THROTTLE_MS] > 0) {
        text_add(out, "throttled for %s ms per second",
                 TEXT_COUNT((c->rates.milli[CLIENT_THROTTLE_MS] + 999) / 1000));
    }
    if (c->error != NULL) {
        text_add(out, "%s%s error%s, ", out[0] == '\0' ? "" : "; ",
                 TEXT_COUNT(c->totals[CLIENT_ERRORS]), text_plural(c->totals[CLIENT_ERRORS]));
        text_add(out, "the last %s ago: %s in %s", TEXT_AGE(model_age_ms(m, c->error_ms)), c->error,
                 c->error_api);
    }
}

static void describe_report(const struct model *m, const struct model_client *c, char out[TEXT_MAX])
{
    static const char *const LABELS[CLIENT_REPORTED_COUNT][2] = {
        {"latency ", " ms"}, {"at most ", " ms"}, {"", " retries/s"}, {"", " failed/s"}};
    const char *separator = ": ";
    text_add(out, "its own metrics, %s ago", TEXT_AGE(model_age_ms(m, c->reported_ms)));
    for (int i = 0; i < CLIENT_REPORTED_COUNT; i++) {
        if (model_known(c->reported_milli[i])) {
            text_add(out, "%s%s%s%s", separator, LABELS[i][0],
                     text_group_digits(TEXT_RATE(c->reported_milli[i])), LABELS[i][1]);
            separator = ", ";
        }
    }
}

static void detail_header(const struct view *v, struct view_head *h)
{
    const struct model_client *c = v->summary;
    char problems[TEXT_MAX] = "";
    if (c == NULL) {
        view_head_text(h, STYLE_NORMAL, "the client has disconnected, or is not among the busiest");
        return;
    }
    if (c->user == NULL) {
        HEAD_LINE(h, STYLE_NORMAL, "client id %s at %s; rates are those of its commits",
                  client_label(c->client_id, TEXT_BUFFER), c->host);
    } else {
        describe_connections(c, view_head_line(h, STYLE_NORMAL));
    }
    if (c->user_groups != NULL) {
        HEAD_LINE(h, STYLE_NORMAL, "%s is a member of %s", c->user, c->user_groups);
    }
    if (c->reported_ms != 0) {
        describe_report(v->model, c, view_head_line(h, STYLE_NORMAL));
    }
    describe_problems(v->model, c, problems);
    bool is_current = c->rates.milli[CLIENT_THROTTLE_MS] > 0 || has_failing_requests(c);
    view_head_text(h, is_current ? STYLE_NOTICE : STYLE_DIM, problems);
}

static bool open_partition(const struct view *v, const struct row *row, struct view_target *to)
{
    (void)v;
    to->ops = view_named("partition");
    to->topic = row->id.name;
    to->partition = (int32_t)row->id.number;
    return row->id.number != UNLISTED;
}

static struct view_quota detail_quota(const struct view *v, UNUSED const struct row *row)
{
    return v->summary == NULL ? (struct view_quota){0} : quota_of(v->model, v->summary);
}

const struct view_ops view_client = {
    .name = "client",
    .position = 300,
    .object = &object_client,
    VIEW_COLUMNS(detail_columns),
    .parts = PARTS,
    .load = load_detail,
    .open = open_partition,
    .head = detail_header,
    .quota = detail_quota,
    LISTING(.json = clients_json, .csv_fields = &client_fields, .csv_lists = {"clients"}),
};
