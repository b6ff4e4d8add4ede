/* What a topic's settings remove, and the safest step from one such state towards another. No I/O.
 */
#pragma once

#include "console/features/mirror/copy/setting_rules.h"

enum cleanup_limit {
    CLEANUP_AGE_MS,
    CLEANUP_SIZE_BYTES,
    CLEANUP_TOMBSTONE_MS,
    CLEANUP_LAG_MS,
    CLEANUP_LIMIT_COUNT
};

/* The names of the settings. */
extern const char *const cleanup_limit_names[CLEANUP_LIMIT_COUNT];

struct cleanup {
    int policy;                          /* POLICY_COMPACT and POLICY_DELETE. */
    int64_t limits[CLEANUP_LIMIT_COUNT]; /* INT64_MAX for none. */
    bool is_size_chosen; /* The operator wants this retention.bytes, whatever it removes. */
};

/* `settings` must be in the destination's terms. A missing one removes nothing. */
struct cleanup cleanup_from_settings(const struct mirror_settings *settings);
/* Returns the limit, or INT64_MAX if the policy does not apply it. */
int64_t cleanup_effective_limit(const struct cleanup *cleanup, enum cleanup_limit limit);
/* Returns true if a log under `copy` can lose a record that it would keep under `wanted`. */
bool cleanup_keeps_less(const struct cleanup *copy, const struct cleanup *wanted);
/* Returns the state that removes only what both `current` and `wanted` remove, as far as that is
 * possible without changing the settings in `refused`, which may be NULL. */
struct cleanup cleanup_choose(const struct cleanup *current, const struct cleanup *wanted,
                              const struct mirror_settings *refused);
