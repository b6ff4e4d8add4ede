/* Who runs this console, and on which occasion. */
#pragma once

#include "console/base/text_format.h"

/* These write a name and return `out`. The first is that of the process's user. The second is that
 * of the person, who may have become that user with sudo. */
char *operator_user(char out[TEXT_MAX]);
char *operator_login(char out[TEXT_MAX]);
/* Returns a positive random number, which tells this console's work from that of any other. */
int64_t operator_new_run_id();
