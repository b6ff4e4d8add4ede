/* The fields of a replica's progress and of a group's backlog. See rows.h for the notation. */
#include "console/core/snapshot/fields/rows.h"

struct field_table progress_fields = STORED_STRUCT(model_replica_progress);
struct field_table backlog_fields = STORED_STRUCT(model_backlog);
