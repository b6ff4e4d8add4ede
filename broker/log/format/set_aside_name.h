/* The names of the files that keep bytes which have left the log (FORMAT.md). */
#pragma once

#include "common/base/prelude.h"

#define SKIPPED_SUFFIX   ".skipped"
#define DISCARDED_SUFFIX ".discarded"

/* What a file's name tells. Times are Unix times, or -1 if only the file's modification time is
 * known. */
struct set_aside_file {
    int64_t first_offset;
    int64_t removed_from; /* the first offset that the truncation or skip removed from the log */
    int64_t created_ms;
    int64_t largest_timestamp_ms;
};

/* Returns false if `name` is not that of a file that was set aside. */
bool set_aside_name_parse(const char *name, struct set_aside_file *file);
