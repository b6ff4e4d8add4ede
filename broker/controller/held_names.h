/* Continues the leader epochs of a topic name across deletions. */
#pragma once

#include "broker/controller/controller_internal.h"

/* One request's index of the held topics by name. Zero it; its first use fills it. */
struct held_names {
    struct held_topic *items;
    size_t count;
    bool is_filled;
};

/* Returns the first leader epoch for new partitions of topic `name`: above those of the last held
 * topic of that name, or else 0. Clients remember epochs by name, and ignore metadata with a lower
 * one (KIP-320). Kafka always starts at 0. `arena` must live as long as `names`. */
int32_t held_names_first_epoch(struct controller *controller, struct held_names *names,
                               const char *name, struct arena *arena);
