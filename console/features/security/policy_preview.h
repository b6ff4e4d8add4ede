/* Asks the controller which existing topics violate the rules that an action would set. */
#pragma once

#include "console/base/text_format.h"
#include "console/core/snapshot/model.h"

struct action_plan;
struct action_query;

enum { POLICY_PREVIEW_LINES = 5 };

/* Zero-initialise it, in the query's arena. */
struct policy_preview {
    bool is_requested;
    const char *error; /* The controller's refusal, or NULL. */
    int violated_count;
    char lines[POLICY_PREVIEW_LINES][TEXT_MAX]; /* One for each of the first violated rules. */
};

/* Requests the preview of `rules`, which are copied, once `m` has the cluster's policies. */
void policy_preview_query(struct action_query *q, const struct model *m, struct security_list rules,
                          struct policy_preview *out);
/* Adds up to POLICY_PREVIEW_LINES + 1 details. They must be the plan's last. */
void policy_preview_show(struct action_plan *plan, const struct policy_preview *preview);
