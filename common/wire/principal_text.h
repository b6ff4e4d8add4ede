/* Converts between a principal's text, such as "User:alice", and the two fields that carry it in
 * the delegation token APIs. */
#pragma once

#include "common/wire/wire.h"

/* The fields borrow from `text`. The type is empty if the text has no colon. */
static inline void principal_text_split(const char *text, struct wire_str *type,
                                        struct wire_str *name)
{
    const char *colon = strchr(text, ':');
    *type = (struct wire_str){text, colon != NULL ? (int32_t)(colon - text) : 0};
    *name = wire_str(colon != NULL ? colon + 1 : text);
}

/* Neither field may be null. */
static inline char *principal_text_join(struct arena *arena, struct wire_str type,
                                        struct wire_str name)
{
    return arena_printf(arena, "%.*s:%.*s", (int)type.size, type.data, (int)name.size, name.data);
}
