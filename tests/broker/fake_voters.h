/* Test fixture: a real broker (node 1) in a KRaft quorum with two fake voters (nodes 2 and 3). The
 * fake voters respond to ApiVersions, drop Raft requests, and record other requests so that the
 * test can respond. Election timeouts never expire; the test chooses the leader. */
#pragma once

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "broker/server/server_internal.h"
#include "tests/sim/env/sim.h"

enum { FAKE_VOTERS_MAX_REQUESTS = 2000, FAKE_VOTERS_MAX_CONNS = 200 };

struct fake_voters;

struct fake_voter_conn { /* A connection from the broker to a fake voter. */
    struct fake_voters *fixture;
    int32_t to; /* Node id of the fake voter: 2 or 3. */
    env_conn conn;
    bool closed;
};

struct recorded_request {
    struct fake_voter_conn *link;
    struct wire_request_header header;
    struct buf *frame;
    struct wire_in body;
};

struct fake_voter {
    struct fake_voters *fixture;
    int32_t id;
    struct sim_node *node;
    struct env_listener listener;
    bool listening;
    /* The highest version that the voter advertises for each API key; -1 means the latest known
     * version. */
    int16_t max_version[128];
    int16_t min_version[128];
};

struct fake_voters {
    struct sim *sim;
    struct sim_node *node;
    struct broker_settings *settings;
    struct broker *broker;
    bool stopped;
    enum broker_exit code;
    char why[256]; /* The reason that the broker gave for stopping. */
    struct fake_voter voters[2];
    struct fake_voter_conn conns[FAKE_VOTERS_MAX_CONNS];
    int conn_count;
    struct recorded_request requests[FAKE_VOTERS_MAX_REQUESTS];
    int request_count;
    /* If false, BrokerRegistration requests succeed immediately with broker epoch 5. */
    bool manual_registration;
    struct arena arena; /* Scratch memory for the test, freed with the fixture. */
};

/* Starts the broker and the fake voters. The quorum has no leader yet. */
struct fake_voters *fake_voters_new(uint64_t seed);
/* Kills the broker if it is running, checks for leaked connections and frees the fixture. */
void fake_voters_free(struct fake_voters *t);
void fake_voters_run(struct fake_voters *t, int64_t for_ms);
struct fake_voter *fake_voters_get(struct fake_voters *t, int32_t id);
void fake_voter_listen(struct fake_voter *voter, bool listening);
/* Announces a new quorum leader to the broker with a BeginQuorumEpoch request. */
void fake_voters_set_leader(struct fake_voters *t, int32_t leader_id, int32_t epoch);

/* Counts the requests with API key `key` that a voter has received. Id 0 counts both voters. */
int fake_voters_count(const struct fake_voters *t, int16_t key, int32_t voter_id);
/* Returns the latest request with API key `key`. Fails the test if there is none. */
struct recorded_request *fake_voters_last(struct fake_voters *t, int16_t key);
/* Decodes the request body into the fixture's arena. */
void *fake_voters_decode(struct fake_voters *t, struct recorded_request *request);
void fake_voters_respond(struct recorded_request *request, const void *response);
/* Allocate a response or request for API `key` in the fixture's arena, with default values. */
void *fake_voters_response(struct fake_voters *t, int16_t key);
void *fake_voters_request(struct fake_voters *t, int16_t key);
