#include "console/core/snapshot/groups/deliveries.h"

#include "console/core/snapshot/fields.h"

const struct model_deliveries deliveries_none = {.discarded_offset = MODEL_NONE,
                                                 .oldest_offset = MODEL_NONE};

int64_t deliveries_last_ms(const struct model_deliveries *d)
{
    int64_t last_ms = 0;
    FOR_EACH(at_ms, d->last_ms, DELIVERY_EVENTS) {
        last_ms = MAX(last_ms, *at_ms);
    }
    return last_ms;
}

int64_t deliveries_recently_finished(const struct model_deliveries *d)
{
    return d->recent[DELIVERY_ACCEPTED] + d->recent[DELIVERY_REJECTED] +
           d->recent[DELIVERY_DISCARDED];
}

int64_t deliveries_recently_ended(const struct model_deliveries *d)
{
    return d->recent[DELIVERY_ACCEPTED] + d->recent[DELIVERY_REJECTED] +
           d->recent[DELIVERY_RELEASED] + d->recent[DELIVERY_EXPIRED] +
           d->recent[DELIVERY_ABANDONED];
}

/* The counts of a broker or a recording are untrusted. */
static int64_t add_count(int64_t sum, int64_t part)
{
    return MIN(sum + MIN(MAX(part, 0), FIELD_MAX_QUANTITY), FIELD_MAX_QUANTITY);
}

static bool has_later_discard(const struct model_deliveries *a, const struct model_deliveries *b)
{
    return model_known(a->discarded_offset) &&
           a->last_ms[DELIVERY_DISCARDED] > b->last_ms[DELIVERY_DISCARDED];
}

static bool has_older_record(const struct model_deliveries *a, const struct model_deliveries *b)
{
    return model_known(a->oldest_offset) &&
           (!model_known(b->oldest_offset) || a->oldest_ms < b->oldest_ms);
}

void deliveries_add(struct model_deliveries *sum, const struct model_deliveries *part)
{
    if (has_later_discard(part, sum)) {
        sum->discarded_offset = part->discarded_offset;
    }
    if (has_older_record(part, sum)) {
        sum->oldest_offset = part->oldest_offset;
        sum->oldest_ms = part->oldest_ms;
        sum->oldest_delivery_count = part->oldest_delivery_count;
        sum->oldest_lock = part->oldest_lock;
    }
    if (deliveries_last_ms(part) > deliveries_last_ms(sum)) {
        sum->count_limit = part->count_limit;
        sum->lock_ms = part->lock_ms;
        sum->has_dead_letters = part->has_dead_letters;
    }
    if (part->recent_since_ms != 0 &&
        (sum->recent_since_ms == 0 || part->recent_since_ms < sum->recent_since_ms)) {
        sum->recent_since_ms = part->recent_since_ms;
    }
    sum->acquired_count = add_count(sum->acquired_count, part->acquired_count);
    for (int i = 0; i < DELIVERY_EVENTS; i++) {
        sum->totals[i] = add_count(sum->totals[i], part->totals[i]);
        sum->recent[i] = add_count(sum->recent[i], part->recent[i]);
        sum->last_ms[i] = MAX(sum->last_ms[i], part->last_ms[i]);
    }
}

struct group_deliveries deliveries_of_group(const struct model_group *g)
{
    struct group_deliveries all = {.sum = deliveries_none, .is_complete = true};
    FOR_EACH(o, g->offsets, g->offset_count) {
        const struct model_deliveries *d = o->deliveries;
        all.is_known |= d != NULL;
        all.is_complete &= d != NULL;
        if (d != NULL) {
            all.discarded_in = has_later_discard(d, &all.sum) ? o : all.discarded_in;
            all.oldest_in = has_older_record(d, &all.sum) ? o : all.oldest_in;
            deliveries_add(&all.sum, d);
        }
    }
    return all;
}

const char *deliveries_oldest_state(const struct model_deliveries *d)
{
    static const char *const names[] = {[DELIVERY_UNLOCKED] = "available",
                                        [DELIVERY_LOCKED] = "locked",
                                        [DELIVERY_RENEWED] = "renewed"};
    return d->oldest_delivery_count > 0 ? names[d->oldest_lock] : NULL;
}

void deliveries_describe_oldest(const struct model_deliveries *d, int64_t now_ms,
                                char out[TEXT_MAX])
{
    text_add(out, "delivered %d time%s", (int)d->oldest_delivery_count,
             text_plural(d->oldest_delivery_count));
    if (d->oldest_ms != 0) {
        text_add(out, " in %s", TEXT_AGE(MAX(now_ms - d->oldest_ms, 0)));
    }
    text_add(out, "%s", d->oldest_lock == DELIVERY_RENEWED ? ", under a renewed lock" : "");
}
