/* What the application reads for each view, and what a listing lacks (text/gaps.h). */
#pragma once

#include "console/core/poller/poller.h"
#include "console/core/text/gaps.h"
#include "console/core/views/view.h"

struct listing {
    unsigned needs;       /* Besides the success of the requests for its view_ops.parts. */
    unsigned shell_parts; /* A shell command polls these too, but does not fail without them. */
    bool polls_topic_settings;
    bool polls_broker_settings;
    bool polls_restart_safety;
    bool shows_group_status; /* A shell command samples until each group has one. */
    bool mentions_connectors;
    int service_detail;
};

const struct listing *listing_of(enum view_id id);
/* Returns what the view lacks. `more_parts` are the categories that are printed along with it. */
struct gaps listing_gaps_find(const struct model *m, const struct view_target *target,
                              unsigned more_parts);
/* Prints the line that ends an incomplete table, or nothing. */
void listing_gaps_print_footer(const struct gaps *gaps, FILE *to);
