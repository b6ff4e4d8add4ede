/* The clients section of DescribeStatistics. It is filled in one step, so that its counters add up;
 * the sizes of the two tables bound that step.
 *
 * A client is a user, a host and a client id, so its short-lived connections add up. The
 * requests of a SASL login are not counted, and the partitions of other nodes are not listed.
 * The tables keep the 2,048 busiest clients, and the 8,192 busiest pairs of client and
 * partition. */
#include "broker/api/large_request.h"
#include "broker/api/statistics/sections.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_statistics.h"

struct client_listing {
    struct request *request;
    const struct client_table *table;
    int64_t started_ms; /* The time at which uptime_ms is 0. */
    int64_t since_ms;   /* An uptime. */
    bool has_earlier;
};

/* Returns the next entry that has changed, or NULL. */
static const void *next_changed(const struct client_listing *r, const struct heavy_hitters *table,
                                uint32_t *position)
{
    const struct heavy_hitter *entry = NULL;
    do {
        entry = heavy_hitters_next(table, position);
    } while (entry != NULL && entry->active_ms - r->started_ms < r->since_ms);
    return entry;
}

static struct describe_statistics_response_client_counters counters_of(struct client_counters from)
{
    return (struct describe_statistics_response_client_counters){.requests = from.requests,
                                                                 .bytes_in = from.bytes_in,
                                                                 .bytes_out = from.bytes_out,
                                                                 .records_in = from.records_in,
                                                                 .records_out = from.records_out,
                                                                 .errors = from.errors,
                                                                 .throttle_ms = from.throttle_ms,
                                                                 .connections_opened =
                                                                     from.connections_opened};
}

static struct describe_statistics_response_client_counters *
earlier_counters_of(const struct client_listing *r, struct client_counters from)
{
    struct describe_statistics_response_client_counters out = counters_of(from);
    return r->has_earlier ? arena_dup(&r->request->arena, &out, sizeof out) : NULL;
}

static struct wire_str copy_text(const struct client_listing *r, const char *text)
{
    return wire_str(arena_strdup(&r->request->arena, text));
}

static void add_report(const struct client_listing *r, const struct client_report *report,
                       struct describe_statistics_response_client *out)
{
    if (report->expires_ms != 0) {
        out->reported.items = arena_dup(&r->request->arena, report->values, sizeof report->values);
        out->reported.count = CLIENT_REPORTED_COUNT;
        out->reported_ms = report->received_ms - r->started_ms;
        out->report_expires_ms = report->expires_ms - r->started_ms;
    }
}

static void add_clients(const struct client_listing *r,
                        struct describe_statistics_response_client_section *out)
{
    uint32_t position = 0;
    for (const struct client_entry *c;
         (c = next_changed(r, &r->table->clients, &position)) != NULL;) {
        *API_APPEND(r->request, out->clients) = (struct describe_statistics_response_client){
            .slot = c->base.slot,
            .entry_id = c->base.id,
            .created_ms = c->base.created_ms - r->started_ms,
            .active_ms = c->base.active_ms - r->started_ms,
            .user = copy_text(r, c->user),
            .host = copy_text(r, c->host),
            .client_id = c->is_shared ? WIRE_STR_NULL : copy_text(r, c->client_id),
            .is_truncated = c->is_truncated,
            .is_node = c->is_node,
            .software_name = copy_text(r, c->software.name),
            .software_version = copy_text(r, c->software.version),
            .user_groups = copy_text(r, c->user_groups),
            .connections = c->connections,
            .counters = counters_of(c->counters),
            .earlier_counters = earlier_counters_of(r, c->earlier[0]),
            .last_error = c->error,
            .last_error_api_key = c->error_api_key,
            .last_error_ms = c->error == KAFKA_NONE ? 0 : c->error_ms - r->started_ms};
        add_report(r, &c->report, &out->clients.items[out->clients.count - 1]);
    }
}

static struct describe_statistics_response_fetch_jump *copy_jump(const struct client_listing *r,
                                                                 const struct fetch_jump *jump)
{
    const struct describe_statistics_response_fetch_jump out = {
        .to_offset = jump->to_offset,
        .first_ms = jump->first_ms - r->started_ms,
        .last_ms = jump->last_ms - r->started_ms,
        .is_new_connection = jump->is_new_connection};
    return jump->from_offset > 0 ? arena_dup(&r->request->arena, &out, sizeof out) : NULL;
}

static void add_partitions(const struct client_listing *r,
                           struct describe_statistics_response_client_section *out)
{
    uint32_t position = 0;
    for (const struct client_partition *p;
         (p = next_changed(r, &r->table->partitions, &position)) != NULL;) {
        const struct image_topic *topic = image_topic_by_id(r->request->api->image, &p->topic_id);
        if (topic == NULL || p->client->base.id != p->client_entry_id ||
            !api_is_allowed(r->request, ACL_DESCRIBE, ACL_TOPIC, wire_str(topic->name))) {
            continue;
        }
        const struct client_transfer earlier =
            r->has_earlier ? p->earlier[0] : (struct client_transfer){0};
        *API_APPEND(r->request, out->partitions) =
            (struct describe_statistics_response_client_partition){
                .slot = p->base.slot,
                .entry_id = p->base.id,
                .created_ms = p->base.created_ms - r->started_ms,
                .active_ms = p->base.active_ms - r->started_ms,
                .client_slot = p->client->base.slot,
                .client_entry_id = p->client_entry_id,
                .topic = copy_text(r, topic->name),
                .partition = p->partition,
                .bytes_in = p->counters.bytes_in,
                .bytes_out = p->counters.bytes_out,
                .records_in = p->counters.records_in,
                .records_out = p->counters.records_out,
                .next_offset = p->counters.next_offset,
                .jump = copy_jump(r, &p->jump),
                .earlier_bytes_in = earlier.bytes_in,
                .earlier_bytes_out = earlier.bytes_out,
                .earlier_records_in = earlier.records_in,
                .earlier_records_out = earlier.records_out};
    }
}

void statistics_begin_clients(struct statistics_call *call)
{
    struct request *request = call->request;
    const struct describe_statistics_request *body = request->body;
    if (!call->may_describe_cluster) {
        call->response->denied_sections |= STATISTICS_CLIENTS;
        return;
    }
    struct client_listing report = {request, request->api->clients,
                                    request->api->statistics.started_ms, body->clients_since_ms,
                                    call->response->has_recent};
    struct describe_statistics_response_client_section *out =
        arena_alloc(&request->arena, sizeof *out);
    out->uptime_ms = env_now_ms(request->api->env) - report.started_ms;
    out->total = counters_of(client_table_total(report.table));
    if (report.has_earlier) {
        out->earlier_ms = MAX(report.table->earlier_ms[0] - report.started_ms, 0);
        out->earlier_total = earlier_counters_of(&report, report.table->earlier_totals[0]);
    }
    add_clients(&report, out);
    add_partitions(&report, out);
    call->response->clients = out;
}
