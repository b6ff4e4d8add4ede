/* Replays the committed records of __remote_log_metadata, independently of the brokers, and
 * compares the result with the object store and with every replica:
 *   - A segment is announced before its first object is stored. It has all its objects from
 *     COPY_SEGMENT_FINISHED until DELETE_SEGMENT_STARTED.
 *   - Only committed batches are uploaded, byte for byte.
 *   - Finished segments with a replica's leader epochs hold every record inside retention that the
 *     replica has no local copy of.
 *   - In the end, the store holds nothing else, and both kinds of retention have been applied. */
#pragma once

#include "common/wire/batch.h"
#include "tests/sim/checkers/remote_loss.h"
#include "tests/sim/env/sim_object_store.h"
#include "tests/sim/simulation.h"

/* The parts of the key TOPIC-TOPICID/PARTITION/OFFSET-SEGMENTID.SUFFIX. */
struct segment_key {
    struct uuid topic_id;
    int32_t partition;
    struct uuid id;
    unsigned object; /* 1 for the records, 2 for the indexes, and 4 for the manifest. */
};

/* Returns false if the key is not that of a segment's object. */
bool remote_history_parse_key(const char *key, struct segment_key *out);
/* Returns false if the key does not end in TOPICID/PARTITION/NAME. */
bool remote_history_parse_folder(const char *key, struct uuid *topic_id, int32_t *partition);

struct remote_history *remote_history_new(void);
/* Adds the run's segments to its statistics, and frees the history. */
void remote_history_free(struct remote_history *history, struct run_stats *stats);
/* Call this for each committed batch of __remote_log_metadata, in the order of its partition. */
void remote_history_on_metadata(struct simulation *run, const uint8_t *data,
                                const struct batch *batch);
/* Call this when the server has stored or deleted an object. `server` is NULL for a late request.
 */
void remote_history_on_object(struct simulation *run, const struct server *server,
                              enum sim_store_op op, const char *key);
/* Call this right after the replicas have been checked, which replays the metadata. */
void remote_history_check(struct simulation *run);
/* Returns true if the brokers have nothing left to copy or delete, and otherwise sets `why`. */
bool remote_history_is_settled(struct simulation *run, char *why, size_t size);

/* Returns true if the topic has an unfinished upload of a server that never returns. */
bool remote_history_has_dead_upload(const struct simulation *run, const struct uuid *topic_id);

enum object_state {
    OBJECT_INTACT,
    OBJECT_SILENTLY_DAMAGED, /* Only a read can notice it, or it is in a field that nothing uses. */
    OBJECT_DAMAGED
};

/* Notes damage to the segment of `key`, or its end. `uploader` is NULL unless no broker can have
 * checked the segment yet. Returns false if the segment is already damaged. */
bool remote_history_set_state(struct simulation *run, const char *key, enum object_state state,
                              const struct server *uploader);

enum remote_loss remote_history_loss(struct simulation *run, const char *key);
/* Returns the first offset that the replica has neither locally nor in remote storage, or -1. */
int64_t remote_history_missing_offset(struct simulation *run, const struct replica *replica);
/* Returns true if the log has an offset below its local start that was never uploaded, even one
 * that retention would have been allowed to delete. */
bool remote_history_lacks_start(struct simulation *run, const struct replica *replica);

/* Returns true if the replica's restore needs remote log metadata that is reported as lost. */
bool remote_history_blocks_restore(const struct simulation *run, const struct replica *replica);
/* Likewise for an elected leader that loads its missing records from the store. */
bool remote_history_blocks_leader(const struct simulation *run, const struct replica *replica);
/* Returns true if the follower has to skip remote records, and a reported loss prevents that: of
 * the last of those records, or of records in their partition of __remote_log_metadata. */
bool remote_history_blocks_follower(const struct simulation *run, const struct replica *follower,
                                    const struct replica *leader);
