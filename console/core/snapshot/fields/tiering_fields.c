/* The fields of tiered storage. See rows.h for the notation. */
#include "console/core/snapshot/fields/rows.h"
#include "console/core/snapshot/storage/tiering.h"

/* clang-format off */
#define OWNER struct tiering_failure
struct field_table failure_fields = TABLE(
    {1, AT(since_ms), FIELD_TIME},
    {2, AT(message), FIELD_TEXT},
);
#undef OWNER

#define OWNER struct partition_tiering
struct field_table tiering_fields = TABLE(
    {1, AT(local_start_offset), FIELD_NUMBER, MODEL_UNKNOWN,
        JSON("local_log_start_offset", COUNT, "The first offset on the leader's disk")},
    {2, AT(remote_end_offset), FIELD_NUMBER, MODEL_UNKNOWN,
        JSON("remote_end_offset", COUNT, "The offset after the last copied record")},
    {4, AT(remote_bytes), FIELD_NUMBER, MODEL_UNKNOWN,
        OUTPUT("remote_bytes", BYTES, "remote", "The size in remote storage")},
    {6, AT(copy_lag_bytes), FIELD_NUMBER, MODEL_UNKNOWN, OUTPUT("copy_lag_bytes", BYTES, "copy lag",
        "The size of the closed segments that are not copied")},
    {MEMBER(failure.since_ms), JSON("failing_since_ms", TIME_OR_0, "When tiering began to fail")},
    {MEMBER(failure.message), JSON("error", TEXT, "Why it fails")},
    {3, AT(high_watermark), FIELD_NUMBER, MODEL_UNKNOWN},
    {5, AT(local_only_bytes), FIELD_NUMBER, MODEL_UNKNOWN},
    {7, AT(failure), FIELD_STRUCT, .of = &failure_fields},
);
#undef OWNER
/* clang-format on */
