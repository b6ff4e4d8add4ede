/* The fields of clients. See rows.h for the notation. */
#include "console/core/snapshot/clients.h"
#include "console/core/snapshot/fields/rows.h"
#include "console/core/snapshot/freshness.h"

/* A total has the key of its rate. rate_fields starts with those, in the order of the measures. */
static struct field_value list_totals(const struct field_source *at)
{
    const struct model_client *client = at->item;
    struct field_value totals = {0};
    for (int i = 0; i < CLIENT_MEASURES; i++) {
        struct field_entry *entry = value_append(at->arena, &totals);
        entry->name = rate_fields.rows[i].key;
        entry->number = client->totals[i];
    }
    return totals;
}

/* clang-format off */
#define OWNER struct client_rates
GETTER(get_requests, clients_total(m, it->milli[CLIENT_REQUESTS]))
GETTER(get_bytes_in, clients_total(m, it->milli[CLIENT_BYTES_IN]))
GETTER(get_bytes_out, clients_total(m, it->milli[CLIENT_BYTES_OUT]))
GETTER(get_records_in, clients_total(m, it->milli[CLIENT_RECORDS_IN]))
GETTER(get_records_out, clients_total(m, it->milli[CLIENT_RECORDS_OUT]))
GETTER(get_errors, clients_total(m, it->milli[CLIENT_ERRORS]))
GETTER(get_throttle_ms, clients_total(m, it->milli[CLIENT_THROTTLE_MS]))
GETTER(get_connections_opened, clients_total(m, it->milli[CLIENT_CONNECTIONS_OPENED]))
struct field_table rate_fields = STORED_TABLE(
    {DERIVED(get_requests), OUTPUT("requests", MILLI, "req/s", "Requests")},
    {DERIVED(get_bytes_in),
        OUTPUT("bytes_in", MILLI_BYTE_RATE, "bytes in", "Whole requests")},
    {DERIVED(get_bytes_out),
        OUTPUT("bytes_out", MILLI_BYTE_RATE, "bytes out", "Whole responses")},
    {DERIVED(get_records_in), OUTPUT("records_in", MILLI, "rec/s in", "Records written")},
    {DERIVED(get_records_out), OUTPUT("records_out", MILLI, "rec/s out", "Records read")},
    {DERIVED(get_errors), OUTPUT("errors", MILLI, "err/s", "Responses with an error")},
    {DERIVED(get_throttle_ms), JSON("throttle_ms", MILLI, "Throttle time")},
    {DERIVED(get_connections_opened),
        JSON("connections_opened", MILLI, "New connections")},
);
#undef OWNER

#define OWNER struct client_partition
GETTER(get_partition_per_second, value_object(it))
struct field_table client_partition_fields = STORED_TABLE(
    {AT(topic), OUTPUT("topic", TEXT, "topic", "The topic")},
    {AT(partition), JSON("partition", ID, "The partition")},
    {DERIVED(get_partition_per_second), .of = &client_partition_fields,
        JSON("per_second", SECTION, "The client's rates on this partition")},
    {MEMBER(rates.milli[CLIENT_BYTES_IN]),
        OUTPUT("per_second.bytes_in", MILLI_BYTE_RATE, "bytes in", "Record batches written")},
    {MEMBER(rates.milli[CLIENT_BYTES_OUT]),
        OUTPUT("per_second.bytes_out", MILLI_BYTE_RATE, "bytes out", "Record batches read")},
    {MEMBER(rates.milli[CLIENT_RECORDS_IN]),
        OUTPUT("per_second.records_in", MILLI, "rec/s in", "Records written")},
    {MEMBER(rates.milli[CLIENT_RECORDS_OUT]),
        OUTPUT("per_second.records_out", MILLI, "rec/s out", "Records read")},
);
#undef OWNER

#define OWNER struct model_client
GETTER(get_kind, client_kind_name(it->kind))
GETTER(get_connections, clients_total(m, it->connections))
GETTER(get_flooding, client_is_flooding(m, it))
GETTER(get_last_error, value_object(it->error != NULL ? it : NULL))
GETTER(get_reported, it->reported_ms != 0 ? value_object(it) : value_number(MODEL_UNKNOWN))
struct field_table client_fields = STORED_TABLE(
    {AT(client_id), OUTPUT("client_id", TEXT, "client id",
        "`null` stands for the user's and host's clients that are not counted separately")},
    {AT(user), OUTPUT("user", TEXT, "user", "The client's user")},
    {AT(host), OUTPUT("host", TEXT, "host", "Its host")},
    {AT(kind), .get = get_kind, OUTPUT("kind", TEXT, "kind", "`app`, `console` or `broker`")},
    {AT(software), OUTPUT("library", TEXT, "library",
        "The library's name and version, as the client states them")},
    {AT(user_groups), OUTPUT("member_of", TEXT, "member of",
        "The user's groups in its latest OAuth token, or `null`. A long list is abbreviated")},
    {AT(group),
        JSON("group", TEXT, "The group, only for a member that is listed in place of a client")},
    {AT(is_truncated), JSON("truncated", FLAG, "The user or the client id was cut to 255 bytes")},
    {DERIVED(get_flooding),
        JSON("flooding", FLAG, "The client [floods](console.md#clients) a broker")},
    {AT(connections), .get = get_connections,
        OUTPUT("connections", COUNT, "conns", "Open connections to all brokers")},
    {AT(active_ms), JSON("active_ms", TIME_OR_0, "The last activity")},
    {AT(rates), JSON("per_second", OBJECT, "Its rates")},
    {AT(totals), .get = list_totals,
        JSON("totals", MAP, "The same measures since each broker began to count the client")},
    {DERIVED(get_last_error), .of = &client_fields,
        JSON("last_error", SECTION, "The latest error, or `null`")},
    {AT(error), JSON("last_error.error", TEXT, "Kafka's error name")},
    {AT(error_api), JSON("last_error.api", TEXT, "The request's API")},
    {AT(error_ms), JSON("last_error.at_ms", TIME, "The error's time")},
    {DERIVED(get_reported), .of = &client_fields, JSON("reported", SECTION,
        "`null`, or what the client has [measured "
        "itself](monitoring.md#client-telemetry)")},
    {AT(reported_ms), JSON("reported.at_ms", TIME, "The report's time")},
    {MEMBER(reported_milli[CLIENT_REPORTED_LATENCY_AVG_MS]),
        OUTPUT("reported.latency_avg_ms", MILLI, "latency ms", "Mean request latency")},
    {MEMBER(reported_milli[CLIENT_REPORTED_LATENCY_MAX_MS]),
        JSON("reported.latency_max_ms", MILLI, "Largest request latency")},
    {MEMBER(reported_milli[CLIENT_REPORTED_RETRY_RATE]),
        OUTPUT("reported.retries_per_second", MILLI, "retry/s", "Retried sends")},
    {MEMBER(reported_milli[CLIENT_REPORTED_ERROR_RATE]),
        JSON("reported.errors_per_second", MILLI, "Failed sends")},
    {AT(partitions), JSON("partitions", LIST, "Its traffic by partition")},
);
#undef OWNER

static const char *const FAILURE_STATES[CLIENT_FAILURE_STATES] = {
    "ended", "brief", "repeated", "continuous"};

#define OWNER struct model_client_failure
GETTER(get_failure_kind, client_failure_kind_name(it->kind))
GETTER(get_failure_state, FAILURE_STATES[it->state])
GETTER(get_first_age, model_age_ms(m, it->first_ms))
GETTER(get_last_age, model_age_ms(m, it->last_ms))
struct field_table client_failure_fields = STORED_TABLE(
    {AT(broker), OUTPUT("broker", BROKER, "broker", "The reporting broker")},
    {AT(kind), .get = get_failure_kind,
        OUTPUT("kind", TEXT, "kind", "The [kind of failure](console.md#failing-clients)")},
    {AT(state), .get = get_failure_state,
        OUTPUT("state", TEXT, "state", "`brief`, `repeated`, `continuous` or `ended`")},
    {AT(client_id), OUTPUT("client_id", TEXT, "client id", "The client id")},
    {AT(user), OUTPUT("user", TEXT, "user", "The user, if it exists")},
    {AT(host), OUTPUT("host", TEXT, "host", "The client's host")},
    {AT(object), OUTPUT("object", TEXT, "object",
        "The topic, group, transactional id, listener, API or use of memory")},
    {AT(error), OUTPUT("error", TEXT, "error", "Kafka's error name, `TLS`, or the limit or quota")},
    {AT(detail), JSON("detail", TEXT_OR_NONE, "The broker's explanation")},
    {AT(is_shared), JSON("shared", FLAG, "The count includes other clients, objects or errors")},
    {AT(count), OUTPUT("count", COUNT, "count", "The number of failures")},
    {AT(first_ms), JSON("first_ms", TIME, "The first failure")},
    {AT(last_ms), JSON("last_ms", TIME, "The latest failure")},
    {DERIVED(get_first_age), COLUMN("first_age", DURATION, "first")},
    {DERIVED(get_last_age), COLUMN("last_age", DURATION, "last")},
);
#undef OWNER

struct field_table client_list_fields = STORED_STRUCT(model_clients);
/* clang-format on */
