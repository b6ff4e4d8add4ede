/* The options and the functions that the rows of feature.c name. */
#pragma once

#include "console/core/app/options.h"

/* Strings are NULL unless given. */
struct check_options {
    int32_t broker;    /* Of `broker check`, or MODEL_NO_BROKER. */
    const char *group; /* Of `group check`. */
    bool waits;
    bool counts_applications;
};

static inline const struct check_options *check_options_of(const struct options *o)
{
    return o->own;
}

struct event_options {
    const char *from;
    const char *to;
    const char *broker;
    const char *topic;
    const char *group;
    const char *user;
};

/* Narrows the events view `to` by these options, whose strings it borrows. Returns false and sets
 * `text` if they are invalid. */
bool events_select(const struct options *o, int64_t now_ms, struct view_target *to,
                   struct err_text *text);

/* Implements `cluster check`, `broker check` and `group check`, which report in the exit status. */
/* Prints the health report and returns CHECK_OK or another status. With --wait, first
 * waits up to o->timeout_ms for the cluster to become healthy. */
int health_check_run(const struct options *o);
enum err health_check_prepare_cluster(struct options *o, struct err_text *text);
enum err health_check_prepare_group(struct options *o, struct err_text *text);

/* `cluster describe --id`, `topic list --names` and `broker list --apis`. Each returns the exit
 * status: 0, 1 if the login failed, 2 for invalid arguments, or 3 if a broker did not respond. */
int metadata_listings_cluster_id(const struct options *o);
int metadata_listings_topic_names(const struct options *o);
int metadata_listings_apis(const struct options *o);
