#include "broker/log/state/volume.h"

#include "broker/log/log_internal.h"

enum { RESERVED_BYTES = 16 << 20 };

/* Space is reserved for the metadata log, so that a broker with a full disk can still receive topic
 * deletions and leader changes. */
int64_t log_reserved_bytes(int64_t total_bytes)
{
    return total_bytes / 16 < RESERVED_BYTES ? total_bytes / 16 : RESERVED_BYTES;
}

struct log_dir *volume_next_dir(struct log_dir *dir, int *cursor)
{
    while (*cursor < MAX(dir->set_aside.reviewer.dir_count, 1)) {
        struct log_dir *other =
            dir->set_aside.reviewer.dir_count > 0 ? dir->set_aside.reviewer.dirs[*cursor] : dir;
        ++*cursor;
        if (other == dir ||
            (!other->failed && other->set_aside.volume_id == dir->set_aside.volume_id)) {
            return other;
        }
    }
    return NULL;
}

void volume_charge(struct log_dir *dir, int64_t written_bytes)
{
    int cursor = 0;
    for (struct log_dir *other; (other = volume_next_dir(dir, &cursor)) != NULL;) {
        other->space.free_bytes = MAX(other->space.free_bytes - written_bytes, 0);
    }
}

void volume_record_space(struct log_dir *dir, int64_t free_bytes, int64_t total_bytes)
{
    int cursor = 0;
    for (struct log_dir *other; (other = volume_next_dir(dir, &cursor)) != NULL;) {
        other->space.free_bytes = free_bytes;
        other->space.total_bytes = total_bytes;
        other->space.deleted_bytes -= other->space.removed_bytes;
        other->space.removed_bytes = 0;
    }
}
