/* What clients have seen of the mirror topics, and the rules that they must observe:
 *
 * - A consumer gets exactly the source's records, up to the first record of another writer.
 * - No other writer's record or marker precedes the promotion, and nothing mirrored follows one.
 * - The first append sets the log's start.
 * - A mirror never replaces an offset that the group has committed itself, and may replace others.
 */
#pragma once

#include "tests/sim/simulation.h"
#include "tests/sim/workloads/mirror_source.h"

/* Each topic has one partition. MIRRORED_TABLE is compacted, and MIRRORED_EVENTS may be tiered. */
enum { MIRRORED_EVENTS, MIRRORED_TABLE, MIRROR_TOPICS };
enum { MIRRORED_GROUPS = 4 };

/* The metadata of an offset that a group has committed itself. */
#define OWN_OFFSET_METADATA "own"

struct mirror_topic {
    const char *name;
    bool is_compacted;
    struct source_partition source;
    int available_batches;    /* The source grows until the last fault. */
    int64_t mirrored_end;     /* After the last offset that is known to be a mirror's. */
    int64_t first_own_offset; /* The first that is known to be another writer's, or INT64_MAX. */
};

/* A group's offset for MIRRORED_EVENTS. */
struct mirrored_group {
    const char *id;
    bool has_sent_own;
    int64_t own_acked_us; /* When a commit of its own was first acknowledged, or INT64_MAX. */
};

struct mirror_history {
    struct mirror_topic topics[MIRROR_TOPICS];
    struct mirrored_group groups[MIRRORED_GROUPS];
    bool is_standby; /* No topic is promoted, and the run lasts until a dead mirror is silent. */
};

/* Free the result with mem_free(). */
struct mirror_history *mirror_history_new(struct simulation *run);
/* Returns NULL for another topic, and in a run without mirrors. */
const struct mirror_topic *mirror_history_find(const struct simulation *run, const char *name);
/* These two consult the committed metadata. The first returns NULL until the topic exists. */
const struct uuid *mirror_history_topic_id(const struct simulation *run,
                                           const struct mirror_topic *topic);
bool mirror_history_is_promoted(const struct simulation *run, const struct mirror_topic *topic);

/* Call this when a mirror's append of [base_offset, next_offset) has been acknowledged. */
void mirror_history_appended(struct simulation *run, struct mirror_topic *topic,
                             int64_t base_offset, int64_t next_offset, int64_t log_start_offset);
/* Call this when another writer's record or marker has been acknowledged or read. */
void mirror_history_own_offset(struct simulation *run, struct mirror_topic *topic, int64_t offset);
/* Checks a batch that a consumer has received after reading up to `position`. */
void mirror_history_read(struct simulation *run, struct mirror_topic *topic, int64_t position,
                         const uint8_t *data, const struct batch *batch);
/* Checks the partition's final high watermark. */
void mirror_history_check_end(struct simulation *run, const struct mirror_topic *topic,
                              int64_t high_watermark);

/* Checks the result of a mirror's commit. */
void mirror_history_committed(struct simulation *run, const struct mirrored_group *group,
                              int64_t sent_us, enum kafka_error error);
/* Checks the metadata that an OffsetFetch with require_stable has returned. */
void mirror_history_fetched(struct simulation *run, const struct mirrored_group *group,
                            int64_t sent_us, struct wire_str metadata);
