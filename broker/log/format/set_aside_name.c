#include "broker/log/format/set_aside_name.h"

#include "broker/log/format/format.h"

bool set_aside_name_parse(const char *name, struct set_aside_file *file)
{
    int64_t *fields[] = {&file->first_offset, &file->removed_from, &file->created_ms,
                         &file->largest_timestamp_ms};
    *file = (struct set_aside_file){-1, -1, -1, -1};
    if (segment_name_parse(name, SKIPPED_SUFFIX, &file->first_offset)) {
        file->removed_from = file->first_offset;
        return true;
    }
    for (int i = 0; i < 4; i++) {
        size_t digits = strspn(name, "0123456789");
        if (digits == 0 || (i < 3 && name[digits] != '-')) {
            return false;
        }
        *fields[i] = strtoll(name, NULL, 10);
        name += digits + (i < 3);
    }
    return strcmp(name, DISCARDED_SUFFIX) == 0;
}
