/* Schedules the scrubber of a log directory. */
#include "broker/log/scrub/scrubber.h"

struct log_scrub_progress log_dir_scrub_progress(const struct log_dir *dir)
{
    (void)dir;
    return (struct log_scrub_progress){.last_completed_ms = -1};
}
