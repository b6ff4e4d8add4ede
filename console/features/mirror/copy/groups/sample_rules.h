/* The decisions about samples of the groups' offsets, as pure functions. */
#pragma once

#include "common/base/prelude.h"

/* How far the copy of a partition has come, counted in samples. A zeroed struct is new. */
struct sample_progress {
    uint64_t first_sample;   /* Earlier samples did not know the partition. 0 if none does. */
    uint64_t reached_sample; /* The copy has what the source had after this sample's offsets. */
    uint64_t target_sample;  /* It will reach this sample at target_end. */
    int64_t target_end;
};

/* Takes the source's end that was read after the offsets of `sample`. Returns true if that is the
 * new target. A copy that is behind keeps its target, or it would never reach one under load. */
bool sample_rules_take_end(struct sample_progress *progress, uint64_t sample, int64_t end);
/* Returns true if the copy may lack records that a group had written before `sample`. */
bool sample_rules_holds(const struct sample_progress *progress, uint64_t sample);

struct reading_facts {
    bool is_listed;     /* By the source, in this sample. */
    bool was_listed;    /* When it was last asked. */
    bool is_active;     /* It has members, or the source does not say. */
    bool has_offsets;   /* It had some in the mirrored topics, or the source refused to say. */
    bool is_settled;    /* Its last read succeeded or was denied, and nothing is left to commit. */
    bool is_cheap;      /* The source has no work for it but a lookup within a shared request. */
    int64_t asked_ms;   /* The time since it was last asked. */
    int64_t changed_ms; /* The time since its offsets were last seen to change. */
};

enum {
    SAMPLE_BUSY_MS = 15000,      /* A group that has committed within this time is not idle. */
    SAMPLE_IDLE_MS = 30000,      /* An idle group that is not cheap is read this often. */
    SAMPLE_UNLISTED_MS = 600000, /* The same for a group that only the destination seems to have. */
};

/* Returns true if this sample asks the source for the group's offsets. */
bool sample_rules_is_due(struct reading_facts facts);

/* Returns the offset below which a group needs no record of a repartition topic on the destination.
 * `copied_offset` is its offset there, or -1. `is_current` is true if the source has no other. */
int64_t sample_rules_trim_limit(const char *group, const char *topic, int64_t copied_offset,
                                bool is_current);
