/* The feature levels and configs that barnabasd does not support. The console includes no broker
 * code, so test_console_migration_rules.c compares these rules with the broker's own validation. */
#pragma once

#include "console/client/admin/configs.h"
#include "console/features/migration/report.h"

void migration_check_feature(struct migration_report *report, const char *name, int level);
/* Checks the described configs of a node, topic or group, which findings call `object`. */
void migration_check_configs(struct migration_report *report, const char *object,
                             const struct admin_resource *configs);
/* Returns a copy of a config's value in report->arena, or "" if it is absent, null or hidden. */
char *migration_config_value(struct migration_report *report, const struct admin_resource *configs,
                             const char *name);
