/* The fields of a replica's progress and of a group's backlog. See rows.h for the notation. */
#include "console/core/snapshot/fields/rows.h"

/* clang-format off */
#define OWNER struct model_replica_progress
struct field_table progress_fields = TABLE(
    {1, AT(lag_ms), FIELD_NUMBER, MODEL_UNKNOWN},
    {2, AT(caught_up_ms), FIELD_TIME},
    {3, AT(lag_trend), FIELD_BOUNDED, .max = MODEL_SHRINKING},
    {4, AT(size_ms), FIELD_TIME},
    {5, AT(size_rate), FIELD_NUMBER, MODEL_UNKNOWN},
    {6, AT(behind_ms), FIELD_TIME},
    {0, AT(behind_leader), FIELD_NUMBER},
);
#undef OWNER

#define OWNER struct model_backlog
struct field_table backlog_fields = TABLE(
    {1, AT(next_offset), FIELD_NUMBER, MODEL_UNKNOWN},
    {2, AT(record_ms), FIELD_NUMBER, MODEL_UNKNOWN},
    {3, AT(producer_id), FIELD_NUMBER, MODEL_UNKNOWN},
    {4, AT(transactional_id), FIELD_TEXT, HASHED("txn")},
    {5, AT(hanging), FIELD_FLAG},
);
#undef OWNER
/* clang-format on */
