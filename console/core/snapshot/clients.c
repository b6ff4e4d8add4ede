#include "console/core/snapshot/clients.h"

#include "console/core/snapshot/security_names.h"

/* A request counts as this many bytes, so that a flood of small ones ranks high too. */
enum { REQUEST_LOAD_BYTES = 1024 };

const struct model_clients *clients_of(const struct model *m)
{
    static const struct model_clients none;
    return m->clients != NULL ? m->clients : &none;
}

void client_rates_add(struct client_rates *to, const struct client_rates *from)
{
    for (int i = 0; i < CLIENT_MEASURES; i++) {
        to->milli[i] = model_sum(to->milli[i], from->milli[i]);
    }
}

struct client_rates client_rates_unknown(void)
{
    struct client_rates rates;
    for (int i = 0; i < CLIENT_MEASURES; i++) {
        rates.milli[i] = MODEL_UNKNOWN;
    }
    return rates;
}

static double positive(int64_t value)
{
    return value > 0 ? (double)value : 0;
}

int64_t client_load(const struct client_rates *rates)
{
    return model_from_double(positive(rates->milli[CLIENT_BYTES_IN]) +
                             positive(rates->milli[CLIENT_BYTES_OUT]) +
                             positive(rates->milli[CLIENT_REQUESTS]) * REQUEST_LOAD_BYTES);
}

void clients_name(struct arena *arena, struct model_client *client)
{
    client->key =
        arena_printf(arena, "%s (%s at %s)",
                     client->client_id == NULL ? "*" : security_escape(arena, client->client_id),
                     security_escape(arena, client->user), security_escape(arena, client->host));
}

const struct model_client *clients_find(const struct model_clients *all, const char *key)
{
    return ARRAY_FIND(item, all->items, all->count, strcmp(item->key, key) == 0);
}

const struct client_partition *client_find_partition(const struct model_client *client,
                                                     const char *topic, int32_t partition)
{
    return ARRAY_FIND(p, client->partitions, client->partition_count,
                      (partition < 0 || p->partition == partition) && strcmp(p->topic, topic) == 0);
}

struct field_value clients_total(const struct model *m, int64_t sum)
{
    int reporting = clients_of(m)->brokers;
    return value_sum(sum, reporting == 0 || reporting >= model_live_broker_count(m));
}

bool clients_describe_gap(const struct model *m, char out[TEXT_MAX])
{
    const struct model_clients *all = clients_of(m);
    int alive = model_live_broker_count(m);
    if (all->brokers == 0) {
        text_add(out, "%s; these are the members of consumer groups",
                 all->denied ? "Listing clients needs Describe on the cluster"
                             : "Only barnabasd reports users, producers and their traffic");
    } else if (all->brokers < alive) {
        text_add(out, "Only %d of %d brokers report their clients", (int)all->brokers, alive);
    }
    return all->brokers == 0 || all->brokers < alive;
}

struct client_rates client_unlisted_rates(const struct model_client *client)
{
    struct client_rates rest = client_rates_unknown();
    for (int k = CLIENT_RECORDS_IN; k <= CLIENT_RECORDS_OUT; k++) {
        double left = positive(client->rates.milli[k]);
        for (int i = 0; i < client->partition_count; i++) {
            left -= positive(client->partitions[i].rates.milli[k]);
        }
        /* Each rate was rounded down. */
        rest.milli[k] = left > 2.0 * client->partition_count ? model_from_double(left) : 0;
    }
    return rest;
}

const char *client_kind_name(enum client_kind kind)
{
    return kind == CLIENT_NODE ? "broker" : kind == CLIENT_CONSOLE ? "console" : "app";
}

char *client_label(const char *client_id, char out[TEXT_MAX])
{
    out[0] = '\0';
    if (client_id == NULL || client_id[0] == '\0') {
        text_add(out, "%s", client_id == NULL ? "(other ids)" : "(no id)");
    } else {
        const char *quote = strchr(client_id, '(') != NULL ? "\"" : "";
        text_add(out, "%s%s%s", quote, client_id, quote);
    }
    return out;
}

static bool same_tenant(const struct model_client *a, const struct model_client *b)
{
    return strcmp(a->user, b->user) == 0 && strcmp(a->host, b->host) == 0;
}

static bool find_flood_of(const struct model_client *clients, int count, double total,
                          enum client_measure measure, struct client_flood *out)
{
    double minimum = 1000.0 * (measure == CLIENT_REQUESTS ? CLIENT_FLOOD_REQUESTS_PER_S
                                                          : CLIENT_FLOOD_BYTES_PER_S);
    int active = 0;
    FOR_EACH(c, clients, count) {
        total -= c->kind == CLIENT_NODE ? positive(c->rates.milli[measure]) : 0;
        active += c->kind == CLIENT_APPLICATION && client_load(&c->rates) > 0;
    }
    double needed = MAX(total * CLIENT_FLOOD_PERCENT / 100, minimum);
    for (int first = 0, end = 0; first < count; first = end) {
        const char *client_id = NULL;
        double rate = 0;
        int own = 0; /* The active applications that are part of the flood. */
        for (; end < count && same_tenant(&clients[first], &clients[end]); end++) {
            const struct model_client *c = &clients[end];
            double its = c->kind == CLIENT_NODE ? 0 : positive(c->rates.milli[measure]);
            int is_active = c->kind == CLIENT_APPLICATION && client_load(&c->rates) > 0;
            if (its >= needed && c->client_id != NULL) {
                client_id = c->client_id;
                rate = its;
                own = is_active;
            } else if (client_id == NULL) {
                rate += its;
                own += is_active;
            }
        }
        if (rate >= needed && active > own) {
            *out = (struct client_flood){.user = clients[first].user,
                                         .host = clients[first].host,
                                         .client_id = client_id,
                                         .measure = measure,
                                         .rate_milli = model_from_double(rate),
                                         .percent = rate < total ? (int)(100 * rate / total) : 100};
            return true;
        }
    }
    return false;
}

bool clients_find_flood(const struct model_client *clients, int count, struct client_rates total,
                        struct client_flood *out)
{
    static const enum client_measure measures[] = {CLIENT_BYTES_IN, CLIENT_BYTES_OUT,
                                                   CLIENT_REQUESTS};
    return ARRAY_ANY(measure, measures, ARRAY_LENGTH(measures),
                     find_flood_of(clients, count, positive(total.milli[*measure]), *measure, out));
}

const struct client_flood *clients_flooding(const struct model *m, int32_t broker)
{
    const struct model_clients *all = clients_of(m);
    return ARRAY_FIND(flood, all->floods, all->flood_count, flood->broker == broker);
}

const struct client_flood *client_flood_of(const struct model *m, const struct model_client *client)
{
    const struct model_clients *all = clients_of(m);
    int count = client->kind != CLIENT_NODE && client->user != NULL ? all->flood_count : 0;
    return ARRAY_FIND(f, all->floods, count,
                      strcmp(f->user, client->user) == 0 && strcmp(f->host, client->host) == 0 &&
                          (f->client_id == NULL || str_equal(f->client_id, client->client_id)));
}

bool client_is_flooding(const struct model *m, const struct model_client *client)
{
    return client_flood_of(m, client) != NULL;
}

const char *client_quota_command(struct arena *arena, const char *user, const char *client_id,
                                 enum client_measure measure)
{
    bool has_id = client_id != NULL && client_id[0] != '\0';
    return arena_printf(arena, "barnabas quota alter%s%s%s%s %s=", user != NULL ? " user=" : "",
                        user != NULL ? security_escape(arena, user) : "", has_id ? " client=" : "",
                        has_id ? security_escape(arena, client_id) : "",
                        measure == CLIENT_BYTES_IN    ? "produce"
                        : measure == CLIENT_BYTES_OUT ? "fetch"
                                                      : "request");
}
