#include "broker/quorum/state/epoch_table.h"

#include "common/wire/messages/snapshot_header_record.h"
#include "common/wire/record_iterator.h"

static size_t index_of(const struct epoch_table *table, int32_t epoch)
{
    return BISECT(i, table->count, table->items[i].epoch < epoch);
}

static struct epoch_start *find(const struct epoch_table *table, int32_t epoch)
{
    size_t at = index_of(table, epoch);
    return at < table->count && table->items[at].epoch == epoch ? &table->items[at] : NULL;
}

static void insert(struct epoch_table *table, struct epoch_start start)
{
    size_t at = index_of(table, start.epoch);
    bool is_in_order = (at == 0 || table->items[at - 1].offset < start.offset) &&
                       (at == table->count || table->items[at].offset > start.offset);
    if (start.epoch <= 0 || start.offset < 0 || !is_in_order || find(table, start.epoch) != NULL) {
        return;
    }
    if (start.previous_epoch >= start.epoch || start.offset == 0) {
        start.previous_epoch = 0;
    }
    *MEM_INSERT(table->items, table->count, table->capacity, at) = start;
    if (table->count > EPOCH_TABLE_MAX) {
        ARRAY_REMOVE(table->items, table->count, 0, 1);
    }
}

static bool is_leader_change(const struct batch *batch, const uint8_t *data)
{
    struct record_iterator walk;
    struct record record;
    if (record_iterator_init(&walk, data, batch->size, batch->size, NULL) != ERR_NONE) {
        return false;
    }
    bool found = record_iterator_next(&walk, &record) &&
                 record_control_type(record.key) == CONTROL_LEADER_CHANGE;
    record_iterator_free(&walk);
    return found;
}

static void note_unlisted(struct batch_identity *unlisted, const struct batch *batch)
{
    int32_t epoch = batch->partition_leader_epoch;
    if (epoch > unlisted->epoch ||
        (epoch == unlisted->epoch && batch->base_offset < unlisted->offset)) {
        *unlisted = (struct batch_identity){epoch, batch->base_offset, batch->crc};
    }
}

void epoch_table_add_batch(struct epoch_table *table, const struct batch *batch,
                           const uint8_t *data, int32_t previous_epoch)
{
    struct epoch_start *known = find(table, batch->partition_leader_epoch);
    bool is_control = (batch->attributes & BATCH_CONTROL) != 0;
    if (known != NULL) {
        known->has_records |= !is_control;
        if (batch->base_offset == known->second_offset) {
            known->second_crc = batch->crc;
        }
    } else if (is_control && is_leader_change(batch, data)) {
        insert(table, (struct epoch_start){.epoch = batch->partition_leader_epoch,
                                           .previous_epoch = previous_epoch,
                                           .offset = batch->base_offset,
                                           .crc = batch->crc,
                                           .second_offset = batch_next_offset(batch)});
    } else {
        note_unlisted(&table->unlisted, batch);
    }
}

void epoch_table_read_header(struct epoch_table *table, struct wire_bytes value)
{
    LOCAL_ARENA(arena);
    struct snapshot_header_record header;
    struct wire_in in = wire_in_of(value.data, value.size > 0 ? (size_t)value.size : 0);
    if (wire_decode(&wire_snapshot_header_record, 0, &in, &header, &arena) != ERR_NONE) {
        return;
    }
    FOR_EACH_ITEM(item, header.epoch_starts) {
        insert(table, (struct epoch_start){.epoch = item->epoch,
                                           .previous_epoch = item->previous_epoch,
                                           .offset = item->offset,
                                           .crc = item->crc,
                                           .second_offset = item->second_offset,
                                           .second_crc = item->second_crc});
    }
}

void epoch_table_put_header(const struct epoch_table *table, int64_t timestamp_ms,
                            struct wire_out *value)
{
    LOCAL_ARENA(arena);
    WIRE_MESSAGE(snapshot_header_record, header);
    header.last_contained_log_timestamp = timestamp_ms;
    ITEMS_NEW(&arena, header.epoch_starts, (int32_t)table->count);
    for (size_t i = 0; i < table->count; i++) {
        const struct epoch_start *start = &table->items[i];
        header.epoch_starts.items[i] =
            (struct snapshot_header_record_epoch_start){.epoch = start->epoch,
                                                        .previous_epoch = start->previous_epoch,
                                                        .offset = start->offset,
                                                        .crc = start->crc,
                                                        .second_offset = start->second_offset,
                                                        .second_crc = start->second_crc};
    }
    enum err error = wire_encode(&wire_snapshot_header_record, 0, &header, value);
    ASSERT(error == ERR_NONE);
}

static size_t count_below(const struct epoch_table *table, int64_t end_offset)
{
    return BISECT(i, table->count, table->items[i].offset < end_offset);
}

struct epoch_table epoch_table_copy(const struct epoch_table *table, int64_t end_offset)
{
    struct epoch_table copy = {0};
    FOR_EACH(start, table->items, count_below(table, end_offset)) {
        *MEM_PUSH(copy.items, copy.count, copy.capacity) = *start;
    }
    return copy;
}

void epoch_table_truncate(struct epoch_table *table, int64_t end_offset)
{
    table->count = count_below(table, end_offset);
    if (table->unlisted.offset >= end_offset) {
        table->unlisted = (struct batch_identity){0};
    }
}

int64_t epoch_table_checksum(const struct epoch_table *table, int32_t epoch)
{
    const struct epoch_start *start = find(table, epoch);
    return start != NULL ? (int64_t)start->crc : -1;
}

struct commit_mark epoch_table_mark(const struct epoch_table *table, int64_t committed_end,
                                    int32_t epoch)
{
    size_t count = table->count;
    while (count > 0 && table->items[count - 1].offset >= committed_end &&
           !table->items[count - 1].has_records) {
        count--;
    }
    struct commit_mark mark = {.epoch_offset = -1};
    if (count > 0) {
        const struct epoch_start *last = &table->items[count - 1];
        mark = (struct commit_mark){.epoch = last->epoch,
                                    .offset = last->offset,
                                    .epoch_offset = last->offset,
                                    .epoch_crc = last->crc};
    }
    if (committed_end > mark.offset && epoch > 0 && epoch >= mark.epoch) {
        mark.epoch_offset = epoch == mark.epoch ? mark.epoch_offset : -1;
        mark.epoch = epoch;
        mark.offset = committed_end - 1;
    }
    mark.unlisted = table->unlisted;
    return mark;
}

/* Epochs never decrease along a log. Returns true if a record at `offset` cannot have `epoch`. */
static bool is_out_of_order(struct commit_mark theirs, int64_t offset, int32_t epoch)
{
    int64_t first_offset = theirs.epoch_offset >= 0 ? theirs.epoch_offset : theirs.offset;
    return epoch > 0 && ((epoch < theirs.epoch && offset >= first_offset) ||
                         (epoch > theirs.epoch && offset <= theirs.offset));
}

bool epoch_table_contradicts(const struct epoch_table *table, struct commit_mark own,
                             struct commit_mark theirs)
{
    const struct epoch_start *listed = find(table, theirs.unlisted.epoch);
    if (listed != NULL && listed->second_offset == theirs.unlisted.offset &&
        listed->second_crc != 0 && listed->second_crc != theirs.unlisted.crc) {
        return true;
    }
    if (theirs.epoch <= 0) {
        return false;
    }
    /* An epoch has one leader, and therefore one first batch. If the two logs start the epoch with
     * different batches, they belong to different histories, even if the local batch is
     * uncommitted. */
    const struct epoch_start *same = find(table, theirs.epoch);
    if (same != NULL && theirs.epoch_offset >= 0) {
        if (same->offset != theirs.epoch_offset || same->crc != theirs.epoch_crc) {
            return true;
        }
    }
    if (own.epoch <= 0) {
        return false;
    }
    return is_out_of_order(theirs, own.offset, own.epoch) ||
           ARRAY_ANY(start, table->items, count_below(table, own.offset + 1),
                     is_out_of_order(theirs, start->offset, start->epoch) ||
                         is_out_of_order(theirs, start->offset - 1, start->previous_epoch));
}
