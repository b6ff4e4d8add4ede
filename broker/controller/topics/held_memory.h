/* Limits the memory of held deleted topics to half of each node's capacity for topics, besides that
 * capacity, so that they never block a creation.
 *
 * The principals that deleted them have max-min fair shares. A share is enforced only when its own
 * principal deletes a topic, so that no other principal, upgrade or small new node ends a hold.
 * N principals that fill their shares in turn thus keep 1 + 1/2 + ... + 1/N times the limit.
 * Event-loop thread only. */
#pragma once

#include "broker/controller/controller_internal.h"
#include "common/wire/messages/held_topic.h"

struct held_entry {
    struct held_topic topic;
    int64_t usage; /* The rows of this topic and of its principal's later ones. */
    /* NULL, or why the hold must end before its time. */
    const char *excess_reason;
};

struct held_list {
    struct held_entry *items;
    size_t count;
};

/* Returns false if all held topics surely fit every node. It reads no row. */
bool held_memory_may_be_full(const struct controller *controller);
/* Sets excess_reason, in `arena`, for the topics of `principal` that do not fit its share besides
 * its later ones. `list` has all held topics, by principal and then with the latest first. */
void held_memory_mark_excess(const struct controller *controller, struct held_list list,
                             struct wire_str principal, struct arena *arena);
