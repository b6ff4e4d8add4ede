/* Records what the server has yet to receive. listener_callbacks.c delivers it later. */
#include "broker/quorum/state/state.h"

void quorum_wake_listener(struct quorum *quorum)
{
    if (!quorum->closing) {
        env_post(quorum->env, &quorum->listener.notify);
    }
}

void quorum_pause_delivery(struct quorum *quorum, bool is_paused)
{
    quorum->listener.is_paused = is_paused;
    quorum_wake_listener(quorum);
}

void quorum_clear_batch_cache(struct quorum *quorum)
{
    LIST_DRAIN(cached, &quorum->listener.cache, struct quorum_cached_batch, node) {
        buf_unref(cached->buf);
        mem_free(cached);
    }
}

const struct quorum_cached_batch *quorum_find_cached_batch(const struct quorum *quorum,
                                                           int64_t offset)
{
    return LIST_FIND(cached, &quorum->listener.cache, const struct quorum_cached_batch, node,
                     cached->base_offset == offset);
}

void quorum_load_cancel(struct quorum *quorum)
{
    struct quorum_load *load = &quorum->load;
    env_file_unref(load->file);
    buf_unref(load->chunk);
    *load = (struct quorum_load){0};
}

void quorum_load_begin(struct quorum *quorum, const struct quorum_snapshot *snapshot)
{
    quorum_load_cancel(quorum);
    quorum->load.active = true;
    quorum->load.snapshot = *snapshot;
    quorum_wake_listener(quorum);
}
