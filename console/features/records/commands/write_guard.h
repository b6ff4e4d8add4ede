/* Decides whether a command may write records or offsets, which it does without a plan. */
#pragma once

#include "console/core/app/options.h"

/* Applies read.only, protected and --confirm. `cluster_id` is NULL until a broker has responded.
 * Sets `error` if it returns false. */
bool write_guard_allows(const struct options *o, const char *cluster_id, struct err_text *error);
