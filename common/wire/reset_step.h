/* The values of the private ResetOffsets API (common/wire/schema/reset_offsets.msg). */
#pragma once

enum reset_step {
    /* Takes the topics from the members, for RESET_PAUSE_MS. Repeat it until the group is ready. */
    RESET_STEP_PAUSE,
    /* Stores the offsets if the group is ready and has the expected ones, and ends the pause. */
    RESET_STEP_STORE,
    RESET_STEP_RESUME, /* Ends the pause without a change. */
    RESET_STEP_COUNT
};

enum reset_state {
    RESET_STATE_READY,   /* The group is empty or paused, and no consumer can change the offsets. */
    RESET_STATE_RUNNING, /* A pause can make it ready, or a transaction has yet to end. */
    RESET_STATE_MUST_STOP /* Its consumers cannot follow a reset while they run. */
};

/* A group goes on by itself this long after the last RESET_STEP_PAUSE. */
enum { RESET_PAUSE_MS = 15'000 };
