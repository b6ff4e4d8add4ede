#include "tests/console/features/traffic/broker_tables.h"

#include "broker/api/expired_writes.h"
#include "broker/metrics/client_table.h"
#include "broker/metrics/counters.h"
#include "broker/metrics/failure_table.h"

struct broker_tables {
    struct env env;
    struct client_table *clients;
};

struct broker_tables *broker_tables_new()
{
    return MEM_NEW(struct broker_tables, .env.counters = counters_new(nullptr, false),
                   .clients = client_table_new());
}

void broker_tables_free(struct broker_tables *tables)
{
    counters_free(tables->env.counters);
    client_table_free(tables->clients);
    mem_free(tables);
}

struct reported_fetches broker_tables_fetch(struct broker_tables *tables, int64_t connection,
                                            int64_t offset, int64_t next_offset, int64_t now_ms)
{
    struct client_binding binding = {};
    client_bind(tables->clients, &binding, "app", "h", wire_str("billing-1"), now_ms);
    client_count_transfer(&binding.ref, &(struct uuid){{1}}, 0,
                          (struct client_transfer){.bytes_out = 100,
                                                   .next_offset = next_offset,
                                                   .fetch_offset = offset,
                                                   .connected_ms = connection},
                          now_ms);
    client_unbind(&binding, now_ms);
    const struct client_partition *p = (const struct client_partition *)heavy_hitters_next(
        &tables->clients->partitions, &(uint32_t){0});
    ASSERT(p != nullptr);
    return (struct reported_fetches){p->counters.next_offset, p->jump.to_offset, p->jump.first_ms,
                                     p->jump.last_ms, p->jump.is_new_connection};
}

void broker_tables_produce(struct broker_tables *tables, struct topic_retention retention,
                           int64_t timestamp_ms, int64_t now_ms)
{
    const struct log_config config = {.retention_ms = retention.retention_ms,
                                      .cleanup_delete = true,
                                      .compacted = retention.is_compacted,
                                      .log_append_time = retention.has_append_time};
    tables->env.now_ms = now_ms;
    if (expired_writes_age_ms(&config, timestamp_ms, now_ms) > 0) {
        failure_table_add(&tables->env,
                          &(struct client_failure){.kind = CLIENT_FAILURE_EXPIRED_WRITE,
                                                   .user = "app",
                                                   .object = wire_str("payments")});
    }
}

struct reported_failure broker_tables_find_failure(struct broker_tables *tables, int64_t now_ms)
{
    tables->env.now_ms = now_ms;
    const struct failure_entry *entry = failure_table_next(&tables->env, &(int){0});
    return entry != nullptr
               ? (struct reported_failure){entry->count, entry->first_ms, entry->last_ms}
               : (struct reported_failure){};
}
