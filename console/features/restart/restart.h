/* What other features may use of this one. */
#pragma once

#include "console/features/restart/commands.h"
#include "console/features/restart/restart_command.h"
