/* Refuses plans whose settings could delete live records of the topics in state_topics.h. */
#pragma once

#include "console/core/engine/action.h"

/* Makes the plan impossible, with a notice, if one of its effects is such a setting. */
void state_loss_review(struct action_plan *plan, const struct model *m);
