/* The recent failures of clients, by kind, client, object and error. Event-loop thread only.
 *
 * Each kind has one set of entries for known users, and one for clients without a user. An entry is
 * replaced only after its failures have ended, and an owner (a user, or else a host) has at most a
 * quarter of a set. Further failures are counted in the set's shared entry, so no client can hide
 * another's failures. A failure that repeats is recorded once in the node's history.
 */
#pragma once

#include "broker/memory/budget.h"
#include "common/wire/client_failure.h"
#include "common/wire/wire.h"

enum { FAILURE_SET_ENTRIES = 16, FAILURE_NAME_BYTES = 256, FAILURE_WORD_BYTES = 96 };

/* One failure. The strings are copied and truncated, and may be NULL if they are unknown. */
struct client_failure {
    enum client_failure_kind kind;
    const char *user; /* Only a user that exists: a mistyped name may be a password. */
    const char *host;
    struct wire_str client_id;
    int8_t resource_type; /* The enum acl_resource_type that protects `object`, or 0. */
    struct wire_str object;
    const char *error;  /* Kafka's name of the error, or the setting of a limit or quota. */
    const char *detail; /* It does not distinguish entries, and must not name `object`. */
    int32_t lasts_ms;   /* How long the client remains affected without another request. */
};

/* Times are those of env_now_ms(). The strings are those of the latest failure, or empty. */
struct failure_entry {
    uint64_t key;
    uint64_t owner;
    enum client_failure_kind kind;
    int8_t resource_type;
    bool is_shared; /* The count includes other clients, objects or errors. */
    bool is_recorded;
    int64_t count;
    int64_t first_ms;
    int64_t continuous_since_ms;
    int64_t last_ms; /* It includes lasts_ms, so it may be in the future. */
    char user[FAILURE_NAME_BYTES];
    char host[FAILURE_WORD_BYTES];
    char client_id[FAILURE_WORD_BYTES];
    char object[FAILURE_NAME_BYTES];
    char error[FAILURE_WORD_BYTES];
    char detail[FAILURE_NAME_BYTES];
};

/* Counts a failure in env->counters, unless that is NULL. */
void failure_table_add(struct env *env, const struct client_failure *failure);
/* The observer for memory_budget_observe(). */
void failure_table_add_refusal(struct env *env, const struct memory_refusal *refusal);
/* Iterates over the entries of the last ten minutes; *position starts at 0. Returns NULL after the
 * last one. An entry is valid until the next failure. */
const struct failure_entry *failure_table_next(const struct env *env, int *position);
enum client_failure_state failure_entry_state(const struct failure_entry *entry, int64_t now_ms);
int failure_table_count_continuous(const struct env *env, enum client_failure_kind kind);
