/* What other features may use of this one. */
#pragma once

#include "console/features/settings/alter_configs.h"
#include "console/features/settings/config_list.h"
#include "console/features/settings/config_lookup.h"
