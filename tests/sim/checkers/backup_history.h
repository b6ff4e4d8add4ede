/* Remembers every committed record of one cluster, and compares the store's descriptions with them
 * after every change, because a disaster can occur at any time:
 *   - The newest description covers the offsets that a leader has reported as backed up, and starts
 *     no later than a replica's log. The reported exposure is not too short.
 *   - All segments that it names exist, and it gives no transaction a wrong outcome.
 *   - The cluster's description has only committed offsets, and loses none that it had.
 *   - After the last fault, the descriptions catch up with the logs and the groups. */
#pragma once

#include "broker/backup/format/backup_objects.h"
#include "common/wire/batch.h"
#include "common/wire/messages/backup_description.h"
#include "tests/sim/simulation.h"

enum { BACKUP_TOPICS_MAX = TOPICS_MAX + 4 };

struct known_record {
    int64_t offset;
    int32_t epoch;
    int32_t previous_epoch; /* That of the preceding offset, or -1 if it is unknown. */
    uint32_t hash;          /* Of the key, the value and the timestamp. */
    int key;
    int value;
    int16_t marker; /* An enum control_type, or -1. */
    int64_t producer_id;
    bool is_transactional;
    bool is_tombstone;
    /* A read_committed consumer of the restored topic receives the record, unless it is compacted.
     */
    bool is_visible;
    bool was_read;   /* In the consumer's current pass. */
    int64_t seen_us; /* The record was committed no later than this. */
    /* For each server: the replica that joined the tier at attached_ms has had it since since_us.
     */
    struct holder {
        int64_t attached_ms;
        int64_t since_us;
    } holders[SERVERS_MAX];
};

struct known_partition {
    struct known_record *items; /* By offset. Unclean elections leave several for one offset. */
    size_t count;
    size_t capacity;
    int64_t seen_end;
    int64_t max_start; /* The highest log start offset of any replica. */
    /* The last report of a backed-up end, the epoch of the record before it, and the leader's. */
    int64_t reported_end;
    int32_t reported_record_epoch;
    int32_t reported_leader_epoch;
};

struct known_topic {
    char name[32];
    struct uuid id; /* Zero until the topic exists. */
    bool is_compacted;
    int32_t partition_count;
    struct known_partition partitions[ROUTE_PARTITIONS_MAX];
};

struct backup_history {
    struct known_topic topics[BACKUP_TOPICS_MAX];
    int topic_count;
    const char *key_prefix;
    char cluster_id[80];
    struct backup_cluster cluster; /* The newest description of the cluster, in `arena`. */
    struct arena arena;
    int64_t next_poll_us;
};

struct known_topic *backup_history_add_topic(struct backup_history *history, const char *name,
                                             bool is_compacted);
void backup_history_free(struct backup_history *history);
/* Notes the replicas' committed records, and checks the leaders' reports. */
void backup_history_poll(struct simulation *run);
/* Call this when an object has been stored or deleted. */
void backup_history_on_object(struct simulation *run, const char *key, bool is_deleted);
/* Returns true if the descriptions are current, and otherwise sets `why`. */
bool backup_history_is_settled(struct simulation *run, struct err_text *why);

bool backup_history_has_target(const struct simulation *run, const char *topic);
/* Decodes an intact object into `arena`, and returns its header. */
struct backup_header backup_history_decode(const struct bytes *content,
                                           const struct wire_message *type, void *out,
                                           struct arena *arena);
/* Decodes the folder's newest description into `arena`. Zeroes `out` if there is none. */
bool backup_history_read(struct sim *sim, const char *folder, const struct wire_message *type,
                         void *out, struct arena *arena);
/* Decodes the partition's newest restore point into `arena`. Zeroes `out` if there is none. */
bool backup_history_describe(struct simulation *run, const struct known_topic *topic, int32_t index,
                             struct backup_partition *out, struct arena *arena);
/* Returns the key of a segment's records, or NULL if the store lacks one of its objects. */
const char *backup_history_segment_key(struct simulation *run, const struct known_topic *topic,
                                       int32_t index,
                                       const struct backup_partition_segment *segment,
                                       struct arena *arena);
/* Adds to `out` the records that a restore of the description must have. */
void backup_history_select(struct simulation *run, const struct known_topic *topic, int32_t index,
                           const struct backup_partition *description, struct known_partition *out);

/* Returns NULL for an unknown record. An epoch of -1 matches any. */
struct known_record *known_record_find(const struct known_partition *partition, int64_t offset,
                                       int32_t epoch);
uint32_t known_record_hash(const struct record *record);
