/* Applies DescribeSetAside responses to a draft snapshot. */
#pragma once

#include "common/wire/messages/describe_set_aside.h"
#include "console/core/snapshot/storage/set_aside_report.h"

struct model;

/* Adds a page of items or totals to the broker's report. */
void apply_set_aside_page(struct model *draft, int32_t broker, struct set_aside_report *r,
                          const struct describe_set_aside_response *page);
