/* Creates the internal topics and some others in a new cluster, and waits until this broker serves
 * them. Otherwise a client's first requests would create them, fail and back off. Event-loop thread
 * only.
 *
 * Happy path: all brokers are unfenced -> the active controller's node creates the topics -> this
 * broker's replicas have their roles, and its coordinators have loaded -> `done`.
 *
 * Failure modes: if the controller rejects a topic, its node stops with BROKER_EXIT_USAGE. There is
 * no timeout. */
#pragma once

#include "broker/env/env.h"

struct broker;

struct initial_topic {
    const char *name;
    int32_t partitions; /* 0 selects num.partitions. */
};

/* The caller owns the struct, fills in the fields up to `done`, and zeroes the rest. */
struct initial_topics {
    const struct initial_topic *items;
    int count;
    int broker_count;
    void (*done)(struct initial_topics *topics);
    struct broker *broker;
    int served_count; /* So many of the first topics are served. The internal topics come first. */
    struct env_timer timer;
};

/* Call this on every broker once it is ready. `done` may run before the function returns. */
void initial_topics_start(struct initial_topics *topics, struct broker *broker);
/* Call this before broker_free(), whether or not the wait has started or ended. */
void initial_topics_cancel(struct initial_topics *topics);
