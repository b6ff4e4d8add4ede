/* The limits on the memory of all accounts together, and of each one. Event-loop thread only.
 *
 * The budget is divided into pools, so that one kind of use cannot starve another: a client whose
 * groups fill its share can still connect, produce and fetch. A quarter of the budget, or
 * queued.max.request.bytes if that is less, is for requests. Up to an eighth is for the backlog of
 * delayed requests and unread responses, an eighth for connections, and the rest for state. A
 * sixteenth of the budget is held back from state for MEMORY_STATE_GROWTH.
 *
 * A principal's share is divided in the same proportions, but never exceeds half of a pool for
 * requests. An eighth of each pool is reserved for
 * accounts that use little of it, whatever the others and the unowned data hold. */
#pragma once

#include "broker/memory/account.h"
#include "broker/memory/shared_limits.h"

struct memory_limits {
    int64_t budget_bytes;  /* client.memory.max.bytes; positive */
    int64_t share_bytes;   /* client.memory.max.bytes.per.principal; the default unless positive */
    int64_t request_bytes; /* queued.max.request.bytes; no limit of its own unless positive */
};

/* Creates the budget of `env`, or changes its limits. Existing charges stay. */
void memory_budget_configure(struct env *env, struct memory_limits limits);
/* Removes the budget from `env`. Charges and accounts may still be released afterwards. */
void memory_budget_close(struct env *env);

/* Like shared_limit_admits(), but counts a refusal if `env` has a budget. */
bool memory_limit_admits(const struct env *env, struct shared_limit limit,
                         struct shared_limit_use use, int64_t amount);

/* An account also counts its use of limits that are not memory. It exists while it has any. As in
 * account.h, a NULL account admits everything. */
void memory_count_slots(struct memory_account *account, enum shared_limit_id id, int64_t change);
/* Returns true if the account may take another slot while all clients together have `used`. */
bool memory_has_slot(const struct memory_account *account, struct shared_limit limit, int64_t used);
/* For a limit of which only the reserve is left: takes `amount` from the account's allowance, or
 * returns false. All allowances are renewed when `period` differs from that of the last call. */
bool memory_spend_reserve(struct memory_account *account, struct shared_limit limit, int64_t period,
                          int64_t amount);
/* Returns true if the account may begin an audited change (broker/env/audit.h). Its lines do not
 * exist yet, so `request_bytes` stands for their size. */
bool memory_admit_audit(struct memory_account *account, size_t request_bytes);

/* Tells the budget's observer that `setting` has refused the account more of `use`. */
void memory_report_refusal(const struct memory_account *account, const char *use,
                           const char *setting);

/* memory_admit() for the state of a new producer. The refused ids show whether a leak goes on. */
bool memory_admit_producer(struct memory_account *account, int64_t producer_id, int64_t bytes);
/* Returns true if the caller must evict an idle producer of `bytes` that the account owns, and
 * reduce its charge at once. `expiration_ms` is producer.id.expiration.ms.
 *
 * Eviction begins when the account is refused memory, and ends when a sixteenth of its share is
 * free. Followers do not know a producer's owner, and keep it until it expires. To keep a lasting
 * leak from exhausting their memory, eviction frees only that sixteenth at once, and then a tenth
 * of the share per `expiration_ms`. Most of the sixteenth is held back while the leak goes on. */
bool memory_claim_eviction(struct memory_account *account, int64_t bytes, int64_t expiration_ms);

/* The following functions require a budget. */

/* A refusal that fails a client's request or connection, instead of only delaying it. */
struct memory_refusal {
    const char *user;
    const char *host; /* NULL unless the user is ANONYMOUS. */
    const char *use;
    const char *setting;
};

/* Sets the function that is told of each such refusal. The strings last only for the call. */
void memory_budget_observe(struct env *env,
                           void (*on_refusal)(struct env *env, const struct memory_refusal *));

/* Returns how often the limit has refused or delayed a principal. */
int64_t memory_limit_refusals(const struct env *env, enum shared_limit_id id);

/* Returns the limits in effect, with the defaults filled in. */
struct memory_limits memory_budget_limits(const struct env *env);

struct memory_usage {
    const char *name; /* The use as a metric label, such as "fetch_sessions". */
    const char *pool_name;
    int64_t bytes;
    int64_t refusals;
    int64_t limit_bytes; /* The limits of the use's pool, for all accounts and for one. */
    int64_t share_bytes;
};

struct memory_usage memory_budget_usage(const struct env *env, enum memory_use use);

struct memory_user {
    /* "User:alice" or "User:ANONYMOUS at 10.0.0.7", or "" for unowned data, or "owner ID" for
     * loaded data whose principal has not connected. It is valid until an account changes. */
    const char *name;
    int64_t bytes;
};

/* Stores the accounts that use the most, in descending order, and returns their number. */
int memory_budget_largest(const struct env *env, struct memory_user *users, int capacity);
