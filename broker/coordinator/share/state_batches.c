#include "broker/coordinator/share/state_batches.h"

/* The batches that remain of an ordered list without overlaps. */
struct cursor {
    const struct share_state_batch *items;
    int32_t count;
};

/* Returns the first batch with an offset from `offset` on, or NULL. */
static const struct share_state_batch *seek(struct cursor *cursor, int64_t offset)
{
    for (; cursor->count > 0; cursor->count--, cursor->items++) {
        const struct share_state_batch *batch = cursor->items;
        if (batch->last_offset >= offset && batch->last_offset >= batch->first_offset) {
            return batch;
        }
    }
    return NULL;
}

static int compare_rank(const struct share_state_batch *a, const struct share_state_batch *b)
{
    return a->delivery_count != b->delivery_count ? a->delivery_count - b->delivery_count
                                                  : a->delivery_state - b->delivery_state;
}

static int64_t first_from(const struct share_state_batch *batch, int64_t offset)
{
    return batch->first_offset > offset ? batch->first_offset : offset;
}

/* Returns a run of offsets in one state that begins with the first offset, from `offset`
 * on, that one of the batches covers. One of them may be NULL. */
static struct share_state_batch next_run(const struct share_state_batch *a,
                                         const struct share_state_batch *b, int64_t offset)
{
    ASSERT(a != NULL || b != NULL);
    bool b_leads = a == NULL || (b != NULL && (first_from(b, offset) != first_from(a, offset)
                                                   ? first_from(b, offset) < first_from(a, offset)
                                                   : compare_rank(b, a) > 0));
    const struct share_state_batch *other = b_leads ? a : b;
    struct share_state_batch run = b_leads ? *b : *a;
    run.first_offset = first_from(&run, offset);
    if (other != NULL && compare_rank(other, &run) > 0 && other->first_offset <= run.last_offset) {
        run.last_offset = other->first_offset - 1;
    } else if (other != NULL && other->last_offset < run.last_offset) {
        run.last_offset = other->last_offset; /* Its successor may have a higher rank. */
    }
    ASSERT(run.first_offset <= run.last_offset);
    return run;
}

/* Call this when `out` ends with the first batch of `a`. Copies the following ones that end below
 * `end_offset`, all at once, because a write usually changes few of a state's batches. */
static void copy_unchanged(struct state_batches *out, size_t *capacity, struct cursor *a,
                           int64_t end_offset)
{
    const struct share_state_batch *next = a->items + 1;
    int32_t count = BISECT(i, a->count - 1, next[i].last_offset < end_offset);
    while (*capacity < (size_t)out->count + (size_t)count) {
        out->items = mem_grow(out->items, *capacity, capacity, sizeof *next);
    }
    memcpy(out->items + out->count, next, (size_t)count * sizeof *next);
    out->count += count;
    *a = (struct cursor){a->items + count, a->count - count};
}

/* `a` is the result of an earlier overlay. */
static struct state_batches overlay(struct cursor a, struct cursor b, int64_t offset)
{
    struct state_batches out = {0};
    size_t capacity = 0;
    while (seek(&a, offset) != NULL || seek(&b, offset) != NULL) {
        struct share_state_batch run = next_run(seek(&a, offset), seek(&b, offset), offset);
        if (out.count > 0 && run.first_offset == offset &&
            compare_rank(&out.items[out.count - 1], &run) == 0) {
            out.items[out.count - 1].last_offset = run.last_offset;
        } else {
            out.items = mem_grow(out.items, (size_t)out.count, &capacity, sizeof run);
            out.items[out.count++] = run;
        }
        if (run.last_offset == INT64_MAX) {
            break;
        }
        if (a.count > 0 && a.items->last_offset == run.last_offset &&
            compare_rank(a.items, &run) == 0) {
            const struct share_state_batch *change = seek(&b, run.last_offset + 1);
            copy_unchanged(&out, &capacity, &a, change != NULL ? change->first_offset : INT64_MAX);
        }
        offset = out.items[out.count - 1].last_offset + 1;
    }
    return out;
}

static bool is_ordered(const struct share_state_batch *batches, int32_t count)
{
    for (int32_t i = 1; i < count; i++) {
        if (batches[i - 1].first_offset > batches[i - 1].last_offset ||
            batches[i - 1].last_offset >= batches[i].first_offset) {
            return false;
        }
    }
    return true;
}

struct state_batches state_batches_merge(struct state_batches stored,
                                         const struct share_state_batch *added, int32_t count,
                                         int64_t start_offset)
{
    struct cursor old = {stored.items, stored.count};
    if (is_ordered(added, count)) {
        return overlay(old, (struct cursor){added, count}, start_offset);
    }
    int32_t half = count / 2;
    struct state_batches left =
        state_batches_merge((struct state_batches){0}, added, half, start_offset);
    struct state_batches both = state_batches_merge(left, added + half, count - half, start_offset);
    struct state_batches out = overlay(old, (struct cursor){both.items, both.count}, start_offset);
    mem_free(left.items);
    mem_free(both.items);
    return out;
}
