#include "console/core/feature.h"

#include "console/core/app/reference/json_reference.h"
#include "console/core/poller/poll_past.h"
#include "console/features/past/screens.h"

static const struct json_section json_sections[] = {
    {"The past of a topic",
     "`topic describe --flow` has the last day under the key `past`, if the brokers record it.",
     .fields = &past_topic_fields},
    {"The past of a group",
     "`group describe` has the last day under the key `past`, if the brokers record it.",
     .fields = &past_group_fields},
    {},
};

const struct feature feature_past = {
    .polling = &(const struct feature_polling){.request = poll_past_request},
    .extensions = VIEW_EXTENSIONS(&past_in_group, &past_in_flow, &past_in_partitions),
    .json_sections = json_sections,
};
