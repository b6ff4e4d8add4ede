/* Tracks the fetch progress of voters and observers on the leader (KIP-836). An observer that has
 * not fetched for five minutes is dropped. */
#include "broker/quorum/state/state.h"

enum { OBSERVER_TIMEOUT_MS = 300000 };

const struct quorum_progress quorum_unknown_progress = {
    .end_offset = -1, .leader_end_offset = -1, .last_fetch_ms = -1, .last_caught_up_ms = -1};

/* Updates a replica's progress after it fetched at `offset`. Its last-caught-up time becomes now if
 * `offset` is the leader's log end offset, or the time of its previous fetch if `offset` has
 * reached what was then the leader's log end offset. */
void quorum_update_progress(const struct quorum *quorum, struct quorum_progress *progress,
                            int64_t offset, const struct uuid *directory_id)
{
    int64_t end = log_end(quorum->log);
    int64_t now_ms = env_wall_ms(quorum->env);
    if (offset >= end) {
        progress->last_caught_up_ms = now_ms;
    } else if (progress->last_fetch_ms >= 0 && offset >= progress->leader_end_offset) {
        progress->last_caught_up_ms = progress->last_fetch_ms;
    }
    progress->end_offset = offset;
    progress->leader_end_offset = end;
    progress->last_fetch_ms = now_ms;
    if (!uuid_is_zero(directory_id)) {
        progress->directory_id = *directory_id;
    }
}

void quorum_remove_observer(struct quorum *quorum, const struct quorum_observer *observer)
{
    ptrdiff_t at = observer - quorum->leader.observers;
    ASSERT(at >= 0 && at < quorum->leader.observer_count);
    quorum->leader.observers[at] = quorum->leader.observers[--quorum->leader.observer_count];
}

void quorum_expire_observers(struct quorum *quorum)
{
    for (int32_t i = quorum->leader.observer_count - 1; i >= 0; i--) {
        if (env_now_ms(quorum->env) - quorum->leader.observers[i].fetched_at_ms >
            OBSERVER_TIMEOUT_MS) {
            quorum_remove_observer(quorum, &quorum->leader.observers[i]);
        }
    }
}

struct quorum_observer *quorum_find_observer(struct quorum *quorum, int32_t id,
                                             const struct uuid *directory_id)
{
    return ARRAY_FIND(observer, quorum->leader.observers, quorum->leader.observer_count,
                      observer->id == id &&
                          uuid_equal(&observer->progress.directory_id, directory_id));
}

/* Returns a free slot, or the slot of the observer that fetched least recently. */
static struct quorum_observer *allocate_observer(struct quorum *quorum)
{
    if (quorum->leader.observer_count < QUORUM_OBSERVERS_MAX) {
        return &quorum->leader.observers[quorum->leader.observer_count++];
    }
    struct quorum_observer *oldest = &quorum->leader.observers[0];
    for (int32_t i = 1; i < quorum->leader.observer_count; i++) {
        if (quorum->leader.observers[i].fetched_at_ms < oldest->fetched_at_ms) {
            oldest = &quorum->leader.observers[i];
        }
    }
    return oldest;
}

void quorum_on_observer_fetch(struct quorum *quorum, int32_t id, int64_t offset,
                              const struct uuid *directory_id)
{
    ASSERT(quorum->role == QUORUM_LEADER);
    if (id < 0 || id == quorum->config.node_id) {
        return; /* Ignore fetches without a replica ID, or with this node's own ID. */
    }
    quorum_expire_observers(quorum);
    struct quorum_observer *observer = quorum_find_observer(quorum, id, directory_id);
    if (observer == NULL) {
        observer = allocate_observer(quorum);
        *observer = (struct quorum_observer){.id = id,
                                             .first_fetched_at_ms = env_now_ms(quorum->env),
                                             .progress = quorum_unknown_progress};
    }
    observer->progress.directory_id = *directory_id;
    observer->fetched_at_ms = env_now_ms(quorum->env);
    quorum_update_progress(quorum, &observer->progress, offset, directory_id);
}
