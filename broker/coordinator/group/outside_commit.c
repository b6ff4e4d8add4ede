#include "broker/coordinator/group/outside_commit.h"

#include <stddef.h>

#include "broker/env/scheduler.h"

/* Several of the clients' default intervals between commits, which are up to five seconds. */
enum { RECENT_MS = 60'000 };

static bool is_recent(const struct outside_commit *last, int64_t now_ms)
{
    return last->client != NULL && !scheduler_client_is_closed(last->client) &&
           now_ms - last->at_ms < RECENT_MS;
}

void outside_commit_note(struct outside_commit *last, struct outside_commit next)
{
    next.is_from_consumer |= next.is_transactional || is_recent(last, next.at_ms) ||
                             (last->is_from_consumer && last->client == next.client);
    scheduler_client_ref(next.client);
    outside_commit_free(last);
    *last = next;
}

/* While the group has members, another client can commit only in a transaction. */
bool outside_commit_may_recur(const struct outside_commit *last, bool is_group_empty,
                              int64_t now_ms)
{
    return last->is_from_consumer && is_recent(last, now_ms) &&
           (is_group_empty || last->is_transactional);
}

void outside_commit_free(struct outside_commit *last)
{
    scheduler_client_unref(last->client);
}
