/* Fuzzes the console's merge of the brokers' past. The input is a coverage and the records that
 * follow it, with which two brokers answer.
 *
 * No value of the result may be negative, and no time may lie in the future. */
#include "common/wire/messages/activity.h"
#include "console/core/poller/responses/past_merge.h"
#include "console/core/snapshot/draft.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static constexpr int64_t NOW_MS = INT64_C(20000) * ACTIVITY_DAY_MS;

static void check_series(const struct past_series *s)
{
    ASSERT(past_sum(s, 0, NOW_MS).amount >= 0);
}

static void check_result(const struct model *m)
{
    LOCAL_ARENA(arena);
    for (enum activity_series id = 0; id < ACTIVITY_SERIES_COUNT; id++) {
        check_series(id < ACTIVITY_FIRST_GROUP_SERIES ? past_topic_series(m, m->topics, id)
                                                      : past_group_series(m, "g", id));
    }
    const struct topic_past *topic = past_of_topic(m, m->topics);
    ASSERT(topic == nullptr ||
           (topic->last_write_ms >= 0 && topic->last_write_ms <= NOW_MS + 1000));
    int count = 0;
    const struct past_stall *stalls = past_list_stalls(m, 0, &arena, &count);
    FOR_EACH(stall, stalls, count) {
        ASSERT(stall->from_ms > 0 && stall->from_ms <= stall->until_ms &&
               stall->until_ms <= NOW_MS + 1000 && stall->rebalance_count >= 0);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    LOCAL_ARENA(arena);
    struct activity_coverage coverage;
    struct wire_in in = wire_in_of(data, size);
    if (wire_decode(&wire_activity_coverage, 0, &in, &coverage, &arena) != ERR_NONE) {
        return 0;
    }
    struct describe_statistics_response_past page = {
        .coverage = {data, (int32_t)size}, .records = {in.at, (int32_t)wire_in_left(&in)}};
    struct model *m = model_new();
    struct model_topic *t = model_set_topics(m, 1);
    t->name = "t";
    t->id = uuid_from_number(1);
    struct past_merge *merge =
        past_merge_new(&(struct describe_statistics_request_past){.series = -1}, NOW_MS, 1 << 20);
    for (int32_t broker = 1; broker <= 2; broker++) {
        (void)past_merge_add(merge, broker, &page, NOW_MS, NOW_MS);
    }
    m->past = past_merge_finish(merge, m);
    m->past_details = past_ref(m->past);
    check_result(m);
    model_unref(m);
    return 0;
}
