#include "console/features/records/scan/tail_search.h"

enum { GROWTH = 8 };

/* Starts a window of about `width` offsets that ends at `to`. */
static void start_window(struct tail_search *t, int64_t width)
{
    int64_t range = t->to - t->lowest;
    width = t->is_bisecting ? range / 2 : width;
    /* The offsets that remain cannot hold too many records, so they need not be counted. */
    t->is_done = t->missing == 0 || range <= t->missing;
    t->from = t->missing == 0 ? t->to : t->to - MIN(MAX(width, t->missing), range);
    t->counted = 0;
}

void tail_search_init(struct tail_search *t, int64_t log_start, int64_t log_end, int64_t count)
{
    *t = (struct tail_search){.to = log_end, .missing = count, .lowest = MIN(log_start, log_end)};
    start_window(t, count);
}

bool tail_search_add(struct tail_search *t, int64_t offset)
{
    t->first_counted = t->counted == 0 ? offset : t->first_counted;
    if (++t->counted <= t->missing) {
        return true;
    }
    t->lowest = t->first_counted + 1;
    t->is_bisecting = true;
    start_window(t, 0);
    return false;
}

void tail_search_end_window(struct tail_search *t)
{
    int64_t width = t->to - t->from;
    t->missing -= t->counted;
    t->to = t->from;
    start_window(t, MIN(width, INT64_MAX / GROWTH) * GROWTH);
}
