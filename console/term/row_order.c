#include "console/term/row_order.h"

#include "common/base/crc32c.h"

struct held_rank {
    uint64_t key; /* A hash of the row's id. A collision can only misplace a row. */
    int64_t severity;
    int64_t traffic;
    int64_t confirmed_ms; /* When the traffic was last at least half of the held value. */
};

DEFINE_ORDER(by_key, struct held_rank, COMPARE(a->key, b->key));

static int compare_ranks(const void *left, const void *right, void *held)
{
    const struct held_rank *a = (struct held_rank *)held + *(const size_t *)left;
    const struct held_rank *b = (struct held_rank *)held + *(const size_t *)right;
    return a->severity != b->severity ? COMPARE(b->severity, a->severity)
           : a->traffic != b->traffic ? COMPARE(b->traffic, a->traffic)
                                      : COMPARE(a, b);
}

/* Makes o->held[i] the entry of rows[i]. Usually it is that already. */
static void align_entries(struct row_order *o, const struct row *rows, size_t count)
{
    AUTO_FREE uint64_t *keys = mem_alloc((count + 1) * sizeof *keys);
    bool is_aligned = count == o->count;
    uint64_t name_hash = 0;
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || rows[i].id.name != rows[i - 1].id.name) {
            name_hash = crc32c(rows[i].id.name, strlen(rows[i].id.name));
        }
        keys[i] = name_hash << 32 ^ (uint64_t)rows[i].id.number;
        is_aligned = is_aligned && keys[i] == o->held[i].key;
    }
    if (is_aligned) {
        return;
    }
    AUTO_FREE struct held_rank *before = o->held;
    ARRAY_SORT(before, o->count, by_key);
    o->held = mem_array(count + 1, sizeof *o->held);
    for (size_t i = 0; i < count; i++) {
        struct held_rank fresh = {.key = keys[i]};
        const struct held_rank *found = ARRAY_SEARCH(&fresh, before, o->count, by_key);
        o->held[i] = found != NULL ? *found : fresh;
    }
    o->count = count;
}

static void update_entry(struct held_rank *held, struct row_rank rank, int64_t now_ms)
{
    int64_t traffic = MAX(rank.traffic, 0);
    bool is_low = traffic < held->traffic - traffic;
    bool has_expired = llabs(now_ms - held->confirmed_ms) >= ROW_ORDER_HOLD_MS;
    if (is_low ? has_expired : traffic - held->traffic > held->traffic) {
        held->traffic = traffic;
    }
    held->confirmed_ms = is_low && !has_expired ? held->confirmed_ms : now_ms;
    held->severity = rank.severity;
}

void row_order_sort(struct row_order *o, const struct row *rows, size_t count,
                    row_rank_function *rank, int64_t now_ms, size_t *out)
{
    align_entries(o, rows, count);
    o->problem_count = o->busy_count = 0;
    size_t first_idle = 0;
    size_t end_idle = count;
    struct row_rank current = {0};
    for (size_t i = 0; i < count; i++) {
        struct held_rank *held = &o->held[i];
        if (current.traffic != ROW_NAME_IS_IDLE || rows[i].id.name != rows[i - 1].id.name) {
            current = rank(&rows[i]);
        }
        update_entry(held, current, now_ms);
        o->problem_count += held->severity > 0;
        o->busy_count += held->traffic > 0;
        if (held->severity != 0 || held->traffic > 0) {
            out[held->severity < 0 ? --end_idle : first_idle++] = i;
        }
    }
    /* Most rows of a large cluster are idle, and those are in order already. */
    qsort_r(out, first_idle, sizeof *out, compare_ranks, o->held);
    qsort_r(out + end_idle, count - end_idle, sizeof *out, compare_ranks, o->held);
    for (size_t i = 0; first_idle < end_idle; i++) {
        if (o->held[i].severity == 0 && o->held[i].traffic == 0) {
            out[first_idle++] = i;
        }
    }
}

void row_order_clear(struct row_order *o)
{
    mem_free(o->held);
    *o = (struct row_order){0};
}
