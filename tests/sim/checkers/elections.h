/* Checks unclean elections, and the losses that follow from lost disks and unsynced writes. */
#pragma once

#include "tests/sim/simulation.h"

void election_checker_begin(struct simulation *run);
/* Runs after every event, before the checkers of the logs. It excuses an unavoidable loss in the
 * event in which its leader begins, so no violation ever has to be withdrawn. */
void election_checker_find_losses(struct simulation *run);
/* Runs after every event, after the other checkers. */
void election_checker_step(struct simulation *run);
/* Call before the server's broker is freed. */
void election_checker_on_server_exit(struct simulation *run, const struct server *server);
/* Returns the end of the prefix that `log` shares with the committed records of a tracked log. */
int64_t election_checker_shared_end(const struct simulation *run, int tracked,
                                    const struct log *log);
/* Returns true if `log` lacks a record that was committed after the tracked log had diverged. */
bool election_checker_lacks_new_records(const struct simulation *run, int tracked,
                                        const struct log *log);
/* Forgets the committed records from offset `first` on; see excused_losses_diverge(). */
void election_checker_diverge(struct simulation *run, int tracked, int64_t first,
                              int32_t leader_epoch);
/* Returns true if a controller has reported an election after that leader epoch as unclean. */
bool election_checker_reported_after(const struct simulation *run, const struct uuid *topic_id,
                                     int32_t partition, int32_t epoch);
/* Frees the checker. If an election has ended the run early, first waits for the recovery. */
void election_checker_finish(struct simulation *run);
