/* Charges the state of a shard to the memory accounts of clients (broker/memory/account.h).
 *
 * A charge covers one part of the state, such as a group's offsets. Replay keeps its size up to
 * date and never fails. A new charge belongs to the account of the batch that is being replayed,
 * or to the owner that a loaded record names. A handler calls coordinator_admit before it adds to
 * the state. */
#pragma once

#include "broker/coordinator/runtime/coordinator.h"
#include "broker/memory/account.h"

struct coordinator_charge {
    struct memory_charge owned;
    /* The growth that was admitted as MEMORY_STATE_GROWTH. It is the first to be released. */
    struct memory_charge beyond_share;
};

/* Starts an empty charge. */
void coordinator_charge_init(struct coordinator_charge *charge,
                             const struct coordinator_shard *shard, enum memory_use use);
/* Changes the size by `bytes`, which may be negative. */
void coordinator_charge_add(struct coordinator_charge *charge, int64_t bytes);
void coordinator_charge_resize(struct coordinator_charge *charge, int64_t bytes);
/* Ends a charge. Its size must be back at zero, which proves that all changes were counted. */
void coordinator_charge_end(struct coordinator_charge *charge);
/* Gives the charge to `account` if it has no owner. `account` may be NULL. */
void coordinator_charge_adopt(struct coordinator_charge *charge,
                              const struct coordinator_shard *shard,
                              struct memory_account *account);

enum admission {
    ADMIT_NEW, /* A group, member, offset or transactional ID that does not exist yet. */
    /* What an existing one needs to keep working, such as a new assignment. If the client's share
     * is full, it comes from a separate pool that new and loaded state cannot fill. */
    ADMIT_GROWTH,
};

/* Returns true if the charge may grow by `bytes`, which is always so if `bytes` is not positive.
 * Logs a refusal. If `account` is NULL, the charge's owner pays. Otherwise `account` takes over
 * what it enlarges, so a client can neither fill another's share nor pass its own state on. */
bool coordinator_admit(struct coordinator_charge *charge, const struct coordinator_shard *shard,
                       struct memory_account *account, int64_t bytes, enum admission admission);

/* The memory of a copy of a string, which may be NULL. */
int64_t coordinator_string_bytes(const char *text);
/* The memory of a hash table apart from its items, and of one item of `size` bytes. */
int64_t coordinator_table_bytes(const void *head);
int64_t coordinator_item_bytes(size_t size);
