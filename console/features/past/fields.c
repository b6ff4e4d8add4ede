/* The key `past` in the JSON of a topic and of a group. See rows.h for the notation. */
#include <jansson.h>

#include "console/core/app/output/json_output.h"
#include "console/core/snapshot/fields/rows.h"
#include "console/features/past/day.h"
#include "console/features/past/past.h"
#include "console/features/past/screens.h"

struct topic_day {
    const struct topic_past *past;
    struct day records;
};

struct group_day {
    const struct group_past *past;
    struct day lag;
    struct day reads; /* It has the same intervals. */
};

static struct field_value list_points(struct arena *arena, const struct day *day)
{
    struct field_value list = {};
    for (int i = 0; i < day->count; i++) {
        struct past_value point = past_point(day->series, day->first + i);
        value_append(arena, &list)->number = point.is_complete ? point.amount : MODEL_UNKNOWN;
    }
    return list;
}

static struct field_value sum_of(const struct day *day)
{
    struct past_value sum = day_sum(day);
    return day->count > 0 ? value_sum(sum.amount, sum.is_complete) : value_number(MODEL_UNKNOWN);
}

static int64_t start_of(const struct day *day)
{
    return day->count > 0 ? day->start_ms : 0;
}

/* clang-format off */
#define OWNER struct past_writer
static struct field_table writer_fields = TABLE(
    {MEMBER(client_id), JSON("client_id", TEXT, "Its client id")},
    {MEMBER(user), JSON("user", TEXT, "Its principal")},
    {MEMBER(host), JSON("host", TEXT, "Its address")},
    {MEMBER(first_ms), JSON("first_write_ms", TIME, "Since when a broker has listed it")},
    {MEMBER(last_ms), JSON("last_write_ms", TIME, "Its last write")},
    {MEMBER(records), JSON("records", COUNT, "What it has written between those times")},
);
#undef OWNER

#define OWNER struct topic_day
GETTER(get_topic_start, start_of(&it->records))
GETTER(get_topic_interval, it->records.series->interval_ms)
GETTER(get_records, list_points(at->arena, &it->records))
GETTER(get_record_sum, sum_of(&it->records))
GETTER(get_last_write, it->past->last_write_ms)
GETTER(get_writers, value_list(it->past->writers, it->past->writer_count))
const struct field_table past_topic_fields = TABLE(
    {DERIVED(get_topic_start), JSON("start_ms", TIME_OR_0, "The start of the first interval")},
    {DERIVED(get_topic_interval), JSON("interval_ms", DURATION, "The length of each interval")},
    {DERIVED(get_records), JSON("records", VALUES,
        "The records written in each interval; `null` where a broker's share is missing")},
    {DERIVED(get_record_sum), JSON("total_records", COUNT, "Their sum")},
    {DERIVED(get_last_write), JSON("last_write_ms", TIME_OR_0,
        "The last write in eight days, or `null`")},
    {DERIVED(get_writers), .of = &writer_fields, JSON("writers", LIST,
        "Up to four main writers, the latest first; empty without Describe on the cluster")},
);
#undef OWNER

#define OWNER struct past_stall /* Its parent is a group_day. */
GETTER(get_stall_kind, past_stall_name(it->kind))
GETTER(get_stall_end, it->is_ongoing ? 0 : it->until_ms)
GETTER(get_stall_usual, past_stall_is_usual(PARENT(group_day)->past, it))
static struct field_table stall_fields = TABLE(
    {DERIVED(get_stall_kind), JSON("kind", TEXT,
        "`stuck`, `crash-looping` or `without consumers`")},
    {MEMBER(from_ms), JSON("from_ms", TIME, "When records began to wait")},
    {DERIVED(get_stall_end), JSON("until_ms", TIME_OR_0, "`null` while it lasts")},
    {MEMBER(topic), JSON("topic", TEXT,
        "The topic of the partition that waited longest; `null` if it is deleted")},
    {MEMBER(partition), JSON("partition", ID, "That partition")},
    {MEMBER(offset), JSON("offset", ID, "The group's offset in it")},
    {MEMBER(peak_lag), JSON("peak_lag", COUNT, "Its largest lag")},
    {MEMBER(rebalance_count), JSON("rebalances", COUNT, "The group's rebalances meanwhile")},
    {DERIVED(get_stall_usual), JSON("usual", FLAG, "True for the pause of a periodic job")},
);
#undef OWNER

#define OWNER struct group_day
GETTER(get_group_start, start_of(&it->lag))
GETTER(get_group_interval, it->lag.series->interval_ms)
GETTER(get_lags, list_points(at->arena, &it->lag))
GETTER(get_reads, list_points(at->arena, &it->reads))
GETTER(get_stalls, value_list(it->past->stalls,
                              it->past->is_hidden ? MODEL_DENIED : it->past->stall_count))
const struct field_table past_group_fields = TABLE(
    {DERIVED(get_group_start), JSON("start_ms", TIME_OR_0, "The start of the first interval")},
    {DERIVED(get_group_interval), JSON("interval_ms", DURATION, "The length of each interval")},
    {DERIVED(get_lags), JSON("lag", VALUES, "The largest lag in each interval, or `null`")},
    {DERIVED(get_reads), JSON("read", VALUES,
        "The offsets by which the group advanced in each interval, or `null`")},
    {DERIVED(get_stalls), .of = &stall_fields, JSON("stalls", LIST,
        "The times in eight days when records waited, oldest first; `null` without Describe on "
        "all topics that the group has read")},
);
#undef OWNER
/* clang-format on */

static json_t *group_json(const struct model *m, const char *group)
{
    const struct past_series *lags = past_group_series(m, group, ACTIVITY_LAG_DAY);
    const struct group_past *past = past_of_group(m, group);
    if (past == nullptr || lags->count == 0) {
        return nullptr;
    }
    struct group_day day = {past, .lag = day_of(lags, past->read_ms)};
    day.reads = day.lag;
    day.reads.series = past_group_series(m, group, ACTIVITY_READS_DAY);
    return json_of_struct(&past_group_fields, m, m, &day);
}

static json_t *topic_json(const struct model *m, const struct model_topic *t)
{
    const struct past_series *records = past_topic_series(m, t, ACTIVITY_RECORDS_DAY);
    const struct topic_past *past = past_of_topic(m, t);
    if (past == nullptr || records->count == 0) {
        return nullptr;
    }
    return json_of_struct(&past_topic_fields, m, m,
                          &(struct topic_day){past, day_of(records, past->read_ms)});
}

void past_add_json(const struct view *v, json_t *object)
{
    const struct model_topic *t = past_shown_topic(v);
    json_t *past = v->scope.group != nullptr ? group_json(v->model, v->scope.group)
                   : t != nullptr            ? topic_json(v->model, t)
                                             : nullptr;
    if (past != nullptr) {
        json_object_set_new(object, "past", past);
    }
}
