/* Looks up offsets, epochs and damage in the log and its snapshots (Kafka's KafkaRaftLog). */
#include "broker/log/append/metadata_headers.h"
#include "broker/quorum/state/state.h"

const struct quorum_snapshot *quorum_snapshot_newest(const struct quorum *quorum)
{
    return quorum->snapshots.count == 0 ? NULL
                                        : &quorum->snapshots.items[quorum->snapshots.count - 1];
}

const struct quorum_snapshot *quorum_snapshot_oldest(const struct quorum *quorum)
{
    return quorum->snapshots.count == 0 ? NULL : &quorum->snapshots.items[0];
}

const struct quorum_snapshot *quorum_snapshot_newest_intact(const struct quorum *quorum)
{
    for (size_t i = quorum->snapshots.count; i > 0; i--) {
        if (!quorum->snapshots.items[i - 1].damaged) {
            return &quorum->snapshots.items[i - 1];
        }
    }
    return NULL;
}

struct quorum_snapshot *quorum_snapshot_find(const struct quorum *quorum,
                                             struct quorum_snapshot_id id)
{
    return ARRAY_FIND(snapshot, quorum->snapshots.items, quorum->snapshots.count,
                      snapshot->id.end_offset == id.end_offset && snapshot->id.epoch == id.epoch);
}

/* Returns the epoch of the snapshot that ends at the log start offset, or 0 if there is none. */
static int32_t epoch_below_start(const struct quorum *quorum)
{
    int64_t start = log_start(quorum->log);
    int at =
        FIND_INDEX(i, quorum->snapshots.count, quorum->snapshots.items[i].id.end_offset == start);
    return at >= 0 ? quorum->snapshots.items[at].id.epoch : 0;
}

int32_t quorum_last_epoch(const struct quorum *quorum)
{
    int32_t epoch = log_last_epoch(quorum->log);
    return epoch >= 0 ? epoch : epoch_below_start(quorum);
}

int32_t quorum_epoch_before(const struct quorum *quorum, int64_t offset)
{
    int32_t epoch = offset > log_start(quorum->log) ? log_epoch_at(quorum->log, offset - 1) : -1;
    return epoch < 0 ? epoch_below_start(quorum) : epoch;
}

int64_t quorum_log_end(const struct quorum *quorum, int32_t *last_epoch)
{
    int64_t end = log_assigned_end(quorum->log);
    *last_epoch = quorum_epoch_before(quorum, end);
    return end;
}

void quorum_end_of_epoch(const struct quorum *quorum, int32_t epoch, int32_t *found_epoch,
                         int64_t *end_offset)
{
    log_end_of_epoch(quorum->log, epoch, found_epoch, end_offset);
    int64_t start = log_start(quorum->log);
    if (start > 0 && *end_offset == start && *found_epoch == epoch) {
        /* The requested epoch ended at or before the log start offset, so use the epoch of the
         * snapshot that ends there. */
        *found_epoch = epoch_below_start(quorum);
    } else if (*found_epoch < 0) {
        *found_epoch = quorum_last_epoch(quorum);
        *end_offset = log_end(quorum->log);
    }
}

int64_t quorum_committed_end(const struct quorum *quorum)
{
    const struct quorum_snapshot *newest = quorum_snapshot_newest(quorum);
    int64_t end = newest == NULL ? -1 : newest->id.end_offset;
    int64_t checkpointed = log_recovered_high_watermark(quorum->log);
    end = MAX(MAX(end, checkpointed), quorum->high_watermark);
    struct commit_mark mark = epoch_table_mark(&quorum->voter_history.epochs, end, 0);
    return mark.epoch > 0 ? MAX(end, mark.offset + 1) : end;
}

/* If the log has damage, its leader epoch cache may lack an epoch that begins in the damaged
 * batches. The mark then comes from a snapshot or the epoch table, because a wrong epoch would make
 * healthy peers look diverged. */
struct commit_mark quorum_committed_mark(const struct quorum *quorum)
{
    const struct quorum_snapshot *newest = quorum_snapshot_newest(quorum);
    int64_t end = quorum_committed_end(quorum);
    int32_t epoch = 0;
    if (newest != NULL && newest->id.end_offset == end) {
        epoch = newest->id.epoch;
    } else if (log_damage_count(quorum->log) == 0 && end > log_start(quorum->log) &&
               end <= log_assigned_end(quorum->log)) {
        epoch = log_epoch_at(quorum->log, end - 1);
    }
    return epoch_table_mark(&quorum->voter_history.epochs, end, epoch);
}

const struct log_damage *quorum_damage_at(const struct quorum *quorum, int64_t offset)
{
    const struct log_damage *damage = log_damage_from(quorum->log, offset);
    return damage != NULL && damage->first_offset <= offset ? damage : NULL;
}

size_t quorum_intact_prefix(const uint8_t *data, size_t size, int64_t offset, int64_t *next_offset)
{
    size_t at = 0;
    struct batch batch;
    while (batch_parse(data + at, size - at, &batch, NULL) == ERR_NONE &&
           batch.base_offset == offset && batch_crc_ok(data + at, &batch) &&
           metadata_header_has_intact_epoch(&batch)) {
        at += batch.size;
        offset = batch_next_offset(&batch);
    }
    *next_offset = offset;
    return at;
}

/* The log trusts recently written pages. Metadata traffic is low, and a wrong record stops every
 * node that applies it, so the quorum checks all that it reads. */
void quorum_check_read(struct quorum *quorum, struct log_read *read)
{
    struct buf *buf = read->bytes;
    if (read->error != ERR_NONE || buf == NULL) {
        return;
    }
    /* A faulty replica may fetch from the middle of a batch. */
    struct batch first;
    bool inside = batch_parse(buf->data, buf->size, &first, NULL) == ERR_NONE &&
                  first.base_offset < read->offset && batch_next_offset(&first) > read->offset;
    int64_t next_offset = 0;
    size_t size = quorum_intact_prefix(buf->data, buf->size,
                                       inside ? first.base_offset : read->offset, &next_offset);
    if (size == buf->size && next_offset == read->next_offset) {
        return;
    }
    log_check_segment(quorum->log, read->offset);
    read->bytes = NULL;
    if (size > 0 && !inside) {
        read->bytes = buf_copy(buf->data, size);
        read->size = (uint32_t)size;
        read->next_offset = next_offset;
    } else {
        read->error = ERR_BUSY;
        err_set(&read->text, "the batch is damaged");
    }
    buf_unref(buf);
}
