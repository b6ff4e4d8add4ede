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
struct field_table rate_fields = TABLE(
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
    {1, ARRAY(milli), FIELD_NUMBER},
);
#undef OWNER

#define OWNER struct client_partition
GETTER(get_partition_per_second, value_object(it))
struct field_table client_partition_fields = TABLE(
    {1, AT(topic), FIELD_NAME, TOPIC, OUTPUT("topic", TEXT, "topic", "The topic")},
    {2, AT(partition), FIELD_BOUNDED, .max = INT32_MAX, JSON("partition", ID, "The partition")},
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
    {3, AT(rates), FIELD_STRUCT, .of = &rate_fields},
    {4, AT(has_written), FIELD_FLAG},
    {5, AT(has_read), FIELD_FLAG},
    {0, AT(next_offset), FIELD_NUMBER},
    {0, AT(active_ms), FIELD_TIME},
    {0, AT(first_ms), FIELD_TIME},
);
#undef OWNER

#define OWNER struct model_client
GETTER(get_kind, client_kind_name(it->kind))
GETTER(get_connections, clients_total(m, it->connections))
GETTER(get_flooding, client_is_flooding(m, it))
GETTER(get_last_error, value_object(it->error != NULL ? it : NULL))
GETTER(get_reported, it->reported_ms != 0 ? value_object(it) : value_number(MODEL_UNKNOWN))
struct field_table client_fields = TABLE(
    {3, AT(client_id), FIELD_TEXT, HASHED("client"), OUTPUT("client_id", TEXT, "client id",
        "`null` stands for the user's and host's clients that are not counted separately")},
    {1, AT(user), FIELD_NAME, HASHED("user"), OUTPUT("user", TEXT, "user", "The client's user")},
    {2, AT(host), FIELD_NAME, HASHED("host"), OUTPUT("host", TEXT, "host", "Its host")},
    {5, AT(kind), FIELD_BOUNDED, .max = CLIENT_KINDS - 1, .get = get_kind,
        OUTPUT("kind", TEXT, "kind", "`app`, `console` or `broker`")},
    {4, AT(software), FIELD_TEXT, HASHED("library"), OUTPUT("library", TEXT, "library",
        "The library's name and version, as the client states them")},
    {17, AT(user_groups), FIELD_TEXT, HASHED("groups"), OUTPUT("member_of", TEXT, "member of",
        "The user's groups in its latest OAuth token, or `null`. A long list is abbreviated")},
    {0, AT(group), FIELD_TEXT,
        JSON("group", TEXT, "The group, only for a member that is listed in place of a client")},
    {6, AT(is_truncated), FIELD_FLAG,
        JSON("truncated", FLAG, "The user or the client id was cut to 255 bytes")},
    {DERIVED(get_flooding),
        JSON("flooding", FLAG, "The client [floods](guide.md#clients) a broker")},
    {7, AT(connections), FIELD_NUMBER, .get = get_connections,
        OUTPUT("connections", COUNT, "conns", "Open connections to all brokers")},
    {8, AT(active_ms), FIELD_TIME, JSON("active_ms", TIME_OR_0, "The last activity")},
    {12, AT(rates), FIELD_STRUCT, .of = &rate_fields, JSON("per_second", OBJECT, "Its rates")},
    {13, ARRAY(totals), FIELD_NUMBER, .get = list_totals,
        JSON("totals", MAP, "The same measures since each broker began to count the client")},
    {DERIVED(get_last_error), .of = &client_fields,
        JSON("last_error", SECTION, "The latest error, or `null`")},
    {9, AT(error), FIELD_TEXT, PUBLIC, JSON("last_error.error", TEXT, "Kafka's error name")},
    {10, AT(error_api), FIELD_NAME, PUBLIC, JSON("last_error.api", TEXT, "The request's API")},
    {11, AT(error_ms), FIELD_TIME, JSON("last_error.at_ms", TIME, "The error's time")},
    {DERIVED(get_reported), .of = &client_fields, JSON("reported", SECTION,
        "`null`, or what the client has [measured "
        "itself](../../broker/docs/monitoring.md#client-telemetry)")},
    {16, AT(reported_ms), FIELD_TIME, JSON("reported.at_ms", TIME, "The report's time")},
    {MEMBER(reported_milli[CLIENT_REPORTED_LATENCY_AVG_MS]),
        OUTPUT("reported.latency_avg_ms", MILLI, "latency ms", "Mean request latency")},
    {MEMBER(reported_milli[CLIENT_REPORTED_LATENCY_MAX_MS]),
        JSON("reported.latency_max_ms", MILLI, "Largest request latency")},
    {MEMBER(reported_milli[CLIENT_REPORTED_RETRY_RATE]),
        OUTPUT("reported.retries_per_second", MILLI, "retry/s", "Retried sends")},
    {MEMBER(reported_milli[CLIENT_REPORTED_ERROR_RATE]),
        JSON("reported.errors_per_second", MILLI, "Failed sends")},
    {14, LIST(partitions, partition_count), .of = &client_partition_fields,
        JSON("partitions", LIST, "Its traffic by partition")},
    {15, ARRAY(reported_milli), FIELD_NUMBER},
    {0, AT(key), FIELD_TEXT},
);
#undef OWNER

static const char *const FAILURE_STATES[CLIENT_FAILURE_STATES] = {
    "ended", "brief", "repeated", "continuous"};

#define OWNER struct model_client_failure
GETTER(get_failure_kind, client_failure_kind_name(it->kind))
GETTER(get_failure_state, FAILURE_STATES[it->state])
GETTER(get_first_age, model_age_ms(m, it->first_ms))
GETTER(get_last_age, model_age_ms(m, it->last_ms))
struct field_table client_failure_fields = TABLE(
    {1, AT(broker), FIELD_NUMBER, OUTPUT("broker", BROKER, "broker", "The reporting broker")},
    {2, AT(kind), FIELD_BOUNDED, .max = CLIENT_FAILURE_KINDS - 1, .get = get_failure_kind,
        OUTPUT("kind", TEXT, "kind", "The [kind of failure](guide.md#failing-clients)")},
    {3, AT(state), FIELD_BOUNDED, .max = CLIENT_FAILURE_STATES - 1, .get = get_failure_state,
        OUTPUT("state", TEXT, "state", "`brief`, `repeated`, `continuous` or `ended`")},
    {4, AT(client_id), FIELD_TEXT, HASHED("client"),
        OUTPUT("client_id", TEXT, "client id", "The client id")},
    {5, AT(user), FIELD_TEXT, HASHED("user"),
        OUTPUT("user", TEXT, "user", "The user, if it exists")},
    {6, AT(host), FIELD_TEXT, HASHED("host"), OUTPUT("host", TEXT, "host", "The client's host")},
    {7, AT(object), FIELD_TEXT, HASHED("object"), OUTPUT("object", TEXT, "object",
        "The topic, group, transactional id, listener, API or use of memory")},
    {8, AT(error), FIELD_TEXT, PUBLIC,
        OUTPUT("error", TEXT, "error", "Kafka's error name, `TLS`, or the limit or quota")},
    {9, AT(detail), FIELD_TEXT, JSON("detail", TEXT_OR_NONE, "The broker's explanation")},
    {10, AT(is_shared), FIELD_FLAG,
        JSON("shared", FLAG, "The count includes other clients, objects or errors")},
    {11, AT(count), FIELD_QUANTITY, OUTPUT("count", COUNT, "count", "The number of failures")},
    {12, AT(first_ms), FIELD_TIME, JSON("first_ms", TIME, "The first failure")},
    {13, AT(last_ms), FIELD_TIME, JSON("last_ms", TIME, "The latest failure")},
    {DERIVED(get_first_age), COLUMN("first_age", DURATION, "first")},
    {DERIVED(get_last_age), COLUMN("last_age", DURATION, "last")},
);
#undef OWNER

#define OWNER struct client_flood
static struct field_table flood_fields = TABLE(
    {1, AT(broker), FIELD_NUMBER},
    {2, AT(user), FIELD_NAME, HASHED("user")},
    {3, AT(host), FIELD_NAME, HASHED("host")},
    {4, AT(client_id), FIELD_TEXT, HASHED("client")},
    {5, AT(measure), FIELD_BOUNDED, .max = CLIENT_BYTES_OUT},
    {6, AT(rate_milli), FIELD_NUMBER},
    {7, AT(percent), FIELD_BOUNDED, .max = 100},
);
#undef OWNER

#define OWNER struct model_clients
struct field_table client_list_fields = TABLE(
    {1, LIST(items, count), .of = &client_fields},
    {2, AT(brokers), FIELD_BOUNDED, .max = INT32_MAX},
    {3, AT(denied), FIELD_FLAG},
    {4, AT(omitted), FIELD_STRUCT, .of = &rate_fields},
    {5, AT(omitted_count), FIELD_NUMBER},
    {6, LIST(floods, flood_count), .of = &flood_fields},
);
#undef OWNER
/* clang-format on */
