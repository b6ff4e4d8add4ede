/* A fixture that runs one real voter of a three-voter quorum. The test impersonates the other two
 * voters, so it can send malformed messages. */
#pragma once

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "broker/quorum/quorum.h"
#include "common/wire/batch.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/fetch.h"
#include "tests/sim/env/sim.h"

enum { LEADER = 2, EPOCH = 5, FETCH = 1, BEGIN = 53, FETCH_SNAPSHOT = 59, PEERS = 8 };

struct fake_peers {
    struct sim *sim;
    struct sim_node *node;
    struct env *env;
    struct log_dir *dir;
    struct quorum *quorum;
    bool opened;
    bool failed;
    bool may_lead;
    bool leads;
    /* Identifies the voter's pending Fetch request to the leader; 0 if there is none. */
    uint64_t fetch;
    struct quorum_outbound_request last_request[PEERS]; /* the latest request sent to each peer */
};

/* Starts the voter and runs until it follows LEADER and has sent its first Fetch. */
void fake_start(struct fake_peers *fake);
void fake_stop(struct fake_peers *fake);
/* Returns an empty, successful partition for a Fetch response. */
struct fetch_response_partition fake_empty_partition(void);
/* Responds to the pending Fetch, then runs until the voter fetches again or fails. */
void fake_respond(struct fake_peers *fake, struct fetch_response_partition *partition);
/* Responds to the pending Fetch with a snapshot ID, then serves `snapshot` through
 * FetchSnapshot. */
void fake_serve_snapshot(struct fake_peers *fake, int64_t end_offset, const struct bytes *snapshot);
/* Encodes a snapshot whose header has two VotersRecords: nodes 1 to `first`, and nodes 1 to
 * `second`. */
void fake_encode_snapshot(struct bytes *out, int32_t first, int32_t second);
/* Encodes a control batch at `offset` that sets kraft.version 1 and voters 1 to `count`. */
void fake_encode_voters(struct bytes *out, int64_t offset, int32_t count);
