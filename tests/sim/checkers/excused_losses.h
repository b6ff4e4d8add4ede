/* The offsets whose loss lost_records.c or elections.c has excused. The run goes on after such a
 * loss, and the other checkers ask here which of their checks no longer apply.
 *
 * A lost range leaves a gap, and the later offsets keep their records. After a divergence, a leader
 * gives the offsets from some point on to new records, so most checks cover only the earlier ones.
 * new_history.h says how the later ones are checked.
 *
 * The functions accept any partition. One that the checker does not track has no losses. */
#pragma once

#include "tests/sim/simulation.h"

/* The end of the offsets that a divergence affects. */
#define DIVERGED_END INT64_MAX

void excused_losses_begin(struct simulation *run);
void excused_losses_free(struct simulation *run);
/* Counts the run as one with an excused loss, and starts the operator unless it is running. */
void excused_losses_start_operator(struct simulation *run);
/* Excuses the loss of the offsets [first, next) of a tracked log, and starts the operator. */
void excused_losses_add(struct simulation *run, int tracked, int64_t first, int64_t next);
/* Excuses the loss of a tracked log's end, from offset `first` on. A new history begins there with
 * the leader of `leader_epoch`, even if the log has diverged before. */
void excused_losses_diverge(struct simulation *run, int tracked, int64_t first,
                            int32_t leader_epoch);
/* Returns true after a loss in __remote_log_metadata. Any tiered partition may depend on the lost
 * records, so the run ends without its final checks. With --end-at-loss, any loss ends it. */
bool excused_losses_end_run(const struct simulation *run);

bool excused_losses_affect(const struct simulation *run, const char *topic, int32_t partition);
bool excused_losses_affect_topic(const struct simulation *run, const char *topic);
/* Returns true if the group's partition of __consumer_offsets has had a loss. */
bool excused_losses_affect_group(const struct simulation *run, const char *group_id);
/* Call this before a transactional ID writes with a producer ID. */
void excused_losses_note_producer(struct simulation *run, const char *transactional_id,
                                  int64_t producer_id);
/* Returns true if the producer's partition of __transaction_state has had a loss. */
bool excused_losses_affect_producer(const struct simulation *run, int64_t producer_id);
/* Returns the offset at which the partition has diverged, or INT64_MAX. */
int64_t excused_losses_divergence(const struct simulation *run, const char *topic,
                                  int32_t partition);
/* Returns the first offset from `offset` on that is not lost, or DIVERGED_END. */
int64_t excused_losses_next_kept(const struct simulation *run, const char *topic, int32_t partition,
                                 int64_t offset);
/* Returns the end of the offsets from 0 on that are missing. A divergence does not count, because
 * other records have taken its offsets. */
int64_t excused_losses_missing_start(const struct simulation *run, const char *topic,
                                     int32_t partition);
/* Returns true if a read has failed with this error because the offset is lost. */
bool excused_losses_explain_error(const struct simulation *run, const char *topic,
                                  int32_t partition, int64_t offset, int16_t error);
/* Returns true if [first, next) is not empty and lies wholly in lost ranges, and then counts an
 * exemption. A divergence explains no gap. */
bool excused_losses_explain_gap(const struct simulation *run, const char *topic, int32_t partition,
                                int64_t first, int64_t next);
/* Returns true if one of the offsets [first, next) is lost, and then counts an exemption. */
bool excused_losses_overlap(const struct simulation *run, const char *topic, int32_t partition,
                            int64_t first, int64_t next);
