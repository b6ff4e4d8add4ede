/* Appends the leader's metadata records and control records to the log. */
#include "broker/metrics/counters.h"
#include "broker/quorum/leader/leader.h"
#include "broker/quorum/state/voter_history.h"
#include "broker/quorum/state/voter_set.h"

/* Appends the batch to the metadata log and frees the batch builder. The batch is also cached, so
 * that it need not be read back when it commits. */
static enum err append_batch(struct quorum *quorum, struct batch_builder *batch,
                             int64_t *last_offset, struct err_text *text)
{
    struct bytes encoded = {0};
    batch->base_sequence = quorum->election.epoch; /* See broker/log/append/metadata_headers.h. */
    enum err error = batch_build(batch, &encoded, text);
    ASSERT(error == ERR_NONE && encoded.size > BATCH_HEADER_BYTES);
    struct buf *buf = buf_copy(encoded.data, encoded.size);
    bytes_free(&encoded);
    batch_builder_free(batch);

    struct log_append_result result = {0};
    log_append_as_leader(quorum->log, buf, 0, buf->size, quorum->election.epoch, &result);
    if (result.error != 0) {
        err_set(text, "cannot append %zu bytes to the metadata log: %s (%d)", buf->size,
                result.message == NULL ? "refused" : result.message, result.error);
        buf_unref(buf);
        return ERR_IO;
    }
    ASSERT(!result.duplicate && result.last_offset >= result.base_offset);
    ASSERT(result.last_offset < log_assigned_end(quorum->log));
    struct batch appended;
    error = batch_parse(buf->data, buf->size, &appended, NULL);
    ASSERT(error == ERR_NONE);
    voter_history_add_batch(quorum, &appended, buf->data);
    struct quorum_cached_batch *cached =
        MEM_NEW(struct quorum_cached_batch, .buf = buf, .base_offset = result.base_offset,
                .last_offset = result.last_offset, .appended_us = quorum->env->callback_start_us);
    list_push(&quorum->listener.cache, &cached->node);
    counters_add(quorum->env->counters, METRIC_QUORUM_APPENDED,
                 result.last_offset - result.base_offset + 1);
    *last_offset = result.last_offset;
    return ERR_NONE;
}

/* Returns the voter set that a new leader must append after its LeaderChange record, or NULL if
 * none is needed. It is needed if the voters are so far only in the bootstrap snapshot, or if this
 * node's own voter entry is out of date. The caller frees the set. */
static struct quorum_voter_set *voters_at_start(const struct quorum *quorum)
{
    const struct quorum_voters_entry *entry = voter_history_at(&quorum->voter_history, INT64_MAX);
    if (quorum_kraft_version(quorum) == 0 || entry == NULL) {
        return NULL;
    }
    struct quorum_voter_set *set = mem_zalloc(sizeof *set);
    *set = entry->set;
    struct quorum_voter self;
    quorum_voter_self(quorum, &self);
    const struct quorum_voter *known = quorum_set_find(set, self.id);
    if (known == NULL || (entry->offset >= 0 && quorum_voter_equal(known, &self))) {
        mem_free(set);
        return NULL;
    }
    quorum_set_remove(set, self.id);
    (void)quorum_set_add(set, &self);
    return set;
}

bool quorum_append_leader_change(struct quorum *quorum)
{
    ASSERT(quorum->role == QUORUM_LEADER);
    log_begin_epoch(quorum->log, quorum->election.epoch);
    struct err_text text = {{0}};
    int64_t offset = -1;
    struct quorum_voter_set *voters = voters_at_start(quorum);
    int16_t version = quorum_kraft_version(quorum);
    struct batch_builder batch;
    batch_builder_init(&batch);
    batch.flags = BATCH_CONTROL;
    quorum_batch_add_leader_change(&batch, env_timestamp_ms(quorum->env), quorum);
    if (voters != NULL) {
        ASSERT(version > 0);
        quorum_batch_add_voters(&batch, env_timestamp_ms(quorum->env), version, voters);
    }
    enum err error = append_batch(quorum, &batch, &offset, &text);
    if (error != ERR_NONE) {
        mem_free(voters);
        quorum_fail(quorum, error, &text);
        return false;
    }
    quorum->leader.epoch_start_offset = offset;
    if (voters != NULL) {
        quorum->leader.epoch_start_offset = offset - 2;
        voter_history_add_version(&quorum->voter_history, offset - 1, version);
        voter_history_add(&quorum->voter_history, offset, voters);
        mem_free(voters);
        quorum_leader_apply_voters(quorum);
    }
    return true;
}

bool quorum_append_voters(struct quorum *quorum, int16_t version,
                          const struct quorum_voter_set *set, int64_t *offset)
{
    ASSERT(quorum->role == QUORUM_LEADER && set->count > 0);
    struct err_text text = {{0}};
    struct batch_builder batch;
    batch_builder_init(&batch);
    batch.flags = BATCH_CONTROL;
    quorum_batch_add_voters(&batch, env_timestamp_ms(quorum->env), version, set);
    enum err error = append_batch(quorum, &batch, offset, &text);
    if (error != ERR_NONE) {
        quorum_fail(quorum, error, &text);
        return false;
    }
    if (version > 0) {
        voter_history_add_version(&quorum->voter_history, *offset - 1, version);
    }
    voter_history_add(&quorum->voter_history, *offset, set);
    quorum_leader_apply_voters(quorum);
    quorum_leader_update_watermark(quorum);
    return true;
}

enum err quorum_append(struct quorum *quorum, int32_t epoch, const struct quorum_record *records,
                       size_t count, int64_t *last_offset, struct err_text *text)
{
    ASSERT(count > 0 && count <= INT32_MAX);
    if (quorum->role != QUORUM_LEADER || quorum->election.epoch != epoch) {
        return ERR_FAIL(text, ERR_STALE, "node %" PRId32 " is not the leader of epoch %" PRId32,
                        quorum->config.node_id, epoch);
    }
    struct batch_builder batch;
    batch_builder_init(&batch);
    for (size_t i = 0; i < count; i++) {
        ASSERT(records[i].data != NULL || records[i].size_bytes == 0);
        struct wire_bytes value = {records[i].data, (int32_t)records[i].size_bytes};
        batch_builder_add(&batch, env_timestamp_ms(quorum->env), (struct wire_bytes){NULL, -1},
                          value, NULL, 0);
    }
    size_t size = batch_builder_size(&batch);
    if (size > QUORUM_BATCH_BYTES_MAX) {
        err_set(text, "a metadata batch of %zu bytes exceeds the limit of %d bytes", size,
                QUORUM_BATCH_BYTES_MAX);
        batch_builder_free(&batch);
        return ERR_TOO_LARGE;
    }
    return append_batch(quorum, &batch, last_offset, text);
}

int64_t quorum_next_offset(const struct quorum *quorum)
{
    ASSERT(quorum->log != NULL);
    return log_assigned_end(quorum->log);
}
