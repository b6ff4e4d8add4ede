/* Tracks which replicas have every record acknowledged with acks=all, and checks that only those
 * are elected unless the partition is marked as recovering. */
#pragma once

#include "tests/unit/controller/fixture.h"

enum { BROKERS = 4, TOPICS = 3, PARTS = 3, PARTS_MAX = 5 };

struct durability_model {
    uint32_t complete_replicas; /* a bitmask of the brokers that have every acknowledged record */
    int32_t leader_epoch;
    bool recovering;
    bool sole_replica; /* A sole replica may lead even after losing data. */
    struct uuid directories[BROKERS + 1];
};

struct step_events {
    /* a bitmask of the brokers that restarted uncleanly and may have lost records */
    uint32_t unclean_restarts;
    uint32_t joined; /* a bitmask of the brokers that a leader proposed for an ISR */
};

uint32_t broker_bitmask(struct image_ids ids);
/* Checks the partition's current state and updates the model. Returns true if a clean election took
 * place. */
bool durability_check(struct durability_model *model, const struct image *image,
                      const struct image_topic *of, const struct image_partition *p,
                      const struct step_events *events);
