/* A sample cannot last until the copy has caught up, because groups wait independently. Nor can
 * each sample replace the one before, because under load the copy never reaches the latest end:
 *
 *   sample          7     8     9     10
 *   source's end    100   150   200   250
 *   copy's end      80    130   180   230
 *
 * Each partition therefore keeps one end until it has reached it, and each group keeps one
 * sample's offsets until they are committed. Above, those of sample 7 are committed during
 * sample 8. The ends are high watermarks, because a committed transaction may still lack its
 * marker. */
#include "console/features/mirror/copy/groups/sample_rules.h"

bool sample_rules_take_end(struct sample_progress *progress, uint64_t sample, int64_t end)
{
    ASSERT(progress->first_sample != 0 && progress->reached_sample <= progress->target_sample &&
           progress->target_sample <= sample);
    if (progress->reached_sample < progress->target_sample && end > progress->target_end) {
        return false;
    }
    progress->target_sample = sample;
    progress->target_end = end;
    return true;
}

bool sample_rules_holds(const struct sample_progress *progress, uint64_t sample)
{
    return progress->first_sample != 0 && progress->first_sample <= sample &&
           progress->reached_sample < sample;
}

bool sample_rules_is_due(struct reading_facts facts)
{
    /* A group may have committed just before its last member left, and the source forgot it. */
    if (!facts.is_settled || facts.is_listed != facts.was_listed) {
        return true;
    }
    if (!facts.is_listed && !facts.has_offsets) {
        return facts.asked_ms >= SAMPLE_UNLISTED_MS;
    }
    return facts.is_cheap || facts.is_active || facts.changed_ms < SAMPLE_BUSY_MS ||
           facts.asked_ms >= SAMPLE_IDLE_MS;
}

/* Kafka Streams commits offset 80 in a transaction, and deletes the records below it. Until the
 * marker is written, the source still reports offset 60, which must stay readable. Any other group
 * that is at 60 on the source has lost those records there too, and must not keep them for ever. */
int64_t sample_rules_trim_limit(const char *group, const char *topic, int64_t copied_offset,
                                bool is_current)
{
    bool is_application = starts_with(topic, group) && topic[strlen(group)] == '-';
    return is_current && !is_application ? INT64_MAX : copied_offset;
}
