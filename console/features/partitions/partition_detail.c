/* The writers and readers of a topic or of one partition. Below them, a topic has the diagnosis of
 * a reader, and a partition its most frequent keys and its replicas. */

#include "console/base/json_strings.h"
#include "console/core/app/output/json_output.h"
#include "console/core/app/output/listing.h"
#include "console/core/app/output/print_view_once.h"
#include "console/core/health/group_causes.h"
#include "console/core/snapshot/clients.h"
#include "console/core/snapshot/groups/client_groups.h"
#include "console/core/term/column.h"
#include "console/core/term/panel.h"
#include "console/core/views/view.h"
#include "console/features/clients/clients.h"
#include "console/features/groups/groups.h"
#include "console/features/partitions/key_session.h"
#include "console/features/partitions/replicas.h"
#include "console/features/partitions/screens.h"
#include "console/features/past/past.h"

/* A writer or a reader. */
struct participant {
    bool writes;
    const char *name;
    const struct model_client *client; /* NULL for a producer id, or a group without a member. */
    const char *group;                 /* NULL if there is none, or it is unknown. */
    int64_t bytes_milli;
    int64_t records_milli;
    int64_t lag;
    /* The remaining members are only for a whole topic. */
    struct topic_progress progress; /* Its group is NULL unless the row is one group. */
    int folded_count;               /* The number of writers or idle groups in this row, or 0. */
};

struct participants {
    struct participant *items;
    size_t count;
    size_t capacity;
};

static const struct participant *participant_of(const struct row *row)
{
    return row->item;
}

DEFINE_CELL(role_value, struct participant, cell_text(c, it->writes ? "writer" : "reader"))

static void name_value(const struct row *row, struct cell *c)
{
    const struct participant *p = row->item;
    cell_text(c, p->name);
    c->style = p->folded_count > 0 || (p->client != NULL && p->client->kind != CLIENT_APPLICATION)
                   ? STYLE_DIM
                   : STYLE_NORMAL;
}

static void group_value(const struct row *row, struct cell *c)
{
    if (participant_of(row)->group != NULL) {
        cell_text(c, participant_of(row)->group);
    }
}

static void lag_value(const struct row *row, struct cell *c)
{
    if (participant_of(row)->group != NULL) {
        cell_number(c, participant_of(row)->lag);
    }
}

DEFINE_ROW_ITEM(client_of, struct participant, it->client)

static const struct column columns[] = {
    {"role", 6, 0, TEXT_LEFT, 0, .value = role_value},
    {"client id", 14, 48, TEXT_NAME, 0, .value = name_value},
    {FIELD(client, "user"), 6, 24, TEXT_NAME, 3, .item = client_of, .use = COLUMN_BARNABAS},
    {FIELD(client, "host"), 9, 39, TEXT_LEFT, 4, .item = client_of},
    {"bytes", 10, 0, TEXT_RIGHT, 1, SHOW(participant, bytes_milli, MILLI_BYTE_RATE),
     .use = COLUMN_BARNABAS},
    {"rec/s", 5, 0, TEXT_RIGHT, 0, view_dim_zero, SHOW(participant, records_milli, MILLI)},
    {"group", 8, 0, TEXT_NAME, 7, .value = group_value},
    {"lag", 3, 0, TEXT_RIGHT, 8, .value = lag_value},
    {FIELD(client, "library"), 7, 32, TEXT_LEFT, 9, .item = client_of, .use = COLUMN_BARNABAS},
};

/* Joins the writers to the readers with a line, in the order in which the rows are shown. */
static void arrow_value(const struct row *row, struct cell *c)
{
    static const char *const arrows[2][4] = {
        {" \u251c\u25b6", " \u250c\u25b6", " \u2514\u25b6", " \u2500\u25b6"},
        {"\u25b6\u2524", "\u25b6\u2510", "\u25b6\u2518", "\u25b6\u2500"}};
    const struct view *v = row->owner;
    const struct table *t = &v->table;
    bool writes = participant_of(row)->writes;
    if (text_is_utf8() && t->shown_count > 0 && t->sort_column < 0) {
        int ends =
            (row == &t->rows[t->shown[0]]) + 2 * (row == &t->rows[t->shown[t->shown_count - 1]]);
        cell_styled(c, STYLE_DIM, arrows[writes][ends]);
    }
}

DEFINE_CELL(total_lag_value, struct participant,
            if (it->group != NULL) cell_value(c, UNIT_COUNT, it->progress.lag))
DEFINE_CELL(behind_value, struct participant,
            if (it->group != NULL) cell_estimate(c, it->progress.lag_ms))

static void status_value(const struct row *row, struct cell *c)
{
    const struct participant *p = row->item;
    const struct model *m = ((const struct view *)row->owner)->model;
    if (p->group != NULL) {
        group_detail_topic_status(c, m, &p->progress);
    } else if (p->client != NULL) {
        struct column state = view_column(&view_clients, "state", 0);
        column_fill(&state, m, &(struct row){.item = p->client, .owner = m}, c);
    }
}

static void source_value(const struct row *row, struct cell *c)
{
    const struct participant *p = row->item;
    const struct model_group *g = p->progress.group;
    if (g != NULL && g->members_state == MODEL_READ) {
        CELL_ADD(c, STYLE_DIM, "group of %d member%s", g->member_count,
                 text_plural(g->member_count));
    } else if (p->client != NULL) {
        CELL_ADD(c, STYLE_DIM, "%s at %s", p->client->user, p->client->host);
    }
}

static const struct column topic_columns[] = {
    {"role", 6, 0, TEXT_LEFT, 0, .value = role_value},
    {"", 0, 0, TEXT_LEFT, 3, arrow_value, .is_graph = true},
    {"name", 14, 64, TEXT_NAME, 0, .value = name_value},
    {"rec/s", 5, 0, TEXT_RIGHT, 1, view_dim_zero, SHOW(participant, records_milli, MILLI)},
    {"lag", 3, 0, TEXT_RIGHT, 0, .value = total_lag_value},
    {"behind", 6, 0, TEXT_RIGHT, 2, .value = behind_value},
    {"status", 8, 48, TEXT_LEFT, 0, .value = status_value},
    {"client", 12, 48, TEXT_LEFT, 8, .value = source_value},
};

static bool is_whole_topic(const struct view *v)
{
    return v->scope.partition == ANY_PARTITION;
}

static const struct model_partition *partition_of(const struct view *v)
{
    return model_find_partition(v->model, v->scope.topic, v->scope.partition);
}

static bool knows_clients(const struct view *v, const struct model_partition *p)
{
    const struct model_broker *leader = model_find_broker(v->model, p->leader);
    return clients_of(v->model)->brokers > 0 && (leader == NULL || leader->reports_statistics);
}

/* Adds up the client's traffic in the view's topic or partition. */
static struct client_partition sum_traffic(const struct view *v, const struct model_client *c)
{
    struct client_partition sum = {.rates = client_rates_unknown()};
    FOR_EACH(p, c->partitions, c->partition_count) {
        if (str_equal(p->topic, v->scope.topic) &&
            (is_whole_topic(v) ? c->kind != CLIENT_NODE : p->partition == v->scope.partition)) {
            client_rates_add(&sum.rates, &p->rates);
            sum.has_written |= p->has_written;
            sum.has_read |= p->has_read;
        }
    }
    return sum;
}

static void add_clients(struct view *v, struct participants *all)
{
    const struct model_clients *clients = clients_of(v->model);
    FOR_EACH(c, clients->items, clients->count) {
        struct client_partition sum = sum_traffic(v, c);
        for (int writes = 0; writes <= 1; writes++) {
            if (writes ? sum.has_written : sum.has_read) {
                *MEM_PUSH(all->items, all->count, all->capacity) = (struct participant){
                    .writes = writes,
                    .name = arena_strdup(&v->arena, client_label(c->client_id, TEXT_BUFFER)),
                    .client = c,
                    .bytes_milli = sum.rates.milli[writes ? CLIENT_BYTES_IN : CLIENT_BYTES_OUT],
                    .records_milli =
                        sum.rates.milli[writes ? CLIENT_RECORDS_IN : CLIENT_RECORDS_OUT]};
            }
        }
    }
}

/* Returns the reader among the first `count` that may be this member and has no group yet. */
static struct participant *find_member(const struct participants *all, size_t count,
                                       const struct model_member *member)
{
    for (size_t i = 0; member != NULL && i < count; i++) {
        struct participant *p = &all->items[i];
        if (!p->writes && p->group == NULL && client_is_member(p->client, member)) {
            return p;
        }
    }
    return NULL;
}

static void add_groups(struct view *v, struct participants *all)
{
    size_t client_count = all->count;
    FOR_EACH(g, v->model->groups, v->model->group_count) {
        const struct model_offset *o =
            model_find_offset(g, g->offset_count, v->scope.topic, v->scope.partition);
        if (o == NULL) {
            continue;
        }
        const struct model_member *member = o->member < 0 ? NULL : &g->members[o->member];
        struct participant *p = find_member(all, client_count, member);
        if (p == NULL) {
            p = MEM_PUSH(all->items, all->count, all->capacity);
            *p = (struct participant){.name = "(no member)",
                                      .bytes_milli = MODEL_UNKNOWN,
                                      .records_milli = o->rate_milli};
        }
        if (p->client == NULL && member != NULL) {
            struct model_client client = client_of_member(&v->arena, g, member);
            p->client = arena_dup(&v->arena, &client, sizeof client);
            p->name = arena_strdup(&v->arena, client_label(client.client_id, TEXT_BUFFER));
        }
        p->group = g->group;
        p->lag = o->lag;
    }
}

/* Returns the latest sample, which key_session.h stores in the view, or NULL. */
static const struct key_summary *find_keys(const struct view *v)
{
    return v->model->is_recorded ? NULL : v->state;
}

/* Divides the partition's rate among the producer ids of the sampled records. */
static void add_producers(struct view *v, const struct model_partition *p, struct participants *all)
{
    const struct key_summary *sample = find_keys(v);
    for (int i = 0; sample != NULL && i < sample->producers.count; i++) {
        const struct key_count *producer = &sample->producers.top[i];
        double share = (double)producer->records / (double)sample->records;
        *MEM_PUSH(all->items, all->count, all->capacity) = (struct participant){
            .writes = true,
            .name = producer->producer_id < 0 ? "(no producer id)"
                                              : arena_printf(&v->arena, "producer %lld",
                                                             (long long)producer->producer_id),
            .bytes_milli = MODEL_UNKNOWN,
            .records_milli = model_known(p->rate_milli)
                                 ? model_from_double((double)p->rate_milli * share)
                                 : MODEL_UNKNOWN};
    }
}

DEFINE_ORDER(by_traffic, struct participant, COMPARE(b->writes, a->writes),
             COMPARE(b->records_milli, a->records_milli), strcmp(a->name, b->name));

static struct participant *add_row(struct view *v, const char *id, struct participant p)
{
    struct participant *kept = arena_dup(&v->arena, &p, sizeof p);
    table_add(&v->table, (struct row){{id, p.writes}, kept, v});
    return kept;
}

/* Counts one more writer or group in the row *fold, and adds that row if it is NULL. */
static void add_to_fold(struct view *v, struct participant **fold, const struct participant *p)
{
    struct participant *f =
        *fold != NULL ? *fold : add_row(v, "", (struct participant){.writes = p->writes});
    f->folded_count++;
    f->records_milli = model_sum(f->records_milli, p->records_milli);
    f->name = arena_printf(&v->arena, "%s %s%s", TEXT_COUNT(f->folded_count),
                           p->writes ? "more writer" : "idle group", text_plural(f->folded_count));
    *fold = f;
}

/* Many writers must not push the readers off the screen. */
static void add_topic_writers(struct view *v, const struct participants *clients)
{
    enum { MAX_WRITERS = 3 };
    struct participant *fold = NULL;
    for (size_t i = 0; i < clients->count && clients->items[i].writes; i++) {
        if (i >= MAX_WRITERS && v->is_on_screen) {
            add_to_fold(v, &fold, &clients->items[i]);
        } else {
            add_row(v, clients->items[i].client->key, clients->items[i]);
        }
    }
    const struct model_topic *t = model_find_topic(v->model, v->scope.topic);
    if (v->table.row_count == 0 && t != NULL) {
        struct participant all = {.writes = true, .records_milli = MODEL_UNKNOWN};
        FOR_EACH(p, t->partitions, t->partition_count) {
            all.records_milli = model_sum(all.records_milli, p->rate_milli);
        }
        all.name = all.records_milli == 0 ? "(none now)" : "(all producers)";
        add_row(v, "", all);
    }
}

/* Adds the groups, the most urgent first, and then the applications that read without one. */
static void add_topic_readers(struct view *v, struct participants *clients)
{
    struct participant *fold = NULL;
    AUTO_FREE struct ranked_group *ranked = model_rank_groups(v->model);
    FOR_EACH(entry, ranked, v->model->group_count) {
        const struct model_group *g = entry->group;
        struct participant p = {.name = g->group,
                                .group = g->group,
                                .progress = topic_usage_of_group(v->model, g, v->scope.topic)};
        p.records_milli = p.progress.rate_milli;
        if (p.progress.partition_count == 0) {
            continue;
        }
        if (group_is_idle(g) && v->is_on_screen) {
            add_to_fold(v, &fold, &p);
        } else {
            add_row(v, g->group, p);
        }
        FOR_EACH(member, g->members, g->member_count) {
            struct participant *reader = find_member(clients, clients->count, member);
            if (reader != NULL) {
                reader->group = g->group;
            }
        }
    }
    FOR_EACH(p, clients->items, clients->count) {
        if (!p->writes && p->group == NULL && p->client->kind == CLIENT_APPLICATION &&
            p->client->connections > 0) {
            add_row(v, p->client->key, *p);
        }
    }
}

static void load_topic(struct view *v)
{
    struct participants clients = {0};
    group_detail_set_columns(v, topic_columns, ARRAY_LENGTH(topic_columns));
    v->table.exports_columns = true;
    add_clients(v, &clients);
    ARRAY_SORT(clients.items, clients.count, by_traffic);
    add_topic_writers(v, &clients);
    size_t writer_rows = v->table.row_count;
    add_topic_readers(v, &clients);
    if (v->table.row_count == writer_rows) {
        add_row(v, "",
                (struct participant){.name = "(none known)", .records_milli = MODEL_UNKNOWN});
    }
    mem_free(clients.items);
}

static void load(struct view *v)
{
    if (is_whole_topic(v)) {
        load_topic(v);
        return;
    }
    const struct model_partition *p = partition_of(v);
    struct participants all = {0};
    if (p == NULL) {
        return;
    }
    add_clients(v, &all);
    add_groups(v, &all);
    if (!knows_clients(v, p)) {
        add_producers(v, p, &all);
    }
    ARRAY_SORT(all.items, all.count, by_traffic);
    v->extra = all.items;
    FOR_EACH_ITEM(participant, all) {
        const char *id = participant->client != NULL  ? participant->client->key
                         : participant->group != NULL ? participant->group
                                                      : participant->name;
        table_add(&v->table, (struct row){{id, participant->writes}, participant, v->model});
    }
}

static void header_line(const struct view *v, struct view_head *h)
{
    const struct model_partition *p = partition_of(v);
    const struct model_clients *clients = clients_of(v->model);
    if (is_whole_topic(v)) {
        view_extend_head(&view_partitions, v, h);
        return;
    }
    char *line = view_head_line(h, STYLE_NORMAL);
    if (p == NULL) {
        text_add(line, "the partition does not exist");
        return;
    }
    text_add(line, "%s records/s", text_group_digits(TEXT_RATE(p->rate_milli)));
    if (model_known(p->bytes_in_per_s)) {
        text_add(line, ", %s/s in, %s/s out", TEXT_SIZE(p->bytes_in_per_s),
                 TEXT_SIZE(p->bytes_out_per_s));
    }
    text_add(line, ", high watermark %s", TEXT_COUNT(p->high_watermark));
    if (!knows_clients(v, p)) {
        HEAD_LINE(h, STYLE_DIM, "%s; showing producer ids and groups",
                  clients->denied ? "Listing clients needs Describe on the cluster"
                                  : "The leader does not report its clients");
    } else if (client_load(&clients->omitted) > 0 || clients->omitted_count > 0) {
        view_head_text(h, STYLE_DIM, "There are too many clients to list the least busy ones");
    }
}

static bool open_row(const struct view *v, const struct row *row, struct view_target *to)
{
    const struct participant *p = row->item;
    if (p->folded_count > 0) {
        *to = VIEW_TARGET(p->writes ? view_named("clients") : view_named("groups"),
                          .topic = v->scope.topic, .partition = ANY_PARTITION,
                          .reason = p->writes ? MODEL_REASON_NONE : MODEL_REASON_GROUP_IDLE);
        return true;
    }
    if (p->client != NULL && p->client->user != NULL) {
        to->ops = view_named("client");
        to->client = p->client->key;
        return true;
    }
    to->ops = view_named("group");
    to->group = p->group;
    return p->group != NULL;
}

static void identify_row(struct object *o)
{
    o->kind = participant_of(o->row)->progress.group != NULL ? &object_group : o->kind;
}

static struct view_quota quota_of(UNUSED const struct view *v, const struct row *row)
{
    return row == NULL ? (struct view_quota){0}
                       : (struct view_quota){participant_of(row)->client,
                                             participant_of(row)->writes ? CLIENT_BYTES_IN
                                                                         : CLIENT_BYTES_OUT};
}

static void key_value(const struct row *row, struct cell *c)
{
    const struct key_count *key = row->item;
    cell_text(c, key->is_null ? "(no key)" : key->label[0] == '\0' ? "(empty)" : key->label);
    c->style = key->is_null || key->label[0] == '\0' ? STYLE_DIM : STYLE_NORMAL;
}

static void key_share_value(const struct row *row, struct cell *c)
{
    const struct key_count *key = row->item;
    const struct key_summary *sample = row->owner;
    text_add(c->text, "%.1f%%", 100.0 * (double)key->records / (double)sample->records);
}

static void key_meter_value(const struct row *row, struct cell *c)
{
    const struct key_summary *sample = row->owner;
    cell_meter(c, ((const struct key_count *)row->item)->records, sample->records);
}

static const struct column key_columns[] = {
    {"key", 12, 0, TEXT_LEFT, 0, .value = key_value},
    {"records", 7, 0, TEXT_RIGHT, 0, SHOW(key_count, records, COUNT)},
    {"size", 9, 0, TEXT_RIGHT, 8, SHOW(key_count, bytes, BYTES)},
    {"share", 6, 0, TEXT_RIGHT, 0, .value = key_share_value},
    {"", 8, 30, TEXT_LEFT, 9, .value = key_meter_value},
};

static void load_keys(struct table *t, const struct key_summary *sample)
{
    table_init(t, key_columns, ARRAY_LENGTH(key_columns));
    for (int i = 0; i < sample->keys.count; i++) {
        table_add(t, (struct row){{"", i}, &sample->keys.top[i], sample});
    }
    table_end(t);
}

static void sample_keys(struct view *v, const struct options *o)
{
    if (!is_whole_topic(v)) {
        v->state =
            key_session_sample_once(&o->target, v->scope.topic, v->scope.partition, o->timeout_ms);
    }
}

static void print_with_keys(struct view *v, FILE *to)
{
    const struct key_summary *keys = v->state;
    struct table t;
    print_view_table(v, to);
    if (keys == NULL) {
        return;
    }
    fprintf(to, "\nmost frequent keys in %s recent records%s%s\n", TEXT_NUMBER(keys->records),
            keys->problem[0] != '\0' ? "; " : "", TEXT_SAFE(keys->problem));
    load_keys(&t, keys);
    table_print(&t, to);
    table_free(&t);
}

static void draw_keys(const struct view *v, struct screen *s, struct area area, bool boxed)
{
    const struct key_summary *sample = find_keys(v);
    char note[TEXT_MAX] = "";
    struct panel_frame frame = {"Most frequent keys", note, STYLE_DIM, boxed};
    if (sample == NULL || sample->records == 0) {
        bool failed = sample != NULL && sample->problem[0] != '\0';
        panel_draw_text(s, panel_draw(s, area, frame), failed ? STYLE_WARNING : STYLE_DIM,
                        v->model->is_recorded ? "Recordings do not contain keys."
                        : sample == NULL      ? "Reading the latest records..."
                        : failed              ? sample->problem
                                              : "The end of the log has no records.");
        return;
    }
    text_add(note, "%s distinct in ", TEXT_COUNT(sample->keys.distinct));
    text_add(note, "%s recent records%s", TEXT_COUNT(sample->records),
             sample->problem[0] != '\0' ? ", some unreadable" : "");
    struct table t;
    load_keys(&t, sample);
    table_draw_in(&t, s, panel_draw(s, area, frame), TABLE_PLAIN_TITLES);
    table_free(&t);
}

/* Explains the selected group or, while a writer is selected, the most urgent one. */
static int draw_diagnosis(const struct view *v, struct screen *s, struct area body)
{
    const struct table *t = &v->table;
    const struct row *row = table_selected(t);
    if (row != NULL && participant_of(row)->writes) {
        row = ARRAY_FIND(r, t->rows, t->row_count, participant_of(r)->group != NULL);
    }
    struct view_head h = {0};
    if (row != NULL && participant_of(row)->group != NULL) {
        group_detail_explain(v->model, participant_of(row)->progress.group, &h);
    }
    int rows = MAX(body.rows - (int)t->row_count - 2, body.rows / 3);
    if (h.count == 0 || rows < 3) {
        return 0;
    }
    struct area rest = {body.row + body.rows - rows, body.column, rows, body.columns};
    rest = panel_draw(s, rest, (struct panel_frame){.title = row->id.name});
    for (int i = 0; i < h.count && rest.rows > 0; i++) {
        int used = panel_draw_text(s, rest, h.lines[i].style, h.lines[i].text);
        rest.row += used;
        rest.rows -= used;
    }
    return rows;
}

static int draw_pane(const struct view *v, UNUSED const struct row *row, struct screen *s,
                     struct area body)
{
    enum { MIN_TABLE_ROWS = 3, MIN_KEY_ROWS = 4 };
    const struct model_partition *p = partition_of(v);
    if (p == NULL) {
        return is_whole_topic(v) ? draw_diagnosis(v, s, body) : 0;
    }
    bool boxed = body.rows >= VIEW_BOXED_ROWS;
    int replica_rows = p->replica_count + 2 + boxed;
    if (body.rows - replica_rows < MIN_TABLE_ROWS + MIN_KEY_ROWS) {
        replica_rows = 0; /* The list of partitions shows them too. */
    }
    int rest = body.rows - replica_rows;
    int key_rows = MAX(rest - MAX((int)v->table.row_count + 2, MIN_TABLE_ROWS), rest / 2);
    key_rows = MIN(key_rows, KEY_SAMPLE_TOP + 2 + boxed);
    int end = body.row + body.rows;
    if (key_rows > 0) {
        draw_keys(v, s,
                  (struct area){end - replica_rows - key_rows, body.column, key_rows, body.columns},
                  boxed);
    }
    if (replica_rows > 0) {
        replicas_draw(v->model, p, MODEL_NO_BROKER, s,
                      (struct area){end - replica_rows, body.column, replica_rows, body.columns},
                      boxed);
    }
    return key_rows + replica_rows;
}

static json_t *flow_json(const struct view *v)
{
    json_t *document = clients_json(v);
    json_object_set_new(document, "groups",
                        json_of_rows(v->model, VIEW_TARGET(&view_groups, .topic = v->scope.topic)));
    past_add_json(v, document);
    return document;
}

static void free_keys(struct view *v)
{
    mem_free(v->state);
}

const struct view_ops view_partition = {
    .name = "partition",
    .position = 320,
    .rows = &object_client,
    .object = &object_partition,
    .identify_row = identify_row,
    .pane = draw_pane,
    VIEW_COLUMNS(columns),
    .parts = 1u << MODEL_CLUSTER | 1u << MODEL_CONFIGS | 1u << MODEL_OFFSETS | 1u << MODEL_GROUPS |
             1u << MODEL_MEMBERS,
    .load = load,
    .open = open_row,
    .head = header_line,
    .quota = quota_of,
    .destroy = free_keys,
    LISTING(.needs = NEEDS_PARTITIONS | NEEDS_GROUPS, .shows_group_status = true,
            .read = sample_keys, .print = print_with_keys, .json = flow_json,
            .csv_fields = &client_fields, .csv_lists = {"clients"}),
};
