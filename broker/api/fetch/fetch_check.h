/* Checks one partition of a Fetch request: finds its replica, authorizes the sender, and decides
 * which offsets it may read. */
#pragma once

#include "broker/api/fetch/fetch_set.h"

/* Fills in part->result, except for the records, and watches the partition's replica. Returns true
 * if the caller should read [progress.next_offset, result->limit_offset) from part->replica. */
bool fetch_check_partition(struct request *request, struct fetch_part *part);
