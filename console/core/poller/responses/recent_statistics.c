#include "console/core/poller/responses/recent_statistics.h"

#include "common/base/uninitialized.h"
#include "console/core/poller/responses/broker_statistics.h"
#include "console/core/poller/responses/untrusted.h"
#include "console/core/snapshot/broker_status.h"

enum { BUDGET_DIVISOR = 4 }; /* Of the snapshot's budget. */

struct page {
    struct recent_samples *all;
    size_t max_bytes;
    int32_t broker;
    int64_t now_ms;
    int64_t uptime_ms;
};

static struct past_values read_values(const struct page *page, struct wire_bytes bytes)
{
    UNINITIALIZED struct value_sample newest_first[VALUE_SAMPLES_MAX];
    int count = value_samples_decode(bytes, newest_first);
    if (count == 0 || newest_first[0].last_ms > page->uptime_ms) {
        return (struct past_values){};
    }
    struct value_sample *samples = arena_array(&page->all->arena, (size_t)count, sizeof *samples);
    int64_t started_ms = page->now_ms - page->uptime_ms;
    for (int i = 0; i < count; i++) {
        const struct value_sample *from = &newest_first[count - 1 - i];
        samples[i] = (struct value_sample){MAX(started_ms + from->first_ms, 1),
                                           MAX(started_ms + from->last_ms, 1), from->value};
    }
    return (struct past_values){samples, count};
}

static bool is_in_budget(const struct page *page)
{
    return page->all->arena.used_bytes < page->max_bytes;
}

static void read_partition(const struct page *page, const char *topic,
                           const struct describe_statistics_response_partition *from)
{
    struct recent_samples *all = page->all;
    if (from->watermark_samples.size > 0) {
        const struct past_object object = {.group = "",
                                           .topic = topic,
                                           .partition = from->partition,
                                           .broker = page->broker,
                                           .offsets = read_values(page, from->watermark_samples),
                                           .bytes_in = read_values(page, from->bytes_in_samples),
                                           .bytes_out = read_values(page, from->bytes_out_samples)};
        *ARENA_PUSH(&all->arena, all->objects, all->object_count) = object;
    }
    FOR_EACH_ITEM(follower, from->followers) {
        if (follower->slow_seconds > 0) {
            *ARENA_PUSH(&all->arena, all->follower_lags, all->follower_lag_count) =
                (struct past_follower_lag){.topic = topic,
                                           .partition = from->partition,
                                           .follower = follower->broker_id,
                                           .read_ms = page->now_ms,
                                           .slow_seconds = (uint16_t)follower->slow_seconds,
                                           .lag_ms = follower->slow_lag_ms};
        }
    }
}

static void read_group(const struct page *page,
                       const struct describe_statistics_response_group *from)
{
    struct recent_samples *all = page->all;
    const char *group = wire_str_dup(&all->arena, from->group_id);
    FOR_EACH_ITEM(t, from->topics) {
        const char *topic = wire_str_dup(&all->arena, t->name);
        for (int32_t i = 0; i < t->offsets.count && is_in_budget(page); i++) {
            const struct past_object object = {.group = group,
                                               .is_commit = true,
                                               .topic = topic,
                                               .partition = t->offsets.items[i].partition,
                                               .broker = page->broker,
                                               .offsets =
                                                   read_values(page, t->offsets.items[i].samples)};
            *ARENA_PUSH(&all->arena, all->objects, all->object_count) = object;
        }
    }
}

void apply_recent_statistics(struct recent_samples *all, struct model *draft,
                             struct model_broker *b, const struct describe_statistics_response *r,
                             int64_t now_ms)
{
    const struct page page = {all, draft->max_bytes / BUDGET_DIVISOR, b->id, now_ms,
                              untrusted_quantity(r->uptime_ms)};
    all->read_ms = all->read_ms != 0 ? all->read_ms : now_ms;
    if (r->broker != nullptr) {
        apply_earlier_readings(all, draft, b, r, now_ms);
    }
    for (int32_t i = 0; i < r->topics.count && is_in_budget(&page); i++) {
        const struct describe_statistics_response_topic *t = &r->topics.items[i];
        const char *topic = wire_str_dup(&all->arena, t->name);
        for (int32_t j = 0; j < t->partitions.count && is_in_budget(&page); j++) {
            read_partition(&page, topic, &t->partitions.items[j]);
        }
    }
    for (int32_t i = 0; i < r->groups.count && is_in_budget(&page); i++) {
        read_group(&page, &r->groups.items[i]);
    }
    broker_status_set(draft, b)->has_sent_samples = !r->has_more && is_in_budget(&page);
}
