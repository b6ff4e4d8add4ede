/* The health conditions and the runbook entries of their alerts, which `barnabas --help=alerts`
 * prints and the build installs as alerts.md. */
#pragma once

#include "console/core/health/health_conditions.h"

/* Returns the anchor of the alert's entry, such as "#barnabasdiskfull". */
char *alert_reference_anchor(const struct health_alert *alert, char out[TEXT_MAX]);
int alert_reference_count(const struct health_condition *condition);
void alert_reference_append(struct bytes *to);
