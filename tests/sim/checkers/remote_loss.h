/* Decides what the brokers must do about a damaged remote segment. remote_segments.c gathers the
 * facts. Offsets that end a range are exclusive. */
#pragma once

#include "broker/log/repair/damage.h"

enum remote_loss {
    LOSS_NONE,       /* The records have another remote copy, or are no longer needed. */
    LOSS_REPAIRABLE, /* A running replica has them. */
    LOSS_UNREPORTED,
    LOSS_REPORTED
};

struct loss_replica {
    bool is_leader;
    int64_t upload_start; /* It can upload the segment's records in this range again. */
    int64_t upload_end;
    const struct log_damage *reports; /* The offsets that it reports as lacking an intact copy. */
    size_t report_count;
};

struct loss_facts {
    bool is_silent;       /* The segment itself is OBJECT_SILENTLY_DAMAGED. */
    int64_t first_offset; /* Its first needed offset that no intact segment has. */
    /* Its first needed offset that no silently damaged segment has either, or -1. */
    int64_t evident_offset;
    const struct loss_replica *replicas; /* The running ones. */
    size_t replica_count;
};

/* Never returns LOSS_NONE. */
enum remote_loss remote_loss_judge(const struct loss_facts *facts);
