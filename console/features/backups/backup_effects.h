/* What a change of configs does to backups, for the consequences of any plan. */
#pragma once

#include "console/core/engine/consequences.h"

extern const struct feature_consequences backup_effects;
