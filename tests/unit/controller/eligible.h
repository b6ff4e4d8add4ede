/* The fixture for eligible leader replica (ELR) tests: four brokers, and topic "a" with one
 * partition on brokers 1, 2 and 3. */
#ifndef TESTS_UNIT_CONTROLLER_ELIGIBLE_H
#define TESTS_UNIT_CONTROLLER_ELIGIBLE_H

#include "tests/unit/controller/rig.h"

enum { OF_TOPIC = 2, OF_BROKER = 4 };
#define MIN_ISR "min.insync.replicas"

struct house {
    struct rig rig;
    int64_t epochs[5]; /* broker epochs, indexed by broker id */
    uint64_t lives;
};

/* Starts the cluster and sets the topic's min.insync.replicas to `min_isr`. */
void house_start(struct house *house, const char *min_isr);
const struct image_partition *now(const struct house *house);
/* Formats broker ids as "1 2 3". Only the three most recent results stay valid. */
const char *text_of(struct image_ids ids);

#define IS(house, led_by, isr_, elr_, last)                                                        \
    do {                                                                                           \
        assert_int_equal(now(house)->leader, led_by);                                              \
        assert_string_equal(text_of(now(house)->isr), isr_);                                       \
        assert_string_equal(text_of(now(house)->elr), elr_);                                       \
        assert_string_equal(text_of(now(house)->last_known_elr), last);                            \
    } while (0)

void fence(struct house *house, int32_t id);
void unfence(struct house *house, int32_t id);
/* Registers a new, still fenced incarnation of the broker. If `clean`, it reports its previous
 * broker epoch. */
void restart(struct house *house, int32_t id, bool clean);
/* Sends AlterPartition as the leader and returns the error code. `isr` is terminated by 0. */
int16_t alter(struct house *house, const int32_t *isr);
/* Sets min.insync.replicas on a resource, or deletes it if `value` is NULL. */
int16_t configure(struct rig *rig, int8_t type, const char *name, const char *value);

#endif
