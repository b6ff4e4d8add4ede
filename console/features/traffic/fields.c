/* The table of the members that this feature adds to a topic. */
#include "console/core/snapshot/fields/rows.h"
#include "console/features/traffic/facts.h"

struct field_table traffic_topic_fact_fields = STORED_STRUCT(topic_traffic_facts);
