/* The fields of tiered storage. See rows.h for the notation. */
#include "console/core/snapshot/fields/rows.h"
#include "console/core/snapshot/storage/tiering.h"

/* clang-format off */
struct field_table failure_fields = STORED_STRUCT(tiering_failure);

#define OWNER struct partition_tiering
struct field_table tiering_fields = STORED_TABLE(
    {AT(local_start_offset),
        JSON("local_log_start_offset", COUNT, "The first offset on the leader's disk")},
    {AT(remote_end_offset),
        JSON("remote_end_offset", COUNT, "The offset after the last copied record")},
    {AT(remote_bytes), OUTPUT("remote_bytes", BYTES, "remote", "The size in remote storage")},
    {AT(copy_lag_bytes), OUTPUT("copy_lag_bytes", BYTES, "copy lag",
        "The size of the closed segments that are not copied")},
    {MEMBER(failure.since_ms), JSON("failing_since_ms", TIME_OR_0, "When tiering began to fail")},
    {MEMBER(failure.message), JSON("error", TEXT, "Why it fails")},
);
#undef OWNER
/* clang-format on */
