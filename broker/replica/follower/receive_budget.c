/* A leader limits the bytes in flight for each fetch session, but a partition leaves its session
 * with unstored records when it changes its fetcher or its writes stall. The follower therefore
 * counts the records of such partitions, and of all that are outside the ISR.
 *
 * Happy path: the budget is not used up, and nothing waits. After a restart, the first response
 * uses it up and shows which other partitions lag. They wait, and are admitted as the disk stores
 * the records. The smallest lag goes first, so that most partitions are soon in sync.
 *
 * Failure modes: an admitted partition may get more than was reserved for it, so there are higher
 * limits at which records are discarded. A reservation expires, because its leader may be down. */
#include "broker/replica/follower/receive_budget.h"

enum { RESERVATION_MS = 500, ADMITTED_MAX = 256 };

static int64_t limit_bytes(const struct receive_budget *budget, int windows)
{
    return (int64_t)windows * *budget->window_bytes;
}

static bool has_room_for(const struct receive_budget *budget, const struct heap_node *waiting)
{
    return budget->charged_bytes <
           limit_bytes(budget, waiting->key > 0 ? RECEIVE_PAUSE_WINDOWS : RECEIVE_IN_SYNC_WINDOWS);
}

static void update_charge(struct receive_share *share)
{
    struct receive_budget *budget = share->budget;
    int64_t bytes =
        share->reserved_bytes + ARRAY_SUM(int64_t, range, share->ranges,
                                          share->is_counted ? share->range_count : 0, range->bytes);
    bool is_lower = bytes < share->charged_bytes;
    budget->charged_bytes += bytes - share->charged_bytes;
    share->charged_bytes = bytes;
    ASSERT(budget->charged_bytes >= 0);
    if (is_lower && budget->waiting.count > 0 &&
        has_room_for(budget, heap_first(&budget->waiting))) {
        env_timer_after(budget->env, &budget->timer, 0);
    }
}

static void end_reservation(struct receive_share *share)
{
    share->reserved_bytes = 0;
    list_remove(&share->admitted);
    update_charge(share);
}

static void admit(struct receive_share *share, int64_t now_ms)
{
    struct receive_budget *budget = share->budget;
    bool is_lagging = share->wait.key > 0;
    ASSERT(share->reserved_bytes == 0);
    heap_remove(&budget->waiting, &share->wait);
    share->reserved_bytes =
        MAX(budget->expected_bytes, limit_bytes(budget, RECEIVE_PAUSE_WINDOWS) / ADMITTED_MAX + 1);
    share->admitted_ms = now_ms;
    list_push(&budget->admitted, &share->admitted);
    update_charge(share);
    share->resume(share, is_lagging);
}

static void on_timer(struct env_timer *timer)
{
    struct receive_budget *budget = CONTAINER_OF(timer, struct receive_budget, timer);
    int64_t now_ms = env_now_ms(budget->env);
    LIST_FOREACH_ENTRY(share, &budget->admitted, struct receive_share, admitted) {
        if (now_ms < share->admitted_ms + RESERVATION_MS) {
            break;
        }
        end_reservation(share);
    }
    for (struct heap_node *first;
         (first = heap_first(&budget->waiting)) != NULL && has_room_for(budget, first);) {
        admit(CONTAINER_OF(first, struct receive_share, wait), now_ms);
    }
    /* The timer also notices that the limit was raised. */
    if (budget->waiting.count > 0 || !list_empty(&budget->admitted)) {
        env_timer_after(budget->env, timer, RESERVATION_MS);
    }
}

static void begin_wait(struct receive_share *share, int64_t lag)
{
    struct receive_budget *budget = share->budget;
    if (receive_budget_is_waiting(share)) {
        return;
    }
    heap_push(&budget->waiting, &share->wait, lag);
    if (!env_timer_armed(&budget->timer) || has_room_for(budget, &share->wait)) {
        env_timer_after(budget->env, &budget->timer, 0);
    }
}

bool receive_budget_take(struct receive_share *share, int32_t bytes, int64_t lag)
{
    struct receive_budget *budget = share->budget;
    end_reservation(share);
    if (lag > 0) {
        budget->expected_bytes = MAX(bytes, budget->expected_bytes - budget->expected_bytes / 8);
    }
    if (budget->charged_bytes >=
        limit_bytes(budget, lag > 0 ? RECEIVE_LAGGING_WINDOWS : RECEIVE_IN_SYNC_WINDOWS)) {
        begin_wait(share, lag);
        return false;
    }
    if (share->range_count < (int32_t)ARRAY_LENGTH(share->ranges)) {
        share->ranges[share->range_count++].bytes = 0;
    }
    share->ranges[share->range_count - 1].bytes += bytes;
    share->ranges[share->range_count - 1].end_offset = INT64_MAX; /* The next update lowers it. */
    update_charge(share);
    return true;
}

void receive_budget_review(struct receive_share *share, int64_t lag)
{
    const struct receive_budget *budget = share->budget;
    if (lag > 0 && share->reserved_bytes == 0 &&
        (budget->waiting.count > 0 ||
         budget->charged_bytes >= limit_bytes(budget, RECEIVE_PAUSE_WINDOWS))) {
        begin_wait(share, lag);
    }
}

bool receive_budget_is_waiting(const struct receive_share *share)
{
    return heap_node_linked(&share->wait);
}

void receive_budget_update(struct receive_share *share, int64_t stored_offset, int64_t end_offset,
                           bool is_counted)
{
    int32_t kept = 0;
    FOR_EACH_MUTABLE(range, share->ranges, share->range_count) {
        range->end_offset = MIN(range->end_offset, end_offset);
        if (range->end_offset > stored_offset) {
            share->ranges[kept++] = *range;
        }
    }
    share->range_count = kept;
    share->is_counted = is_counted;
    update_charge(share);
}

void receive_budget_join(struct receive_budget *budget, struct receive_share *share)
{
    ASSERT(share->resume != NULL && share->charged_bytes == 0);
    share->budget = budget;
    list_init(&share->admitted);
}

void receive_budget_leave(struct receive_share *share)
{
    if (receive_budget_is_waiting(share)) {
        heap_remove(&share->budget->waiting, &share->wait);
    }
    share->is_counted = false;
    end_reservation(share);
}

void receive_budget_init(struct receive_budget *budget, struct env *env,
                         const int32_t *window_bytes)
{
    *budget =
        (struct receive_budget){.env = env, .window_bytes = window_bytes, .timer.fire = on_timer};
    list_init(&budget->admitted);
}

void receive_budget_free(struct receive_budget *budget)
{
    ASSERT(budget->charged_bytes == 0 && list_empty(&budget->admitted));
    env_timer_cancel(budget->env, &budget->timer);
    heap_free(&budget->waiting);
}
