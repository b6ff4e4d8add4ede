/* Reads the changes, mutes and notes that consoles have stored into the snapshot. */
#pragma once

#include "console/core/poller/responses/polling.h"

/* A feature_polling.request. It asks in STAGE_LEADERS, when the core has chosen the forwarder. */
void poll_shared_entries_request(struct poll *p, enum stage stage);
