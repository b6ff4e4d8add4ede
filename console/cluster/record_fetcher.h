/* peek: reads some records of a partition from its leader: ListOffsets to find where to begin, then
 * Fetch until there are enough, or the log ends.
 *
 * The state and the memory of one look, owned by whoever asks; zero-initialise. It leaves no trace:
 * no group, no commit, no fetch session. */
#ifndef CONSOLE_CLUSTER_RECORD_FETCHER_H
#define CONSOLE_CLUSTER_RECORD_FETCHER_H

#include "common/base/arena.h"
#include "console/cluster/record_page.h"

struct asker;

enum { PEEK_TIMEOUT_MS = 5000, PEEK_FETCH_BYTES = 1 << 20, PEEK_MOST_FETCHES = 50 };

struct peek {
    bool busy;
    struct asker *asker;
    struct messages *messages; /* being read; NULL unless busy */
    int32_t leader;
    int64_t next; /* offset to fetch */
    int fetches;
    bool searched;      /* the offset that was named is not in the log: begins where that does */
    struct arena arena; /* of the request under way */
    void (*done)(void *ctx, const struct messages *m);
    void *ctx;
};

/* `done` comes once, later, with what there is (the peek's own reference), also when it failed:
 * then messages->error says why. Not while busy. It must stay where it is until then, or until the
 * asker is freed, after which `done` does not come. */
void peek_start(struct peek *p, struct asker *asker, const char *topic, int32_t partition,
                int32_t leader, struct messages_from from,
                void (*done)(void *ctx, const struct messages *m), void *ctx);
/* After the asker. */
void peek_free(struct peek *p);

#endif
