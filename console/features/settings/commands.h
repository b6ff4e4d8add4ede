/* The functions that the rows of feature.c name, grouped by the file that defines them. */
#pragma once

#include "common/base/prelude.h"

struct options;

/* Implements `barnabas subscription list`, for client metrics subscriptions (KIP-714). */
/* Prints each subscription with its settings. Returns the exit status: 0, 1 if the cluster refused
 * a request, 2 for an invalid address, or 3 if the cluster did not respond. */
int subscription_list_run(const struct options *o);
