#include "broker/metrics/failure_table.h"

#include "broker/env/history_event.h"
#include "broker/metrics/counters.h"
#include "common/base/hash.h"
#include "common/acl/acl.h"
#include "common/base/utf8.h"

enum {
    OWNER_ENTRIES = FAILURE_SET_ENTRIES / 4,
    SET_SIZE = FAILURE_SET_ENTRIES + 1, /* The last entry is the shared one. */
    TABLE_SIZE = 2 * CLIENT_FAILURE_KINDS * SET_SIZE,
    REPEATED_MS = 5000,
    /* Continuous failures last longer than a failover, and have no long pause. */
    CONTINUOUS_MS = 15000,
    CONTINUOUS_PAUSE_MS = 10000,
    ENDED_MS = 45000, /* This exceeds the clients' default request.timeout.ms. */
    LISTED_MS = 600000
};

enum client_failure_state failure_entry_state(const struct failure_entry *entry, int64_t now_ms)
{
    if (entry->count == 0 || now_ms - entry->last_ms > ENDED_MS) {
        return CLIENT_FAILURE_ENDED;
    }
    if (now_ms - entry->last_ms <= CONTINUOUS_PAUSE_MS &&
        entry->last_ms - entry->continuous_since_ms >= CONTINUOUS_MS) {
        return CLIENT_FAILURE_CONTINUOUS;
    }
    return entry->last_ms - entry->first_ms >= REPEATED_MS ? CLIENT_FAILURE_REPEATED
                                                           : CLIENT_FAILURE_BRIEF;
}

static uint64_t hash_name(struct wire_str name)
{
    return name.size > 0 ? hash_bytes(name.data, (size_t)MIN(name.size, FAILURE_NAME_BYTES)) : 0;
}

static void copy_name(char *to, size_t capacity, struct wire_str from)
{
    size_t size = from.size > 0 ? utf8_prefix_size(from.data, (size_t)from.size, capacity - 1) : 0;
    memcpy(to, size > 0 ? from.data : "", size);
    to[size] = '\0';
}

/* Returns the key's entry, or else the oldest that `owner` may replace, or else the shared one. */
static struct failure_entry *choose_entry(struct failure_entry *set, uint64_t key, uint64_t owner,
                                          int64_t now_ms)
{
    int owned = ARRAY_SUM(int, it, set, FAILURE_SET_ENTRIES, it->count > 0 && it->owner == owner);
    struct failure_entry *oldest = NULL;
    FOR_EACH_MUTABLE(entry, set, FAILURE_SET_ENTRIES) {
        if (entry->key == key) {
            return entry;
        }
        if (failure_entry_state(entry, now_ms) == CLIENT_FAILURE_ENDED &&
            (owned < OWNER_ENTRIES || (entry->count > 0 && entry->owner == owner)) &&
            (oldest == NULL || entry->last_ms < oldest->last_ms)) {
            oldest = entry;
        }
    }
    return oldest != NULL ? oldest : &set[FAILURE_SET_ENTRIES];
}

/* Returns the entry that counts `failure`, with that failure's strings. */
static struct failure_entry *enter_failure(struct failure_entry *table,
                                           const struct client_failure *failure, int64_t now_ms)
{
    bool has_user = failure->user != NULL;
    bool is_named = has_user && strcmp(failure->user, "ANONYMOUS") != 0;
    uint64_t owner = hash_name(wire_str(is_named ? failure->user : failure->host));
    uint64_t parts[] = {owner, hash_name(wire_str(failure->host)), hash_name(failure->client_id),
                        hash_name(failure->object), hash_name(wire_str(failure->error))};
    uint64_t key = hash_bytes(parts, sizeof parts);
    size_t set = 2 * (size_t)failure->kind + !has_user;
    struct failure_entry *entry = choose_entry(&table[set * SET_SIZE], key, owner, now_ms);
    /* A client that retries slowly, or tries the brokers in turn, continues its entry. */
    bool recurs = entry->key == key && now_ms - entry->last_ms <= LISTED_MS;
    if (!recurs && failure_entry_state(entry, now_ms) == CLIENT_FAILURE_ENDED) {
        *entry = (struct failure_entry){.key = key,
                                        .owner = owner,
                                        .kind = failure->kind,
                                        .first_ms = now_ms,
                                        .continuous_since_ms = now_ms};
    }
    entry->is_shared |= entry->key != key;
    entry->resource_type = failure->resource_type;
    copy_name(entry->user, sizeof entry->user, wire_str(failure->user));
    copy_name(entry->host, sizeof entry->host, wire_str(failure->host));
    copy_name(entry->client_id, sizeof entry->client_id, failure->client_id);
    copy_name(entry->object, sizeof entry->object, failure->object);
    copy_name(entry->error, sizeof entry->error, wire_str(failure->error));
    copy_name(entry->detail, sizeof entry->detail, wire_str(failure->detail));
    return entry;
}

static void record_entry(struct env *env, const struct failure_entry *entry)
{
    struct err_text principal;
    err_set(&principal, "User:%s%s%s", entry->user[0] != '\0' ? entry->user : "ANONYMOUS",
            entry->host[0] != '\0' ? " at " : "", entry->host);
    struct history_event event = {
        .kind = HISTORY_CLIENT_PROBLEM,
        .principal = entry->user[0] != '\0' || entry->host[0] != '\0' ? principal.text : NULL};
    if (entry->resource_type == ACL_TOPIC || entry->resource_type == ACL_GROUP) {
        event.object_type =
            entry->resource_type == ACL_TOPIC ? HISTORY_OBJECT_TOPIC : HISTORY_OBJECT_GROUP;
        event.name = entry->object;
    }
    /* The history does not apply the ACLs of transactional ids. */
    const char *object =
        entry->resource_type == ACL_TRANSACTIONAL_ID ? "a transactional id" : entry->object;
    history_record(env, &event, "%s, repeatedly: %s for %s%s%s%s%s",
                   client_failure_kind_name(entry->kind), entry->error, object,
                   entry->client_id[0] != '\0' ? ", client " : "", entry->client_id,
                   entry->detail[0] != '\0' ? "; " : "", entry->detail);
}

void failure_table_add(struct env *env, const struct client_failure *failure)
{
    ASSERT(failure->kind < CLIENT_FAILURE_KINDS && failure->lasts_ms >= 0);
    struct counters *counters = env->counters;
    if (counters == NULL) {
        return;
    }
    if (counters->failures == NULL) {
        counters->failures = mem_zalloc(TABLE_SIZE * sizeof *counters->failures);
    }
    int64_t now_ms = env_now_ms(env);
    struct failure_entry *entry = enter_failure(counters->failures, failure, now_ms);
    if (now_ms - entry->last_ms > CONTINUOUS_PAUSE_MS) {
        entry->continuous_since_ms = now_ms;
    }
    entry->count++;
    entry->last_ms = MAX(entry->last_ms, now_ms + failure->lasts_ms);
    if (!entry->is_recorded && failure_entry_state(entry, now_ms) >= CLIENT_FAILURE_REPEATED) {
        entry->is_recorded = true;
        record_entry(env, entry);
    }
}

void failure_table_add_refusal(struct env *env, const struct memory_refusal *refusal)
{
    failure_table_add(env, &(struct client_failure){.kind = CLIENT_FAILURE_LIMIT,
                                                    .user = refusal->user,
                                                    .host = refusal->host,
                                                    .object = wire_str(refusal->use),
                                                    .error = refusal->setting});
}

const struct failure_entry *failure_table_next(const struct env *env, int *position)
{
    while (env->counters->failures != NULL && *position < TABLE_SIZE) {
        const struct failure_entry *entry = &env->counters->failures[(*position)++];
        if (entry->count > 0 && env_now_ms(env) - entry->last_ms <= LISTED_MS) {
            return entry;
        }
    }
    return NULL;
}

int failure_table_count_continuous(const struct env *env, enum client_failure_kind kind)
{
    const struct failure_entry *table = env->counters->failures;
    return table == NULL ? 0
                         : ARRAY_SUM(int, it, table, TABLE_SIZE,
                                     it->kind == kind && failure_entry_state(it, env_now_ms(env)) ==
                                                             CLIENT_FAILURE_CONTINUOUS);
}
