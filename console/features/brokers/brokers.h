/* What other features may use of this one. */
#pragma once

#include "console/features/brokers/evacuation.h"
#include "console/features/brokers/kinds.h"
#include "console/features/brokers/screens.h"
