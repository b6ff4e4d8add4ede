/* Checks each broker's account of its disk (common/docs/operations.md). */
#pragma once

#include "tests/sim/simulation.h"

/* Call after every event. Reports a log directory that begins to refuse writes although it has had
 * reclaimable data ever since its write failed. */
void disk_account_check_refusals(struct server *server);
/* Reports an account that has fewer set-aside bytes than the segments of the held logs. Those are
 * purged before the final comparison. */
void disk_account_check_held(const struct server *server);
/* Call after the workloads have finished. Returns true once the account of each broker has equalled
 * its simulated disk, and otherwise explains a difference. */
bool disk_accounts_match(struct simulation *run, struct err_text *text);
