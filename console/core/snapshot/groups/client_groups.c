#include "console/core/snapshot/groups/client_groups.h"

#include "console/core/snapshot/clients.h"

const char *client_host_text(const char *host)
{
    return host != NULL && host[0] == '/' ? host + 1 : host;
}

struct model_client client_of_member(struct arena *arena, const struct model_group *g,
                                     const struct model_member *member)
{
    struct model_client c = {.key = arena_printf(arena, "%s in %s", member->member_id, g->group),
                             .host = client_host_text(member->host),
                             .client_id = member->client_id,
                             .group = g->group,
                             .connections = MODEL_UNKNOWN,
                             .rates = client_rates_unknown()};
    for (int i = 0; i < CLIENT_MEASURES; i++) {
        c.totals[i] = MODEL_UNKNOWN;
    }
    return c;
}

bool client_is_member(const struct model_client *client, const struct model_member *member)
{
    return client->client_id != NULL && strcmp(client->client_id, member->client_id) == 0 &&
           strcmp(client->host, client_host_text(member->host)) == 0;
}

static void add_partitions(struct arena *arena, const struct model_group *g,
                           struct model_client *members)
{
    for (int i = 0; i < g->offset_count; i++) {
        if (g->offsets[i].member >= 0) {
            members[g->offsets[i].member].partition_count++;
        }
    }
    for (struct model_client *c = members; c < members + g->member_count; c++) {
        c->partitions = arena_array(arena, (size_t)c->partition_count, sizeof *c->partitions);
        c->partition_count = 0;
    }
    FOR_EACH(o, g->offsets, g->offset_count) {
        if (o->member >= 0) {
            struct model_client *c = &members[o->member];
            struct client_partition *p = &c->partitions[c->partition_count++];
            *p = (struct client_partition){o->topic, o->partition, client_rates_unknown(),
                                           .has_read = true};
            p->rates.milli[CLIENT_RECORDS_OUT] = o->rate_milli;
            client_rates_add(&c->rates, &p->rates);
        }
    }
}

DEFINE_ORDER(by_records_out, struct model_client,
             COMPARE(b->rates.milli[CLIENT_RECORDS_OUT], a->rates.milli[CLIENT_RECORDS_OUT]),
             strcmp(a->key, b->key));

const struct model_clients *clients_or_members(struct arena *arena, const struct model *m)
{
    if (clients_of(m)->brokers > 0) {
        return clients_of(m);
    }
    struct model_clients *all = arena_alloc(arena, sizeof *all);
    size_t count = ARRAY_SUM(size_t, group, m->groups, m->group_count, (size_t)group->member_count);
    all->omitted = client_rates_unknown();
    all->items = arena_array(arena, count, sizeof *all->items);
    FOR_EACH(g, m->groups, m->group_count) {
        for (int k = 0; k < g->member_count; k++) {
            all->items[all->count + k] = client_of_member(arena, g, &g->members[k]);
        }
        add_partitions(arena, g, all->items + all->count);
        all->count += g->member_count;
    }
    qsort(all->items, count, sizeof *all->items, by_records_out);
    return all;
}
