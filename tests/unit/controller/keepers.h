/* Tracks which replicas have every record acknowledged with acks=all, and checks that only those
 * are elected unless the partition is marked as recovering. */
#ifndef TESTS_UNIT_CONTROLLER_KEEPERS_H
#define TESTS_UNIT_CONTROLLER_KEEPERS_H

#include "tests/unit/controller/rig.h"

enum { BROKERS = 4, TOPICS = 3, PARTS = 3, PARTS_MAX = 5 };

struct keepers {
    uint32_t has_all; /* a bitmask of the brokers that have every acknowledged record */
    int32_t leader_epoch;
    bool recovering;
    bool only; /* A sole replica may lead even after losing data. */
    struct uuid directories[BROKERS + 1];
};

struct news {
    /* a bitmask of the brokers that restarted uncleanly and may have lost records */
    uint32_t forgetful;
    uint32_t joined; /* a bitmask of the brokers that a leader proposed for an ISR */
};

uint32_t keepers_bits(struct image_ids ids);
/* Checks the partition's current state and updates the model. Returns true if a clean election took
 * place. */
bool keepers_check(struct keepers *keepers, const struct image *image, const struct image_topic *of,
                   const struct image_partition *p, const struct news *news);

#endif
