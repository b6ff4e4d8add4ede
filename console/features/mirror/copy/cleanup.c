/* Suppose that the source changes from "delete, 7 days" to "compact". If the copy held the whole
 * change back until an operator confirms it, it would erase every key after a week. It therefore
 * gets no policy meanwhile, and removes nothing. The choice depends only on both clusters'
 * present settings, so a held change survives a restart without stored state.
 *
 * Known limits:
 * - Segments end at other offsets on the two clusters, so the copy may delete an expired record
 *   before its source does.
 * - A changed setting reaches the copy up to 20 seconds late, or when a mirror next runs. Until
 *   then, the copy's cleanup follows the old one. Brokers therefore compact a mirror topic's
 *   segment only 30 seconds after its last write. If the mirror cannot read the settings within
 *   that time, the copy may compact records that the source keeps, and nothing reports that.
 *   Records that arrive already expired wait for a new read of the settings, but only once in 15
 *   seconds for each topic.
 * - The destination takes a timestamp beyond message.timestamp.after.max.ms for that of a wrong
 *   clock, and counts the record's retention from its arrival. Apache Kafka keeps such a record
 *   for longer, if it accepted it under an earlier limit. */
#include "console/features/mirror/copy/cleanup.h"

const char *const cleanup_limit_names[CLEANUP_LIMIT_COUNT] = {
    "retention.ms", "retention.bytes", "delete.retention.ms", "min.compaction.lag.ms"};

struct cleanup cleanup_from_settings(const struct mirror_settings *settings)
{
    const char *policy = mirror_settings_find(settings, SETTING_POLICY);
    struct cleanup out = {.policy =
                              policy != NULL ? MAX(setting_rules_parse_policy(policy), 0) : 0};
    for (enum cleanup_limit limit = 0; limit < CLEANUP_LIMIT_COUNT; limit++) {
        const char *value = mirror_settings_find(settings, cleanup_limit_names[limit]);
        out.limits[limit] = value != NULL ? setting_rules_parse_limit(value) : INT64_MAX;
    }
    return out;
}

int64_t cleanup_effective_limit(const struct cleanup *cleanup, enum cleanup_limit limit)
{
    bool applies = limit == CLEANUP_AGE_MS || limit == CLEANUP_SIZE_BYTES
                       ? (cleanup->policy & POLICY_DELETE) != 0
                       : (cleanup->policy & POLICY_COMPACT) != 0 &&
                             cleanup->limits[CLEANUP_LAG_MS] < INT64_MAX;
    return applies ? cleanup->limits[limit] : INT64_MAX;
}

static bool is_lower(const struct cleanup *a, const struct cleanup *b, enum cleanup_limit limit)
{
    return cleanup_effective_limit(a, limit) < cleanup_effective_limit(b, limit);
}

static bool compacts_more(const struct cleanup *a, const struct cleanup *b)
{
    return is_lower(a, b, CLEANUP_LAG_MS) || is_lower(a, b, CLEANUP_TOMBSTONE_MS);
}

/* The source compacts 5 GB to 10 MB, and so keeps its oldest keys under a retention.bytes of 1 GB.
 * A copy that does not compact reaches that limit, and deletes those keys. */
static bool outgrows_size(const struct cleanup *copy, const struct cleanup *wanted)
{
    return !wanted->is_size_chosen && compacts_more(wanted, copy) &&
           cleanup_effective_limit(copy, CLEANUP_SIZE_BYTES) < INT64_MAX;
}

static bool deletes_more(const struct cleanup *copy, const struct cleanup *wanted)
{
    return is_lower(copy, wanted, CLEANUP_AGE_MS) || is_lower(copy, wanted, CLEANUP_SIZE_BYTES) ||
           outgrows_size(copy, wanted);
}

bool cleanup_keeps_less(const struct cleanup *copy, const struct cleanup *wanted)
{
    return compacts_more(copy, wanted) || deletes_more(copy, wanted);
}

static void raise_limit(struct cleanup *cleanup, enum cleanup_limit limit, int64_t value,
                        const struct mirror_settings *refused)
{
    if (mirror_settings_get(refused, cleanup_limit_names[limit]) == NULL) {
        cleanup->limits[limit] = MAX(cleanup->limits[limit], value);
    }
}

/* A cleanup can be turned off by the policy or by its limits, so either stands in for the other.
 *
 * Until the operator confirms, a lowered retention keeps its old value, a change between delete and
 * compact gives an empty policy, and a second policy is not added. */
struct cleanup cleanup_choose(const struct cleanup *current, const struct cleanup *wanted,
                              const struct mirror_settings *refused)
{
    int fixed_policy = mirror_settings_get(refused, SETTING_POLICY) != NULL ? current->policy : 0;
    struct cleanup out = *current;
    out.policy &= wanted->policy | fixed_policy;
    for (enum cleanup_limit limit = 0; limit < CLEANUP_LIMIT_COUNT; limit++) {
        raise_limit(&out, limit, wanted->limits[limit], refused);
    }
    if (compacts_more(&out, wanted)) {
        out.policy &= ~POLICY_COMPACT | fixed_policy;
    }
    if (compacts_more(&out, wanted)) {
        raise_limit(&out, CLEANUP_LAG_MS, INT64_MAX, refused);
    }
    if (outgrows_size(&out, wanted)) {
        raise_limit(&out, CLEANUP_SIZE_BYTES, INT64_MAX, refused);
    }
    if (deletes_more(&out, wanted)) {
        out.policy &= ~POLICY_DELETE | fixed_policy;
    }
    if (is_lower(&out, wanted, CLEANUP_AGE_MS)) {
        raise_limit(&out, CLEANUP_AGE_MS, INT64_MAX, refused);
    }
    if (is_lower(&out, wanted, CLEANUP_SIZE_BYTES)) {
        raise_limit(&out, CLEANUP_SIZE_BYTES, INT64_MAX, refused);
    }
    return out;
}
