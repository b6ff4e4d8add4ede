#include "broker/memory/shared_limits.h"

#define POOL(name, text, share_percent)                                                            \
    {                                                                                              \
        name, "Memory for " text, share_percent, 8, 32, false, 0                                   \
    }

const struct shared_limit_spec shared_limits[SHARED_LIMIT_COUNT] = {
    [LIMIT_PRODUCE_REQUESTS] = POOL("produce_requests", "Produce requests", 50),
    [LIMIT_OTHER_REQUESTS] = POOL("other_requests", "other requests", 50),
    [LIMIT_LARGE_REQUESTS] = POOL("large_requests", "requests over 8 MiB", 50),
    [LIMIT_NODE_REQUESTS] = POOL("node_requests", "requests from other nodes", 50),
    [LIMIT_LOGIN_REQUESTS] = POOL("login_requests", "requests before a login, by address", 50),
    [LIMIT_OVERDRAFTS] = POOL("overdrafts", "requests beyond a share", 50),
    [LIMIT_BACKLOG] = POOL("backlog", "delayed requests and unread responses", 75),
    [LIMIT_CONNECTION_MEMORY] = POOL("connections", "connections", 75),
    [LIMIT_STATE_GROWTH] = POOL("state_growth", "the growth of members and transactions", 75),
    [LIMIT_STATE] = POOL("state", "groups, transactions, producers and sessions", 75),
    [LIMIT_CONNECTION_SLOTS] = {"connection_slots", "`max.connections`, and the open file limit",
                                100, 16, 8, false, 0},
    [LIMIT_CONNECTION_RATE] = {"connection_rate",
                               "10 s of `max.connection.creation.rate`, by address", 100, 8, 16,
                               false, 0},
    [LIMIT_FETCH_SESSIONS] = {"fetch_sessions", "`max.incremental.fetch.session.cache.slots`", 100,
                              8, 8, false, 0},
    [LIMIT_SHARE_SESSIONS] = {"share_sessions", "`group.share.max.share.sessions`", 100, 8, 4, true,
                              0},
    [LIMIT_DEAD_LETTERS] = {"dead_letters", "Batches of dead letters in progress", 100, 2, 4, true,
                            16},
    [LIMIT_GROUP_CONFIGS] = {"group_configs", "Configs of all groups in the cluster", 100, 8, 32,
                             true, 64 << 20},
    [LIMIT_AUDIT_BACKLOG] = {"audit_backlog", "Audit lines that wait for the log's reader", 100, 2,
                             32, true, 0},
    [LIMIT_TELEMETRY] = {"telemetry", "Metrics that clients send", 25, 8, 32, false, 32 << 20},
};

struct shared_limit shared_limit_of(enum shared_limit_id id, int64_t size)
{
    const struct shared_limit_spec *spec = &shared_limits[id];
    ASSERT(size == 0 || spec->fixed_size == 0);
    size += spec->fixed_size;
    int64_t reserve = size < 3 ? 0 : (size - 1) / spec->reserve_divisor + 1;
    return (struct shared_limit){.id = id,
                                 .total = size + (spec->is_reserve_extra ? reserve : 0),
                                 .share = (int64_t)((double)size * spec->share_percent / 100),
                                 .reserve = reserve,
                                 .allowance = MAX(reserve / spec->allowance_divisor, 1)};
}

bool shared_limit_admits(struct shared_limit limit, struct shared_limit_use use, int64_t amount)
{
    int64_t left = limit.total - use.all;
    bool is_light = amount <= limit.allowance - use.own;
    return amount <= 0 ||
           (amount <= limit.share - use.own &&
            amount <= (is_light ? MAX(left, use.reserve_left) : left - limit.reserve));
}
