/* loads: how much each broker holds and leads, with what is planned; and who is to take a replica.
 */
#ifndef CONSOLE_ACTIONS_BROKER_LOAD_H
#define CONSOLE_ACTIONS_BROKER_LOAD_H

#include "console/actions/action.h"

struct loads {
    const struct model *m;
    struct action_plan *plan;
    const struct action_wish *wish;
    int64_t *bytes; /* by index of the model's brokers, as the next two */
    int64_t *replicas;
    int64_t *leaders;
    int64_t copied_bytes;
    int copies;
    int64_t deleted_bytes;
    int deletes;
    bool unknown; /* the size of something that is copied or deleted */
};

/* As the model has it; `m` is set. loads_free releases the three arrays. */
void loads_read(struct loads *l);
void loads_free(struct loads *l);
/* -1: the cluster lists no such broker. */
int loads_index(const struct loads *l, int32_t broker);
/* In bytes, as its leader has it; or a mark. */
int64_t loads_size(const struct model_partition *p);
bool loads_has(struct action_brokers b, int32_t broker);
/* No other of `b` than the one replaced is in the broker's rack. */
bool loads_new_rack(const struct loads *l, struct action_brokers b, int32_t replaced,
                    int32_t broker);
/* The first of two, by index, has less. */
bool loads_less(const struct loads *l, int a, int b);
/* Index of the broker that is to have it instead of `replaced` (MODEL_NO_BROKER: beside all
 * others), one that does not answer last; -1: none is left. */
int loads_heir(const struct loads *l, struct action_brokers b, int32_t replaced);
/* `at` is the index of a broker, which gets a replica of so many bytes, a mark allowed. */
void loads_copy(struct loads *l, int at, int64_t size);
/* ... or loses one; -1: it is not listed at all. */
void loads_lose(struct loads *l, int at, int64_t size);

#endif
