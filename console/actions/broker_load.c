#include "console/actions/broker_load.h"

#include <string.h>

#include "common/base/mem.h"

int broker_load_index(const struct broker_load *l, int32_t broker)
{
    const struct model_broker *b = model_find_broker(l->m, broker);
    return b == NULL ? -1 : (int)(b - l->m->brokers);
}

int64_t broker_load_partition_bytes(const struct model_partition *p)
{
    const struct model_replica *leader = model_find_replica(p, p->leader);
    return leader != NULL && model_known(leader->size_bytes) ? leader->size_bytes : MODEL_UNKNOWN;
}

void broker_load_init(struct broker_load *l)
{
    size_t brokers = (size_t)l->m->broker_count;
    l->bytes = mem_array(brokers, sizeof *l->bytes);
    l->replicas = mem_array(brokers, sizeof *l->replicas);
    l->leaders = mem_array(brokers, sizeof *l->leaders);
    for (int i = 0; i < l->m->broker_count; i++) {
        l->replicas[i] = l->m->brokers[i].replicas;
        l->leaders[i] = l->m->brokers[i].leaders;
    }
    for (int i = 0; i < l->m->topic_count; i++) {
        for (int j = 0; j < l->m->topics[i].partition_count; j++) {
            const struct model_partition *p = &l->m->topics[i].partitions[j];
            int64_t size = broker_load_partition_bytes(p);
            for (int k = 0; k < p->replica_count && model_known(size); k++) {
                int at = broker_load_index(l, p->replicas[k].broker);
                l->bytes[at < 0 ? 0 : at] += at < 0 ? 0 : size;
            }
        }
    }
}

void broker_load_free(struct broker_load *l)
{
    mem_free(l->bytes);
    mem_free(l->replicas);
    mem_free(l->leaders);
}

bool action_brokers_contain(struct action_brokers b, int32_t broker)
{
    for (int i = 0; i < b.count; i++) {
        if (b.ids[i] == broker) {
            return true;
        }
    }
    return false;
}

static const char *rack_of(const struct broker_load *l, int32_t broker)
{
    const struct model_broker *b = model_find_broker(l->m, broker);
    return b == NULL || b->rack == NULL ? "" : b->rack;
}

bool broker_load_is_new_rack(const struct broker_load *l, struct action_brokers b, int32_t replaced,
                             int32_t broker)
{
    const char *rack = rack_of(l, broker);
    for (int i = 0; i < b.count && rack[0] != '\0'; i++) {
        if (b.ids[i] != replaced && strcmp(rack_of(l, b.ids[i]), rack) == 0) {
            return false;
        }
    }
    return true;
}

bool broker_load_less(const struct broker_load *l, int a, int b)
{
    return l->bytes[a] != l->bytes[b] ? l->bytes[a] < l->bytes[b] : l->replicas[a] < l->replicas[b];
}

int broker_load_choose_target(const struct broker_load *l, struct action_brokers b,
                              int32_t replaced)
{
    int best = -1;
    int best_rank = 0;
    for (int i = 0; i < l->m->broker_count; i++) {
        const struct model_broker *to = &l->m->brokers[i];
        if (!to->alive || to->id == replaced || action_brokers_contain(b, to->id)) {
            continue;
        }
        int rank = (to->unresponsive_since_ms == 0 ? 2 : 0) +
                   broker_load_is_new_rack(l, b, replaced, to->id);
        if (best < 0 || rank > best_rank || (rank == best_rank && broker_load_less(l, i, best))) {
            best = i;
            best_rank = rank;
        }
    }
    return best;
}

void broker_load_add_replica(struct broker_load *l, int at, int64_t size)
{
    l->unknown = l->unknown || !model_known(size);
    size = model_known(size) ? size : 0;
    l->copies++;
    l->copied_bytes += size;
    l->bytes[at] += size;
    l->replicas[at]++;
}

void broker_load_remove_replica(struct broker_load *l, int at, int64_t size)
{
    if (at >= 0) {
        l->bytes[at] -= model_known(size) ? size : 0;
        l->replicas[at]--;
    }
}
