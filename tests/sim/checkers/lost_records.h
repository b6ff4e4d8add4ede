/* Checks the losses that no broker can avoid. Such a loss is excused (excused_losses.h). */
#pragma once

#include "tests/sim/simulation.h"

struct history_stored_event;
struct log_damage;

void lost_records_begin(struct simulation *run);
/* Runs after every event, before the other checkers. */
void lost_records_step(struct simulation *run);
/* Returns true while replicas that were too late for a restored leader have yet to be judged. No
 * fault or operator may change their logs meanwhile. */
bool lost_records_await_replicas(const struct simulation *run);
/* Returns true if, after that leader epoch, a restored leader of an untracked partition has stopped
 * waiting for a replica. */
bool lost_records_were_late_after(const struct simulation *run, const struct uuid *topic_id,
                                  int32_t partition, int32_t epoch);
/* Returns true if the loss of a range is excused, and this is the replica on which to skip it. */
bool lost_records_may_skip(const struct simulation *run, const struct replica *replica,
                           const struct log_damage *range);
/* Returns true if a broker has listed offsets of the partition as having no intact copy. */
bool lost_records_are_listed(struct simulation *run, const char *topic, int32_t partition);
/* Judges the late replicas of a run that has ended without its recovery phase. */
void lost_records_finish(struct simulation *run);
void lost_records_free(struct simulation *run);

/* Returns true if `leader`, which may be NULL, has to copy a range that its source reports as lost.
 */
bool lost_records_block_leader(const struct simulation *run, const struct replica *leader);
/* Returns true if the event concerns an untracked partition with a late replica in conflict. */
bool lost_records_explain_event(const struct simulation *run,
                                const struct history_stored_event *event);
