/* The accounts of clients' memory.
 *
 * A group's members and offsets are charged to the last principal that enlarged them, and a
 * transactional id to the principal that created it. The coordinators' records name that
 * principal in a header, so a restart or a failover does not empty its share. Loaded or
 * replicated producer state, and records of anonymous clients or of Kafka, count only towards
 * the budget until a client uses them.
 *
 * A request is charged from its first bytes until it has been answered and its records have been
 * written. If it does not fit, it waits, but only behind the same principal's requests of the
 * same kind. Once a principal has been refused, the log evicts its idle producers. That frees a
 * sixteenth of its share, and then a tenth per producer.id.expiration.ms, because followers keep
 * the evicted producers until they expire.
 *
 * The process can use more than the budget:
 * - Requests that exceed their share are admitted one at a time, so allow for
 *   socket.request.max.bytes.
 * - Handling a request briefly takes up to several hundred bytes for each of its entries.
 * - One large response may exceed the share while no other client lacks memory. Other nodes'
 *   backlogs are exempt.
 * - A principal always gets 16 MiB for its backlog and 4 MiB for connections.
 * - A paused connection may hold 32 KiB of unread input, and a busy TLS connection one record of
 *   output. Up to 16 connections hold 129 KiB more.
 * - Partitions, metadata and caches are not counted. Freed memory returns to the system after a
 *   quiet minute. */
#include "broker/memory/account.h"

#include "broker/env/audit.h"
#include "broker/memory/budget.h"
#include "common/base/hash.h"
#include "common/base/logger_limit.h"
#include "common/base/token_bucket.h"

enum { WARNING_INTERVAL_MS = 30000, WARNINGS_PER_INTERVAL = 20 };
/* However small the budget or the share is, a client can connect and read ordinary responses. */
enum { BACKLOG_MIN_BYTES = 16 << 20, CONNECTIONS_MIN_BYTES = 4 << 20 };
enum { ALLOWANCE_MIN_BYTES = 256 << 10 };
enum { POOL_COUNT = LIMIT_STATE + 1 };
enum { AUDIT_OVERHEAD_BYTES = 512 };
/* With these parts added, a default share still ends below the reserve of a follower's pool. */
enum { EVICTION_BURST_DIVISOR = 16, EVICTION_RATE_DIVISOR = 10 };
/* A leak goes on while this many ever higher producer ids are refused in each such period. A
 * corrected application retries with the ids that it has. */
enum { LEAK_NEW_IDS = 64, LEAK_PERIOD_MS = 5 * 60000, LEAKING_BURST_DIVISOR = 8 };

static const struct use_spec {
    const char *name;
    const char *text;
    enum shared_limit_id pool;
} USES[MEMORY_USES] = {
    [MEMORY_PRODUCE_REQUESTS] = {"produce_requests", "Produce requests", LIMIT_PRODUCE_REQUESTS},
    [MEMORY_OTHER_REQUESTS] = {"other_requests", "requests other than Produce",
                               LIMIT_OTHER_REQUESTS},
    [MEMORY_LARGE_REQUESTS] = {"large_requests", "requests over 8 MiB", LIMIT_LARGE_REQUESTS},
    [MEMORY_NODE_REQUESTS] = {"node_requests", "requests from other nodes", LIMIT_NODE_REQUESTS},
    [MEMORY_LOGIN_REQUESTS] = {"login_requests", "requests before authentication",
                               LIMIT_LOGIN_REQUESTS},
    [MEMORY_OVERDRAFTS] = {"overdrafts", "requests beyond a limit", LIMIT_OVERDRAFTS},
    [MEMORY_DELAYED_REQUESTS] = {"delayed_requests", "delayed requests", LIMIT_BACKLOG},
    [MEMORY_RESPONSES] = {"responses", "unread responses", LIMIT_BACKLOG},
    [MEMORY_CONNECTIONS] = {"connections", "connections", LIMIT_CONNECTION_MEMORY},
    [MEMORY_STATE_GROWTH] = {"state_growth", "existing members and transactions",
                             LIMIT_STATE_GROWTH},
    [MEMORY_FETCH_SESSIONS] = {"fetch_sessions", "fetch sessions", LIMIT_STATE},
    [MEMORY_GROUPS] = {"groups", "groups", LIMIT_STATE},
    [MEMORY_MEMBERS] = {"members", "group members", LIMIT_STATE},
    [MEMORY_OFFSETS] = {"offsets", "committed offsets", LIMIT_STATE},
    [MEMORY_TRANSACTIONAL_IDS] = {"transactional_ids", "transactional ids", LIMIT_STATE},
    [MEMORY_SHARE_SESSIONS] = {"share_sessions", "share sessions", LIMIT_STATE},
    [MEMORY_SHARE_PARTITIONS] = {"share_partitions", "share partitions", LIMIT_STATE},
    [MEMORY_SHARE_STATE] = {"share_state", "share-group state", LIMIT_STATE},
    [MEMORY_PRODUCER_STATE] = {"producer_state", "producer state", LIMIT_STATE},
    [MEMORY_TELEMETRY] = {"telemetry", "client metrics", LIMIT_STATE},
    [MEMORY_REMOTE_SEGMENTS] = {"remote_segments", "metadata of remote segments", LIMIT_STATE},
    [MEMORY_ACCOUNTS] = {"accounts", "accounts", LIMIT_STATE},
};

struct pool {
    int64_t used;
    int64_t refusals;
    int64_t period; /* See memory_spend_reserve(). */
    /* The remaining fields are only for memory. Each account's first bytes count as the reserve. */
    struct shared_limit limit;
    int64_t reserve_used_bytes;
};

struct memory_budget {
    struct env *env; /* NULL once the budget is closed. It is freed with its last account. */
    struct memory_limits limits;
    struct pool pools[SHARED_LIMIT_COUNT];
    int64_t use_bytes[MEMORY_USES];
    int64_t refusals[MEMORY_USES];
    struct memory_account *accounts; /* A hash table keyed by id. It includes `unowned`. */
    struct memory_account *unowned;
    struct logger_limit warnings;
    void (*on_refusal)(struct env *env, const struct memory_refusal *refusal); /* May be NULL. */
};

struct memory_account {
    struct memory_budget *budget;
    int64_t refs;
    int64_t used[SHARED_LIMIT_COUNT];
    int64_t use_bytes[MEMORY_USES];
    struct logger_limit warnings[POOL_COUNT];
    UT_hash_handle hh;
    int64_t id;
    bool is_named; /* False while only stored records have referred to the account. */
    char *name;
    struct {
        bool is_needed;
        struct token_bucket recent; /* Its debt is the recently freed memory. */
        int64_t highest_refused_id;
        int64_t new_id_count;
        int64_t leaks_until_ms;
        struct logger_limit warnings;
    } eviction;
};

static bool is_unowned(const struct memory_account *account)
{
    return account->id == 0;
}

static int64_t reserve_used_by(const struct memory_account *account, enum shared_limit_id id)
{
    return is_unowned(account) ? 0
                               : MIN(account->used[id], account->budget->pools[id].limit.allowance);
}

static void add_bytes(struct memory_account *account, enum memory_use use, int64_t bytes)
{
    enum shared_limit_id id = USES[use].pool;
    struct pool *pool = &account->budget->pools[id];
    pool->reserve_used_bytes -= reserve_used_by(account, id);
    account->used[id] += bytes;
    pool->reserve_used_bytes += reserve_used_by(account, id);
    pool->used += bytes;
    account->use_bytes[use] += bytes;
    account->budget->use_bytes[use] += bytes;
    ASSERT(account->use_bytes[use] >= 0);
}

static void set_account_name(struct memory_account *account, const char *name)
{
    mem_free(account->name);
    account->name = mem_strdup(name);
    add_bytes(account, MEMORY_ACCOUNTS,
              memory_block_bytes(sizeof *account) + memory_block_bytes(strlen(name) + 1) +
                  MEMORY_HASH_ITEM_BYTES - account->use_bytes[MEMORY_ACCOUNTS]);
}

static struct memory_account *account_with_id(struct memory_budget *budget, int64_t id)
{
    struct memory_account *account = HASH_GET(budget->accounts, &id, sizeof id);
    if (account == NULL) {
        char name[32];
        snprintf(name, sizeof name, "owner %016llx", (unsigned long long)id);
        account = mem_zalloc(sizeof *account);
        account->budget = budget;
        account->id = id;
        HASH_ADD(hh, budget->accounts, id, sizeof id, account);
        set_account_name(account, id != 0 ? name : "");
    }
    return account;
}

/* The id is part of stored records. It is the name's FNV-1a hash with the top bits 01, or 11 for an
 * address. A name whose id is taken gets the next one. */
static struct memory_account *account_named(struct memory_budget *budget, const char *name,
                                            bool is_address)
{
    uint64_t hash = UINT64_C(0xcbf29ce484222325);
    for (const char *at = name; *at != '\0'; at++) {
        hash = (hash ^ (uint8_t)*at) * UINT64_C(0x100000001b3);
    }
    uint64_t top = (uint64_t)(is_address ? 3 : 1) << 62;
    for (;; hash++) {
        struct memory_account *account = account_with_id(budget, (int64_t)(hash << 2 >> 2 | top));
        if (!account->is_named) {
            account->is_named = true;
            set_account_name(account, name);
        }
        if (strcmp(account->name, name) == 0) {
            return memory_account_ref(account);
        }
    }
}

int64_t memory_owner_id(const struct memory_account *account)
{
    return account != NULL ? MAX(account->id, 0) : 0;
}

int64_t memory_tenant_id(const struct memory_account *account)
{
    return account != NULL ? account->id : 0;
}

struct memory_account *memory_account_of_owner(const struct env *env, int64_t owner_id)
{
    bool exists = env->memory != NULL && owner_id > 0;
    return exists ? memory_account_ref(account_with_id(env->memory, owner_id)) : NULL;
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
        return account_named(env->memory, principal, false);
    }
    snprintf(name, sizeof name, "User:ANONYMOUS at %s", host);
    return account_named(env->memory, name, true);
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
    mem_free(account->name);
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

bool memory_limit_admits(const struct env *env, struct shared_limit limit,
                         struct shared_limit_use use, int64_t amount)
{
    bool is_admitted = shared_limit_admits(limit, use, amount);
    if (!is_admitted && env != NULL && env->memory != NULL) {
        env->memory->pools[limit.id].refusals++;
    }
    return is_admitted;
}

int64_t memory_limit_refusals(const struct env *env, enum shared_limit_id id)
{
    return env->memory->pools[id].refusals;
}

static struct shared_limit_use use_of_pool(const struct memory_account *account,
                                           const struct pool *pool)
{
    return (struct shared_limit_use){pool->used, account->used[pool->limit.id],
                                     pool->limit.reserve - pool->reserve_used_bytes};
}

bool memory_has_room(const struct memory_account *account, enum memory_use use, int64_t bytes)
{
    if (account == NULL) {
        return true;
    }
    const struct pool *pool = &account->budget->pools[USES[use].pool];
    struct shared_limit limit = pool->limit;
    if (is_unowned(account)) {
        limit.share = limit.total;
        limit.allowance = 0;
    } else if (use == MEMORY_STATE_GROWTH &&
               account->used[LIMIT_STATE] > account->budget->limits.budget_bytes) {
        limit.share = 0; /* Growth loads as state, so each restart would otherwise admit more. */
    }
    return memory_limit_admits(account->budget->env, limit, use_of_pool(account, pool), bytes);
}

bool memory_admit_producer(struct memory_account *account, int64_t producer_id, int64_t bytes)
{
    if (memory_admit(account, MEMORY_PRODUCER_STATE, bytes)) {
        return true;
    }
    struct env *env = account->budget->env;
    if (producer_id > account->eviction.highest_refused_id && env != NULL) {
        account->eviction.highest_refused_id = producer_id;
        if (++account->eviction.new_id_count % LEAK_NEW_IDS == 0) {
            account->eviction.leaks_until_ms = env_now_ms(env) + LEAK_PERIOD_MS;
        }
    }
    return false;
}

bool memory_claim_eviction(struct memory_account *account, int64_t bytes, int64_t expiration_ms)
{
    ASSERT(!is_unowned(account) && bytes > 0 && expiration_ms > 0);
    struct env *env = account->budget->env;
    const struct pool *pool = &account->budget->pools[LIMIT_STATE];
    struct shared_limit_use use = use_of_pool(account, pool);
    int64_t burst_bytes = MAX(pool->limit.share / EVICTION_BURST_DIVISOR, bytes);
    account->eviction.is_needed &= !shared_limit_admits(pool->limit, use, burst_bytes);
    if (!account->eviction.is_needed || env == NULL) {
        return false;
    }
    int64_t now_ms = env_now_ms(env);
    /* Evicting what lies beyond the limit admits no new producer, so it is not counted. */
    struct shared_limit_use after = {use.all - bytes, use.own - bytes, use.reserve_left + bytes};
    if (shared_limit_admits(pool->limit, after, bytes)) {
        struct token_bucket *recent = &account->eviction.recent;
        double rate =
            (double)pool->limit.share / EVICTION_RATE_DIVISOR * 1000 / (double)expiration_ms;
        token_bucket_limit_debt(recent, (double)(burst_bytes + bytes));
        token_bucket_set_rate(recent, rate, 0, now_ms);
        bool is_leaking = now_ms < account->eviction.leaks_until_ms;
        if (-recent->balance >=
            (double)(is_leaking ? burst_bytes / LEAKING_BURST_DIVISOR : burst_bytes)) {
            return false;
        }
        token_bucket_take(recent, (double)bytes);
    }
    if (logger_limit_is_first(&account->eviction.warnings, now_ms, WARNING_INTERVAL_MS)) {
        env_info(env, "evicting idle producers of %.200s, which has reached its memory limit",
                 account->name);
    }
    return true;
}

void memory_budget_observe(struct env *env,
                           void (*on_refusal)(struct env *env, const struct memory_refusal *))
{
    env->memory->on_refusal = on_refusal;
}

void memory_report_refusal(const struct memory_account *account, const char *use,
                           const char *setting)
{
    if (account == NULL || account->budget->env == NULL || account->budget->on_refusal == NULL) {
        return;
    }
    struct memory_refusal refusal = {.use = use, .setting = setting};
    if (account->id < 0) {
        refusal.user = "ANONYMOUS";
        refusal.host = account->name + strlen("User:ANONYMOUS at ");
    } else if (starts_with(account->name, "User:")) {
        refusal.user = account->name + strlen("User:");
    }
    account->budget->on_refusal(account->budget->env, &refusal);
}

void memory_count_slots(struct memory_account *account, enum shared_limit_id id, int64_t change)
{
    if (account != NULL) {
        ASSERT(id > LIMIT_STATE && account->used[id] + change >= 0);
        account->refs += account->used[id] == 0;
        account->used[id] += change;
        account->budget->pools[id].used += change;
        memory_account_unref(account->used[id] == 0 ? account : NULL);
    }
}

bool memory_has_slot(const struct memory_account *account, struct shared_limit limit, int64_t used)
{
    if (account == NULL) {
        return true;
    }
    /* The account counts its connections on all listeners, but the limit may be that of one. */
    struct shared_limit_use use = {.all = used, .own = MIN(account->used[limit.id], used)};
    return memory_limit_admits(account->budget->env, limit, use, 1);
}

static void renew_allowances(struct memory_budget *budget, enum shared_limit_id id)
{
    if (budget->pools[id].used > 0) {
        HASH_FOREACH(account, budget->accounts) {
            memory_count_slots(account, id, -account->used[id]);
        }
    }
}

bool memory_spend_reserve(struct memory_account *account, struct shared_limit limit, int64_t period,
                          int64_t amount)
{
    if (account == NULL) {
        return true;
    }
    struct pool *pool = &account->budget->pools[limit.id];
    if (pool->period != period) {
        pool->period = period;
        renew_allowances(account->budget, limit.id);
    }
    struct shared_limit_use use = {limit.total, account->used[limit.id],
                                   limit.reserve - pool->used};
    bool is_admitted = memory_limit_admits(account->budget->env, limit, use, amount);
    memory_count_slots(account, limit.id, is_admitted ? amount : 0);
    return is_admitted;
}

bool memory_admit_audit(struct memory_account *account, size_t request_bytes)
{
    if (audit_is_backlogged(false)) {
        int64_t size = (int64_t)audit_backlog_max_bytes();
        bool is_admitted = memory_spend_reserve(account, shared_limit_of(LIMIT_AUDIT_BACKLOG, size),
                                                0, AUDIT_OVERHEAD_BYTES + (int64_t)request_bytes);
        if (!is_admitted) {
            memory_report_refusal(account, "changes", shared_limits[LIMIT_AUDIT_BACKLOG].name);
        }
        return is_admitted;
    }
    if (account != NULL) {
        renew_allowances(account->budget, LIMIT_AUDIT_BACKLOG);
    }
    return true;
}

static void report_refusal(struct memory_account *account, enum memory_use use, int64_t bytes)
{
    struct memory_budget *budget = account->budget;
    enum shared_limit_id id = USES[use].pool;
    const struct pool *pool = &budget->pools[id];
    int64_t now_ms = env_now_ms(budget->env);
    bool is_share = !is_unowned(account) && bytes > pool->limit.share - account->used[id];
    const char *setting =
        is_share ? "client.memory.max.bytes.per.principal" : "client.memory.max.bytes";
    /* A request only waits for its memory, and a consumer can fetch without a session. */
    if (id >= LIMIT_BACKLOG && use != MEMORY_FETCH_SESSIONS) {
        memory_report_refusal(account, USES[use].text, setting);
    }
    if (!logger_limit_is_first(&account->warnings[id], now_ms, WARNING_INTERVAL_MS)) {
        return;
    }
    (void)logger_limit_is_first(&budget->warnings, now_ms, WARNING_INTERVAL_MS);
    env_log(budget->env,
            budget->warnings.count <= WARNINGS_PER_INTERVAL ? LOGGER_WARN : LOGGER_DEBUG,
            "%.200s cannot have %lld more bytes of memory for %s: %s %lld of the %lld bytes "
            "for %s. Check the client, or raise %s%s",
            is_unowned(account) ? "the broker" : account->name, (long long)bytes, USES[use].text,
            is_share ? "it uses" : "all clients together use",
            (long long)(is_share ? account->used[id] : pool->used),
            (long long)(is_share ? pool->limit.share : pool->limit.total - pool->limit.reserve),
            id == LIMIT_STATE ? "groups, transactions, producers and fetch sessions" : "that",
            setting, id <= LIMIT_BACKLOG ? " and queued.max.request.bytes" : "");
}

bool memory_admit(struct memory_account *account, enum memory_use use, int64_t bytes)
{
    if (memory_has_room(account, use, bytes)) {
        return true;
    }
    account->budget->refusals[use]++;
    bool has_mostly_producers =
        account->use_bytes[MEMORY_PRODUCER_STATE] > account->used[LIMIT_STATE] / 2;
    account->eviction.is_needed |=
        use == MEMORY_PRODUCER_STATE || (USES[use].pool == LIMIT_STATE && has_mostly_producers);
    if (account->budget->env != NULL) {
        report_refusal(account, use, bytes);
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
    RELEASE_AND_NULL(memory_account_unref, charge->account);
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

static void set_pool_limit(struct memory_budget *budget, enum shared_limit_id id, int64_t bytes,
                           int64_t min_bytes)
{
    struct pool *pool = &budget->pools[id];
    double fraction = (double)budget->limits.share_bytes / (double)budget->limits.budget_bytes;
    if (id < LIMIT_BACKLOG) { /* Other accounts need memory for large requests too. */
        fraction = MIN(fraction, shared_limits[id].share_percent / 100.0);
    }
    pool->limit = shared_limit_of(id, MAX(bytes, 2 * min_bytes));
    pool->limit.share = MAX((int64_t)((double)bytes * fraction), min_bytes);
    pool->limit.allowance =
        MAX(pool->limit.allowance, MIN(pool->limit.reserve / 4, ALLOWANCE_MIN_BYTES));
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
    limits.share_bytes = limits.share_bytes > 0 ? MIN(limits.share_bytes, total)
                                                : shared_limit_of(LIMIT_STATE, total).share;
    budget->limits = limits;
    /* The last sixteenth is for the requests that network threads read ahead. */
    set_pool_limit(budget, LIMIT_PRODUCE_REQUESTS, requests / 32 * 15, 0);
    set_pool_limit(budget, LIMIT_OTHER_REQUESTS, requests / 32 * 4, 0);
    set_pool_limit(budget, LIMIT_LARGE_REQUESTS, requests / 32 * 6, 0);
    set_pool_limit(budget, LIMIT_NODE_REQUESTS, requests / 32 * 2, 0);
    set_pool_limit(budget, LIMIT_LOGIN_REQUESTS, requests / 32, 0);
    set_pool_limit(budget, LIMIT_OVERDRAFTS, requests / 32 * 2, 0);
    set_pool_limit(budget, LIMIT_BACKLOG, backlog, BACKLOG_MIN_BYTES);
    set_pool_limit(budget, LIMIT_CONNECTION_MEMORY, total / 8, CONNECTIONS_MIN_BYTES);
    set_pool_limit(budget, LIMIT_STATE_GROWTH, total / 16, 0);
    set_pool_limit(budget, LIMIT_STATE, total - requests - backlog - total / 8 - total / 16, 0);
}

void memory_budget_configure(struct env *env, struct memory_limits limits)
{
    ASSERT(limits.budget_bytes > 0);
    if (env->memory == NULL) {
        env->memory = mem_zalloc(sizeof *env->memory);
        env->memory->env = env;
        env->memory->unowned = memory_account_ref(account_with_id(env->memory, 0));
    }
    set_limits(env->memory, limits);
}

void memory_budget_close(struct env *env)
{
    struct memory_budget *budget = env->memory;
    if (budget != NULL) {
        renew_allowances(budget, LIMIT_CONNECTION_RATE);
        renew_allowances(budget, LIMIT_AUDIT_BACKLOG);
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
    enum shared_limit_id id = USES[use].pool;
    const struct memory_budget *budget = env->memory;
    return (struct memory_usage){.name = USES[use].name,
                                 .pool_name = shared_limits[id].name,
                                 .bytes = budget->use_bytes[use],
                                 .refusals = budget->refusals[use],
                                 .limit_bytes = budget->pools[id].limit.total,
                                 .share_bytes = budget->pools[id].limit.share};
}

int memory_budget_largest(const struct env *env, struct memory_user *users, int capacity)
{
    int count = 0;
    HASH_FOREACH(each, env->memory->accounts) {
        struct memory_user user = {.name = each->name};
        for (int id = 0; id < POOL_COUNT; id++) {
            user.bytes += each->used[id];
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
