/* moment: a time as an operator types it, and as the screens show it. */
#ifndef CONSOLE_MODEL_TIME_FORMAT_H
#define CONSOLE_MODEL_TIME_FORMAT_H

#include <stdbool.h>
#include <stdint.h>

#include "console/model/text.h"

#define MOMENT_USAGE "2h (ago), 14:30, 2026-12-18T14:30"

/* "90s", "30m", "2h", "3d": so long before `now_ms`. "14:30", "14:30:05": the last time it was that
 * late. "2026-12-18T14:30", ":05" after it or not. Local time, unless Z or +01:00 ends it. False:
 * none of these, or after `now_ms`. */
bool moment_read(const char *word, int64_t now_ms, int64_t *at_ms);
/* "2026-12-18 14:30:05", local time; or a mark. */
char *moment_text(int64_t at_ms, char out[TEXT_MAX]);
/* "2026-12-18T13:30:05.000", UTC: what Apache Kafka's tools take. */
char *moment_utc(int64_t at_ms, char out[TEXT_MAX]);

#endif
