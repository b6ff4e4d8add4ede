/* The tables of the members that the mirror adds to a snapshot. */
#include "console/core/snapshot/fields/rows.h"
#include "console/features/mirror/facts.h"

struct field_table mirror_topic_fact_fields = STORED_STRUCT(mirrored_topic_facts);
struct field_table mirrors_summary_fields = STORED_STRUCT(mirrors_summary);
