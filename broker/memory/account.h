/* Charges the memory that clients make the broker keep to their accounts. Event-loop thread only.
 *
 * Each principal has an account; for User:ANONYMOUS, each address has one. An object that a client
 * can create embeds a struct memory_charge. Setting a charge never fails, so stored data always
 * loads. The limits apply earlier: a handler calls memory_admit() before it adds anything, and
 * returns Kafka's fitting error if that fails.
 *
 *     if (!memory_admit(call->account, MEMORY_GROUPS, bytes)) { return an error; }
 *     ...
 *     memory_charge_set(&group->charge, call->account, MEMORY_GROUPS, bytes);
 *     ...
 *     memory_charge_release(&group->charge);
 *
 * Loaded data that names no owner is charged to memory_unowned() until a client next changes it.
 *
 * Every function accepts a NULL account, which admits everything and counts nothing, so a test
 * without a broker needs no setup. budget.h has the limits, and sets them up. */
#pragma once

#include "common/base/prelude.h"

struct env;
struct memory_account;

enum memory_use {
    MEMORY_PRODUCE_REQUESTS,
    MEMORY_OTHER_REQUESTS,
    MEMORY_LARGE_REQUESTS, /* Requests of any API that exceed 8 MiB. */
    MEMORY_NODE_REQUESTS,  /* Requests from other nodes. */
    MEMORY_LOGIN_REQUESTS, /* Requests of clients that have not authenticated yet. */
    MEMORY_OVERDRAFTS,     /* Requests that were admitted beyond a limit, to avoid a deadlock. */
    MEMORY_DELAYED_REQUESTS,
    MEMORY_RESPONSES,
    MEMORY_CONNECTIONS,
    /* What existing members and transactions need when the limit on state is reached. */
    MEMORY_STATE_GROWTH,
    /* The remaining uses are state. They have one limit together, which traffic does not affect. */
    MEMORY_FETCH_SESSIONS,
    MEMORY_GROUPS,
    MEMORY_MEMBERS,
    MEMORY_OFFSETS,
    MEMORY_TRANSACTIONAL_IDS,
    MEMORY_SHARE_SESSIONS,
    MEMORY_SHARE_PARTITIONS,
    MEMORY_SHARE_STATE,
    MEMORY_PRODUCER_STATE,
    MEMORY_TELEMETRY,
    MEMORY_REMOTE_SEGMENTS,
    MEMORY_ACCOUNTS,
    MEMORY_USES
};

/* Returns the account of data without a known owner. It counts towards the budget and has no share.
 * The result is borrowed, and is NULL if `env` has no budget. */
struct memory_account *memory_unowned(const struct env *env);
/* Returns a new reference to the account of a principal ("User:alice") at a numeric address, or
 * NULL if `env` has no budget. This is a hash lookup; requests and calls carry their account. */
struct memory_account *memory_account_of(const struct env *env, const char *principal,
                                         const char *host);
/* Returns the number that names a principal's account on every node and in stored records. It is 0
 * for memory_unowned() and for User:ANONYMOUS, whose addresses do not last. */
int64_t memory_owner_id(const struct memory_account *account);
/* Like memory_owner_id(), but also tells the addresses of User:ANONYMOUS apart. */
int64_t memory_tenant_id(const struct memory_account *account);
/* Like memory_account_of(), for a memory_owner_id(). Returns NULL for 0. */
struct memory_account *memory_account_of_owner(const struct env *env, int64_t owner_id);
struct memory_account *memory_account_ref(struct memory_account *account);
void memory_account_unref(struct memory_account *account);
/* Returns the bytes that are charged to the account for one use. */
int64_t memory_account_bytes(const struct memory_account *account, enum memory_use use);

/* Returns true if the account may grow by `bytes`, which is always so if `bytes` is not positive.
 * Nothing is reserved. A refusal is counted, and is logged at a limited rate with the principal,
 * the use and the setting to raise. */
bool memory_admit(struct memory_account *account, enum memory_use use, int64_t bytes);
/* Like memory_admit(), but neither counts nor logs a refusal. */
bool memory_has_room(const struct memory_account *account, enum memory_use use, int64_t bytes);

/* A zeroed charge is empty. It may be moved but not copied. Read its fields, but do not set them.
 */
struct memory_charge {
    struct memory_account *account; /* The charge holds a reference. */
    int64_t bytes : 56;
    unsigned use : 8;
};

/* Replaces the charge's account, use and size. */
void memory_charge_set(struct memory_charge *charge, struct memory_account *account,
                       enum memory_use use, int64_t bytes);
/* Changes the size by `bytes`, which may be negative. The size must not fall below zero. */
void memory_charge_add(struct memory_charge *charge, int64_t bytes);
/* Empties the charge. Does nothing if it is already empty. */
void memory_charge_release(struct memory_charge *charge);

/* Returns the memory that one allocation of `size` bytes occupies, with malloc's overhead. */
static inline int64_t memory_block_bytes(size_t size)
{
    return size < 24 ? 32 : (int64_t)((size + 8 + 15) & ~(size_t)15);
}

/* What uthash allocates besides the items: for a table that is not empty, and for each item. */
enum { MEMORY_HASH_TABLE_BYTES = 608, MEMORY_HASH_ITEM_BYTES = 16 };
