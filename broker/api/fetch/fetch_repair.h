/* Decides which offsets a replica may read to repair its log. */
#pragma once

#include "broker/api/fetch/fetch_set.h"

/* The part of fetch_check_partition() that follows the lookup of part->replica and the
 * authorization. It has the same results. */
bool fetch_repair_check(struct fetch_part *part);
