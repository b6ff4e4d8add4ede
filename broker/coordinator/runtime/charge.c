#include "broker/coordinator/runtime/charge.h"

static enum memory_use use_of(const struct coordinator_charge *charge)
{
    return (enum memory_use)charge->owned.use;
}

static int64_t size_of(const struct coordinator_charge *charge)
{
    return (int64_t)charge->owned.bytes + charge->beyond_share.bytes;
}

static bool is_unowned(const struct coordinator_charge *charge,
                       const struct coordinator_shard *shard)
{
    return charge->owned.account == memory_unowned(shard->coordinator->env);
}

void coordinator_charge_init(struct coordinator_charge *charge,
                             const struct coordinator_shard *shard, enum memory_use use)
{
    struct memory_account *owner = shard->replay_account;
    *charge = (struct coordinator_charge){0};
    memory_charge_set(&charge->owned,
                      owner != NULL ? owner : memory_unowned(shard->coordinator->env), use, 0);
}

void coordinator_charge_add(struct coordinator_charge *charge, int64_t bytes)
{
    if (charge->beyond_share.account != NULL) {
        int64_t least = -(int64_t)charge->beyond_share.bytes;
        int64_t part = bytes > least ? bytes : least;
        memory_charge_add(&charge->beyond_share, part);
        bytes -= part;
    }
    memory_charge_add(&charge->owned, bytes);
}

void coordinator_charge_resize(struct coordinator_charge *charge, int64_t bytes)
{
    coordinator_charge_add(charge, bytes - size_of(charge));
}

void coordinator_charge_end(struct coordinator_charge *charge)
{
    ASSERT(size_of(charge) == 0);
    memory_charge_release(&charge->owned);
    memory_charge_release(&charge->beyond_share);
}

void coordinator_charge_adopt(struct coordinator_charge *charge,
                              const struct coordinator_shard *shard, struct memory_account *account)
{
    if (account != NULL && account != charge->owned.account && is_unowned(charge, shard)) {
        memory_charge_set(&charge->owned, account, use_of(charge), charge->owned.bytes);
    }
}

/* Returns the bytes that `account` would gain by taking over `part`. */
static int64_t bytes_to_take(const struct memory_charge *part, const struct memory_account *account)
{
    return part->account != account ? part->bytes : 0;
}

bool coordinator_admit(struct coordinator_charge *charge, const struct coordinator_shard *shard,
                       struct memory_account *account, int64_t bytes, enum admission admission)
{
    if (bytes <= 0) {
        coordinator_charge_adopt(charge, shard, account);
        return true;
    }
    account = account != NULL ? account : charge->owned.account;
    struct memory_charge *beyond = &charge->beyond_share;
    int64_t needed = bytes + beyond->bytes +
                     (is_unowned(charge, shard) ? 0 : bytes_to_take(&charge->owned, account));
    if (admission == ADMIT_GROWTH && !memory_has_room(account, use_of(charge), needed) &&
        memory_has_room(account, MEMORY_STATE_GROWTH, bytes + bytes_to_take(beyond, account))) {
        memory_charge_set(beyond, account, MEMORY_STATE_GROWTH, beyond->bytes);
        coordinator_charge_adopt(charge, shard, account);
        return true;
    }
    if (!memory_admit(account, use_of(charge), needed)) {
        return false;
    }
    memory_charge_set(&charge->owned, account, use_of(charge), size_of(charge));
    memory_charge_release(beyond);
    return true;
}

int64_t coordinator_string_bytes(const char *text)
{
    return text != NULL ? memory_block_bytes(strlen(text) + 1) : 0;
}

int64_t coordinator_table_bytes(const void *head)
{
    return head != NULL ? MEMORY_HASH_TABLE_BYTES : 0;
}

int64_t coordinator_item_bytes(size_t size)
{
    return memory_block_bytes(size) + MEMORY_HASH_ITEM_BYTES;
}
