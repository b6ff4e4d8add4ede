#include "console/term/row_order.h"

#include "common/base/crc32c.h"

struct held_rank {
    uint32_t name_hash; /* Of the row's id. A collision can only misplace a row. */
    int64_t number;
    size_t index; /* Of the row, in the last sort. */
    int64_t severity;
    int64_t traffic;
    int64_t confirmed_ms; /* When the traffic was last at least half of the held value. */
};

DEFINE_ORDER(by_name, struct held_rank, COMPARE(a->name_hash, b->name_hash));
DEFINE_ORDER(by_id, struct held_rank, by_name(a, b), COMPARE(a->number, b->number));
DEFINE_ORDER(by_rank, struct held_rank, COMPARE(b->severity, a->severity),
             COMPARE(b->traffic, a->traffic), COMPARE(a->index, b->index));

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

/* Adds the rows of o->held to `out`, which starts with the other rows. */
static void place_held_rows(struct row_order *o, size_t idle_count, size_t *out)
{
    ARRAY_SORT(o->held, o->count, by_rank);
    size_t leading = ARRAY_SUM(size_t, held, o->held, o->count, held->severity >= 0);
    memmove(out + leading, out, idle_count * sizeof *out);
    for (size_t i = 0; i < o->count; i++) {
        out[i < leading ? i : i + idle_count] = o->held[i].index;
        o->problem_count += o->held[i].severity > 0;
        o->busy_count += o->held[i].traffic > 0;
    }
    ARRAY_SORT(o->held, o->count, by_id);
}

/* Most rows of a large cluster are idle. Those get no entry, and are in order already. */
void row_order_sort(struct row_order *o, const struct row *rows, size_t count,
                    row_rank_function *rank, int64_t now_ms, size_t *out)
{
    struct row_order before = *o;
    struct held_rank fresh = {0};
    struct row_rank current = {0};
    bool is_name_held = false;
    size_t capacity = 0;
    size_t idle_count = 0;
    *o = (struct row_order){0};
    for (size_t i = 0; i < count; i++) {
        bool is_new_name = i == 0 || rows[i].id.name != rows[i - 1].id.name;
        if (is_new_name) {
            fresh.name_hash = crc32c(rows[i].id.name, strlen(rows[i].id.name));
            is_name_held = ARRAY_SEARCH(&fresh, before.held, before.count, by_name) != NULL;
        }
        if (is_new_name || current.traffic != ROW_NAME_IS_IDLE) {
            current = rank(&rows[i]);
        }
        if (!is_name_held && current.severity == 0 && current.traffic <= 0) {
            out[idle_count++] = i;
            continue;
        }
        fresh.number = rows[i].id.number;
        const struct held_rank *found = ARRAY_SEARCH(&fresh, before.held, before.count, by_id);
        struct held_rank held = found != NULL ? *found : fresh;
        held.index = i;
        update_entry(&held, current, now_ms);
        if (held.severity != 0 || held.traffic > 0) {
            *MEM_PUSH(o->held, o->count, capacity) = held;
        } else {
            out[idle_count++] = i;
        }
    }
    row_order_clear(&before);
    if (o->count > 0) {
        place_held_rows(o, idle_count, out);
    }
}

void row_order_clear(struct row_order *o)
{
    mem_free(o->held);
    *o = (struct row_order){0};
}
