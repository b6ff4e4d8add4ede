/* A sorted array for each segment. A directory that has too many spans drops whole arrays. */
#include "broker/log/state/checked_spans.h"

#include "common/base/cpu_cache.h"

void checked_span_budget_init(struct checked_span_budget *budget)
{
    *budget = (struct checked_span_budget){.max_capacity = CHECKED_SPANS_MAX};
    list_init(&budget->segments);
}

/* Returns false if `next` has to be a span of its own. */
static bool merge_span(struct checked_span *span, const struct checked_span *next)
{
    ASSERT(span->next_offset <= next->offset && span->position + span->size <= next->position);
    if (span->position + span->size != next->position || span->was_appended != next->was_appended ||
        (int64_t)span->size + next->size > CHECKED_SPAN_BYTES) {
        return false;
    }
    span->next_offset = next->next_offset;
    span->checked_ms = MIN(span->checked_ms, next->checked_ms);
    span->size = (uint32_t)(span->size + next->size) & INT32_MAX;
    return true;
}

void checked_span_list_add(struct checked_span_list *list, const struct checked_span *span)
{
    if (list->count == 0 || !merge_span(&list->items[list->count - 1], span)) {
        *MEM_PUSH(list->items, list->count, list->capacity) = *span;
    }
}

void checked_spans_prefetch(const struct checked_spans *spans)
{
    if (spans != NULL && spans->list.count > 0) {
        cpu_cache_load(&spans->list.items[spans->list.count - 1], sizeof(struct checked_span));
    }
}

size_t checked_spans_find(const struct checked_spans *spans, int64_t offset)
{
    const struct checked_span_list *list = &spans->list;
    if (list->count == 0 || list->items[list->count - 1].next_offset <= offset) {
        return list->count; /* This is the case of each append. */
    }
    return BISECT(i, list->count, list->items[i].next_offset <= offset);
}

/* Allocates `count` more spans, and charges them to the budget. */
static void reserve_spans(struct checked_spans *spans, size_t count)
{
    struct checked_span_list *list = &spans->list;
    if (list->count + count > list->capacity) {
        size_t capacity = MAX(list->count + count, list->capacity + list->capacity / 2);
        list->items = mem_realloc(list->items, capacity * sizeof *list->items);
        spans->budget->capacity += capacity - list->capacity;
        list->capacity = capacity;
    }
    list_remove(&spans->node);
    list_push(&spans->budget->segments, &spans->node);
}

void checked_spans_insert(struct checked_spans **spans, struct checked_span_budget *budget,
                          const struct checked_span *added, size_t count)
{
    ASSERT(count > 0);
    if (*spans == NULL) {
        *spans = MEM_NEW(struct checked_spans, .budget = budget, .owner = spans);
        list_init(&(*spans)->node);
    }
    ASSERT((*spans)->budget == budget);
    struct checked_span_list *list = &(*spans)->list;
    size_t at = checked_spans_find(*spans, added->offset);
    if (at < list->count && list->items[at].offset < added[count - 1].next_offset) {
        return;
    }
    if (at > 0 && merge_span(&list->items[at - 1], added)) {
        added++;
        count--;
    }
    if (count == 0) {
        return;
    }
    reserve_spans(*spans, count);
    memmove(list->items + at + count, list->items + at, (list->count - at) * sizeof *added);
    memcpy(list->items + at, added, count * sizeof *added);
    list->count += count;
    while (budget->capacity > budget->max_capacity) {
        checked_spans_clear(CONTAINER_OF(budget->segments.next, struct checked_spans, node)->owner);
    }
}

void checked_spans_remove(struct checked_spans *spans, size_t first, size_t count)
{
    ASSERT(first + count <= spans->list.count);
    ARRAY_REMOVE(spans->list.items, spans->list.count, first, count);
}

void checked_spans_clear(struct checked_spans **spans)
{
    if (*spans != NULL) {
        ASSERT((*spans)->budget->capacity >= (*spans)->list.capacity);
        (*spans)->budget->capacity -= (*spans)->list.capacity;
        list_remove(&(*spans)->node);
        mem_free((*spans)->list.items);
        MEM_FREE_AND_NULL(*spans);
    }
}
