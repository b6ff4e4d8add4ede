/* Implements `topic produce`, which sends one record per argument or line of standard input. */
#ifndef CONSOLE_APP_TOPIC_PRODUCE_H
#define CONSOLE_APP_TOPIC_PRODUCE_H

#include "console/app/options.h"

/* Returns one of the exit codes of run_action.h. */
int topic_produce_run(const struct options *o);
/* Applies read.only, protected and --confirm. `cluster_id` is NULL until a broker has responded.
 * Sets `error` if it returns false. */
bool topic_produce_is_allowed(const struct options *o, const char *cluster_id,
                              struct err_text *error);

#endif
