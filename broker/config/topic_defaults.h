/* A copy of the values that topics inherit from a broker, which any thread may read. */
#pragma once

#include "common/base/prelude.h"

struct broker_settings;

struct topic_default {
    const char *name;        /* Of the topic setting. */
    const char *broker_name; /* Of the broker setting that has the same unit. */
    const char *value;       /* Normalized, or NULL if there is none. */
    const char *built_in;    /* The value if the broker sets nothing, or NULL. */
    bool is_dynamic;         /* A dynamic broker config supplies the value. */
};

struct topic_defaults {
    struct topic_default *items;
    int32_t count;
};

/* Returns the implemented topic settings that a broker setting can supply, by name, in `arena`.
 * Event-loop thread only. */
struct topic_defaults topic_defaults_copy(const struct broker_settings *bs, struct arena *arena);
