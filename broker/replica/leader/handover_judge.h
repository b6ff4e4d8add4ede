/* Decides the next step of a leader's handover, up to the request for the commit. No I/O. */
#pragma once

#include "common/base/prelude.h"
#include "common/wire/handover.h"

enum {
    HANDOVER_LAG_MAX_MS = 1000,   /* A follower that is further behind is slow. */
    HANDOVER_WAIT_MAX_MS = 2000,  /* The wait for the ISR before the pause, and again during it. */
    HANDOVER_COMMIT_MAX_MS = 3000 /* The rest of the pause, from the request for the commit. */
};

/* A follower in the ISR. */
struct handover_follower {
    int32_t id;
    bool is_candidate; /* The controller may elect it in this handover. */
    /* It has every record that the leader had at the start of the handover, or of the pause. */
    bool has_target;
    int64_t lag_ms; /* 0 at the leader's log end offset. INT64_MAX if it has a fault. */
};

struct handover_facts {
    const struct handover_follower *followers;
    int32_t follower_count;
    int32_t min_isr;
    bool keeps_only_candidates; /* A reassignment deletes the leader and the other followers. */
    bool is_paused;
    int64_t elapsed_ms;     /* Since the start of the handover, or of the pause. */
    bool is_isr_changing;   /* An AlterPartition request is pending. */
    bool leader_has_target; /* Its own disk has stored those records. */
    bool has_waiting_appends;
    bool awaits_high_watermark; /* One of those appends has acks=all. */
};

enum handover_step {
    HANDOVER_STEP_WAIT,
    HANDOVER_STEP_SHRINK, /* Remove the follower from the ISR. */
    HANDOVER_STEP_PAUSE,
    HANDOVER_STEP_COMMIT,
    HANDOVER_STEP_ABORT
};

struct handover_verdict {
    enum handover_step step;
    enum handover_outcome outcome; /* What stands in the way, or HANDOVER_READY. */
    int32_t follower_id;           /* The follower that does, or -1. */
};

struct handover_verdict handover_judge(const struct handover_facts *facts);
