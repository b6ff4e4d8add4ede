#include "console/core/model/recent_samples.h"

DEFINE_ORDER(by_numbers, struct past_object, COMPARE(a->broker, b->broker),
             COMPARE(a->is_commit, b->is_commit), COMPARE(a->partition, b->partition));
DEFINE_ORDER(by_name, struct past_object, by_numbers(a, b), strcmp(a->topic, b->topic),
             strcmp(a->group, b->group));

void recent_samples_sort(struct recent_samples *all)
{
    ARRAY_SORT(all->objects, all->object_count, by_name);
}

const struct past_object *recent_samples_find_partition(const struct recent_samples *all,
                                                        const struct model_partition *p)
{
    if (p == nullptr || !model_partition_is_reported(p)) {
        return nullptr;
    }
    const struct past_object key = {
        .group = "", .topic = p->topic->name, .partition = p->partition, .broker = p->reporter};
    return ARRAY_SEARCH(&key, all->objects, all->object_count, by_name);
}

const struct past_object *recent_samples_find_commits(const struct recent_samples *all,
                                                      const struct model_group *g,
                                                      const struct model_offset *o)
{
    const struct past_object key = {.group = g->group,
                                    .is_commit = true,
                                    .topic = o->topic,
                                    .partition = o->partition,
                                    .broker = g->reporter};
    return ARRAY_SEARCH(&key, all->objects, all->object_count, by_name);
}

int64_t past_values_since_ms(struct past_values v)
{
    return v.count == 0 ? INT64_MAX : v.samples[0].last_ms;
}

int64_t past_values_changed_ms(struct past_values v)
{
    return v.count == 0 ? 0 : v.samples[v.count - 1].last_ms;
}

/* Returns the time at which the line through a sample's changes has the previous sample's value.
 * The first change moves the value too, so the line begins up to one span before it. */
static int64_t find_ramp_ms(const struct value_sample *s)
{
    return MAX(s[-1].last_ms, s->first_ms - (s->last_ms - s->first_ms));
}

struct past_value past_values_at(struct past_values v, int64_t at_ms)
{
    if (at_ms < past_values_since_ms(v)) {
        return (struct past_value){.value = MODEL_UNKNOWN};
    }
    int low = 0;
    for (int high = v.count; high - low > 1;) {
        int middle = (low + high) / 2;
        *(v.samples[middle].first_ms <= at_ms ? &low : &high) = middle;
    }
    /* A value that falls has been reset, and has never been in between. */
    if (low > 0 && at_ms < v.samples[low].last_ms &&
        v.samples[low].value < v.samples[low - 1].value) {
        low--;
    }
    const struct value_sample *s = &v.samples[low];
    int64_t gap_ms = low == 0 ? 0 : s->first_ms - s[-1].last_ms;
    if (at_ms >= s->last_ms) {
        return (struct past_value){s->value, s->last_ms, gap_ms, low == v.count - 1};
    }
    int64_t ramp_ms = find_ramp_ms(s);
    double share = (double)(at_ms - ramp_ms) / (double)(s->last_ms - ramp_ms);
    int64_t rise = model_from_double(share * (double)(s->value - s[-1].value));
    return (struct past_value){s[-1].value + MIN(rise, s->value - s[-1].value), at_ms, gap_ms,
                               false};
}

int64_t past_values_exceeded_ms(struct past_values v, int64_t value)
{
    if (v.count == 0 || v.samples[0].value > value || v.samples[v.count - 1].value <= value) {
        return MODEL_UNKNOWN;
    }
    int high = v.count - 1;
    for (int low = 0; high - low > 1;) {
        int middle = (low + high) / 2;
        *(v.samples[middle].value <= value ? &low : &high) = middle;
    }
    const struct value_sample *s = &v.samples[high];
    int64_t ramp_ms = find_ramp_ms(s);
    double share = (double)(value - s[-1].value) / (double)(s->value - s[-1].value);
    return MAX(s->first_ms, ramp_ms + (int64_t)(share * (double)(s->last_ms - ramp_ms)));
}
