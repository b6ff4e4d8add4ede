/* The simulated cluster on which a scenario runs, and the steps that act on it.
 * tests/scenarios/README.md describes each step. */
#pragma once

#include "common/base/buf.h"
#include "tests/broker/node_fixture.h"
#include "tests/scenarios/runner/step.h"

enum { SHOWN_LOGS_MAX = 4 };

/* The name by which a scenario refers to the quorum's log. */
#define METADATA_LOG "metadata"

struct scenario_node {
    int32_t id;
    bool is_controller; /* A node is either a broker or a controller. */
    struct one_broker *server;
    struct saved_files *saved_disk; /* From the step "disk ID save", or NULL. */
};

struct shown_log {
    const char *name;    /* A topic, of which partition 0 is shown, or METADATA_LOG. */
    const char *printed; /* The table as it was last printed, or NULL. */
};

struct scenario {
    uint64_t seed;
    struct arena arena;    /* Holds everything that lasts until the scenario ends. */
    struct nodes *cluster; /* NULL before the step "cluster". */
    struct scenario_node nodes[TEST_NODES_MAX];
    int node_count;
    const char *topic; /* The default topic: the first that is not internal, or NULL. */
    struct shown_log shown[SHOWN_LOGS_MAX];
    int shown_count;
    struct sent_request *requests; /* In the order in which they were sent. */
    size_t request_count;
    struct scenario_producer *producers;
};

typedef void step_fn(struct scenario *scenario, struct step *step);

/* cluster_steps.c */
step_fn step_cluster, step_start, step_stop, step_crash, step_power_cut, step_pause, step_cut,
    step_heal, step_campaign, step_delay, step_disk;
/* Returns the node whose id is `text`. Fails the step if there is none. */
struct scenario_node *scenario_node(struct scenario *scenario, const struct step *step,
                                    const char *text);
/* Returns the running controller that leads the highest epoch, or NULL. */
struct scenario_node *scenario_active_controller(struct scenario *scenario);
/* Returns the topic's partition 0 according to the controller that has applied the most metadata,
 * or NULL. */
const struct image_partition *scenario_partition(struct scenario *scenario, const char *topic);
/* Ends the process of each node that has stopped by itself or on request. */
void scenario_reap_nodes(struct scenario *scenario);

/* client_steps.c. A step sends its requests without waiting for the responses. */
step_fn step_topic, step_produce, step_consume, step_elect, step_reassign, step_change, step_voter,
    step_offset, step_transaction, step_mirror, step_promote, step_alter;
/* Appends a line for each response that has arrived since the last call, and for each newer request
 * that has none. */
void clients_print_responses(struct scenario *scenario, struct bytes *out);
void clients_free(struct scenario *scenario);

/* log_tables.c */
step_fn step_show;
void log_tables_add(struct scenario *scenario, const struct step *step, const char *name);
/* Appends the table of each shown log that has changed since it was last printed. */
void log_tables_print(struct scenario *scenario, struct bytes *out);

/* Returns the directory of a log on any node. */
const char *log_tables_directory(const char *name, struct arena *arena);
