/* Converts the numbers, times and names of a response, which a broker may choose freely, to values
 * that a snapshot can hold. */
#pragma once

#include "common/base/utf8.h"
#include "common/wire/wire.h"
#include "console/core/snapshot/fields.h"
#include "console/core/snapshot/model.h"

/* Limits a counter or a time, so that sums and products cannot overflow. */
static inline int64_t untrusted_quantity(int64_t value)
{
    return MAX(0, MIN(value, FIELD_MAX_QUANTITY));
}

/* Returns the Unix time `age_ms` before `now_ms`, or 0 if the age is absent or impossible. */
static inline int64_t untrusted_time_ms(int64_t age_ms, int64_t now_ms)
{
    return age_ms >= 0 && age_ms < now_ms ? now_ms - age_ms : 0;
}

/* Copies at most `max_bytes` of a text, in whole characters. A null string becomes "". */
static inline const char *untrusted_text(struct arena *arena, struct wire_str text,
                                         size_t max_bytes)
{
    text.size = (int32_t)utf8_prefix_size(text.data, (size_t)MAX(text.size, 0), max_bytes);
    return wire_str_dup(arena, text);
}

/* Like untrusted_text(), but returns NULL for a null or empty string. */
static inline const char *untrusted_text_or_null(struct arena *arena, struct wire_str text,
                                                 size_t max_bytes)
{
    return text.size > 0 ? untrusted_text(arena, text, max_bytes) : nullptr;
}

/* Returns NULL if the snapshot has no such topic. */
static inline struct model_topic *untrusted_find_topic(const struct model *m, struct wire_str name)
{
    LOCAL_ARENA(scratch);
    return name.size > 0 ? model_find_topic(m, wire_str_dup(&scratch, name)) : nullptr;
}
