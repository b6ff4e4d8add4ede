/* The columns of `user list --blocked`. */
#pragma once

#include "console/core/snapshot/fields.h"

extern struct field_table blocked_user_fields;
