/* Finds out whether this node may lead a second cluster, which was meant to be part of another.
 *
 * `format --standalone` cannot tell an unreachable cluster from hosts that are not set up yet. The
 * quorum's leader therefore keeps asking the bootstrap servers that are not its voters for their
 * cluster and their leader. The result is only reported. Event-loop thread only. */
#pragma once

#include "common/base/prelude.h"

struct broker;

/* Set `broker`, and zero the rest. Each text describes one bootstrap server, or is "". */
struct bootstrap_check {
    struct broker *broker;
    struct voter_query *query; /* NULL between two rounds. */
    int64_t due_ms;            /* Monotonic. */
    struct bootstrap_findings {
        struct err_text foreign; /* The server belongs to another quorum. */
        struct err_text absent;  /* The server does not respond as a member of any. */
    } latest, next;
    bool is_foreign_confirmed; /* Each of the last two rounds has found a foreign server. */
};

/* Starts a round if one is due. Returns the finding of the last round, which is valid until the
 * event loop continues, or NULL. */
const char *bootstrap_check_poll(struct bootstrap_check *check);
/* Cancels the round, and discards the findings. */
void bootstrap_check_reset(struct bootstrap_check *check);
