/* The JSON document of the clients, client and partition views; see docs/json.md. */
#include <string.h>

#include "console/app/json_output.h"
#include "console/model/client_groups.h"
#include "console/model/json_strings.h"

static const char *const measure_names[CLIENT_MEASURES] = {
    [CLIENT_REQUESTS] = "requests",       [CLIENT_BYTES_IN] = "bytes_in",
    [CLIENT_BYTES_OUT] = "bytes_out",     [CLIENT_RECORDS_IN] = "records_in",
    [CLIENT_RECORDS_OUT] = "records_out", [CLIENT_ERRORS] = "errors",
    [CLIENT_THROTTLE_MS] = "throttle_ms", [CLIENT_CONNECTIONS_OPENED] = "connections_opened"};

static json_t *number_of(int64_t value)
{
    return model_known(value) ? json_integer(value) : json_null();
}

/* Returns the measures from `first` to `last`. */
static json_t *from_thousandths(int64_t milli)
{
    return model_known(milli) ? json_real((double)milli / 1000) : json_null();
}

static json_t *rates_of(const struct client_rates *rates, int first, int last)
{
    json_t *o = json_object();
    for (int i = first; i <= last; i++) {
        json_object_set_new(o, measure_names[i], from_thousandths(rates->milli[i]));
    }
    return o;
}

static json_t *report_of(const struct model_client *c)
{
    static const char *const NAMES[CLIENT_REPORTED_COUNT] = {
        "latency_avg_ms", "latency_max_ms", "retries_per_second", "errors_per_second"};
    if (c->reported_ms == 0) {
        return json_null();
    }
    json_t *o = json_pack("{so}", "at_ms", number_of(c->reported_ms));
    for (int i = 0; i < CLIENT_REPORTED_COUNT; i++) {
        json_object_set_new(o, NAMES[i], from_thousandths(c->reported_milli[i]));
    }
    return o;
}

static json_t *client_of(const struct model *m, const struct model_client *c)
{
    json_t *totals = json_object();
    json_t *partitions = json_array();
    for (int i = 0; i < CLIENT_MEASURES; i++) {
        json_object_set_new(totals, measure_names[i], number_of(c->totals[i]));
    }
    for (int i = 0; i < c->partition_count; i++) {
        const struct client_partition *p = &c->partitions[i];
        json_array_append_new(partitions,
                              json_pack("{so si so}", "topic", json_text_encode(p->topic),
                                        "partition", (int)p->partition, "per_second",
                                        rates_of(&p->rates, CLIENT_BYTES_IN, CLIENT_RECORDS_OUT)));
    }
    json_t *error = c->error == NULL ? json_null()
                                     : json_pack("{so so so}", "error", json_text_encode(c->error),
                                                 "api", json_text_encode(c->error_api), "at_ms",
                                                 number_of(c->error_ms));
    return json_pack("{so so so ss so so sb sb so so so so so so so}", "client_id",
                     json_text_encode(c->client_id), "user", json_text_encode(c->user), "host",
                     json_text_encode(c->host), "kind", client_kind_name(c->kind), "library",
                     json_text_encode(c->software), "group", json_text_encode(c->group),
                     "truncated", c->is_truncated, "flooding", client_is_flooding(m, c),
                     "connections", number_of(c->connections), "active_ms",
                     c->active_ms == 0 ? json_null() : number_of(c->active_ms), "per_second",
                     rates_of(&c->rates, 0, CLIENT_MEASURES - 1), "totals", totals, "last_error",
                     error, "reported", report_of(c), "partitions", partitions);
}

json_t *json_clients_document(const struct model *m, const struct view_target *target)
{
    struct arena arena = {0};
    char gap[TEXT_MAX] = "";
    const struct model_clients *all = clients_or_members(&arena, m);
    json_t *list = json_array();
    for (int i = 0; i < all->count; i++) {
        const struct model_client *c = &all->items[i];
        if ((target->client == NULL || strcmp(target->client, c->key) == 0) &&
            (target->topic == NULL ||
             client_find_partition(c, target->topic, target->partition) != NULL)) {
            json_array_append_new(list, client_of(m, c));
        }
    }
    json_t *document = json_pack("{so so so}", "clients", list, "omitted_per_second",
                                 rates_of(&all->omitted, 0, CLIENT_MEASURES - 1), "incomplete",
                                 json_text_encode(clients_describe_gap(m, gap) ? gap : NULL));
    arena_free(&arena);
    return document;
}
