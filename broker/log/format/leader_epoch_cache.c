/* The leader epoch cache maps each leader epoch to its start offset (KIP-101, KIP-279). */
#include "broker/log/format/format.h"

void epochs_free(struct epochs *e)
{
    mem_free(e->entries);
    *e = (struct epochs){0};
}

bool epochs_assign(struct epochs *e, int32_t epoch, int64_t start_offset)
{
    ASSERT(start_offset >= 0);
    if (epoch < 0) {
        return false;
    }
    if (e->count > 0) {
        const struct epoch_entry *last = &e->entries[e->count - 1];
        if (last->epoch == epoch && last->start_offset <= start_offset) {
            return false;
        }
    }
    while (e->count > 0 && (e->entries[e->count - 1].epoch >= epoch ||
                            e->entries[e->count - 1].start_offset >= start_offset)) {
        e->count--;
    }
    *MEM_PUSH(e->entries, e->count, e->capacity) =
        (struct epoch_entry){.epoch = epoch, .start_offset = start_offset};
    return true;
}

bool epochs_insert(struct epochs *e, int32_t epoch, int64_t start_offset)
{
    size_t i = e->count;
    while (i > 0 && e->entries[i - 1].start_offset > start_offset) {
        i--;
    }
    if (epoch <= epochs_at(e, start_offset) || (i < e->count && e->entries[i].epoch < epoch)) {
        return false;
    }
    if (i == e->count || e->entries[i].epoch > epoch) {
        (void)MEM_INSERT(e->entries, e->count, e->capacity, i);
    }
    e->entries[i] = (struct epoch_entry){.epoch = epoch, .start_offset = start_offset};
    if (i > 0 && e->entries[i - 1].start_offset == start_offset) {
        memmove(e->entries + i - 1, e->entries + i, (e->count-- - i) * sizeof *e->entries);
    }
    return true;
}

bool epochs_truncate_end(struct epochs *e, int64_t end_offset)
{
    size_t before = e->count;
    while (e->count > 0 && e->entries[e->count - 1].start_offset >= end_offset) {
        e->count--;
    }
    return e->count != before;
}

bool epochs_truncate_start(struct epochs *e, int64_t start_offset)
{
    size_t drop = 0;
    while (drop < e->count && e->entries[drop].start_offset <= start_offset) {
        drop++;
    }
    if (drop == 0 || (drop == 1 && e->entries[0].start_offset == start_offset)) {
        return false;
    }
    drop--; /* Keep the epoch that contains start_offset. */
    ARRAY_REMOVE(e->entries, e->count, 0, drop);
    e->entries[0].start_offset = start_offset;
    return true;
}

int32_t epochs_last(const struct epochs *e)
{
    return e->count == 0 ? -1 : e->entries[e->count - 1].epoch;
}

/* Counts the entries whose epoch is at most `epoch`. */
static size_t count_up_to_epoch(const struct epochs *e, int32_t epoch)
{
    return BISECT(i, e->count, e->entries[i].epoch <= epoch);
}

int32_t epochs_at(const struct epochs *e, int64_t offset)
{
    size_t low = BISECT(i, e->count, e->entries[i].start_offset <= offset);
    return low == 0 ? -1 : e->entries[low - 1].epoch;
}

void epochs_end_of(const struct epochs *e, int32_t epoch, int64_t log_end, int32_t *found_epoch,
                   int64_t *end_offset)
{
    *found_epoch = -1;
    *end_offset = -1;
    if (epoch < 0 || e->count == 0) {
        return;
    }
    if (epoch == epochs_last(e)) {
        *found_epoch = epoch;
        *end_offset = log_end;
        return;
    }
    size_t at_or_below = count_up_to_epoch(e, epoch);
    if (at_or_below == e->count) {
        return; /* The epoch is newer than any in this log. */
    }
    ASSERT(at_or_below < e->count);
    *end_offset = e->entries[at_or_below].start_offset;
    *found_epoch = at_or_below == 0 ? epoch : e->entries[at_or_below - 1].epoch;
}
