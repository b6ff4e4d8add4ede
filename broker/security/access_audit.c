/* Happy path: the first event of a kind from a principal begins a period. Each distinct event in
 * the period gets a line, and its repetitions are counted. The end of the period writes the counts
 * and forgets the events, so a connection that stays open appears again.
 *
 * Failure modes: a period has a limit on its events and on its memory. Further events are only
 * counted, and two warnings say when that began and how many there were. A period may take a third
 * of the memory that the others leave, so a flood leaves memory for the next principal. Anyone can
 * fail to log in from many addresses, so those periods have memory of their own. */
#include "broker/security/access_audit.h"

#include "broker/config/log_levels.h"
#include "broker/env/audit.h"
#include "broker/env/audit_subject.h"
#include "broker/env/history_event.h"
#include "common/base/config.h"
#include "common/base/hash.h"
#include "common/base/quantity.h"

enum {
    MINUTE_MS = 60000,
    HOUR_MS = HISTORY_ACCESS_PERIOD_MS,
    PRINCIPAL_MAX_BYTES = 400,
    KEY_MAX_BYTES = 1024,
    /* With one entry per set, two topics of a client that shared a set would evict each other in
     * every request. A miss costs about half as much as a small write. */
    CACHE_SETS = 512,
    CACHE_WAYS = 8,
    /* The allocator's header and a share of the hash table's buckets. */
    BLOCK_OVERHEAD_BYTES = 32
};

enum pool_id { POOL_PRINCIPALS, POOL_FAILED_LOGINS, POOL_RECOVERY_LOGINS, POOLS };

/* A period has lines for at most 32 different recovery logins, 32 different failed logins of an
 * address, or 256 different denials of a principal. Only memory limits the other kinds. */
static const struct rule {
    const char *noun;
    enum logger_level enabled_from;
    enum logger_level line_level;
    int32_t period_ms;
    int32_t events_max; /* In one period. */
    enum pool_id pool;
    bool counts_repeats;
} rules[HISTORY_KINDS] = {
    [HISTORY_LOGIN] = {"login", LOGGER_INFO, LOGGER_INFO, HOUR_MS, INT32_MAX, POOL_PRINCIPALS,
                       true},
    [HISTORY_LOGIN_FAILED] = {"failed login", LOGGER_ERROR, LOGGER_WARN, 5 * MINUTE_MS, 32,
                              POOL_FAILED_LOGINS, true},
    [HISTORY_RECOVERY_LOGIN] = {"recovery login", LOGGER_ERROR, LOGGER_WARN, MINUTE_MS, 32,
                                POOL_RECOVERY_LOGINS, true},
    [HISTORY_DENIAL] = {"denial", LOGGER_INFO, LOGGER_WARN, 5 * MINUTE_MS, 256, POOL_PRINCIPALS,
                        true},
    [HISTORY_READ_TOPIC] = {"read", LOGGER_DEBUG, LOGGER_INFO, HOUR_MS, INT32_MAX, POOL_PRINCIPALS,
                            false},
    [HISTORY_WROTE_TOPIC] = {"write", LOGGER_DEBUG, LOGGER_INFO, HOUR_MS, INT32_MAX,
                             POOL_PRINCIPALS, false},
};

struct seen_event {
    UT_hash_handle hh;
    int64_t repeat_count;
    char key[]; /* The subject and the text, each terminated by NUL. */
};

/* The recent events of one kind from one principal, or the failed logins from one address. */
struct period {
    UT_hash_handle hh;
    struct access_audit *audit;
    enum history_kind kind;
    struct env_timer end;
    int64_t end_ms;
    struct seen_event *events;
    size_t bytes;
    int64_t omitted_count;
    char owner[]; /* The subject of the lines about omitted events, and the key in `periods`. */
};

struct access_audit {
    struct env *env;
    enum logger_level level;
    struct period *periods[HISTORY_KINDS];
    struct pool {
        size_t bytes;
        size_t max_bytes;
    } pools[POOLS];
    uint64_t last_client;
    struct cached_use {
        struct access_use use;
        int64_t end_ms;
    } cache[CACHE_SETS][CACHE_WAYS]; /* The newest entry of a set is first. */
};

/* The owner of the period that counts events when the pool is too full for another period. */
static const char OTHER_CLIENTS[] = "further clients";

struct access_audit *access_audit_new(struct env *env, size_t max_bytes)
{
    struct access_audit *audit = mem_zalloc(sizeof *audit);
    audit->env = env;
    audit->pools[POOL_PRINCIPALS].max_bytes = max_bytes / 16 * 13;
    audit->pools[POOL_FAILED_LOGINS].max_bytes = max_bytes / 16 * 2;
    audit->pools[POOL_RECOVERY_LOGINS].max_bytes = max_bytes / 16;
    return audit;
}

/* kafka-configs.sh --entity-type broker-loggers changes the level until the next reload or
 * start. */
void access_audit_set_level(struct access_audit *audit, enum logger_level level)
{
    /* The history claims to be complete from now on, so the next event of each client needs a line
     * even if it had one at the previous level. */
    if (level != audit->level) {
        access_audit_flush(audit);
    }
    audit->level = level;
    history_set_access_level(audit->env, level);
}

enum logger_level access_audit_configured_level(const struct settings *values)
{
    enum logger_level level = LOGGER_INFO;
    bool is_valid = log_levels_parse(settings_string(values, ACCESS_AUDIT_LOGGER), &level);
    ASSERT(is_valid); /* The setting has no other choices. */
    return level;
}

enum logger_level access_audit_level(const struct access_audit *audit)
{
    return audit->level;
}

bool access_audit_is_enabled(const struct access_audit *audit, enum history_kind kind)
{
    ASSERT(rules[kind].noun != NULL);
    return audit->level >= rules[kind].enabled_from;
}

static void write_count(const struct period *period, enum logger_level level, const char *subject,
                        const char *text)
{
    struct audit_batch batch = {0};
    audit_about(&batch, period->kind, HISTORY_OBJECT_NONE, "", 0);
    audit_add(&batch, subject, "%s", text);
    audit_write_access(period->audit->env, &batch, level);
}

static void end_period(struct period *period, bool writes_counts)
{
    struct access_audit *audit = period->audit;
    const struct rule *rule = &rules[period->kind];
    LOCAL_BYTES(text);
    HASH_FOREACH(event, period->events) {
        if (writes_counts && rule->counts_repeats && event->repeat_count > 0) {
            text.size = 0;
            bytes_printf(&text, "%s (%" PRId64 " more time%s in the last %d minute%s)",
                         event->key + strlen(event->key) + 1, QUANTITY(event->repeat_count),
                         QUANTITY(rule->period_ms / MINUTE_MS));
            write_count(period, rule->line_level, event->key, (const char *)text.data);
        }
        HASH_DEL(period->events, event);
        mem_free(event);
    }
    if (writes_counts && period->omitted_count > 0) {
        text.size = 0;
        bytes_printf(&text, "had %" PRId64 " %s%s without a line in the last %d minute%s",
                     period->omitted_count, rule->noun, period->omitted_count > 1 ? "s" : "",
                     QUANTITY(rule->period_ms / MINUTE_MS));
        write_count(period, LOGGER_WARN, period->owner, (const char *)text.data);
    }
    ASSERT(audit->pools[rule->pool].bytes >= period->bytes);
    audit->pools[rule->pool].bytes -= period->bytes;
    env_timer_cancel(audit->env, &period->end);
    HASH_DEL(audit->periods[period->kind], period);
    mem_free(period);
}

static void on_period_end(struct env_timer *timer)
{
    end_period(CONTAINER_OF(timer, struct period, end), true);
}

static void end_all_periods(struct access_audit *audit, bool writes_counts)
{
    for (int kind = 0; kind < HISTORY_KINDS; kind++) {
        HASH_FOREACH(period, audit->periods[kind]) {
            end_period(period, writes_counts);
        }
    }
    memset(audit->cache, 0, sizeof audit->cache);
}

void access_audit_flush(struct access_audit *audit)
{
    end_all_periods(audit, true);
}

void access_audit_free(struct access_audit *audit)
{
    if (audit != NULL) {
        end_all_periods(audit, false);
        mem_free(audit);
    }
}

/* Returns true if a period that has `own_bytes` may take `bytes` more. */
static bool has_room(const struct pool *pool, size_t own_bytes, size_t bytes)
{
    return pool->bytes + bytes + 2 * (own_bytes + bytes) <= pool->max_bytes;
}

static void charge(struct period *period, size_t bytes)
{
    period->bytes += bytes;
    period->audit->pools[rules[period->kind].pool].bytes += bytes;
}

static struct period *find_or_begin_period(struct access_audit *audit,
                                           const struct access_event *event)
{
    const struct rule *rule = &rules[event->kind];
    char name[PRINCIPAL_MAX_BYTES + 1];
    /* The user of a failed login is only a claim. */
    bool is_by_address = event->kind == HISTORY_LOGIN_FAILED;
    snprintf(name, sizeof name, "%s%s", is_by_address ? "clients at " : "",
             is_by_address ? event->host : event->principal);
    if (!is_by_address) {
        audit_subject_mask_addresses(name);
    }
    const char *owner = name;
    struct period *period = HASH_GET(audit->periods[event->kind], owner, strlen(owner));
    size_t bytes = sizeof *period + strlen(owner) + sizeof(UT_hash_table) +
                   HASH_INITIAL_NUM_BUCKETS * sizeof(UT_hash_bucket) +
                   3 * (size_t)BLOCK_OVERHEAD_BYTES;
    if (period == NULL && !has_room(&audit->pools[rule->pool], 0, bytes + KEY_MAX_BYTES)) {
        owner = OTHER_CLIENTS;
        period = HASH_GET(audit->periods[event->kind], owner, strlen(owner));
    }
    if (period == NULL) {
        size_t size = strlen(owner);
        period = mem_zalloc(sizeof *period + size + 1);
        memcpy(period->owner, owner, size + 1);
        period->audit = audit;
        period->kind = event->kind;
        period->end.fire = on_period_end;
        period->end_ms = env_now_ms(audit->env) + rule->period_ms;
        env_timer_set(audit->env, &period->end, period->end_ms);
        HASH_ADD_KEYPTR(hh, audit->periods[event->kind], period->owner, (unsigned)size, period);
        charge(period, bytes);
    }
    return period;
}

/* Writes the subject and its NUL to `out`, and returns their size. */
static size_t format_subject(const struct access_event *event, char out[KEY_MAX_BYTES])
{
    int size = snprintf(out, KEY_MAX_BYTES, "%.*s", PRINCIPAL_MAX_BYTES, event->principal);
    audit_subject_mask_addresses(out);
    size += snprintf(out + size, KEY_MAX_BYTES - (size_t)size, " at %.64s", event->host);
    ASSERT(size > 0 && size < KEY_MAX_BYTES / 2);
    return (size_t)size + 1;
}

/* Events are equal if they have the same principal, address and text. In an hour, one principal
 * gets lines for about 8,000 pairs of address and topic, or fewer if the node is short of
 * memory. */
static bool admit_to_period(struct period *period, const struct access_event *event)
{
    const struct rule *rule = &rules[period->kind];
    char key[KEY_MAX_BYTES];
    size_t size = format_subject(event, key);
    size_t text_size = strnlen(event->text, sizeof key - size - 1);
    memcpy(key + size, event->text, text_size);
    size += text_size;
    key[size++] = '\0';
    struct seen_event *seen = HASH_GET(period->events, key, size);
    if (seen != NULL) {
        seen->repeat_count++;
        return false;
    }
    size_t bytes = sizeof *seen + size + BLOCK_OVERHEAD_BYTES;
    if (HASH_COUNT(period->events) >= (unsigned)rule->events_max ||
        !has_room(&period->audit->pools[rule->pool], period->bytes, bytes)) {
        if (period->omitted_count++ == 0) {
            snprintf(key, sizeof key,
                     "had too many different %ss, so further ones are only counted", rule->noun);
            write_count(period, LOGGER_WARN, period->owner, key);
            if (rule->pool == POOL_PRINCIPALS) {
                history_add_gap(period->audit->env,
                                str_equal(period->owner, OTHER_CLIENTS) ? NULL : period->owner);
            }
        }
        return false;
    }
    seen = mem_zalloc(sizeof *seen + size);
    memcpy(seen->key, key, size);
    HASH_ADD_KEYPTR(hh, period->events, seen->key, (unsigned)size, seen);
    charge(period, bytes);
    return true;
}

bool access_audit_admit(struct access_audit *audit, const struct access_event *event)
{
    return access_audit_is_enabled(audit, event->kind) &&
           admit_to_period(find_or_begin_period(audit, event), event);
}

/* Recovery logins, failed logins and denials are warnings. If 2 MiB of lines wait for the log's
 * reader, further ones are dropped and counted, and only the history has them. */
void access_audit_write(struct access_audit *audit, const struct access_event *event,
                        const char *detail)
{
    char subject[KEY_MAX_BYTES];
    (void)format_subject(event, subject);
    const char *name = event->name != NULL ? event->name : "";
    struct audit_batch batch = {0};
    audit_about(&batch, event->kind, event->object_type, name, strlen(name));
    audit_add(&batch, subject, "%s%s", event->text, detail);
    audit_write_access(audit->env, &batch, rules[event->kind].line_level);
}

bool access_audit_add(struct access_audit *audit, const struct access_event *event)
{
    bool is_admitted = access_audit_admit(audit, event);
    if (is_admitted) {
        access_audit_write(audit, event, "");
    }
    return is_admitted;
}

uint64_t access_audit_new_client(struct access_audit *audit)
{
    return ++audit->last_client;
}

/* Topic ids are random. An eviction only costs a lookup in the period. */
static size_t set_of(const struct access_use *use)
{
    uint64_t topic_bits;
    memcpy(&topic_bits, (const uint8_t *)&use->topic_id + sizeof topic_bits, sizeof topic_bits);
    return (topic_bits + 2 * use->client + (use->kind == HISTORY_WROTE_TOPIC)) % CACHE_SETS;
}

bool access_audit_is_due(const struct access_audit *audit, const struct access_use *use)
{
    if (audit->level < rules[use->kind].enabled_from) {
        return false;
    }
    const struct cached_use *set = audit->cache[set_of(use)];
    for (size_t i = 0; use->client != 0 && i < CACHE_WAYS; i++) {
        if (set[i].use.client == use->client && set[i].use.kind == use->kind &&
            uuid_equal(&set[i].use.topic_id, &use->topic_id)) {
            return env_now_ms(audit->env) >= set[i].end_ms;
        }
    }
    return true;
}

void access_audit_add_use(struct access_audit *audit, const struct access_use *use,
                          const struct access_event *event)
{
    ASSERT(use->kind == event->kind && access_audit_is_enabled(audit, event->kind));
    struct period *period = find_or_begin_period(audit, event);
    struct cached_use *set = audit->cache[set_of(use)];
    memmove(set + 1, set, (CACHE_WAYS - 1) * sizeof *set);
    set[0] = (struct cached_use){*use, period->end_ms};
    if (admit_to_period(period, event)) {
        access_audit_write(audit, event, "");
    }
}
