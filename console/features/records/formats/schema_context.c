#include "console/features/records/formats/schema_context.h"

#define CONTEXT_PREFIX ":."

const char *schema_context_qualify(const char *parent, const char *subject, struct arena *arena)
{
    if (parent == nullptr || !starts_with(parent, CONTEXT_PREFIX) ||
        starts_with(subject, CONTEXT_PREFIX)) {
        return arena_strdup(arena, subject);
    }
    return arena_printf(arena, ":%.*s:%s", (int)strcspn(parent + 1, ":"), parent + 1, subject);
}
