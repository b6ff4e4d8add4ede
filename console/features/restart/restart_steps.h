/* The steps of a rolling restart that watch the cluster and the node. Each blocks until its step is
 * complete, and reports progress on stderr. On failure it returns false and sets run->error. */
#pragma once

#include "console/features/restart/outage_hold.h"
#include "console/features/restart/restart_plan.h"

struct restart_run {
    struct restart_plan plan;
    const struct target *target;
    int64_t request_ms;
    struct change_journal *journal; /* It has the restart open as a procedure. */
    struct outage_hold *hold;       /* Of the current node, or NULL between two nodes. */
    int lock_fd;                    /* RESTART_LOCK_RUN, or -1. */
    int32_t active_controller;      /* As of the latest poll. */
    char error[TEXT_MAX];           /* Unsanitized. */
};

/* Prints a line such as "[2/5] broker 3: ..." to stderr, and sanitizes it. */
void restart_report(const struct restart_run *run, const struct restart_node *node,
                    const char *format, ...) __attribute__((format(printf, 3, 4)));
/* Sets the node's step, and syncs its state to the change journal. */
bool restart_record(struct restart_run *run, struct restart_node *node, enum restart_step step);

/* Waits until the node can stop without an outage, and run->hold has its mark. */
bool restart_wait_until_safe(struct restart_run *run, struct restart_node *node);
/* Waits for that again, runs the command or asks the operator, and waits for the new process. The
 * node is then in RESTART_REJOINING. */
bool restart_replace_process(struct restart_run *run, struct restart_node *node);
/* Continues with a node that an earlier run left in RESTART_RESTARTING or RESTART_FAILED. It ends
 * in RESTART_REJOINING, or in RESTART_EVACUATING if the old process may still be running. */
bool restart_recover(struct restart_run *run, struct restart_node *node);
/* Waits until the node is back in its ISRs and the quorum. */
bool restart_wait_until_rejoined(struct restart_run *run, struct restart_node *node);
