/* The deliveries section of DescribeStatistics: the share partitions whose counts have changed. */
#include "broker/api/handlers.h"
#include "broker/api/statistics/sections.h"
#include "broker/share/share.h"
#include "common/wire/statistics.h"

void statistics_begin_deliveries(struct statistics_call *call)
{
    struct shares *shares = call->request->api->shares;
    struct change_cursor *cursor = &call->cursor.deliveries;
    if (change_table_begin(&shares_deliveries(shares)->entries, cursor) && cursor->since == 0) {
        call->response->reset_sections |= STATISTICS_DELIVERIES;
    }
}

static void describe_entry(struct request *request, const struct delivery_entry *entry,
                           const char *topic)
{
    struct statistics_call *call = request->state;
    const struct delivery_backlog *backlog = &entry->backlog;
    int64_t now_ms = env_now_ms(request->api->env);
    struct describe_statistics_response_delivery *out =
        API_APPEND(request, call->response->deliveries);
    *out = (struct describe_statistics_response_delivery){
        .slot = entry->slot,
        .group_id = wire_str(arena_strdup(&request->arena, entry->group->id)),
        .topic = wire_str(arena_strdup(&request->arena, topic)),
        .topic_id = entry->key.topic_id,
        .partition = entry->key.partition,
        .recent_age_ms = now_ms - entry->previous.start_ms,
        .discarded_offset = entry->discarded_offset,
        .delivery_count_limit = entry->settings.count_limit,
        .lock_duration_ms = entry->settings.lock_ms,
        .has_dead_letters = entry->settings.has_dead_letters,
        .acquired_count = backlog->acquired_count,
        .oldest_offset = backlog->delivery_count > 0 ? backlog->offset : -1,
        .oldest_age_ms = backlog->delivered_ms != 0 ? now_ms - backlog->delivered_ms : -1,
        .oldest_delivery_count = backlog->delivery_count,
        .oldest_lock = (int8_t)backlog->lock};
    API_ARRAY(request, out->events, DELIVERY_EVENTS);
    for (int i = 0; i < DELIVERY_EVENTS; i++) {
        out->events.items[i] = (struct describe_statistics_response_delivery_count){
            .total = entry->totals[i],
            .recent = entry->previous.counts[i] + entry->current.counts[i],
            .last_age_ms = entry->totals[i] > 0 ? now_ms - entry->last_ms[i] : -1};
    }
}

bool statistics_step_deliveries(struct statistics_call *call)
{
    struct request *request = call->request;
    const struct delivery_entry *entry = change_table_next(
        &shares_deliveries(request->api->shares)->entries, &call->cursor.deliveries);
    if (entry == NULL) {
        return false;
    }
    const struct image_topic *topic = image_topic_by_id(request->api->image, &entry->key.topic_id);
    if (topic != NULL &&
        api_is_allowed(request, ACL_DESCRIBE, ACL_GROUP, wire_str(entry->group->id)) &&
        api_is_allowed(request, ACL_DESCRIBE, ACL_TOPIC, wire_str(topic->name))) {
        describe_entry(request, entry, topic->name);
        call->entry_count++;
    }
    return true;
}
