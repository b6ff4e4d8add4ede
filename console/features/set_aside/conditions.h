#pragma once

#include "console/core/health/health_conditions.h"

extern const struct health_condition set_aside_conditions[];
