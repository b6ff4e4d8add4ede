/* Prints the records of a set-aside item. */
#pragma once

#include "console/core/app/options.h"
#include "console/core/snapshot/storage/set_aside_report.h"

/* Returns the exit status: 0 if the item was read or the limit reached, and otherwise 1. */
int set_aside_consume(const struct options *o, const struct set_aside_entry *item);
