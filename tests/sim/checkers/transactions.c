#include "tests/sim/checkers/transactions.h"

#include "common/base/mem.h"
#include "common/base/prelude.h"
#include "tests/sim/checkers/exemptions.h"

struct instance {
    int id;
    int64_t producer_id; /* -1 until InitProducerId succeeds. */
    int16_t first_epoch;
    int16_t epoch;
};

struct observed_txn {
    int instance;
    int16_t epoch;
    bool commit_sent;
    int64_t offset_acked_us; /* INT64_MAX unless a TxnOffsetCommit was acknowledged. */
    /* The first evidence for each outcome, or NULL. */
    const char *committed;
    const char *aborted;
};

struct acked_record {
    int txn; /* -1 if no record was acknowledged at this offset. */
    int key;
};

struct acked_log {
    struct acked_record *records; /* Indexed by offset. */
    size_t count;
    size_t capacity;
    bool has_loss;
    int64_t divergence; /* Valid if has_loss. */
};

struct txn_history {
    struct run_status *status;
    struct instance *instances;
    size_t instance_count;
    size_t instance_capacity;
    struct observed_txn *txns;
    size_t txn_count;
    size_t txn_capacity;
    struct acked_log parts[TXN_PARTS];
    bool has_lost_state[TXN_IDS];
    bool has_lost_offsets[TXN_IDS];
};

struct txn_history *txn_history_new(struct run_status *status)
{
    struct txn_history *history = mem_zalloc(sizeof *history);
    history->status = status;
    return history;
}

void txn_history_free(struct txn_history *history)
{
    if (history == NULL) {
        return;
    }
    for (int i = 0; i < TXN_PARTS; i++) {
        mem_free(history->parts[i].records);
    }
    mem_free(history->instances);
    mem_free(history->txns);
    mem_free(history);
}

void txn_history_lose_records(struct txn_history *history, int part, int64_t divergence)
{
    history->parts[part].has_loss = true;
    history->parts[part].divergence = divergence;
}

void txn_history_lose_state(struct txn_history *history, int id)
{
    history->has_lost_state[id] = true;
}

void txn_history_lose_offsets(struct txn_history *history, int id)
{
    history->has_lost_offsets[id] = true;
}

static bool has_lost_state(const struct txn_history *history, int instance)
{
    return exempt(EXEMPT_LOST_TXN_STATE, history->has_lost_state[history->instances[instance].id]);
}

static bool has_lost_records(const struct txn_history *history, int part)
{
    return exempt(EXEMPT_LOST_TXN_RECORDS, history->parts[part].has_loss);
}

enum outcome { ABORTED, COMMITTED };

static void observe(struct txn_history *history, int64_t number, enum outcome outcome,
                    const char *evidence)
{
    if (number < 0 || (size_t)number >= history->txn_count) {
        report_violation(history->status, "transaction %lld never began, but %s", (long long)number,
                         evidence);
        return;
    }
    struct observed_txn *txn = &history->txns[number];
    const char **first = outcome == COMMITTED ? &txn->committed : &txn->aborted;
    *first = *first != NULL ? *first : evidence;
    const char *aborted = txn->commit_sent ? txn->aborted : "its producer has not committed it";
    if (txn->committed != NULL && aborted != NULL && !has_lost_state(history, txn->instance)) {
        report_violation(history->status, "transaction %lld (producer %lld, epoch %d): %s, but %s",
                         (long long)number,
                         (long long)history->instances[txn->instance].producer_id, txn->epoch,
                         txn->committed, aborted);
    }
}

void txn_history_backed_up_commit(struct txn_history *history, int txn)
{
    observe(history, txn, COMMITTED, "a restore would commit it");
}

int txn_history_add_instance(struct txn_history *history, int id)
{
    *MEM_PUSH(history->instances, history->instance_count, history->instance_capacity) =
        (struct instance){.id = id, .producer_id = -1, .first_epoch = -1, .epoch = -1};
    return (int)history->instance_count - 1;
}

void txn_history_epoch_granted(struct txn_history *history, int instance, int64_t producer_id,
                               int16_t epoch)
{
    struct instance *own = &history->instances[instance];
    own->first_epoch = own->producer_id < 0 ? epoch : own->first_epoch;
    for (size_t i = 0; i < history->instance_count; i++) {
        const struct instance *other = &history->instances[i];
        /* The epoch ranges of two instances must not overlap. A run is too short for a producer ID
         * to expire or to use up its epochs. */
        bool conflicts = other == own
                             ? epoch <= own->epoch
                             : other->first_epoch <= epoch && own->first_epoch <= other->epoch;
        if (other->id == own->id && other->producer_id >= 0 &&
            (conflicts || other->producer_id != producer_id) &&
            !has_lost_state(history, instance)) {
            report_violation(history->status,
                             "fencing: instance %d received producer ID %lld and epoch %d, but "
                             "instance %zu has had producer ID %lld and epochs %d to %d",
                             instance, (long long)producer_id, epoch, i,
                             (long long)other->producer_id, other->first_epoch, other->epoch);
        }
    }
    own->producer_id = producer_id;
    own->epoch = epoch;
}

int txn_history_begin(struct txn_history *history, int instance)
{
    *MEM_PUSH(history->txns, history->txn_count, history->txn_capacity) =
        (struct observed_txn){.instance = instance,
                              .epoch = history->instances[instance].epoch,
                              .offset_acked_us = INT64_MAX};
    return (int)history->txn_count - 1;
}

void txn_history_record_acked(struct txn_history *history, int txn, int part, int64_t offset,
                              int key)
{
    struct acked_log *log = &history->parts[part];
    if (log->has_loss && exempt(EXEMPT_LOST_OFFSETS, offset >= log->divergence)) {
        return;
    }
    while ((int64_t)log->count <= offset) {
        *MEM_PUSH(log->records, log->count, log->capacity) = (struct acked_record){-1, -1};
    }
    if (offset < 0 ||
        (log->records[offset].txn >= 0 && !has_lost_state(history, history->txns[txn].instance))) {
        report_violation(history->status,
                         "transaction %d: a record was acknowledged at offset %lld of partition "
                         "%d, which is invalid or belongs to another record",
                         txn, (long long)offset, part);
        return;
    }
    log->records[offset] = (struct acked_record){txn, key};
}

void txn_history_offset_acked(struct txn_history *history, int txn, int64_t now_us)
{
    history->txns[txn].offset_acked_us = now_us;
}

void txn_history_commit_sent(struct txn_history *history, int txn)
{
    const struct instance *own = &history->instances[history->txns[txn].instance];
    for (size_t i = 0; !history->txns[txn].commit_sent && i < history->instance_count; i++) {
        if (history->instances[i].id == own->id && history->instances[i].epoch > own->epoch) {
            observe(history, txn, ABORTED, "its producer was fenced before it sent EndTxn");
        }
    }
    history->txns[txn].commit_sent = true;
}

void txn_history_commit_acked(struct txn_history *history, int txn)
{
    observe(history, txn, COMMITTED, "its commit was acknowledged");
}

void txn_history_read(struct txn_history *history, int txn, int part, int64_t offset, int key)
{
    const struct acked_log *log = &history->parts[part];
    if (has_lost_records(history, part)) {
        return;
    }
    observe(history, txn, COMMITTED, "a read_committed consumer received one of its records");
    if (!history->status->failed &&
        ((size_t)offset >= log->count || log->records[offset].txn != txn ||
         log->records[offset].key != key) &&
        !has_lost_state(history, history->txns[txn].instance)) {
        report_violation(history->status,
                         "transaction %d: the record at offset %lld of partition %d is a duplicate "
                         "or was acknowledged at another offset",
                         txn, (long long)offset, part);
    }
}

void txn_history_skipped(struct txn_history *history, int part, int64_t from, int64_t to)
{
    const struct acked_log *log = &history->parts[part];
    for (int64_t offset = from; offset < to && (size_t)offset < log->count; offset++) {
        if (log->records[offset].key >= TXN_SHARED_KEYS && !has_lost_records(history, part)) {
            observe(history, log->records[offset].txn, ABORTED,
                    "a read_committed consumer skipped one of its records");
        }
    }
}

int64_t txn_history_end_offset(const struct txn_history *history, int part)
{
    const struct acked_log *log = &history->parts[part];
    return MIN((int64_t)log->count, log->has_loss ? log->divergence : INT64_MAX);
}

void txn_history_check_keys(struct txn_history *history, int part, const int64_t *latest)
{
    const struct acked_log *log = &history->parts[part];
    for (int64_t offset = 0; (size_t)offset < log->count; offset++) {
        const struct acked_record *record = &log->records[offset];
        if (record->txn >= 0 && record->key < TXN_SHARED_KEYS && offset > latest[record->key] &&
            !has_lost_records(history, part)) {
            observe(history, record->txn, ABORTED,
                    "the compacted topic lacks one of its records and any later one with that key");
        }
    }
}

void txn_history_offset_fetched(struct txn_history *history, int id, int64_t offset,
                                int64_t stable_us)
{
    if (exempt(EXEMPT_LOST_GROUP_STATE, history->has_lost_offsets[id])) {
        return;
    }
    if (offset != -1) {
        observe(history, offset, COMMITTED, "OffsetFetch returned its offset");
    }
    for (int64_t later = offset + 1; (size_t)later < history->txn_count; later++) {
        const struct observed_txn *txn = &history->txns[later];
        if (history->instances[txn->instance].id == id && txn->offset_acked_us < stable_us) {
            observe(history, later, ABORTED,
                    "OffsetFetch with RequireStable returned an earlier offset");
        }
    }
}
