#include "console/core/poller/responses/client_tracker.h"

#include "common/base/utf8.h"
#include "common/wire/kafka_error.h"
#include "console/core/poller/responses/untrusted.h"
#include "console/core/snapshot/clients.h"
#include "console/core/snapshot/freshness.h"

enum { NAME_MAX_BYTES = 255, SOFTWARE_MAX_BYTES = 96, WINDOW_MIN_MS = 250 };

/* Cumulative counters: the latest, those at the start of the window, and those at the next start.
 */
struct counter_window {
    int64_t latest[CLIENT_MEASURES];
    int64_t start[CLIENT_MEASURES];
    int64_t next[CLIENT_MEASURES];
};

struct tracked_client {
    int64_t entry_id;
    /* The times are on the broker's clock. The rates, totals and partitions are not set. */
    struct model_client client;
    struct counter_window counters;
    int64_t report_expires_ms;
    struct model_client *listed; /* Valid during list_clients(), or NULL. */
    char software[SOFTWARE_MAX_BYTES];
    char user_groups[NAME_MAX_BYTES + 1];
    char names[];
};

struct tracked_partition {
    int64_t entry_id;
    int32_t client_slot;
    int64_t client_entry_id;
    int32_t partition;
    int64_t created_ms;
    int64_t active_ms;
    int64_t next_offset;
    struct client_jump jump;
    struct counter_window counters;
    char topic[];
};

struct tracked_broker {
    int32_t id;
    int64_t incarnation;
    int64_t received_ms;
    int64_t latest_ms; /* These three are on the broker's clock, as in struct counter_window. */
    int64_t start_ms;
    int64_t next_ms;
    struct counter_window total;
    struct tracked_client **clients; /* By slot. */
    struct tracked_partition **partitions;
};

static struct tracked_broker *find_broker(const struct client_tracker *t, int32_t id)
{
    return ARRAY_FIND(broker, t->brokers, t->count, broker->id == id);
}

static void forget_broker(struct client_tracker *t, int32_t broker)
{
    struct tracked_broker *b = find_broker(t, broker);
    if (b == NULL) {
        return;
    }
    for (int i = 0; i < CLIENT_TRACKER_CLIENT_SLOTS; i++) {
        mem_free(b->clients[i]);
    }
    for (int i = 0; i < CLIENT_TRACKER_PARTITION_SLOTS; i++) {
        mem_free(b->partitions[i]);
    }
    mem_free(b->clients);
    mem_free(b->partitions);
    *b = t->brokers[--t->count];
}

void client_tracker_free(struct client_tracker *t)
{
    while (t->count > 0) {
        forget_broker(t, t->brokers[0].id);
    }
    mem_free(t->brokers);
    *t = (struct client_tracker){0};
}

int64_t client_tracker_since_ms(const struct client_tracker *t, int32_t broker)
{
    const struct tracked_broker *b = find_broker(t, broker);
    return b == NULL ? 0 : b->latest_ms;
}

/* An entry that existed before the previous response has counted for an unknown part of the window,
 * so its window starts now. That happens in the first response, and after a change of the ACLs. */
static void set_counters(struct counter_window *w, const int64_t values[CLIENT_MEASURES],
                         bool starts_window)
{
    for (int i = 0; i < CLIENT_MEASURES; i++) {
        w->latest[i] = MAX(values[i], 0);
        if (starts_window) {
            w->start[i] = w->next[i] = w->latest[i];
        }
    }
}

static void set_client_counters(struct counter_window *w,
                                const struct describe_statistics_response_client_counters *from,
                                bool starts_window)
{
    const int64_t values[CLIENT_MEASURES] = {
        [CLIENT_REQUESTS] = from->requests,
        [CLIENT_BYTES_IN] = from->bytes_in,
        [CLIENT_BYTES_OUT] = from->bytes_out,
        [CLIENT_RECORDS_IN] = from->records_in,
        [CLIENT_RECORDS_OUT] = from->records_out,
        [CLIENT_ERRORS] = from->errors,
        [CLIENT_THROTTLE_MS] = from->throttle_ms,
        [CLIENT_CONNECTIONS_OPENED] = from->connections_opened};
    set_counters(w, values, starts_window);
}

/* Starts the window at counters that the broker has remembered. */
static void set_earlier_counters(struct counter_window *w,
                                 const struct describe_statistics_response_client_counters *from)
{
    struct counter_window earlier;
    if (from != NULL) {
        set_client_counters(&earlier, from, true);
        memcpy(w->start, earlier.start, sizeof w->start);
        memcpy(w->next, earlier.next, sizeof w->next);
    }
}

static size_t kept_size(struct wire_str text, size_t max_bytes)
{
    return text.size > 0 ? utf8_prefix_size(text.data, (size_t)text.size, max_bytes) : 0;
}

/* Copies a name to *at, which has room for it, and advances *at. */
static const char *put_name(char **at, struct wire_str name)
{
    char *copy = *at;
    size_t size = kept_size(name, NAME_MAX_BYTES);
    if (size > 0) {
        memcpy(copy, name.data, size);
    }
    copy[size] = '\0';
    *at += size + 1;
    return copy;
}

static struct tracked_client *new_client(const struct describe_statistics_response_client *from)
{
    struct tracked_client *c = mem_zalloc(sizeof *c + kept_size(from->user, NAME_MAX_BYTES) +
                                          kept_size(from->host, NAME_MAX_BYTES) +
                                          kept_size(from->client_id, NAME_MAX_BYTES) + 3);
    char *at = c->names;
    c->entry_id = from->entry_id;
    c->client.user = put_name(&at, from->user);
    c->client.host = put_name(&at, from->host);
    c->client.client_id = from->client_id.size < 0 ? NULL : put_name(&at, from->client_id);
    c->client.is_truncated = from->is_truncated || from->user.size > NAME_MAX_BYTES ||
                             from->client_id.size > NAME_MAX_BYTES;
    return c;
}

static void set_user_groups(struct tracked_client *c, struct wire_str names)
{
    int size = (int)kept_size(names, NAME_MAX_BYTES);
    snprintf(c->user_groups, sizeof c->user_groups, "%.*s", size, size > 0 ? names.data : "");
    c->client.user_groups = size > 0 ? c->user_groups : NULL;
}

static void set_software(struct tracked_client *c,
                         const struct describe_statistics_response_client *from)
{
    int name = (int)kept_size(from->software_name, SOFTWARE_MAX_BYTES / 2 - 1);
    int version = (int)kept_size(from->software_version, SOFTWARE_MAX_BYTES / 2 - 1);
    snprintf(c->software, sizeof c->software, "%.*s %.*s", name,
             name > 0 ? from->software_name.data : "", version,
             version > 0 ? from->software_version.data : "");
    /* A shared entry has the software of only one of its clients. */
    c->client.software = name > 0 && c->client.client_id != NULL ? c->software : NULL;
    c->client.kind = from->is_node ? CLIENT_NODE
                     : c->client.software != NULL && wire_str_is(from->software_name, "barnabas")
                         ? CLIENT_CONSOLE
                         : CLIENT_APPLICATION;
}

static void set_report(struct tracked_client *c,
                       const struct describe_statistics_response_client *from)
{
    c->report_expires_ms = 0;
    c->client.reported_ms = untrusted_quantity(from->reported_ms);
    for (int i = 0; i < CLIENT_REPORTED_COUNT; i++) {
        bool is_known = i < from->reported.count && from->reported.items[i] >= 0;
        c->client.reported_milli[i] =
            is_known ? model_from_double(from->reported.items[i] * 1000) : MODEL_UNKNOWN;
        c->report_expires_ms = is_known ? from->report_expires_ms : c->report_expires_ms;
    }
}

static void apply_client(struct tracked_broker *b,
                         const struct describe_statistics_response_client *from, bool has_recent)
{
    if (from->slot < 0 || from->slot >= CLIENT_TRACKER_CLIENT_SLOTS) {
        return;
    }
    struct tracked_client **slot = &b->clients[from->slot];
    bool is_new = *slot == NULL || (*slot)->entry_id != from->entry_id;
    if (is_new) {
        mem_free(*slot);
        *slot = new_client(from);
    }
    struct model_client *c = &(*slot)->client;
    const struct wire_api *api = wire_api_of(from->last_error_api_key);
    set_software(*slot, from);
    set_user_groups(*slot, from->user_groups);
    set_report(*slot, from);
    c->connections = MAX(from->connections, 0);
    c->active_ms = untrusted_quantity(from->active_ms);
    c->error = from->last_error == KAFKA_NONE ? NULL : kafka_error_name(from->last_error);
    c->error_api = c->error == NULL ? NULL : api != NULL ? api->name : "an unknown API";
    c->error_ms = untrusted_quantity(from->last_error_ms);
    set_client_counters(&(*slot)->counters, &from->counters,
                        is_new && from->created_ms < b->latest_ms);
    set_earlier_counters(&(*slot)->counters, has_recent ? from->earlier_counters : NULL);
}

static void apply_partition(struct tracked_broker *b,
                            const struct describe_statistics_response_client_partition *from,
                            bool has_recent)
{
    if (from->slot < 0 || from->slot >= CLIENT_TRACKER_PARTITION_SLOTS || from->client_slot < 0 ||
        from->client_slot >= CLIENT_TRACKER_CLIENT_SLOTS || from->partition < 0 ||
        from->partition == INT32_MAX) {
        return;
    }
    struct tracked_partition *p = b->partitions[from->slot];
    bool is_new = p == NULL || p->entry_id != from->entry_id;
    if (is_new) {
        mem_free(p);
        p = b->partitions[from->slot] =
            mem_zalloc(sizeof *p + kept_size(from->topic, NAME_MAX_BYTES) + 1);
        char *at = p->topic;
        put_name(&at, from->topic);
        p->entry_id = from->entry_id;
        p->client_slot = from->client_slot;
        p->client_entry_id = from->client_entry_id;
        p->partition = from->partition;
        p->created_ms = untrusted_quantity(from->created_ms);
    }
    const int64_t values[CLIENT_MEASURES] = {[CLIENT_BYTES_IN] = from->bytes_in,
                                             [CLIENT_BYTES_OUT] = from->bytes_out,
                                             [CLIENT_RECORDS_IN] = from->records_in,
                                             [CLIENT_RECORDS_OUT] = from->records_out};
    p->active_ms = untrusted_quantity(from->active_ms);
    p->next_offset = MAX(from->next_offset, 0);
    p->jump = from->jump == NULL
                  ? (struct client_jump){0}
                  : (struct client_jump){MAX(from->jump->to_offset, 0),
                                         MAX(untrusted_quantity(from->jump->first_ms), 1),
                                         untrusted_quantity(from->jump->last_ms),
                                         from->jump->is_new_connection};
    set_counters(&p->counters, values, is_new && from->created_ms < b->latest_ms);
    const struct describe_statistics_response_client_counters earlier = {
        .bytes_in = from->earlier_bytes_in,
        .bytes_out = from->earlier_bytes_out,
        .records_in = from->earlier_records_in,
        .records_out = from->earlier_records_out};
    set_earlier_counters(&p->counters, has_recent ? &earlier : NULL);
}

static void advance_window(struct counter_window *w)
{
    memcpy(w->start, w->next, sizeof w->start);
    memcpy(w->next, w->latest, sizeof w->next);
}

static void advance_windows(struct tracked_broker *b)
{
    advance_window(&b->total);
    for (int i = 0; i < CLIENT_TRACKER_CLIENT_SLOTS; i++) {
        if (b->clients[i] != NULL) {
            advance_window(&b->clients[i]->counters);
        }
    }
    for (int i = 0; i < CLIENT_TRACKER_PARTITION_SLOTS; i++) {
        if (b->partitions[i] != NULL) {
            advance_window(&b->partitions[i]->counters);
        }
    }
    b->start_ms = b->next_ms;
    b->next_ms = b->latest_ms;
}

void client_tracker_apply(struct client_tracker *t, int32_t broker,
                          const struct describe_statistics_response *response, int64_t now_ms)
{
    const struct describe_statistics_response_client_section *section = response->clients;
    t->denied = section == NULL;
    if (section == NULL) {
        forget_broker(t, broker);
        return;
    }
    struct tracked_broker *b = find_broker(t, broker);
    int64_t at_ms = untrusted_quantity(section->uptime_ms);
    bool is_first = b == NULL;
    bool has_recent = is_first && section->earlier_total != NULL;
    if (is_first) {
        int64_t start_ms = has_recent ? MIN(untrusted_quantity(section->earlier_ms), at_ms) : at_ms;
        b = MEM_PUSH(t->brokers, t->count, t->capacity);
        *b = (struct tracked_broker){
            .id = broker,
            .incarnation = response->incarnation,
            .latest_ms = INT64_MAX,
            .start_ms = start_ms,
            .next_ms = start_ms,
            .clients = mem_array(CLIENT_TRACKER_CLIENT_SLOTS, sizeof(struct tracked_client *)),
            .partitions =
                mem_array(CLIENT_TRACKER_PARTITION_SLOTS, sizeof(struct tracked_partition *))};
    } else if (b->incarnation != response->incarnation || at_ms < b->latest_ms) {
        /* The request named a time before the restart, so the response may omit clients. */
        forget_broker(t, broker);
        return;
    }
    set_client_counters(&b->total, &section->total, is_first);
    set_earlier_counters(&b->total, has_recent ? section->earlier_total : NULL);
    FOR_EACH_ITEM(client, section->clients) {
        apply_client(b, client, has_recent);
    }
    FOR_EACH_ITEM(partition, section->partitions) {
        apply_partition(b, partition, has_recent);
    }
    b->latest_ms = at_ms;
    b->received_ms = now_ms;
    if (at_ms - b->next_ms >= CLIENT_WINDOW_MS) {
        advance_windows(b);
    }
}

static int64_t increase_of(const struct counter_window *w, int measure)
{
    return w->latest[measure] > w->start[measure] ? w->latest[measure] - w->start[measure] : 0;
}

static struct client_rates rates_of(const struct tracked_broker *b, const struct counter_window *w)
{
    struct client_rates rates = client_rates_unknown();
    for (int i = 0; b->latest_ms - b->start_ms >= WINDOW_MIN_MS && i < CLIENT_MEASURES; i++) {
        rates.milli[i] = model_from_double((double)increase_of(w, i) * 1e6 /
                                           (double)(b->latest_ms - b->start_ms));
    }
    return rates;
}

/* Converts a time on the broker's clock to Unix time. */
static int64_t unix_ms_of(const struct tracked_broker *b, int64_t ms)
{
    return MAX(b->received_ms - MAX(b->latest_ms - ms, 0), 1);
}

static struct client_jump jump_of(const struct tracked_broker *b, struct client_jump jump)
{
    if (jump.first_ms != 0) {
        jump.first_ms = unix_ms_of(b, jump.first_ms);
        jump.last_ms = unix_ms_of(b, jump.last_ms);
    }
    return jump;
}

/* Orders clients so that those of one user and host are neighbours. */
DEFINE_ORDER(by_identity, struct model_client, strcmp(a->user, b->user), strcmp(a->host, b->host),
             a->client_id == NULL || b->client_id == NULL
                 ? (a->client_id == NULL) - (b->client_id == NULL)
                 : strcmp(a->client_id, b->client_id))

DEFINE_ORDER(by_load, struct model_client, COMPARE(client_load(&b->rates), client_load(&a->rates)),
             by_identity(a, b));
DEFINE_ORDER(by_partition_name, struct client_partition, strcmp(a->topic, b->topic),
             COMPARE(a->partition, b->partition));
DEFINE_ORDER(by_partition_load, struct client_partition,
             COMPARE(client_load(&b->rates), client_load(&a->rates)), by_partition_name(a, b));

/* The clients of a snapshot while they are merged. Their strings belong to the tracker. */
struct merge {
    struct arena arena;
    struct model_clients all;
};

static bool is_recent(const struct tracked_broker *b, int64_t active_ms)
{
    return active_ms >= b->start_ms || b->latest_ms - active_ms < CLIENT_LINGER_MS;
}

/* A consumer that has gone back fills its buffer, and may then fetch nothing for a long time. */
static bool has_recent_fetches(const struct tracked_broker *b, const struct tracked_partition *p)
{
    enum { JUMP_LINGER_MS = 6 * 3600 * 1000 };
    return is_recent(b, p->active_ms) ||
           (p->jump.first_ms != 0 && b->latest_ms - p->jump.last_ms < JUMP_LINGER_MS);
}

/* Returns the client of a partition that is to be listed, or NULL. */
static struct model_client *client_of(const struct tracked_broker *b,
                                      const struct tracked_partition *p)
{
    const struct tracked_client *c = p == NULL ? NULL : b->clients[p->client_slot];
    return c != NULL && c->entry_id == p->client_entry_id && has_recent_fetches(b, p) ? c->listed
                                                                                       : NULL;
}

static void list_partitions(struct merge *m, const struct tracked_broker *b)
{
    for (int i = 0; i < CLIENT_TRACKER_PARTITION_SLOTS; i++) {
        struct model_client *c = client_of(b, b->partitions[i]);
        if (c != NULL) {
            c->partition_count++;
        }
    }
    for (int i = 0; i < CLIENT_TRACKER_PARTITION_SLOTS; i++) {
        const struct tracked_partition *p = b->partitions[i];
        struct model_client *c = client_of(b, p);
        if (c != NULL && c->partitions == NULL) {
            c->partitions =
                arena_array(&m->arena, (size_t)c->partition_count, sizeof *c->partitions);
            c->partition_count = 0;
        }
        if (c != NULL) {
            c->partitions[c->partition_count++] =
                (struct client_partition){.topic = p->topic,
                                          .partition = p->partition,
                                          .rates = rates_of(b, &p->counters),
                                          .has_written = p->counters.latest[CLIENT_BYTES_IN] > 0,
                                          .has_read = p->counters.latest[CLIENT_BYTES_OUT] > 0,
                                          .next_offset = p->next_offset,
                                          .active_ms = unix_ms_of(b, p->active_ms),
                                          .first_ms = unix_ms_of(b, p->created_ms),
                                          .jump = jump_of(b, p->jump)};
        }
    }
}

/* Appends the broker's clients to m->all.items, and adds its other traffic to m->all.omitted. */
static void list_clients(struct merge *m, const struct tracked_broker *b)
{
    struct counter_window omitted = {0};
    for (int k = 0; k < CLIENT_MEASURES; k++) {
        omitted.latest[k] = increase_of(&b->total, k);
    }
    for (int i = 0; i < CLIENT_TRACKER_CLIENT_SLOTS; i++) {
        struct tracked_client *from = b->clients[i];
        if (from == NULL) {
            continue;
        }
        from->listed = NULL;
        if (from->client.connections == 0 && !is_recent(b, from->client.active_ms)) {
            continue;
        }
        struct model_client *c = from->listed = &m->all.items[m->all.count++];
        *c = from->client;
        c->active_ms = unix_ms_of(b, c->active_ms);
        c->error_ms = c->error == NULL ? 0 : unix_ms_of(b, c->error_ms);
        c->reported_ms = from->report_expires_ms > b->latest_ms ? unix_ms_of(b, c->reported_ms) : 0;
        c->rates = rates_of(b, &from->counters);
        for (int k = 0; k < CLIENT_MEASURES; k++) {
            int64_t increase = increase_of(&from->counters, k);
            c->totals[k] = from->counters.latest[k];
            omitted.latest[k] -= increase < omitted.latest[k] ? increase : omitted.latest[k];
        }
    }
    struct client_rates rates = rates_of(b, &omitted);
    client_rates_add(&m->all.omitted, &rates);
    list_partitions(m, b);
}

static void merge_client(struct model_client *to, const struct model_client *from)
{
    to->user_groups = to->user_groups != NULL ? to->user_groups : from->user_groups;
    to->software = to->software != NULL ? to->software : from->software;
    to->kind = MAX(from->kind, to->kind);
    to->connections += from->connections;
    to->active_ms = MAX(from->active_ms, to->active_ms);
    if (from->error_ms > to->error_ms) {
        to->error = from->error;
        to->error_api = from->error_api;
        to->error_ms = from->error_ms;
    }
    /* A client sends its metrics to one broker at a time. */
    if (from->reported_ms > to->reported_ms) {
        to->reported_ms = from->reported_ms;
        memcpy(to->reported_milli, from->reported_milli, sizeof to->reported_milli);
    }
    client_rates_add(&to->rates, &from->rates);
    for (int k = 0; k < CLIENT_MEASURES; k++) {
        to->totals[k] = model_sum(to->totals[k], from->totals[k]);
    }
}

/* Merges the entries [first, end) of one client. Several brokers report the same partition after a
 * leader change, or if consumers read from followers. */
static struct model_client merge_entries(struct merge *m, const struct model_client *first,
                                         const struct model_client *end)
{
    struct model_client merged = *first;
    size_t count = ARRAY_SUM(size_t, c, first, end - first, (size_t)c->partition_count);
    struct client_partition *all = arena_array(&m->arena, count, sizeof *all);
    struct client_partition *next = all;
    for (const struct model_client *c = first; c < end; c++) {
        if (c > first) {
            merge_client(&merged, c);
        }
        FOR_EACH(p, c->partitions, c->partition_count) {
            *next++ = *p;
        }
    }
    qsort(all, count, sizeof *all, by_partition_name);
    size_t kept = 0;
    for (size_t i = 0; i < count; i++) {
        if (kept > 0 && by_partition_name(&all[kept - 1], &all[i]) == 0) {
            client_rates_add(&all[kept - 1].rates, &all[i].rates);
            all[kept - 1].has_written |= all[i].has_written;
            all[kept - 1].has_read |= all[i].has_read;
            all[kept - 1].next_offset = MAX(all[kept - 1].next_offset, all[i].next_offset);
            if (all[i].jump.last_ms > all[kept - 1].jump.last_ms) {
                all[kept - 1].jump = all[i].jump;
            }
            all[kept - 1].active_ms = MAX(all[kept - 1].active_ms, all[i].active_ms);
            all[kept - 1].first_ms = MIN(all[kept - 1].first_ms, all[i].first_ms);
        } else {
            all[kept++] = all[i];
        }
    }
    qsort(all, kept, sizeof *all, by_partition_load);
    merged.partitions = all;
    merged.partition_count = (int)kept;
    clients_name(&m->arena, &merged);
    return merged;
}

static void merge_brokers(struct merge *m)
{
    struct model_client *items = m->all.items;
    int count = 0;
    qsort(items, (size_t)m->all.count, sizeof *items, by_identity);
    for (int first = 0, end = 0; first < m->all.count; first = end) {
        while (end < m->all.count && by_identity(&items[first], &items[end]) == 0) {
            end++;
        }
        items[count++] = merge_entries(m, &items[first], &items[end]);
    }
    m->all.count = count;
    qsort(items, (size_t)count, sizeof *items, by_load);
}

void client_tracker_publish(struct client_tracker *t, struct model *draft)
{
    struct merge m = {.all = {.omitted = client_rates_unknown(), .denied = t->denied}};
    size_t capacity = 0;
    for (size_t i = t->count; i-- > 0;) {
        if (model_find_broker(draft, t->brokers[i].id) == NULL) {
            forget_broker(t, t->brokers[i].id);
        }
    }
    for (size_t i = 0; i < t->count; i++) {
        for (int k = 0; k < CLIENT_TRACKER_CLIENT_SLOTS; k++) {
            capacity += t->brokers[i].clients[k] != NULL;
        }
    }
    m.all.items = arena_array(&m.arena, capacity, sizeof *m.all.items);
    m.all.floods = arena_array(&m.arena, t->count, sizeof *m.all.floods);
    FOR_EACH(b, t->brokers, t->count) {
        if (model_broker_responds(draft, b->id) &&
            model_find_broker(draft, b->id)->reports_statistics) {
            struct model_client *first = &m.all.items[m.all.count];
            list_clients(&m, b);
            m.all.brokers++;
            int count = (int)(&m.all.items[m.all.count] - first);
            qsort(first, (size_t)count, sizeof *first, by_identity);
            struct client_flood *flood = &m.all.floods[m.all.flood_count];
            m.all.flood_count += clients_find_flood(first, count, rates_of(b, &b->total), flood);
            flood->broker = b->id;
        }
    }
    merge_brokers(&m);
    draft->clients = clients_copy(&draft->arena, &m.all, CLIENTS_MAX, CLIENT_PARTITIONS_MAX);
    arena_free(&m.arena);
}
