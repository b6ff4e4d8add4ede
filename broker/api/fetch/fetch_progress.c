#include "broker/api/fetch/fetch_progress.h"

/* Further responses extend the last entry, which only frees their bytes later. */
enum { INFLIGHTS_MAX = 16 };
/* Collecting more records than this saves nothing. */
enum { LARGE_BYTES = 256 << 10 };

struct inflights {
    int64_t bytes;
    int count;
    struct inflight {
        int64_t next_offset;
        int64_t bytes;
    } items[INFLIGHTS_MAX]; /* Oldest first. */
};

static void release_below(struct fetch_progress *progress, struct fetch_window *window,
                          int64_t offset)
{
    struct inflights *sent = progress->inflights;
    if (sent == NULL) {
        return;
    }
    int released = 0;
    for (; released < sent->count && sent->items[released].next_offset <= offset; released++) {
        sent->bytes -= sent->items[released].bytes;
        window->in_flight_bytes -= sent->items[released].bytes;
    }
    sent->count -= released;
    ASSERT((sent->count == 0) == (sent->bytes == 0) && window->in_flight_bytes >= sent->bytes);
    if (sent->count == 0) {
        MEM_FREE_AND_NULL(progress->inflights);
    } else {
        memmove(sent->items, sent->items + released, (size_t)sent->count * sizeof sent->items[0]);
    }
}

void fetch_progress_reset(struct fetch_progress *progress, struct fetch_window *window,
                          int64_t fetch_offset)
{
    release_below(progress, window, INT64_MAX);
    *progress = (struct fetch_progress){.state = PROGRESS_PROBING, .next_offset = fetch_offset};
}

void fetch_progress_acknowledge(struct fetch_progress *progress, struct fetch_window *window,
                                int64_t durable_offset)
{
    if (progress->state == PROGRESS_PROBING || durable_offset > progress->next_offset) {
        fetch_progress_reset(progress, window, durable_offset);
        return;
    }
    release_below(progress, window, durable_offset);
    if (progress->state == PROGRESS_WAITING) {
        progress->state = PROGRESS_REPLICATING;
    }
}

void fetch_progress_send(struct fetch_progress *progress, struct fetch_window *window,
                         int64_t next_offset, int64_t bytes)
{
    ASSERT(!fetch_progress_is_paused(progress) && next_offset > progress->next_offset && bytes > 0);
    struct inflights *sent = progress->inflights;
    if (sent == NULL) {
        sent = progress->inflights = mem_alloc(sizeof *sent);
        sent->bytes = 0;
        sent->count = 0;
    }
    if (sent->count < INFLIGHTS_MAX) {
        sent->items[sent->count++].bytes = 0;
    }
    sent->items[sent->count - 1].next_offset = next_offset;
    sent->items[sent->count - 1].bytes += bytes;
    sent->bytes += bytes;
    window->in_flight_bytes += bytes;
    progress->next_offset = next_offset;
    bool collects = window->partition_max_responses > 0 &&
                    sent->count >= window->partition_max_responses && bytes < LARGE_BYTES;
    if (progress->state == PROGRESS_PROBING || collects) {
        progress->state = PROGRESS_WAITING;
    }
}

void fetch_progress_reject(struct fetch_progress *progress)
{
    progress->state = PROGRESS_REJECTED;
}

bool fetch_progress_is_paused(const struct fetch_progress *progress)
{
    return progress->state == PROGRESS_WAITING || progress->state == PROGRESS_REJECTED;
}

/* A partition's own bytes count twice, so it gets at most half of the window. With the default of
 * 10 MiB and a round trip of 30 ms, a connection carries 350 MB/s, and one partition 175 MB/s. If
 * either broker runs Apache Kafka, or the replica is throttled, a partition copies at most
 * replica.fetch.max.bytes per round trip. */
int64_t fetch_progress_room_bytes(const struct fetch_progress *progress,
                                  const struct fetch_window *window)
{
    int64_t own_bytes = progress->inflights != NULL ? progress->inflights->bytes : 0;
    return window->limit_bytes - window->in_flight_bytes - own_bytes;
}
