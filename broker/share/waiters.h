/* The members that wait for records of one share partition, in the order in which they are offered
 * records. No operation visits the waiters that it does not return. */
#pragma once

#include "common/base/list.h"
#include "common/base/min_heap.h"

/* The owner embeds this, and sets it up with share_waiter_init(). The fields are private. */
struct share_waiter {
    struct list list_node;
    struct heap_node heap_node;
    int64_t wake_bytes; /* 0 unless it waits for records. */
};

struct share_waiters {
    struct list reading; /* They wait for the end of a read of the log. */
    /* They have seen the partition since the last offer began. That offer passes them over, because
     * a member that could not take its records would otherwise be woken for them again and again.
     */
    struct list recent;
    struct heap earlier; /* The others, by wake_bytes and then by the start of their wait. */
};

void share_waiter_init(struct share_waiter *waiter);
void share_waiters_init(struct share_waiters *waiters);
/* No waiter may remain. */
void share_waiters_free(struct share_waiters *waiters);

/* Makes `waiter` wait until `wake_bytes`, a positive number, are available. It keeps its place if
 * it already waits for that many. */
void share_waiters_add(struct share_waiters *waiters, struct share_waiter *waiter,
                       int64_t wake_bytes);
/* Makes `waiter` wait for the end of the read instead. */
void share_waiters_add_reader(struct share_waiters *waiters, struct share_waiter *waiter);
/* Ends the wait, if there is one. */
void share_waiters_remove(struct share_waiters *waiters, struct share_waiter *waiter);

/* Call this after a change of the partition that has left records available. */
void share_waiters_begin_offer(struct share_waiters *waiters);
/* Returns the bytes that the first waiter of the offer needs, or -1 if there is none. */
int64_t share_waiters_next_bytes(const struct share_waiters *waiters);
/* Removes and returns that waiter, which must exist. */
struct share_waiter *share_waiters_pop(struct share_waiters *waiters);
/* Removes and returns a waiter for the read, or returns NULL. */
struct share_waiter *share_waiters_pop_reader(struct share_waiters *waiters);
