/* Turns the options of `barnabasd dev` into topics and the settings of each node, without I/O. */
#pragma once

#include "broker/os/dev/dev.h"

#define DEV_HOST "127.0.0.1"

struct dev_plan {
    int node_count;
    uint16_t ports[DEV_NODES_MAX]; /* A port is 0 until the caller has chosen a free one. */
    uint16_t controller_port;
    struct uuid cluster_id; /* The caller sets it. */
    struct initial_topic topics[DEV_TOPICS_MAX];
    int topic_count;
    struct arena arena; /* It holds all strings. The caller frees it, also after an error. */
};

/* Fills in a zeroed plan. Returns ERR_INVALID, and names the option in `text`, for a mistake. */
enum err dev_plan_parse(struct dev_plan *plan, const struct dev_options *options,
                        struct err_text *text);
/* Describes a node whose data is below `directory`. Node ids begin at 1. */
struct dev_node dev_plan_describe_node(struct dev_plan *plan, int id, const char *directory);
