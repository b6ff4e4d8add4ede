/* The tables of setting definitions. Each ends with a row whose name is NULL. */
#pragma once

#include "common/base/config.h"

extern const struct setting_def table_cluster[];
extern const struct setting_def table_group[];
extern const struct setting_def table_log[];
extern const struct setting_def table_object_store[];
extern const struct setting_def table_per_group[];
extern const struct setting_def table_remote[];
extern const struct setting_def table_security[];
extern const struct setting_def table_self_healing[];
extern const struct setting_def table_server[];
extern const struct setting_def table_subscription[];
