#include "tests/sim/checkers/share_delivery.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "tests/sim/checkers/exemptions.h"

enum {
    /* A broker's clock can be 10 % fast, and its timers have a resolution of 1 ms. */
    VALID_LOCK_PERCENT = 89,
    NEVER_AGAIN = INT16_MAX,
};

struct observed_lock {
    struct share_session_history *session; /* NULL if there is no lock. */
    int generation;
    int32_t leader_epoch;
    int delivery_count;
    int64_t valid_until_us;
};

struct observed_record {
    struct observed_lock lock;
    int highest_count;
    bool may_be_done;
    /* The strongest confirmation: later deliveries must have a higher count. */
    int confirmed_count;
    int32_t confirmed_epoch;
    int64_t confirmed_us;
};

struct share_history {
    struct run_status *status;
    int64_t valid_lock_us;
    int delivery_limit;
    struct observed_partition {
        struct observed_record *records; /* Indexed by offset. */
        size_t count;
        size_t capacity;
        int unanswered_fetches;
        bool has_lost_state;
    } parts[SHARE_PARTS_MAX];
};

struct share_history *share_history_new(struct run_status *status, int64_t lock_duration_ms,
                                        int delivery_limit)
{
    struct share_history history = {.status = status,
                                    .valid_lock_us = lock_duration_ms * 10 * VALID_LOCK_PERCENT,
                                    .delivery_limit = delivery_limit};
    return mem_dup(&history, sizeof history);
}

void share_history_free(struct share_history *history)
{
    for (int i = 0; history != NULL && i < SHARE_PARTS_MAX; i++) {
        mem_free(history->parts[i].records);
    }
    mem_free(history);
}

static struct observed_record *record_at(struct share_history *history, int part, int64_t offset)
{
    struct observed_partition *partition = &history->parts[part];
    ASSERT(offset >= 0);
    while ((int64_t)partition->count <= offset) {
        *MEM_PUSH(partition->records, partition->count, partition->capacity) =
            (struct observed_record){0};
    }
    return &partition->records[offset];
}

void share_history_lose_state(struct share_history *history, int part)
{
    history->parts[part].has_lost_state = true;
}

bool share_history_has_lost_state(const struct share_history *history, int part)
{
    return exempt(EXEMPT_LOST_SHARE_STATE, history->parts[part].has_lost_state);
}

static bool is_held_by(const struct observed_lock *lock,
                       const struct share_session_history *session)
{
    return session != NULL && lock->session == session && lock->generation == session->generation;
}

void share_history_count_fetch(struct share_history *history, int part, int change)
{
    history->parts[part].unanswered_fetches += change;
}

static void take_lock(struct share_history *history, const struct share_exchange *exchange,
                      int64_t offset, int delivery_count)
{
    struct observed_lock *lock = &record_at(history, exchange->part, offset)->lock;
    if (exempt(EXEMPT_LOCK_OF_UNKNOWN_LEADER,
               exchange->min_leader_epoch != exchange->max_leader_epoch)) {
        /* The lock is not checked, but an acknowledgement by this member will end it. */
        lock->session = lock->session != exchange->session ? lock->session : NULL;
        return;
    }
    bool is_same_leader = lock->session != NULL && lock->leader_epoch == exchange->min_leader_epoch;
    if (is_same_leader && delivery_count < lock->delivery_count) {
        return; /* The response was overtaken by that of a later delivery. */
    }
    if (is_same_leader && is_held_by(lock, lock->session) &&
        exchange->received_us < lock->valid_until_us && lock->session->conflict_us == 0) {
        lock->session->conflict_us = exchange->received_us;
        lock->session->conflict_part = exchange->part;
        lock->session->conflict_offset = offset;
    }
    *lock = (struct observed_lock){.session = exchange->session,
                                   .generation = exchange->session->generation,
                                   .leader_epoch = exchange->min_leader_epoch,
                                   .delivery_count = delivery_count,
                                   .valid_until_us = exchange->sent_us + history->valid_lock_us};
}

void share_history_delivered(struct share_history *history, const struct share_exchange *exchange,
                             int64_t offset, int delivery_count, bool may_vanish)
{
    struct observed_record *record = record_at(history, exchange->part, offset);
    if (delivery_count < 1 || delivery_count > history->delivery_limit) {
        report_violation(history->status,
                         "share group: offset %lld of partition %d has delivery count %d, but the "
                         "limit is %d",
                         (long long)offset, exchange->part, delivery_count,
                         history->delivery_limit);
    }
    if (share_history_has_lost_state(history, exchange->part)) {
        return;
    }
    if (delivery_count <= record->confirmed_count && exchange->sent_us >= record->confirmed_us &&
        !exempt(EXEMPT_STALE_SHARE_LEADER, exchange->min_leader_epoch < record->confirmed_epoch)) {
        report_violation(history->status,
                         "share group: offset %lld of partition %d was delivered with count %d in "
                         "leader epoch %d, after its %s was confirmed at %lld us by epoch %d",
                         (long long)offset, exchange->part, delivery_count,
                         exchange->min_leader_epoch,
                         record->confirmed_count == NEVER_AGAIN ? "acknowledgement" : "release",
                         (long long)record->confirmed_us, record->confirmed_epoch);
    }
    record->may_be_done |= may_vanish;
    if (delivery_count > record->highest_count) {
        record->highest_count = delivery_count;
    }
    take_lock(history, exchange, offset, delivery_count);
}

void share_history_ack_sent(struct share_history *history,
                            const struct share_session_history *session, int part, int64_t offset,
                            enum share_ack ack)
{
    struct observed_record *record = record_at(history, part, offset);
    record->may_be_done |= ack != ACK_RELEASE && ack != ACK_RENEW;
    if (ack != ACK_RENEW && is_held_by(&record->lock, session)) {
        record->lock.valid_until_us = 0;
    }
}

void share_history_ack_confirmed(struct share_history *history,
                                 const struct share_exchange *exchange, int64_t offset,
                                 enum share_ack ack, int delivery_count)
{
    struct observed_record *record = record_at(history, exchange->part, offset);
    int count = ack == ACK_RELEASE ? delivery_count : NEVER_AGAIN;
    if (ack == ACK_RENEW) {
        if (is_held_by(&record->lock, exchange->session)) {
            record->lock.valid_until_us = exchange->sent_us + history->valid_lock_us;
        }
    } else if (count > record->confirmed_count) {
        record->confirmed_count = count;
        record->confirmed_epoch = exchange->max_leader_epoch;
        record->confirmed_us = exchange->received_us;
    }
}

void share_history_session_is_open(struct share_history *history,
                                   const struct share_session_history *session, int64_t sent_us)
{
    if (session->conflict_us != 0 && sent_us >= session->conflict_us) {
        report_violation(history->status,
                         "share group: offset %lld of partition %d was delivered at %lld us, while "
                         "a member held a valid lock on it",
                         (long long)session->conflict_offset, session->conflict_part,
                         (long long)session->conflict_us);
    }
}

void share_history_session_ended(struct share_session_history *session)
{
    if (session->conflict_us != 0) {
        exemption_count(EXEMPT_ENDED_SHARE_SESSION);
    }
    *session = (struct share_session_history){.generation = session->generation + 1};
}

bool share_history_may_be_done(struct share_history *history, int part, int64_t offset)
{
    const struct observed_record *record = record_at(history, part, offset);
    int remaining = history->delivery_limit - record->highest_count;
    int unanswered = history->parts[part].unanswered_fetches;
    ASSERT(unanswered >= 0);
    return record->may_be_done || remaining <= 0 ||
           exempt(EXEMPT_UNANSWERED_SHARE_FETCH, unanswered >= remaining);
}
