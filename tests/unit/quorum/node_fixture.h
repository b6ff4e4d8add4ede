/* One simulated node with a log directory, quorum, controller and metadata image. The fixture
 * remembers delivered batches and acknowledged topics across crashes. */
#ifndef TESTS_UNIT_QUORUM_NODE_FIXTURE_H
#define TESTS_UNIT_QUORUM_NODE_FIXTURE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "broker/controller/controller.h"
#include "broker/quorum/quorum.h"
#include "common/base/mem.h"
#include "common/wire/messages.h"
#include "tests/sim/env/sim.h"

enum { FIXTURE_BATCHES_MAX = 4096, FIXTURE_TOPICS_MAX = 256 };

struct fixture_batch {
    int64_t base_offset;
    int64_t last_offset;
    uint32_t crc;
};

struct fixture_create {
    struct api_call call;
    struct create_topics_request request;
    struct create_topics_response response;
    __typeof__(((struct create_topics_request *)0)->topics.items[0]) topic;
    struct arena arena;
    char name[32];
    struct node_fixture *fixture;
    bool busy;
};

struct node_fixture {
    struct sim *sim;
    struct sim_node *node;
    struct env *env;
    struct log_dir *dir;
    struct quorum *quorum;
    struct controller *controller;
    struct image *image;
    bool opened;
    bool active;
    bool failed;
    bool closed;
    int32_t active_epoch;
    int64_t expected_offset; /* the next offset that the quorum must deliver */
    uint32_t replay_chunk_bytes;
    struct fixture_create create;
    /* The remaining fields survive restarts. */
    int32_t last_epoch;
    int start_count;
    struct fixture_batch delivered[FIXTURE_BATCHES_MAX];
    size_t delivered_count;
    struct uuid acknowledged[FIXTURE_TOPICS_MAX]; /* topic IDs; zero if not acknowledged */
    int next_topic;
    int last_error;
};

void fixture_init(struct node_fixture *fixture, uint64_t seed);
void fixture_open(struct node_fixture *fixture);  /* starts the node */
void fixture_drop(struct node_fixture *fixture);  /* frees the memory of a crashed node */
void fixture_close(struct node_fixture *fixture); /* shuts the node down cleanly */
void fixture_destroy(struct node_fixture *fixture);
bool fixture_until_active(struct node_fixture *fixture, int64_t for_ms);
/* Begins to create topic "t<next_topic>". */
void fixture_create_topic(struct node_fixture *fixture);
bool fixture_until_created(struct node_fixture *fixture, int64_t for_ms);
/* Checks that every acknowledged topic still exists with the same ID. */
void fixture_check(const struct node_fixture *fixture);

#endif
