/* Applies remote.backup.target.ms, and measures a partition's exposure: the age of its oldest
 * record that a restore would lack.
 *
 * Happy path: every replica rolls its log twice per target, which leaves half of the target for the
 * copy. Followers roll too, so that a new leader need not copy a large segment again.
 *
 * Failure modes: clients choose the timestamps of records, so the leader samples its log end offset
 * instead, which can only overstate the exposure. It has no samples for earlier leaders' records.
 */
#include <string.h>
#include <sys/param.h>

#include "broker/tier/backup.h"

enum { REVIEWS_PER_TARGET = 16, REVIEW_PAUSE_MIN_MS = 50 };

static void remove_arrival(struct description *description, size_t index)
{
    struct arrival *at = &description->arrivals[index];
    memmove(at, at + 1, (--description->arrival_count - index) * sizeof *at);
}

static void note_arrival(struct description *description, struct arrival arrival)
{
    const struct arrival *all = description->arrivals;
    while (description->is_written && description->arrival_count > 1 &&
           all[1].offset <= description->stored.end_offset) {
        remove_arrival(description, 0);
    }
    if (description->arrival_count > 1 &&
        all[description->arrival_count - 1].offset >= arrival.offset) {
        description->arrival_count--;
    } else if (description->arrival_count == ARRIVALS_MAX) {
        size_t densest = 1;
        for (size_t i = 2; i + 1 < ARRIVALS_MAX; i++) {
            if (all[i + 1].ms - all[i - 1].ms < all[densest + 1].ms - all[densest - 1].ms) {
                densest = i;
            }
        }
        remove_arrival(description, densest);
    }
    description->arrivals[description->arrival_count++] = arrival;
}

void backup_target_review(struct tiered_partition *partition)
{
    int64_t target_ms = partition->ops->state(partition->replica).settings->backup_target_ms;
    int64_t now_ms = env_now_ms(partition->tier->env);
    if (description_of(partition) != NULL) {
        note_arrival(partition->description, (struct arrival){log_end(partition->log), now_ms});
    }
    if (target_ms <= 0) {
        return;
    }
    if (partition->roll_ms == 0 || now_ms - partition->roll_ms >= target_ms / 2) {
        partition->roll_ms = now_ms;
        log_roll(partition->log);
    }
    tiered_partition_wake_at(partition,
                             now_ms + MAX(target_ms / REVIEWS_PER_TARGET, REVIEW_PAUSE_MIN_MS));
}

struct backup_status tiered_partition_backup(const struct tiered_partition *partition)
{
    const struct description *description = description_of(partition);
    struct env *env = partition->tier->env;
    bool is_written = description != NULL && description->is_written;
    struct backup_status status = {.end_offset = is_written ? description->stored.end_offset : -1,
                                   .exposed_since_ms = env_now_ms(env)};
    status.is_exposed = log_end(partition->log) > MAX(status.end_offset, log_start(partition->log));
    /* An earlier leader has probably described what it copied. */
    int64_t offset = MAX(is_written ? status.end_offset : partition->summary.end_offset,
                         log_start(partition->log));
    bool is_sampled = false;
    for (size_t i = 0; description != NULL && i < description->arrival_count; i++) {
        if (i == 0 || (is_written && description->arrivals[i].offset <= offset)) {
            status.exposed_since_ms = description->arrivals[i].ms;
            is_sampled = description->arrivals[i].offset <= offset;
        }
    }
    struct log_segment_info local;
    if (!is_sampled && log_find_segment(partition->log, offset, &local)) {
        int64_t age_ms = env_wall_ms(env) - MIN(local.first_timestamp_ms, env_wall_ms(env));
        status.exposed_since_ms = MIN(status.exposed_since_ms, env_now_ms(env) - age_ms);
    }
    return status;
}
