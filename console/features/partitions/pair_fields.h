#pragma once

#include "console/core/snapshot/fields.h"

extern struct field_table pair_fields; /* Of a pair of brokers in the leader map. */
