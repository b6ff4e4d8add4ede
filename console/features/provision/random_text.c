#include "console/features/provision/random_text.h"

#include <unistd.h>

#include "common/base/uuid.h"

static uint64_t random_number(void)
{
    uint64_t number = 0;
    int e = getentropy(&number, sizeof number);
    ASSERT(e == 0); /* getentropy() does not fail for up to 256 bytes. */
    return number;
}

const char *random_text_password(struct arena *arena)
{
    return arena_printf(arena, "%016" PRIx64 "%016" PRIx64 "%016" PRIx64, random_number(),
                        random_number(), random_number());
}

const char *random_text_uuid(struct arena *arena)
{
    char text[UUID_TEXT_BYTES];
    do {
        struct uuid id = uuid_from_random(random_number(), random_number());
        uuid_format(&id, text);
    } while (text[0] == '-'); /* Kafka's tools would take it for an option. */
    return arena_strdup(arena, text);
}
