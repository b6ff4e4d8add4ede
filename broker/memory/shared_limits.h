/* The table of the limits that all principals share, and the rule that divides them.
 *
 * A limit belongs here if a client without rights on the cluster can exhaust it, and other clients
 * would then be refused or stalled. One principal may use at most its share. The last part of the
 * limit is a reserve, which admits a principal only up to a small allowance.
 *
 * The table yields the one in broker/memory/README.md, and tests/integration/test_tenants.py
 * requires a scenario for each row. budget.h applies the rule to accounts. */
#pragma once

#include "common/base/prelude.h"

enum shared_limit_id {
    LIMIT_PRODUCE_REQUESTS,
    LIMIT_OTHER_REQUESTS,
    LIMIT_LARGE_REQUESTS,
    LIMIT_NODE_REQUESTS,
    LIMIT_LOGIN_REQUESTS,
    LIMIT_OVERDRAFTS,
    LIMIT_BACKLOG,
    LIMIT_CONNECTION_MEMORY,
    LIMIT_STATE_GROWTH,
    LIMIT_STATE, /* This is the last pool of the memory budget. */
    LIMIT_CONNECTION_SLOTS,
    LIMIT_CONNECTION_RATE,
    LIMIT_FETCH_SESSIONS,
    LIMIT_SHARE_SESSIONS,
    LIMIT_DEAD_LETTERS,
    LIMIT_GROUP_CONFIGS,
    LIMIT_AUDIT_BACKLOG,
    LIMIT_TELEMETRY,
    SHARED_LIMIT_COUNT
};

struct shared_limit_spec {
    const char *name; /* The label in metrics. */
    const char *text;
    int share_percent;     /* For a pool of the memory budget, this is the default. */
    int reserve_divisor;   /* The reserve is the size divided by this, */
    int allowance_divisor; /* and an allowance is the reserve divided by this. */
    bool is_reserve_extra; /* The reserve is added to the size, instead of being part of it. */
    int64_t fixed_size;    /* 0 if the size depends on settings. */
};

extern const struct shared_limit_spec shared_limits[SHARED_LIMIT_COUNT];

/* All amounts are in the limit's own unit, such as bytes or sessions. */
struct shared_limit {
    enum shared_limit_id id;
    int64_t total;
    int64_t share;
    int64_t reserve;
    int64_t allowance;
};

struct shared_limit_use {
    int64_t all;
    int64_t own;
    /* For stored data, which loads even beyond the total: what principals have not yet taken of the
     * reserve. Otherwise 0. */
    int64_t reserve_left;
};

/* Divides a limit. `size` must be 0 if the table fixes it. A size below 3 has no reserve. */
struct shared_limit shared_limit_of(enum shared_limit_id id, int64_t size);
/* Returns true if the principal may use `amount` more, which is always so unless it is positive. */
bool shared_limit_admits(struct shared_limit limit, struct shared_limit_use use, int64_t amount);
