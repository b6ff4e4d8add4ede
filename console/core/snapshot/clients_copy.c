/* Copies the busiest clients and partitions into a snapshot or a recording. */
#include "console/core/snapshot/clients.h"

DEFINE_ORDER(by_descending_load, int64_t, COMPARE(*b, *a));

/* Returns the load of the lightest partition that fits, or -1 if all of them do. */
static int64_t lightest_load(const struct model_client *clients, int count, int max_partitions)
{
    size_t total = ARRAY_SUM(size_t, client, clients, count, (size_t)client->partition_count);
    if (total <= (size_t)max_partitions) {
        return -1;
    }
    AUTO_FREE int64_t *loads = mem_array(total, sizeof *loads);
    int64_t *at = loads;
    for (int i = 0; i < count; i++) {
        for (int k = 0; k < clients[i].partition_count; k++) {
            *at++ = client_load(&clients[i].partitions[k].rates);
        }
    }
    qsort(loads, total, sizeof *loads, by_descending_load);
    return loads[max_partitions - 1];
}

static int count_heavier(const struct model_client *c, int64_t load)
{
    int count = 0;
    while (count < c->partition_count && client_load(&c->partitions[count].rates) > load) {
        count++;
    }
    return count;
}

static void trim_partitions(struct model_clients *to, int max_partitions)
{
    int64_t lightest = lightest_load(to->items, to->count, max_partitions);
    int ties = max_partitions; /* The room for partitions whose load is `lightest`. */
    for (int i = 0; i < to->count; i++) {
        ties -= count_heavier(&to->items[i], lightest);
    }
    for (struct model_client *c = to->items; c < to->items + to->count; c++) {
        const struct client_partition *from = c->partitions;
        int count = count_heavier(c, lightest);
        for (;
             ties > 0 && count < c->partition_count && client_load(&from[count].rates) == lightest;
             ties--) {
            count++;
        }
        c->partition_count = count;
    }
}

struct model_clients *clients_copy(struct arena *arena, const struct model_clients *from,
                                   int max_clients, int max_partitions)
{
    if (from == NULL) {
        return NULL;
    }
    struct model_clients *to = arena_dup(arena, from, sizeof *from);
    to->count = MIN(from->count, max_clients);
    LOCAL_ARENA(scratch);
    to->items = arena_dup(&scratch, from->items, (size_t)to->count * sizeof *to->items);
    for (int i = to->count; i < from->count; i++) {
        client_rates_add(&to->omitted, &from->items[i].rates);
        to->omitted_count = model_sum(to->omitted_count, 1);
    }
    trim_partitions(to, max_partitions);
    fields_copy(arena, &client_list_fields, to);
    return to;
}
