/* Applies DescribeLinks to a draft snapshot. */
#pragma once

#include "console/core/snapshot/links.h"

struct describe_links_response;

/* Keeps one report for each running broker and each dedicated controller, including the given ones.
 * The other functions ignore a node without a report. */
void apply_link_nodes(struct model *m, const int32_t *controller_ids, int controller_count);
void apply_links(struct model *draft, int32_t node, const struct describe_links_response *r);
/* Empties a node's report and sets its state. Returns the report, or NULL. */
struct link_report *apply_link_state(struct model *draft, int32_t node,
                                     enum link_report_state state);
