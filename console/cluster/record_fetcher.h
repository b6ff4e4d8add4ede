/* Reads one page of records from a partition leader. ListOffsets finds the starting offset, then
 * Fetch repeats until the page is full or the log ends.
 *
 * The caller owns the struct and zero-initializes it. The fetcher joins no group, commits no
 * offsets and opens no fetch session. */
#ifndef CONSOLE_CLUSTER_RECORD_FETCHER_H
#define CONSOLE_CLUSTER_RECORD_FETCHER_H

#include "common/base/arena.h"
#include "console/cluster/message_browser_page.h"

struct admin_client;

enum {
    RECORD_FETCHER_TIMEOUT_MS = 5000,
    RECORD_FETCHER_FETCH_BYTES = 1 << 20,
    RECORD_FETCHER_MAX_FETCHES = 50
};

struct record_fetcher {
    bool busy;
    struct admin_client *client;
    struct record_page *page; /* The records fetched so far; NULL while no fetch is in progress. */
    int32_t leader;
    int64_t next; /* The next offset to fetch. */
    int fetches;
    bool out_of_range;  /* A fetch has already returned OFFSET_OUT_OF_RANGE. */
    struct arena arena; /* Holds the request in flight. */
    void (*done)(void *ctx, const struct record_page *m);
    void *ctx;
};

/* Starts reading; the fetcher must not be busy. `done` runs once, asynchronously, and must take a
 * reference to keep the page. On failure the page's `error` is set. `p` must stay at the same
 * address until `done` runs or the client is freed, which cancels the callback. */
void record_fetcher_start(struct record_fetcher *p, struct admin_client *client, const char *topic,
                          int32_t partition, int32_t leader, struct record_page_start from,
                          void (*done)(void *ctx, const struct record_page *m), void *ctx);
/* Frees the fetcher's memory. Free the admin client first, so that no callback is pending. */
void record_fetcher_free(struct record_fetcher *p);

#endif
