/* The voter set and kraft.version by log offset (KIP-853, Kafka's VoterSetHistory).
 *
 * Happy path: on leaders and followers alike, a voter set takes effect as soon as its record is
 * appended. A snapshot stores the set in effect at its end offset.
 *
 * Failure modes: truncating a record restores the previous set. Installing a snapshot replaces the
 * voter history. An unsupported record is fatal, because a node with the wrong voter set could
 * count a false majority. */
#include "broker/quorum/state/voter_history.h"

#include "broker/quorum/state/state.h"
#include "broker/quorum/state/voter_set.h"
#include "common/wire/messages/k_raft_version_record.h"
#include "common/wire/record_iterator.h"

void voter_history_clear(struct voter_history *history)
{
    for (size_t i = 0; i < history->voters_count; i++) {
        mem_free(history->voters[i]);
    }
    history->voters_count = 0;
    history->versions_count = 0;
    history->epochs.count = 0;
}

void voter_history_free(struct voter_history *history)
{
    voter_history_clear(history);
    mem_free(history->voters);
    mem_free(history->versions);
    mem_free(history->epochs.items);
    *history = (struct voter_history){0};
}

void voter_history_truncate(struct voter_history *history, int64_t end_offset)
{
    while (history->voters_count > 0 &&
           history->voters[history->voters_count - 1]->offset >= end_offset) {
        mem_free(history->voters[--history->voters_count]);
    }
    while (history->versions_count > 0 &&
           history->versions[history->versions_count - 1].offset >= end_offset) {
        history->versions_count--;
    }
    epoch_table_truncate(&history->epochs, end_offset);
}

/* Drops the voter sets and kraft.version levels that were superseded before the new log start
 * offset. The last entry below `start_offset` is kept, because it is still in effect. */
void voter_history_trim(struct voter_history *history, int64_t start_offset)
{
    while (history->voters_count > 1 && history->voters[1]->offset < start_offset) {
        mem_free(history->voters[0]);
        ARRAY_REMOVE(history->voters, history->voters_count, 0, 1);
    }
    while (history->versions_count > 1 && history->versions[1].offset < start_offset) {
        ARRAY_REMOVE(history->versions, history->versions_count, 0, 1);
    }
}

/* A repaired batch adds its entries out of order. If a malformed snapshot has two entries for one
 * offset, the later one wins. */
void voter_history_add(struct voter_history *history, int64_t offset,
                       const struct quorum_voter_set *set)
{
    size_t at = history->voters_count;
    while (at > 0 && history->voters[at - 1]->offset >= offset) {
        at--;
    }
    if (at == history->voters_count || history->voters[at]->offset != offset) {
        (void)MEM_INSERT(history->voters, history->voters_count, history->voters_capacity, at);
        history->voters[at] = mem_zalloc(sizeof **history->voters);
    }
    history->voters[at]->offset = offset;
    history->voters[at]->set = *set;
}

void voter_history_add_version(struct voter_history *history, int64_t offset, int16_t version)
{
    size_t at = history->versions_count;
    while (at > 0 && history->versions[at - 1].offset >= offset) {
        at--;
    }
    if (at == history->versions_count || history->versions[at].offset != offset) {
        (void)MEM_INSERT(history->versions, history->versions_count, history->versions_capacity,
                         at);
    }
    history->versions[at] = (struct quorum_version_entry){offset, version};
}

const struct quorum_voters_entry *voter_history_at(const struct voter_history *history,
                                                   int64_t offset)
{
    const struct quorum_voters_entry *found = NULL;
    for (size_t i = 0; i < history->voters_count && history->voters[i]->offset <= offset; i++) {
        found = history->voters[i];
    }
    return found;
}

int16_t voter_history_version_at(const struct voter_history *history, int64_t offset)
{
    int16_t version = 0;
    for (size_t i = 0; i < history->versions_count && history->versions[i].offset <= offset; i++) {
        version = history->versions[i].version;
    }
    return version;
}

enum err quorum_parse_version(struct wire_bytes value, int16_t *level, struct err_text *text)
{
    struct arena arena = {0};
    struct k_raft_version_record record;
    struct wire_in in = wire_in_of(value.data, value.size > 0 ? (size_t)value.size : 0);
    enum err error = wire_decode(&wire_k_raft_version_record, 0, &in, &record, &arena);
    arena_free(&arena);
    *level = error == ERR_NONE ? record.k_raft_version : -1;
    if (*level < QUORUM_KRAFT_VERSION_MIN || *level > QUORUM_KRAFT_VERSION_MAX) {
        err_set(text,
                "unsupported feature level kraft.version=%d (supported: %d to %d); run this node "
                "with a release that supports it",
                *level, QUORUM_KRAFT_VERSION_MIN, QUORUM_KRAFT_VERSION_MAX);
        return ERR_UNSUPPORTED;
    }
    return ERR_NONE;
}

static enum err read_version(struct quorum *quorum, struct wire_bytes value, int64_t offset,
                             struct err_text *text)
{
    int16_t level = 0;
    enum err error = quorum_parse_version(value, &level, text);
    if (error == ERR_NONE) {
        voter_history_add_version(&quorum->voter_history, offset, level);
    }
    return error;
}

static enum err read_voters(struct quorum *quorum, struct wire_bytes value, int64_t offset,
                            struct err_text *text)
{
    AUTO_FREE struct quorum_voter_set *set = mem_zalloc(sizeof *set);
    enum err error = quorum_parse_voters(quorum->config.listener, value, set, text);
    if (error == ERR_NONE) {
        voter_history_add(&quorum->voter_history, offset, set);
    }
    return error;
}

static enum err read_batch(struct quorum *quorum, const uint8_t *data, const struct batch *batch,
                           int64_t offset, struct err_text *text)
{
    struct record_iterator walk;
    struct record record;
    enum err error = record_iterator_init(&walk, data, batch->size, batch->size, text);
    RETURN_IF_ERROR(error);
    while (error == ERR_NONE && record_iterator_next(&walk, &record)) {
        int64_t at = offset == INT64_MIN ? record.offset : offset;
        int16_t type = record_control_type(record.key);
        if (type == CONTROL_KRAFT_VERSION) {
            error = read_version(quorum, record.value, at, text);
        } else if (type == CONTROL_KRAFT_VOTERS) {
            error = read_voters(quorum, record.value, at, text);
        } else if (type == CONTROL_SNAPSHOT_HEADER && offset != INT64_MIN) {
            epoch_table_read_header(&quorum->voter_history.epochs, record.value);
        }
    }
    record_iterator_free(&walk);
    return error;
}

void voter_history_add_batch(struct quorum *quorum, const struct batch *batch, const uint8_t *data)
{
    /* The leader epoch cache may lack an epoch that begins in damaged batches. */
    bool needs_previous = (batch->attributes & BATCH_CONTROL) != 0 &&
                          log_damage_count(quorum->log) == 0 &&
                          batch->base_offset >= log_start(quorum->log);
    epoch_table_add_batch(&quorum->voter_history.epochs, batch, data,
                          needs_previous ? quorum_epoch_before(quorum, batch->base_offset) : 0);
}

enum err voter_history_read(struct quorum *quorum, const uint8_t *data, size_t size, int64_t offset,
                            struct err_text *text)
{
    size_t at = 0;
    enum err error = ERR_NONE;
    while (error == ERR_NONE && at < size) {
        struct batch batch;
        error = batch_parse(data + at, size - at, &batch, text);
        if (error == ERR_TRUNCATED) {
            /* Ignore an incomplete batch at the end of the data, as the log does when it
             * appends. */
            return ERR_NONE;
        }
        if (error == ERR_NONE && offset == INT64_MIN) {
            voter_history_add_batch(quorum, &batch, data + at);
        }
        if (error == ERR_NONE && (batch.attributes & BATCH_CONTROL) != 0) {
            error = read_batch(quorum, data + at, &batch, offset, text);
        }
        at += batch.size;
    }
    return error;
}

const struct quorum_voter_set *quorum_voters(const struct quorum *quorum)
{
    const struct voter_history *history = &quorum->voter_history;
    return history->voters_count > 0 ? &history->voters[history->voters_count - 1]->set
                                     : &quorum->static_voters;
}

int16_t quorum_kraft_version(const struct quorum *quorum)
{
    return voter_history_version_at(&quorum->voter_history, INT64_MAX);
}
