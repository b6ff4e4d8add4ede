/* The columns and JSON fields of the objects whose output includes health or a prediction, which
 * the tables in snapshot/fields cannot compute. These tables store nothing. */
#pragma once

#include "console/core/snapshot/fields.h"

extern struct field_table cluster_fields; /* Of a struct model. */
extern struct field_table broker_fields;  /* Of a struct model_broker. */
