/* Test fixture: simulated nodes with any ids and roles, which a test adds one at a time. */
#pragma once

#include "tests/broker/single_broker_fixture.h"

enum { TEST_NODES_MAX = 8 };

struct nodes {
    struct sim *sim;
    struct sim_node *client;
    const char *voters;
    int count;
    struct one_broker items[TEST_NODES_MAX];
    char hosts[TEST_NODES_MAX][24];
};

/* `voters` is the value of controller.quorum.voters. The Nth node added has the host 10.0.0.N. */
struct nodes *nodes_new(uint64_t seed, const char *voters);
void nodes_free(struct nodes *t);
/* Starts a node without waiting for it. `settings` is NULL or lines of KEY=VALUE. */
struct one_broker *nodes_add(struct nodes *t, int32_t id, const char *roles, const char *settings);
/* These are the steps of nodes_add(). The caller's settings say how to find the quorum. */
struct one_broker *nodes_add_host(struct nodes *t);
void nodes_configure(struct one_broker *b, int32_t id, const char *roles, const char *settings);
/* Runs `barnabasd format` on a configured node that is not running. */
void nodes_format(struct one_broker *b, const struct broker_format_options *options);
/* Starts a configured node that is not running, without waiting for it. */
void nodes_start(struct one_broker *b);
void nodes_kill(struct one_broker *b);
/* Runs until the node is ready or has stopped, and returns true if it is ready. */
bool nodes_await(struct one_broker *b);
