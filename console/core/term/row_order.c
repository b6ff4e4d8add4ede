#include "console/core/term/row_order.h"

#include "common/base/crc32c.h"

struct retained_rank {
    uint32_t name_hash; /* Of the row's id. A collision can only misplace a row. */
    int64_t number;
    size_t index; /* Of the row, in the last sort. */
    int64_t severity;
    int64_t traffic;
    int64_t confirmed_ms; /* When the traffic was last at least half of the retained value. */
};

DEFINE_ORDER(by_name, struct retained_rank, COMPARE(a->name_hash, b->name_hash));
DEFINE_ORDER(by_id, struct retained_rank, by_name(a, b), COMPARE(a->number, b->number));
DEFINE_ORDER(by_rank, struct retained_rank, COMPARE(b->severity, a->severity),
             COMPARE(b->traffic, a->traffic), COMPARE(a->index, b->index));

static void update_entry(struct retained_rank *retained, struct row_rank rank, int64_t now_ms)
{
    int64_t traffic = MAX(rank.traffic, 0);
    bool is_low = traffic < retained->traffic - traffic;
    bool has_expired = llabs(now_ms - retained->confirmed_ms) >= ROW_ORDER_RETAIN_MS;
    if (is_low ? has_expired : traffic - retained->traffic > retained->traffic) {
        retained->traffic = traffic;
    }
    retained->confirmed_ms = is_low && !has_expired ? retained->confirmed_ms : now_ms;
    retained->severity = rank.severity;
}

/* Adds the rows of o->retained to `out`, which starts with the other rows. */
static void place_retained_rows(struct row_order *o, size_t idle_count, size_t *out)
{
    ARRAY_SORT(o->retained, o->count, by_rank);
    size_t leading = ARRAY_SUM(size_t, retained, o->retained, o->count, retained->severity >= 0);
    memmove(out + leading, out, idle_count * sizeof *out);
    for (size_t i = 0; i < o->count; i++) {
        out[i < leading ? i : i + idle_count] = o->retained[i].index;
        o->problem_count += o->retained[i].severity > 0;
        o->busy_count += o->retained[i].traffic > 0;
    }
    ARRAY_SORT(o->retained, o->count, by_id);
}

/* Most rows of a large cluster are idle. Those get no entry, and are in order already. */
void row_order_sort(struct row_order *o, const struct row *rows, size_t count,
                    row_rank_function *rank, int64_t now_ms, size_t *out)
{
    struct row_order before = *o;
    struct retained_rank fresh = {0};
    struct row_rank current = {0};
    bool is_name_retained = false;
    size_t capacity = 0;
    size_t idle_count = 0;
    *o = (struct row_order){0};
    for (size_t i = 0; i < count; i++) {
        bool is_new_name = i == 0 || rows[i].id.name != rows[i - 1].id.name;
        if (is_new_name) {
            fresh.name_hash = crc32c(rows[i].id.name, strlen(rows[i].id.name));
            is_name_retained = ARRAY_SEARCH(&fresh, before.retained, before.count, by_name) != NULL;
        }
        if (is_new_name || current.traffic != ROW_NAME_IS_IDLE) {
            current = rank(&rows[i]);
        }
        if (!is_name_retained && current.severity == 0 && current.traffic <= 0) {
            out[idle_count++] = i;
            continue;
        }
        fresh.number = rows[i].id.number;
        const struct retained_rank *found =
            ARRAY_SEARCH(&fresh, before.retained, before.count, by_id);
        struct retained_rank retained = found != NULL ? *found : fresh;
        retained.index = i;
        update_entry(&retained, current, now_ms);
        if (retained.severity != 0 || retained.traffic > 0) {
            *MEM_PUSH(o->retained, o->count, capacity) = retained;
        } else {
            out[idle_count++] = i;
        }
    }
    row_order_clear(&before);
    if (o->count > 0) {
        place_retained_rows(o, idle_count, out);
    }
}

void row_order_clear(struct row_order *o)
{
    mem_free(o->retained);
    *o = (struct row_order){0};
}
