/* An intrusive, circular, doubly linked list with a sentinel head. An unlinked node points to
 * itself. */
#pragma once

#include "common/base/prelude.h"

struct list {
    struct list *next;
    struct list *prev;
};

static inline void list_init(struct list *l)
{
    l->next = l;
    l->prev = l;
}

static inline bool list_empty(const struct list *l)
{
    return l->next == l;
}

/* Inserts `node` before `l`, which appends it if `l` is the list head. */
static inline void list_push(struct list *l, struct list *node)
{
    node->prev = l->prev;
    node->next = l;
    l->prev->next = node;
    l->prev = node;
}

/* Removes `node` from its list. Removing a node that is already unlinked is harmless. */
static inline void list_remove(struct list *node)
{
    node->prev->next = node->next;
    node->next->prev = node->prev;
    list_init(node);
}

/* Removes and returns the first node, or returns NULL if the list is empty. */
static inline struct list *list_pop(struct list *l)
{
    if (list_empty(l)) {
        return 0;
    }
    struct list *node = l->next;
    list_remove(node);
    return node;
}

/* Moves every node of `from` to the end of `to`. */
static inline void list_splice(struct list *to, struct list *from)
{
    if (list_empty(from)) {
        return;
    }
    from->next->prev = to->prev;
    to->prev->next = from->next;
    from->prev->next = to;
    to->prev = from->prev;
    list_init(from);
}

/* Iterates over a list. The loop body may remove the current node. */
#define LIST_FOREACH(node, head)                                                                   \
    for (struct list *node = (head)->next, *node##_next = node->next; node != (head);              \
         node = node##_next, node##_next = node->next)

/* Declares `item` as a pointer to each `type` that is linked into the list through `member`. The
 * loop body may remove the current item. */
#define LIST_FOREACH_ENTRY(item, head, type, member)                                               \
    for (type *item = LIST_ENTRY_OR_NULL((head)->next, head, type, member), *item##_next = NULL;   \
         item != NULL &&                                                                           \
         (item##_next = LIST_ENTRY_OR_NULL(item->member.next, head, type, member), true);          \
         item = item##_next)
#define LIST_ENTRY_OR_NULL(node, head, type, member)                                               \
    ((node) != (head) ? CONTAINER_OF(node, type, member) : NULL)

/* Removes the first item and runs the loop body for it, until the list is empty. The body may add
 * and remove any items. */
#define LIST_DRAIN(item, head, type, member)                                                       \
    for (type *item = NULL;                                                                        \
         !list_empty(head) && (item = CONTAINER_OF(list_pop(head), type, member), true);)

/* Evaluates to the first `item` of the list for which `condition` holds, or to NULL. */
#define LIST_FIND(item, head, type, member, condition)                                             \
    ({                                                                                             \
        type *item##_found = NULL;                                                                 \
        LIST_FOREACH_ENTRY(item, head, type, member) {                                             \
            if (condition) {                                                                       \
                item##_found = item;                                                               \
                break;                                                                             \
            }                                                                                      \
        }                                                                                          \
        item##_found;                                                                              \
    })
