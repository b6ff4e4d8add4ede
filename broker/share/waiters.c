#include "broker/share/waiters.h"

void share_waiter_init(struct share_waiter *waiter)
{
    *waiter = (struct share_waiter){0};
    list_init(&waiter->list_node);
}

void share_waiters_init(struct share_waiters *waiters)
{
    *waiters = (struct share_waiters){0};
    list_init(&waiters->reading);
    list_init(&waiters->recent);
}

void share_waiters_free(struct share_waiters *waiters)
{
    ASSERT(list_empty(&waiters->reading) && list_empty(&waiters->recent));
    heap_free(&waiters->earlier);
}

void share_waiters_remove(struct share_waiters *waiters, struct share_waiter *waiter)
{
    list_remove(&waiter->list_node);
    if (heap_node_linked(&waiter->heap_node)) {
        heap_remove(&waiters->earlier, &waiter->heap_node);
    }
    waiter->wake_bytes = 0;
}

void share_waiters_add(struct share_waiters *waiters, struct share_waiter *waiter,
                       int64_t wake_bytes)
{
    ASSERT(wake_bytes > 0);
    if (waiter->wake_bytes != wake_bytes) {
        share_waiters_remove(waiters, waiter);
        waiter->wake_bytes = wake_bytes;
        list_push(&waiters->recent, &waiter->list_node);
    }
}

void share_waiters_add_reader(struct share_waiters *waiters, struct share_waiter *waiter)
{
    share_waiters_remove(waiters, waiter);
    list_push(&waiters->reading, &waiter->list_node);
}

void share_waiters_begin_offer(struct share_waiters *waiters)
{
    LIST_DRAIN(waiter, &waiters->recent, struct share_waiter, list_node) {
        heap_push(&waiters->earlier, &waiter->heap_node, waiter->wake_bytes);
    }
}

int64_t share_waiters_next_bytes(const struct share_waiters *waiters)
{
    const struct heap_node *first = heap_first(&waiters->earlier);
    return first != NULL ? first->key : -1;
}

struct share_waiter *share_waiters_pop(struct share_waiters *waiters)
{
    struct heap_node *first = heap_first(&waiters->earlier);
    ASSERT(first != NULL);
    struct share_waiter *waiter = CONTAINER_OF(first, struct share_waiter, heap_node);
    share_waiters_remove(waiters, waiter);
    return waiter;
}

struct share_waiter *share_waiters_pop_reader(struct share_waiters *waiters)
{
    struct list *node = list_pop(&waiters->reading);
    return node != NULL ? CONTAINER_OF(node, struct share_waiter, list_node) : NULL;
}
