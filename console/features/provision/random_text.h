/* Passwords and ids from the operating system's random numbers. The results are in `arena`. */
#pragma once

#include "common/base/prelude.h"

/* Returns 48 hexadecimal digits, which need no quoting in any file. */
const char *random_text_password(struct arena *arena);
/* Returns an id like those of Kafka's Uuid.randomUuid. */
const char *random_text_uuid(struct arena *arena);
