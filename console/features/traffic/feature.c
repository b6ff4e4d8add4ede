/* Unusual traffic: the topics that have gone quiet, lost their writer to another topic, get many
 * times their usual rate, or get records that have already expired. */
#include "console/core/feature.h"

#include "console/core/model/change_events.h"
#include "console/core/snapshot/topic_usage.h"
#include "console/core/views/view.h"
#include "console/features/traffic/facts.h"
#include "console/features/traffic/judge.h"

static bool find_unusual_traffic(const struct row *row, char *out)
{
    const struct unusual_traffic *traffic = traffic_of(row->item);
    const struct topic_readers *readers = row->owner;
    bool is_reported = traffic != nullptr && traffic->change != TRAFFIC_PAUSED;
    if (is_reported && out != nullptr) {
        text_add(out, "%s", traffic_format_status(readers->m, traffic, TEXT_BUFFER));
    }
    return is_reported;
}

static const struct view_extension traffic_in_topics = {
    "topics", 10, .find_problem = find_unusual_traffic, .affects_idle_rows = true};

/* Returns the event with which the topic's report begins, or NULL if it has no report. */
static const char *name_report(const struct model_topic *t)
{
    static const char *const events[TRAFFIC_EXPIRED + 1] = {
        [TRAFFIC_QUIET] = "has gone quiet",
        [TRAFFIC_LEFT] = "has lost its writer to another topic",
        [TRAFFIC_UNREAD] = "is written, but nobody reads it",
        [TRAFFIC_SURGE] = "gets many times its usual rate",
        [TRAFFIC_EXPIRED] = "gets expired records"};
    return t != nullptr && traffic_of(t) != nullptr ? events[traffic_of(t)->change] : nullptr;
}

static void compare_traffic(struct comparison *c, const struct model *before,
                            const struct model *after)
{
    enum { MAX_EVENTS = 8 }; /* One producer may write to hundreds of topics. */
    int count = 0;
    FOR_EACH(t, after->topics, after->topic_count) {
        const char *report = name_report(t);
        if (report != nullptr && report != name_report(model_find_topic(before, t->name)) &&
            count++ < MAX_EVENTS) {
            events_add(c, MODEL_HEALTH_WARNING, TEXT_FORMAT("topic %s", t->name), "%s", report);
        }
    }
    FOR_EACH(old, before->topics, before->topic_count) {
        const struct model_topic *t =
            name_report(old) != nullptr ? model_find_topic(after, old->name) : nullptr;
        if (t != nullptr && name_report(t) == nullptr && count++ < MAX_EVENTS) {
            events_add(c, MODEL_HEALTH_OK, TEXT_FORMAT("topic %s", t->name),
                       "is no longer reported for its traffic");
        }
    }
    if (count > MAX_EVENTS) {
        events_add(c, MODEL_HEALTH_OK, "other topics", "%d more changes in unusual traffic",
                   count - MAX_EVENTS);
    }
}

const struct feature_facts traffic_facts = {
    .topic = &traffic_topic_fact_fields, .derive = judge_traffic, .compare = compare_traffic};

const struct feature feature_traffic = {
    .facts = &traffic_facts,
    .polling = &traffic_polling,
    .conditions = traffic_conditions,
    .extensions = VIEW_EXTENSIONS(&traffic_in_topics),
};
