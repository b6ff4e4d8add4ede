/* What other features may use of this one. */
#pragma once

#include "console/features/quorum/kinds.h"
