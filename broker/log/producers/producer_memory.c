/* Charges a log's producers and aborted transactions to memory accounts.
 *
 * A producer belongs to the first client that appends for it on this broker. Producers that were
 * loaded or replicated are unowned until then. There is one charge per owner rather than per
 * producer, so that discarding the state does not have to visit every producer. */
#include "broker/log/log_internal.h"
#include "broker/memory/budget.h"

enum {
    ABORTED_TXN_BYTES = 2 * sizeof(struct txn), /* The array grows by doubling. */
    /* A client at its limit may still begin transactions, until it has aborted this many. */
    ABORTED_TXNS_FREE = 64
};

static int64_t bytes_of(size_t producers, size_t aborted)
{
    return (int64_t)(producers * PRODUCER_BYTES + aborted * ABORTED_TXN_BYTES);
}

static void charge_owner(struct producers *p, struct producer_owner *owner)
{
    int64_t bytes = bytes_of(owner->producers, owner->aborted);
    p->owned_bytes += bytes - owner->charge.bytes;
    if (bytes > 0) {
        memory_charge_add(&owner->charge, bytes - owner->charge.bytes);
    } else {
        memory_charge_release(&owner->charge);
    }
}

static void charge_unowned(struct log *log)
{
    struct producers *p = log_edit_producers(log);
    memory_charge_set(&p->unowned, memory_unowned(log->env), MEMORY_PRODUCER_STATE,
                      bytes_of(p->table.count, p->aborted.count) - p->owned_bytes);
}

/* Returns the value of producer.owner for an account. */
static uint32_t find_or_add_owner(struct producers *p, struct memory_account *account)
{
    size_t unused = p->owner_count;
    for (size_t i = 0; i < p->owner_count; i++) {
        if (p->owners[i].charge.account == account) {
            return (uint32_t)i + 1;
        }
        unused = p->owners[i].charge.account == NULL ? i : unused;
    }
    if (unused == p->owner_count) {
        *MEM_PUSH(p->owners, p->owner_count, p->owner_capacity) = (struct producer_owner){0};
    }
    memory_charge_set(&p->owners[unused].charge, account, MEMORY_PRODUCER_STATE, 0);
    return (uint32_t)unused + 1;
}

bool producer_memory_admit(const struct log *log, const struct producer_append *append,
                           struct memory_account *account)
{
    const struct producers *p = log->producers;
    const struct producer *producer = producer_table_find(&p->table, append->id);
    if (producer == NULL) {
        return memory_admit_producer(account, append->id, PRODUCER_BYTES);
    }
    bool may_add_aborted = append->transactional && producer->txn_first_offset < 0 &&
                           producer->owner != 0 &&
                           p->owners[producer->owner - 1].aborted >= ABORTED_TXNS_FREE;
    return !may_add_aborted || memory_admit(account, MEMORY_PRODUCER_STATE, ABORTED_TXN_BYTES);
}

void producer_memory_append(struct log *log, const struct producer_append *append,
                            struct memory_account *account)
{
    struct producers *p = log_edit_producers(log);
    size_t count = p->table.count;
    size_t aborted = p->aborted.count;
    struct producer *producer = producers_update(p, append);
    if (producer->owner == 0 && account != NULL) {
        producer->owner = find_or_add_owner(p, account);
        p->owners[producer->owner - 1].producers++;
    } else if (count == p->table.count && aborted == p->aborted.count) {
        return;
    }
    if (producer->owner != 0) {
        p->owners[producer->owner - 1].aborted += p->aborted.count - aborted;
        charge_owner(p, &p->owners[producer->owner - 1]);
    }
    charge_unowned(log);
}

static bool is_empty(const struct producers *p)
{
    return p->table.count == 0 && p->open.count == 0 && p->aborted.count == 0 &&
           p->ended.count == 0 && !p->damage.found;
}

void producer_memory_recount(struct log *log)
{
    if (is_empty(log->producers)) {
        log_clear_producers(log);
        return;
    }
    struct producers *p = log_edit_producers(log);
    size_t owned = ARRAY_SUM(size_t, item, p->owners, p->owner_count, item->aborted);
    FOR_EACH_MUTABLE(owner, p->owners, p->owner_count) {
        /* Aborted transactions do not record their owner. The unowned ones are the oldest and go
         * first, and after them every owner is relieved in proportion. */
        if (owned > p->aborted.count) {
            owner->aborted = owner->aborted * p->aborted.count / owned;
        }
        charge_owner(p, owner);
    }
    charge_unowned(log);
}
