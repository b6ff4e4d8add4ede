/* The poller samples the whole cluster. This file adds what the current screen and action need:
 * priority for their partitions and groups, and the listings that are read only on demand. */
#pragma once

#include "console/core/poller/poller.h"
#include "console/core/ui/ui.h"

/* Returns the scope for a terminal that is `rows` lines
 * high. The caller must free the result or pass it to poll_set_scope(). */
struct poll_scope poll_scope_for_ui(const struct ui *ui, int rows);
