/* Tracks each broker's projected load while a plan is built, and chooses brokers for new
 * replicas. */
#ifndef CONSOLE_ACTIONS_BROKER_LOAD_H
#define CONSOLE_ACTIONS_BROKER_LOAD_H

#include "console/actions/action.h"

struct broker_load {
    const struct model *m;
    struct action_plan *plan;
    const struct action_spec *spec;
    /* Projected bytes, replica count and leader count per broker, in the order of m->brokers. */
    int64_t *bytes;
    int64_t *replicas;
    int64_t *leaders;
    int64_t copied_bytes;
    int copies;
    int64_t deleted_bytes;
    int deletes;
    bool unknown; /* True if the byte totals are incomplete because a replica's size is unknown. */
};

/* Computes each broker's current load from the cluster state l->m, which the caller must set first.
 * Release the result with broker_load_free(). */
void broker_load_init(struct broker_load *l);
void broker_load_free(struct broker_load *l);
/* Returns the broker's index in m->brokers, or -1 if it does not exist. */
int broker_load_index(const struct broker_load *l, int32_t broker);
/* Returns the size of the leader replica in bytes, or MODEL_UNKNOWN. */
int64_t broker_load_partition_bytes(const struct model_partition *p);
bool action_brokers_contain(struct action_brokers b, int32_t broker);
/* Returns true if `broker` is in a rack that replica list `b` does not use yet. The replica on
 * broker `replaced` is ignored, because it is being moved away. */
bool broker_load_is_new_rack(const struct broker_load *l, struct action_brokers b, int32_t replaced,
                             int32_t broker);
/* Returns true if the broker at index `a` stores fewer bytes than the one at index `b`. Ties are
 * broken by replica count. */
bool broker_load_less(const struct broker_load *l, int a, int b);
/* Chooses the broker for a new replica of a partition with replica list `b`. `replaced` is the
 * broker that gives up its replica, or MODEL_NO_BROKER if none does. Prefers a responsive broker,
 * then an unused rack, then the lowest load. Returns an index into l->m->brokers, or -1 if no
 * broker is eligible. */
int broker_load_choose_target(const struct broker_load *l, struct action_brokers b,
                              int32_t replaced);
/* Adds a replica of `size` bytes (possibly MODEL_UNKNOWN) to the broker at index `at`. */
void broker_load_add_replica(struct broker_load *l, int at, int64_t size);
/* Removes a replica from the broker at index `at`. An index of -1 is ignored. */
void broker_load_remove_replica(struct broker_load *l, int at, int64_t size);

#endif
