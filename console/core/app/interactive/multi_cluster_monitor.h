/* Polls the health of every cluster in console.ini at a low rate.
 *
 * Each cluster has its own connections, so an unreachable cluster does not delay the others. */
#pragma once

#include "console/core/views/view.h"

struct uv_loop_s;
struct multi_cluster_monitor;

enum { CONTEXT_MONITOR_MAX = 64, CONTEXT_MONITOR_INTERVAL_MS = 15000 };

/* Starts polling. A timer calls `changed` once per second. */
struct multi_cluster_monitor *multi_cluster_monitor_new(struct uv_loop_s *loop,
                                                        void (*changed)(void *ctx), void *ctx);
/* Pauses or resumes polling and the `changed` callback. */
void multi_cluster_monitor_pause(struct multi_cluster_monitor *c, bool paused);
/* Returns the health summary of each cluster. The result is valid until
 * multi_cluster_monitor_free(), and is updated just before each `changed` callback. */
const struct view_contexts *multi_cluster_monitor_rows(const struct multi_cluster_monitor *c);
/* Returns true once every cluster has responded or failed. */
bool multi_cluster_monitor_all_reported(const struct multi_cluster_monitor *c);
/* To shut down, call multi_cluster_monitor_stop, run the loop until the handles close, then call
 * multi_cluster_monitor_free. Both accept NULL. */
void multi_cluster_monitor_stop(struct multi_cluster_monitor *c);
void multi_cluster_monitor_free(struct multi_cluster_monitor *c);
