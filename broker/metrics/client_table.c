#include "broker/metrics/client_table.h"

#include "common/base/hash.h"
#include "common/base/utf8.h"

/* A request weighs as much as this many bytes, so that a flood of small ones is heavy too. */
enum { REQUEST_WEIGHT = 4096 };

static void add_counters(struct client_counters *to, const struct client_counters *from)
{
    to->requests += from->requests;
    to->bytes_in += from->bytes_in;
    to->bytes_out += from->bytes_out;
    to->records_in += from->records_in;
    to->records_out += from->records_out;
    to->errors += from->errors;
    to->throttle_ms += from->throttle_ms;
    to->connections_opened += from->connections_opened;
}

static void on_client_evicted(struct heavy_hitters *clients, const struct heavy_hitter *entry)
{
    struct client_table *table = CONTAINER_OF(clients, struct client_table, clients);
    add_counters(&table->unlisted.counters, &((const struct client_entry *)entry)->counters);
}

struct client_table *client_table_new(void)
{
    struct client_table *table = mem_zalloc(sizeof *table);
    table->clients = (struct heavy_hitters){.set_count = CLIENT_TABLE_CLIENTS / HEAVY_HITTER_WAYS,
                                            .entry_bytes = sizeof(struct client_entry),
                                            .on_evict = on_client_evicted};
    table->partitions =
        (struct heavy_hitters){.set_count = CLIENT_TABLE_PARTITIONS / HEAVY_HITTER_WAYS,
                               .entry_bytes = sizeof(struct client_partition)};
    table->unlisted.is_shared = true;
    return table;
}

void client_table_free(struct client_table *table)
{
    if (table != NULL) {
        heavy_hitters_free(&table->clients);
        heavy_hitters_free(&table->partitions);
        mem_free(table);
    }
}

struct client_counters client_table_total(const struct client_table *table)
{
    struct client_counters total = table->unlisted.counters;
    uint32_t position = 0;
    for (const struct heavy_hitter *entry;
         (entry = heavy_hitters_next(&table->clients, &position)) != NULL;) {
        add_counters(&total, &((const struct client_entry *)entry)->counters);
    }
    return total;
}

void client_table_advance_window(struct client_table *table, int64_t now_ms)
{
    if (now_ms - table->earlier_ms[1] < CLIENT_WINDOW_MS) {
        return;
    }
    table->earlier_ms[0] = table->earlier_ms[1];
    table->earlier_ms[1] = now_ms;
    table->earlier_totals[0] = table->earlier_totals[1];
    table->earlier_totals[1] = client_table_total(table);
    uint32_t position = 0;
    for (struct client_entry *c;
         (c = (struct client_entry *)heavy_hitters_next(&table->clients, &position)) != NULL;) {
        c->earlier[0] = c->earlier[1];
        c->earlier[1] = c->counters;
    }
    position = 0;
    for (struct client_partition *p; (p = (struct client_partition *)heavy_hitters_next(
                                          &table->partitions, &position)) != NULL;) {
        p->earlier[0] = p->earlier[1];
        p->earlier[1] = p->counters;
    }
}

/* Returns false if `from` was truncated. */
static bool copy_text(char *to, size_t capacity, struct wire_str from)
{
    size_t size = from.size > 0 ? utf8_prefix_size(from.data, (size_t)from.size, capacity - 1) : 0;
    if (size > 0) {
        memcpy(to, from.data, size);
    }
    to[size] = '\0';
    return (int32_t)size >= from.size;
}

static bool has_client_id(const struct client_entry *entry, struct wire_str client_id)
{
    return !entry->is_shared && entry->client_id_size == client_id.size &&
           memcmp(entry->client_id, client_id.data,
                  entry->is_truncated ? strlen(entry->client_id) : (size_t)client_id.size) == 0;
}

static struct client_ref find_client(struct client_table *table, const char *user, const char *host,
                                     struct wire_str client_id, int64_t now_ms)
{
    uint64_t tenant = heavy_hitters_extend_hash(hash_bytes(user, strlen(user)) * 3,
                                                hash_bytes(host, strlen(host)));
    uint64_t key =
        heavy_hitters_extend_hash(tenant, hash_bytes(client_id.data, (size_t)client_id.size));
    int64_t last_id = table->clients.last_id;
    struct heavy_hitter *found = heavy_hitters_get(&table->clients, key, tenant, now_ms);
    bool is_shared = found == NULL;
    if (is_shared) {
        /* The shared entry has an owner of its own, because the tenant may have used its half. */
        found = heavy_hitters_get(&table->clients, tenant, ~tenant, now_ms);
    }
    if (found == NULL) {
        heavy_hitters_vote(&table->clients, tenant, REQUEST_WEIGHT, now_ms);
        return (struct client_ref){table, &table->unlisted, table->unlisted.base.id, key};
    }
    struct client_entry *entry = (struct client_entry *)found;
    if (found->id > last_id) {
        entry->is_shared = is_shared;
        entry->client_id_size = client_id.size;
        entry->is_truncated = !copy_text(entry->user, sizeof entry->user, wire_str(user));
        if (!is_shared && !copy_text(entry->client_id, sizeof entry->client_id, client_id)) {
            entry->is_truncated = true;
        }
        copy_text(entry->host, sizeof entry->host, wire_str(host));
    }
    return (struct client_ref){table, entry, found->id, key};
}

static bool is_current(const struct client_ref *ref)
{
    return ref->entry != NULL && ref->entry->base.id == ref->entry_id;
}

bool client_is_listed(const struct client_ref *ref)
{
    return is_current(ref) && ref->entry != &ref->table->unlisted;
}

void client_unbind(struct client_binding *binding, int64_t now_ms)
{
    if (is_current(&binding->ref)) {
        binding->ref.entry->connections--;
        heavy_hitter_add(&binding->ref.entry->base, 0, now_ms);
    }
    binding->ref = (struct client_ref){0};
}

void client_bind(struct client_table *table, struct client_binding *binding, const char *user,
                 const char *host, struct wire_str client_id, int64_t now_ms)
{
    client_id = client_id.size > 0 ? client_id : wire_str("");
    if (is_current(&binding->ref) && has_client_id(binding->ref.entry, client_id)) {
        return;
    }
    client_unbind(binding, now_ms);
    binding->ref = find_client(table, user, host, client_id, now_ms);
    struct client_entry *entry = binding->ref.entry;
    entry->connections++;
    entry->counters.connections_opened += !binding->is_counted;
    binding->is_counted = true;
    copy_text(entry->user_groups, sizeof entry->user_groups, wire_str(binding->user_groups));
    if (binding->software.name[0] != '\0') {
        entry->software = binding->software;
    }
}

void client_set_software(struct client_binding *binding, struct wire_str name,
                         struct wire_str version)
{
    copy_text(binding->software.name, sizeof binding->software.name, name);
    copy_text(binding->software.version, sizeof binding->software.version, version);
    if (is_current(&binding->ref)) {
        binding->ref.entry->software = binding->software;
    }
}

/* Returns the entry that counts the client's traffic now, or NULL for a zeroed reference. */
static struct client_entry *client_entry_of(const struct client_ref *ref)
{
    return ref->entry == NULL || is_current(ref) ? ref->entry : &ref->table->unlisted;
}

/* Adds to the client's weight, and returns its entry like client_entry_of(). */
static struct client_entry *add_weight(const struct client_ref *ref, int64_t weight, int64_t now_ms)
{
    struct client_entry *entry = client_entry_of(ref);
    if (entry != NULL) {
        heavy_hitter_add(&entry->base, weight, now_ms);
        if (entry->is_shared) {
            heavy_hitters_vote(&ref->table->clients, ref->key, weight, now_ms);
        }
    }
    return entry;
}

void client_count_request(const struct client_ref *ref, int64_t bytes, bool is_from_node,
                          int64_t now_ms)
{
    struct client_entry *entry = add_weight(ref, REQUEST_WEIGHT + bytes, now_ms);
    if (entry != NULL) {
        entry->counters.requests++;
        entry->counters.bytes_in += bytes;
        entry->is_node |= is_from_node && !entry->is_shared;
    }
}

void client_count_response(const struct client_ref *ref, int64_t bytes, int64_t now_ms)
{
    struct client_entry *entry = add_weight(ref, bytes, now_ms);
    if (entry != NULL) {
        entry->counters.bytes_out += bytes;
    }
}

void client_count_error(const struct client_ref *ref, int16_t api_key, enum kafka_error error,
                        int64_t now_ms)
{
    struct client_entry *entry = add_weight(ref, 0, now_ms);
    if (entry != NULL) {
        entry->counters.errors++;
        entry->error = error;
        entry->error_api_key = api_key;
        entry->error_ms = now_ms;
    }
}

void client_count_throttle(const struct client_ref *ref, int64_t throttle_ms, int64_t now_ms)
{
    struct client_entry *entry = add_weight(ref, 0, now_ms);
    if (entry != NULL) {
        entry->counters.throttle_ms += throttle_ms;
    }
}

struct client_report client_report_unknown(void)
{
    struct client_report report = {0};
    for (int i = 0; i < CLIENT_REPORTED_COUNT; i++) {
        report.values[i] = -1;
    }
    return report;
}

void client_set_report(const struct client_ref *ref, const struct client_report *report,
                       int32_t interval_ms, int64_t now_ms)
{
    struct client_entry *entry = add_weight(ref, 0, now_ms);
    if (entry == NULL || entry->is_shared) {
        return;
    }
    if (entry->report.expires_ms == 0 || now_ms - entry->report.received_ms >= interval_ms) {
        entry->report = client_report_unknown();
        entry->report.received_ms = now_ms;
    }
    entry->report.expires_ms = now_ms + INT64_C(3) * interval_ms;
    for (int i = 0; i < CLIENT_REPORTED_COUNT; i++) {
        entry->report.values[i] = MAX(entry->report.values[i], report->values[i]);
    }
}

/* Two consumers on one host may share a client id. If one reads at offset 1000 and the other at 10,
 * their fetches look like jumps in both directions, so a jump forwards withdraws the one back. */
static void note_fetch(struct client_partition *entry, const struct client_transfer *fetch,
                       int64_t now_ms)
{
    enum { SUCCESSION_MS = 60000 };
    struct fetch_jump *jump = &entry->jump;
    int64_t expected = entry->counters.next_offset;
    bool is_new_connection = fetch->connected_ms != entry->counters.connected_ms;
    if (fetch->fetch_offset < expected) {
        bool continues = jump->from_offset > 0 &&
                         (expected < jump->from_offset || now_ms - jump->last_ms < SUCCESSION_MS);
        *jump = (struct fetch_jump){.from_offset = MAX(expected, jump->from_offset),
                                    .to_offset = fetch->fetch_offset,
                                    .first_ms = continues ? jump->first_ms : now_ms,
                                    .last_ms = now_ms,
                                    .is_new_connection = is_new_connection};
    } else if (is_new_connection && fetch->fetch_offset >= jump->from_offset) {
        *jump = (struct fetch_jump){};
    }
    entry->counters.next_offset = fetch->next_offset;
    entry->counters.connected_ms = fetch->connected_ms;
}

void client_count_transfer(const struct client_ref *ref, const struct uuid *topic_id,
                           int32_t partition, struct client_transfer transfer, int64_t now_ms)
{
    struct client_entry *client = add_weight(ref, 0, now_ms);
    if (client == NULL) {
        return;
    }
    client->counters.records_in += transfer.records_in;
    client->counters.records_out += transfer.records_out;
    if (client->is_node || client == &ref->table->unlisted) {
        return;
    }
    uint64_t words[2];
    memcpy(words, topic_id, sizeof words);
    uint64_t key =
        heavy_hitters_extend_hash(client->base.owner + (uint64_t)client->base.id, words[0]);
    key = heavy_hitters_extend_hash(key + (uint32_t)partition, words[1]);
    int64_t weight = transfer.bytes_in + transfer.bytes_out;
    struct client_partition *entry = (struct client_partition *)heavy_hitters_get(
        &ref->table->partitions, key, client->is_shared ? ~client->base.owner : client->base.owner,
        now_ms);
    if (entry == NULL) {
        heavy_hitters_vote(&ref->table->partitions, key, weight, now_ms);
        return;
    }
    heavy_hitter_add(&entry->base, weight, now_ms);
    entry->client = client;
    entry->client_entry_id = client->base.id;
    entry->topic_id = *topic_id;
    entry->partition = partition;
    entry->counters.bytes_in += transfer.bytes_in;
    entry->counters.bytes_out += transfer.bytes_out;
    entry->counters.records_in += transfer.records_in;
    entry->counters.records_out += transfer.records_out;
    if (transfer.next_offset > 0) {
        note_fetch(entry, &transfer, now_ms);
    }
}
