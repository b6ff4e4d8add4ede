/* A mirror copies topics from a source cluster to mirror topics, with their offsets.
 * common/wire/mirror.h has the rules that the brokers enforce. Event-loop thread only.
 *
 * It keeps no state outside the destination, changes nothing on the source, and retries every
 * failure for as long as it runs.
 *
 * A follower would be the obvious way to keep offsets, but it would bring the source's producer
 * ids, leader epochs and open transactions along, and those collide with the destination's own.
 * The mirror therefore reads only committed records, and appends them without producers.
 *
 * Invariants, and the files that explain them:
 * 1. No holes: each append begins at the destination's log end, and covers every offset up to
 * its own end (translate.c).
 * 2. Continuity: it appends only to a copy that is a prefix of the source's log (continuity.c).
 * 3. No skipped input: a group's offset arrives only after everything that the group had written
 * by then (group_offsets.c).
 * 4. No early removal: the copy removes only what both its present settings and the source's
 * would remove (cleanup.c). */
#pragma once

#include "common/wire/mirror.h"
#include "console/features/mirror/copy/comparison.h"
#include "console/features/mirror/copy/topic_settings.h"

struct mirror;
struct target;
struct uv_loop_s;

/* Everything that it points to must outlive the mirror. */
struct mirror_options {
    const struct target *source;
    const struct target *destination;
    const char *const *patterns; /* Topic names or shell patterns. None selects every topic. */
    int pattern_count;
    const char *excluded;             /* Patterns that are separated by commas, or NULL. */
    struct mirror_settings overrides; /* They replace the source's settings. */
    int16_t replication_factor;       /* -1 for the destination's default. */
    int64_t first_copy_rate;          /* In bytes per second. */
    /* The mirror prepares a promotion: it creates no topic, and looks for activity on the source.
     */
    bool is_for_promotion;
    bool is_preview; /* The destination validates the new topics, before `knows_topics` is set. */
    /* Receives what an operator should read. The text may hold any bytes from a cluster. */
    void (*log)(void *ctx, bool is_warning, const char *text);
    /* Runs when a sample of the groups' offsets has ended (struct mirror_sample). May be NULL. */
    void (*sampled)(void *ctx);
    void *ctx;
};

/* Returns ERR_INVALID if an address is malformed. The mirror only reads until
 * mirror_allow_writes(). */
enum err mirror_new(struct uv_loop_s *loop, const struct mirror_options *options,
                    struct mirror **out, struct err_text *text);
/* The loop must run afterwards, to close the handles. Do not call this from a callback. */
void mirror_free(struct mirror *m);
void mirror_allow_writes(struct mirror *m);
/* Returns true once a selected topic has had the same id on both sides, after which nothing is
 * copied. The cluster id does not show this, because compose files often share one. */
bool mirror_is_own_source(const struct mirror *mirror);

enum mirror_topic_state {
    MIRROR_TOPIC_UNKNOWN, /* The destination has it, but its settings have not been read. */
    MIRROR_TOPIC_NEW,     /* Only the source has it. */
    MIRROR_TOPIC_MIRRORED,
    MIRROR_TOPIC_ORPHANED, /* Its source has been deleted, or replaced by another topic. */
    MIRROR_TOPIC_PROMOTED,
    MIRROR_TOPIC_REFUSED, /* The destination has another topic of that name. */
    MIRROR_TOPIC_ABSENT   /* There is nothing to copy or to report. */
};

/* The texts are valid until the loop runs again. */
struct mirror_topic_status {
    const char *name;
    enum mirror_topic_state state;
    int32_t partition_count;
    int32_t replica_count; /* The copy's, or what a new one would get. */
    int64_t remaining;   /* The offsets that have yet to be copied, as far as they are known. */
    const char *problem; /* Why the topic or one of its partitions is not being copied, or "". */
    const char *failure; /* The last error of a partition that is being retried, or NULL. */
    const char *notice;  /* The settings that are left out or held, or "". */
    struct mirror_findings findings;
};

/* The result of the last sample. */
struct mirror_sample {
    int32_t group_count; /* The groups with offsets in the mirrored topics. */
    int32_t kept_count;  /* Those that keep offsets of their own on the destination. */
    bool is_applied;     /* The destination has all records and offsets that the sample saw. */
    /* With is_for_promotion, the first sign that the source is still in use, or else "". It takes
     * two samples to see that an offset has moved. */
    char activity[512];
};

struct mirror_status {
    bool knows_topics;          /* Both clusters have described their topics. */
    bool has_compared;          /* The findings cover the starts of all mirrored partitions. */
    bool is_denied;             /* A cluster refuses the login. */
    const char *destination_id; /* NULL until it is known. */
    const char *failure;        /* Why a cluster cannot be read now, or "". */
    struct mirror_sample sample;
    struct {
        struct mirror_topic_status *items; /* Sorted by name, without absent topics. */
        int32_t count;
    } topics;
};

struct mirror_status mirror_status(const struct mirror *m, struct arena *arena);
