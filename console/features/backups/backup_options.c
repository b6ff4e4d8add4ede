#include "console/features/backups/backup_options.h"

#include "console/base/clock.h"

const char *backup_options_parse_time(void *member, const char *word)
{
    int64_t *time_ms = member;
    *time_ms = 0;
    return strcmp(word, "latest") == 0 || (time_parse(word, clock_ms(), time_ms) && *time_ms > 0)
               ? nullptr
               : "latest or a time: " TIME_FORMAT_USAGE;
}
