/* What other features may use of this one. */
#pragma once

#include "console/features/groups/group_detail.h"
#include "console/features/groups/screens.h"
