/* The columns of `topic list --deleted`. */
#pragma once

#include "console/core/snapshot/fields.h"

extern struct field_table held_topic_fields;
