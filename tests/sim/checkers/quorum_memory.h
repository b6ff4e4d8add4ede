/* Checks that damage makes no node forget a vote or a committed record that it has acknowledged. */
#pragma once

#include "tests/sim/simulation.h"

/* What one server has promised, in any of its incarnations. Zero-initialize it. */
struct quorum_memory {
    int32_t vote_epoch; /* The epoch of the latest vote, or 0. */
    int32_t voted_id;
    int64_t committed_end; /* The server has fsynced the committed records below this offset. */
    int32_t led_epoch;     /* The last epoch whose votes were checked. */
    bool was_wiped;        /* The server has not opened its metadata log since. */
};

/* Call after every event. Zero `memory` when the server's disk is wiped. */
void quorum_memory_check(struct quorum_memory *memory, const struct server *server);
