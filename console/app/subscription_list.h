/* Implements `barnabas subscription list`, for client metrics subscriptions (KIP-714). */
#ifndef CONSOLE_APP_SUBSCRIPTION_LIST_H
#define CONSOLE_APP_SUBSCRIPTION_LIST_H

#include "console/app/options.h"

/* Prints each subscription with its settings. Returns the exit status: 0, 1 if the cluster refused
 * a request, 2 for an invalid address, or 3 if the cluster did not respond. */
int subscription_list_run(const struct options *o);

#endif
