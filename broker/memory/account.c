#include "broker/memory/budget.h"

#include "broker/env/env.h"
#include "common/base/hash.h"
#include "common/base/logger_limit.h"

enum { WARNING_INTERVAL_MS = 30000, WARNINGS_PER_INTERVAL = 20 };
/* However small the budget or the share is, a client can connect and read ordinary responses. */
enum { BACKLOG_MIN_BYTES = 16 << 20, CONNECTIONS_MIN_BYTES = 4 << 20 };
enum { ALLOWANCE_MIN_BYTES = 256 << 10 };

enum pool_id {
    POOL_PRODUCE,
    POOL_OTHER,
    POOL_LARGE,
    POOL_NODE,
    POOL_LOGIN,
    POOL_OVERDRAFTS,
    POOL_BACKLOG,
    POOL_CONNECTIONS,
    POOL_STATE_GROWTH,
    POOL_STATE,
    POOL_COUNT
};

static const struct use_spec {
    const char *name;
    const char *text;
    enum pool_id pool;
} USES[MEMORY_USES] = {
    [MEMORY_PRODUCE_REQUESTS] = {"produce_requests", "Produce requests", POOL_PRODUCE},
    [MEMORY_OTHER_REQUESTS] = {"other_requests", "requests other than Produce", POOL_OTHER},
    [MEMORY_LARGE_REQUESTS] = {"large_requests", "requests over 8 MiB", POOL_LARGE},
    [MEMORY_NODE_REQUESTS] = {"node_requests", "requests from other nodes", POOL_NODE},
    [MEMORY_LOGIN_REQUESTS] = {"login_requests", "requests before authentication", POOL_LOGIN},
    [MEMORY_OVERDRAFTS] = {"overdrafts", "requests beyond a limit", POOL_OVERDRAFTS},
    [MEMORY_DELAYED_REQUESTS] = {"delayed_requests", "delayed requests", POOL_BACKLOG},
    [MEMORY_RESPONSES] = {"responses", "unread responses", POOL_BACKLOG},
    [MEMORY_CONNECTIONS] = {"connections", "connections", POOL_CONNECTIONS},
    [MEMORY_STATE_GROWTH] = {"state_growth", "existing members and transactions",
                             POOL_STATE_GROWTH},
    [MEMORY_FETCH_SESSIONS] = {"fetch_sessions", "fetch sessions", POOL_STATE},
    [MEMORY_GROUPS] = {"groups", "groups", POOL_STATE},
    [MEMORY_MEMBERS] = {"members", "group members", POOL_STATE},
    [MEMORY_OFFSETS] = {"offsets", "committed offsets", POOL_STATE},
    [MEMORY_TRANSACTIONAL_IDS] = {"transactional_ids", "transactional ids", POOL_STATE},
    [MEMORY_SHARE_SESSIONS] = {"share_sessions", "share sessions", POOL_STATE},
    [MEMORY_SHARE_PARTITIONS] = {"share_partitions", "share partitions", POOL_STATE},
    [MEMORY_SHARE_STATE] = {"share_state", "share-group state", POOL_STATE},
    [MEMORY_PRODUCER_STATE] = {"producer_state", "producer state", POOL_STATE},
    [MEMORY_TELEMETRY] = {"telemetry", "client metrics", POOL_STATE},
    [MEMORY_REMOTE_SEGMENTS] = {"remote_segments", "metadata of remote segments", POOL_STATE},
    [MEMORY_ACCOUNTS] = {"accounts", "accounts", POOL_STATE},
};

struct pool {
    int64_t limit_bytes;
    int64_t share_bytes;
    /* The reserve admits the first `allowance_bytes` of each client's account. */
    int64_t reserve_bytes;
    int64_t allowance_bytes;
    int64_t used_bytes;
    int64_t reserve_used_bytes;
};

struct memory_budget {
    struct env *env; /* NULL once the budget is closed. It is freed with its last account. */
    struct memory_limits limits;
    struct pool pools[POOL_COUNT];
    int64_t use_bytes[MEMORY_USES];
    int64_t refusals[MEMORY_USES];
    struct memory_account *accounts; /* A hash table keyed by name. It includes `unowned`. */
    struct memory_account *unowned;
    struct logger_limit warnings;
};

struct memory_account {
    struct memory_budget *budget;
    int64_t refs;
    int64_t pool_bytes[POOL_COUNT];
    int64_t use_bytes[MEMORY_USES];
    struct logger_limit warnings[POOL_COUNT];
    UT_hash_handle hh;
    char name[];
};

static bool is_unowned(const struct memory_account *account)
{
    return account->name[0] == '\0';
}

static int64_t reserve_used_by(const struct memory_account *account, enum pool_id id)
{
    return is_unowned(account)
               ? 0
               : MIN(account->pool_bytes[id], account->budget->pools[id].allowance_bytes);
}

static void add_bytes(struct memory_account *account, enum memory_use use, int64_t bytes)
{
    enum pool_id id = USES[use].pool;
    struct pool *pool = &account->budget->pools[id];
    pool->reserve_used_bytes -= reserve_used_by(account, id);
    account->pool_bytes[id] += bytes;
    pool->reserve_used_bytes += reserve_used_by(account, id);
    pool->used_bytes += bytes;
    account->use_bytes[use] += bytes;
    account->budget->use_bytes[use] += bytes;
    ASSERT(account->use_bytes[use] >= 0);
}

static struct memory_account *account_named(struct memory_budget *budget, const char *name)
{
    struct memory_account *account = NULL;
    size_t length = strlen(name);
    HASH_FIND(hh, budget->accounts, name, length, account);
    if (account == NULL) {
        size_t size = sizeof *account + length + 1;
        account = mem_zalloc(size);
        account->budget = budget;
        memcpy(account->name, name, length + 1);
        HASH_ADD_KEYPTR(hh, budget->accounts, account->name, length, account);
        add_bytes(account, MEMORY_ACCOUNTS, memory_block_bytes(size) + MEMORY_HASH_ITEM_BYTES);
    }
    return memory_account_ref(account);
}

struct memory_account *memory_unowned(const struct env *env)
{
    return env->memory != NULL ? env->memory->unowned : NULL;
}

struct memory_account *memory_account_of(const struct env *env, const char *principal,
                                         const char *host)
{
    char name[sizeof "User:ANONYMOUS at " + sizeof(struct env_peer)];
    if (env->memory == NULL) {
        return NULL;
    }
    if (strcmp(principal, "User:ANONYMOUS") != 0) {
        return account_named(env->memory, principal);
    }
    snprintf(name, sizeof name, "User:ANONYMOUS at %s", host);
    return account_named(env->memory, name);
}

struct memory_account *memory_account_ref(struct memory_account *account)
{
    if (account != NULL) {
        account->refs++;
    }
    return account;
}

void memory_account_unref(struct memory_account *account)
{
    if (account == NULL || --account->refs > 0) {
        return;
    }
    struct memory_budget *budget = account->budget;
    add_bytes(account, MEMORY_ACCOUNTS, -account->use_bytes[MEMORY_ACCOUNTS]);
    HASH_DEL(budget->accounts, account);
    mem_free(account);
    if (budget->accounts == NULL) {
        ASSERT(budget->env == NULL);
        mem_free(budget);
    }
}

int64_t memory_account_bytes(const struct memory_account *account, enum memory_use use)
{
    return account != NULL ? account->use_bytes[use] : 0;
}

static bool fits_share(const struct memory_account *account, enum pool_id id, int64_t bytes)
{
    return is_unowned(account) ||
           bytes <= account->budget->pools[id].share_bytes - account->pool_bytes[id];
}

static bool fits_pool(const struct memory_account *account, enum pool_id id, int64_t bytes)
{
    const struct pool *pool = &account->budget->pools[id];
    return bytes <= pool->limit_bytes - pool->reserve_bytes - pool->used_bytes ||
           (!is_unowned(account) && bytes <= pool->allowance_bytes - account->pool_bytes[id] &&
            bytes <= pool->reserve_bytes - pool->reserve_used_bytes);
}

bool memory_has_room(const struct memory_account *account, enum memory_use use, int64_t bytes)
{
    enum pool_id id = USES[use].pool;
    return account == NULL || bytes <= 0 ||
           (fits_share(account, id, bytes) && fits_pool(account, id, bytes));
}

static void log_refusal(struct memory_account *account, enum memory_use use, int64_t bytes)
{
    struct memory_budget *budget = account->budget;
    enum pool_id id = USES[use].pool;
    const struct pool *pool = &budget->pools[id];
    int64_t now_ms = env_now_ms(budget->env);
    if (!logger_limit_is_first(&account->warnings[id], now_ms, WARNING_INTERVAL_MS)) {
        return;
    }
    (void)logger_limit_is_first(&budget->warnings, now_ms, WARNING_INTERVAL_MS);
    bool is_share = !fits_share(account, id, bytes);
    logger_line(env_logger(budget->env),
                budget->warnings.count <= WARNINGS_PER_INTERVAL ? LOGGER_WARN : LOGGER_DEBUG,
                "%.200s cannot have %lld more bytes of memory for %s: %s %lld of the %lld bytes "
                "for %s. Check the client, or raise %s%s",
                is_unowned(account) ? "the broker" : account->name, (long long)bytes,
                USES[use].text, is_share ? "it uses" : "all clients together use",
                (long long)(is_share ? account->pool_bytes[id] : pool->used_bytes),
                (long long)(is_share ? pool->share_bytes : pool->limit_bytes - pool->reserve_bytes),
                id == POOL_STATE ? "groups, transactions, producers and fetch sessions" : "that",
                is_share ? "client.memory.max.bytes.per.principal" : "client.memory.max.bytes",
                id <= POOL_BACKLOG ? " and queued.max.request.bytes" : "");
}

bool memory_admit(struct memory_account *account, enum memory_use use, int64_t bytes)
{
    if (memory_has_room(account, use, bytes)) {
        return true;
    }
    account->budget->refusals[use]++;
    if (account->budget->env != NULL) {
        log_refusal(account, use, bytes);
    }
    return false;
}

void memory_charge_add(struct memory_charge *charge, int64_t bytes)
{
    int64_t total = charge->bytes + bytes;
    ASSERT(total >= 0);
    charge->bytes = total & (((int64_t)1 << 55) - 1); /* The mask is the range of the field. */
    if (charge->account != NULL) {
        add_bytes(charge->account, (enum memory_use)charge->use, bytes);
    }
}

void memory_charge_release(struct memory_charge *charge)
{
    memory_charge_add(charge, -(int64_t)charge->bytes);
    memory_account_unref(charge->account);
    charge->account = NULL;
}

void memory_charge_set(struct memory_charge *charge, struct memory_account *account,
                       enum memory_use use, int64_t bytes)
{
    if (charge->account != account || charge->use != (unsigned)use) {
        memory_account_ref(account);
        memory_charge_release(charge);
        charge->account = account;
        charge->use = (uint8_t)use;
    }
    memory_charge_add(charge, bytes - charge->bytes);
}

static void set_pool_limit(struct memory_budget *budget, enum pool_id id, int64_t bytes,
                           int64_t min_bytes)
{
    struct pool *pool = &budget->pools[id];
    double fraction = (double)budget->limits.share_bytes / (double)budget->limits.budget_bytes;
    if (id < POOL_BACKLOG && fraction > 0.5) {
        fraction = 0.5; /* Other accounts need memory for large requests too. */
    }
    pool->limit_bytes = MAX(bytes, 2 * min_bytes);
    pool->share_bytes = MAX((int64_t)((double)bytes * fraction), min_bytes);
    pool->reserve_bytes = pool->limit_bytes / 8;
    pool->allowance_bytes =
        MAX(pool->reserve_bytes / 32, MIN(pool->reserve_bytes / 4, ALLOWANCE_MIN_BYTES));
    pool->reserve_used_bytes = 0;
    for (struct memory_account *each = budget->accounts; each != NULL; each = each->hh.next) {
        pool->reserve_used_bytes += reserve_used_by(each, id);
    }
}

static void set_limits(struct memory_budget *budget, struct memory_limits limits)
{
    int64_t total = limits.budget_bytes = MIN(limits.budget_bytes, INT64_MAX / 4);
    int64_t queued = limits.request_bytes > 0 ? limits.request_bytes : total;
    int64_t requests = limits.request_bytes = MIN(queued, total / 4);
    int64_t backlog = MIN(queued, total / 8);
    limits.share_bytes = limits.share_bytes > 0 ? MIN(limits.share_bytes, total) : total / 4 * 3;
    budget->limits = limits;
    /* The last sixteenth is for the requests that network threads read ahead. */
    set_pool_limit(budget, POOL_PRODUCE, requests / 32 * 15, 0);
    set_pool_limit(budget, POOL_OTHER, requests / 32 * 4, 0);
    set_pool_limit(budget, POOL_LARGE, requests / 32 * 6, 0);
    set_pool_limit(budget, POOL_NODE, requests / 32 * 2, 0);
    set_pool_limit(budget, POOL_LOGIN, requests / 32, 0);
    set_pool_limit(budget, POOL_OVERDRAFTS, requests / 32 * 2, 0);
    set_pool_limit(budget, POOL_BACKLOG, backlog, BACKLOG_MIN_BYTES);
    set_pool_limit(budget, POOL_CONNECTIONS, total / 8, CONNECTIONS_MIN_BYTES);
    set_pool_limit(budget, POOL_STATE_GROWTH, total / 16, 0);
    set_pool_limit(budget, POOL_STATE, total - requests - backlog - total / 8 - total / 16, 0);
}

void memory_budget_configure(struct env *env, struct memory_limits limits)
{
    ASSERT(limits.budget_bytes > 0);
    if (env->memory == NULL) {
        env->memory = mem_zalloc(sizeof *env->memory);
        env->memory->env = env;
        env->memory->unowned = account_named(env->memory, "");
    }
    set_limits(env->memory, limits);
}

void memory_budget_close(struct env *env)
{
    struct memory_budget *budget = env->memory;
    if (budget != NULL) {
        env->memory = NULL;
        budget->env = NULL;
        memory_account_unref(budget->unowned);
    }
}

struct memory_limits memory_budget_limits(const struct env *env)
{
    return env->memory->limits;
}

struct memory_usage memory_budget_usage(const struct env *env, enum memory_use use)
{
    enum pool_id id = USES[use].pool;
    const struct memory_budget *budget = env->memory;
    return (struct memory_usage){.name = USES[use].name,
                                 .pool_name = id == POOL_STATE     ? "state"
                                              : id == POOL_BACKLOG ? "backlog"
                                                                   : USES[use].name,
                                 .bytes = budget->use_bytes[use],
                                 .refusals = budget->refusals[use],
                                 .limit_bytes = budget->pools[id].limit_bytes,
                                 .share_bytes = budget->pools[id].share_bytes};
}

int memory_budget_largest(const struct env *env, struct memory_user *users, int capacity)
{
    int count = 0;
    for (const struct memory_account *each = env->memory->accounts; each != NULL;
         each = each->hh.next) {
        struct memory_user user = {.name = each->name};
        for (int id = 0; id < POOL_COUNT; id++) {
            user.bytes += each->pool_bytes[id];
        }
        if (count < capacity) {
            users[count++] = (struct memory_user){.bytes = -1};
        }
        for (int i = 0; i < count; i++) {
            if (user.bytes > users[i].bytes) {
                struct memory_user displaced = users[i];
                users[i] = user;
                user = displaced;
            }
        }
    }
    return count;
}
