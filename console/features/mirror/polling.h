/* Applies the mirrors section of DescribeStatistics. */
#pragma once

#include "common/wire/messages/describe_statistics.h"
#include "console/core/snapshot/model.h"

/* Replaces the summaries of all mirror topics. A topic that the metadata lacks gets none. */
void apply_mirror_statistics(struct model *draft,
                             const struct describe_statistics_response_mirror_section *section,
                             int64_t now_ms);
