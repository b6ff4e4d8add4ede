/* Reads a partition's restore points. These functions block, so only jobs may call them. Errors
 * and results are as in backup_objects.h. Times are Unix times. */
#pragma once

#include "broker/backup/format/backup_objects.h"

struct backup_selection {
    /* Selects the newest point at or before this time. 0 or less selects the newest of all, or the
     * last one before a loss if no record has been backed up since. */
    int64_t at_ms;
    /* Unless it is -1, the point starts at this offset instead of a higher one, as far as earlier
     * points have the records without a gap. */
    int64_t from_offset;
};

/* Reads one point, as a description whose chain has only that point's segments. Returns
 * ERR_NOT_FOUND if there is no such point, and ERR_CORRUPT if its object is unusable. Either also
 * adds a problem, unless the partition has no description at all. */
enum err backup_read_point(const struct remote_call *call, const struct backup_location *location,
                           struct backup_selection selection, struct backup_partition *point,
                           struct backup_problems *problems, struct arena *arena,
                           struct err_text *text);

/* The two steps of that function. The first is like backup_read(), but also adds to `archives` what
 * the store had before the description's backup history began. If only archives are left, it adds a
 * problem, and the description has a partition count of 0. */
enum err backup_read_history(const struct remote_call *call, const struct backup_location *location,
                             struct backup_partition *history, struct backup_problems *problems,
                             struct arena *arena, struct err_text *text);
enum err backup_select_point(const struct remote_call *call, const struct backup_location *location,
                             const struct backup_partition *history,
                             struct backup_selection selection, struct backup_partition *point,
                             struct backup_problems *problems, struct arena *arena,
                             struct err_text *text);

/* If there is a problem, appends to the first one's message the point nearest to `at_ms` that has
 * records and all its objects. Checks only a few archives, and may find none. */
void backup_suggest_point(const struct remote_call *call, const struct backup_location *location,
                          int64_t at_ms, struct backup_problems *problems, struct arena *arena);

/* Sets the entry's totals of the backup history. With `lists_points`, also reads the archives and
 * sets entry->points, from the oldest on. An unusable archive adds a problem. */
enum err backup_list_points(const struct remote_call *call, const struct backup_location *location,
                            const struct backup_partition *history, bool lists_points,
                            struct describe_backup_response_partition *entry,
                            struct backup_problems *problems, struct arena *arena,
                            struct err_text *text);

/* Returns the time in a form that `barnabas backup restore --at` accepts. Does not block. */
char *backup_format_time(int64_t time_ms, struct arena *arena);
