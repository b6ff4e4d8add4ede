/* The few main writers of a topic. One that has stopped stays until another needs its place.
 *
 * Writers beyond the limit add to one common weight. When that is twice the lightest writer's, the
 * writer of the current batch replaces it, as in the Space-Saving algorithm. A heavy newcomer
 * therefore gets in soon, and a hundred equal writers do not replace each other with each batch. */
#pragma once

#include "broker/history/activity_store.h"

/* Starts zeroed. */
struct topic_writers {
    struct topic_writer *items[ACTIVITY_WRITERS_MAX];
    int32_t count;
    int32_t bytes; /* Of the items. */
    int64_t unlisted_weight;
};

/* The write must have a user. */
void topic_writers_add(struct topic_writers *self, const struct activity_write *write,
                       int64_t now_ms);
/* Halves the weights once for each interval that has passed. */
void topic_writers_decay(struct topic_writers *self, int64_t intervals);
/* Frees the writers whose last write was before `from_ms`. */
void topic_writers_expire(struct topic_writers *self, int64_t from_ms);
/* The strings of the result belong to the writers. */
void topic_writers_describe(const struct topic_writers *self, struct arena *arena,
                            struct activity_record *out);
/* Adds the untrusted writers of a stored record. */
void topic_writers_restore(struct topic_writers *self, const struct activity_record *record);
