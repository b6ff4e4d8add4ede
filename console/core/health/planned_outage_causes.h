/* The health condition of planned outages; see health_conditions.h. */
#pragma once

#include "console/core/health/condition_causes.h"

int64_t planned_outage_causes_count(const struct model *m);
int planned_outage_causes_describe(const struct model *m, const struct model_reason *r,
                                   struct model_cause *out);
