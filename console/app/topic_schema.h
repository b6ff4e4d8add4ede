/* Implements `topic describe-schema`, which prints the schemas of one record's key and value. */
#ifndef CONSOLE_APP_TOPIC_SCHEMA_H
#define CONSOLE_APP_TOPIC_SCHEMA_H

#include "console/app/options.h"

/* Returns the exit status: 0, 1 if there is no such record or a schema could not be read, 2 for
 * invalid arguments, or 3 if the topic was not found or the cluster did not respond. */
int topic_schema_run(const struct options *o);

#endif
