#include "console/core/health/blocked_writes.h"

#include "console/core/snapshot/freshness.h"

/* Returns one bit for each log directory that takes no writes. A disk that is merely nearly full
 * still takes them. */
static uint64_t find_blocked_dirs(const struct model *m, const struct model_broker *b)
{
    if (!model_broker_responds(m, b->id)) {
        return 0;
    }
    if (b->reports_statistics) {
        return broker_status_of(b)->reported_blocked_dirs;
    }
    uint64_t dirs = 0;
    for (int i = 0; broker_full_dir(b) != nullptr && i < MIN(b->dir_count, BROKER_MAX_DIRS); i++) {
        dirs |= (uint64_t)(b->dirs[i].total_bytes > 0 && b->dirs[i].usable_bytes == 0) << i;
    }
    return dirs;
}

static bool is_blocked(const struct model_broker *b, const struct model_replica *r)
{
    uint64_t dirs = b != nullptr ? broker_status_of(b)->blocked_dirs : 0;
    if (dirs == 0) {
        return false;
    }
    return r->dir_number > 0 ? (dirs >> (r->dir_number - 1) & 1) != 0
                             : __builtin_popcountll(dirs) >= b->dir_count;
}

static bool has_missed_handover(const struct model *m, const struct model_broker *b)
{
    return m->taken_ms - broker_status_of(b)->blocked_since_ms >= BLOCKED_HANDOVER_MS;
}

const struct model_broker *blocked_writes_find_broker(const struct model *m,
                                                      const struct model_partition *p)
{
    const struct model_broker *blocked = nullptr;
    int working_count = 0;
    FOR_EACH(r, p->replicas, p->replica_count) {
        const struct model_broker *b = model_find_broker(m, r->broker);
        if (r->in_sync && is_blocked(b, r)) {
            blocked = blocked == nullptr || r->broker == p->leader ? b : blocked;
        } else {
            working_count += r->in_sync;
        }
    }
    if (blocked == nullptr || model_partition_fault(p) >= MODEL_UNDER_MIN_ISR) {
        return nullptr;
    }
    int64_t min_isr = MIN(MAX(p->topic->min_insync, 1), model_min_isr_cap(p));
    bool leader_stays = blocked->id == p->leader && has_missed_handover(m, blocked);
    return working_count < min_isr || leader_stays ? blocked : nullptr;
}

bool blocked_writes_affect(const struct model *m, const struct model_partition *p)
{
    return m->counted[MODEL_REASON_WRITES_BLOCKED] > 0 &&
           blocked_writes_find_broker(m, p) != nullptr;
}

void blocked_writes_update(struct model *draft)
{
    bool is_any_blocked = false;
    FOR_EACH_MUTABLE(b, draft->brokers, draft->broker_count) {
        struct broker_status *s = broker_status_set(draft, b);
        s->blocked_since_ms = s->blocked_dirs != 0 ? s->blocked_since_ms : draft->taken_ms;
        s->blocked_dirs = find_blocked_dirs(draft, b);
        s->unwritable = 0;
        is_any_blocked |= s->blocked_dirs != 0;
    }
    if (!is_any_blocked) {
        return;
    }
    FOR_EACH_PARTITION(p, draft) {
        const struct model_broker *b = blocked_writes_find_broker(draft, p);
        if (b != nullptr) {
            b->status->unwritable++;
        }
    }
}

bool blocked_writes_need_samples(const struct model *m, const struct model_broker *b)
{
    const struct broker_status *s = broker_status_of(b);
    return s->blocked_dirs != 0 && s->unwritable == 0 && b->leaders > 0 &&
           !has_missed_handover(m, b);
}
