/* Unusual traffic: the topics that have gone quiet, lost their writer to another topic, get many
 * times their usual rate, or get records that have already expired. */
#include "console/core/feature.h"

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

const struct feature_facts traffic_facts = {.topic = &traffic_topic_fact_fields,
                                            .derive = judge_traffic};

const struct feature feature_traffic = {
    .facts = &traffic_facts,
    .polling = &traffic_polling,
    .conditions = traffic_conditions,
    .extensions = VIEW_EXTENSIONS(&traffic_in_topics),
};
