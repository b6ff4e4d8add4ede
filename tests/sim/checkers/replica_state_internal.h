/* Private declarations of the checkers for replication, ISR and metadata invariants. */
#pragma once

#include "broker/server/server_internal.h"
#include "tests/sim/simulation.h"
#include "tests/sim/checkers/mirror_topics.h"
#include "tests/sim/checkers/replica_state.h"
#include "tests/sim/workloads/share_group.h"
#include "tests/sim/workloads/tiering.h"

enum {
    TRACKED_LOGS_MAX = 1 + PARTS_MAX + OFFSETS_PARTITIONS + TXN_PARTS + TXN_STATE_PARTITIONS +
                       SHARE_STATE_PARTITIONS + EXPIRING_PARTITIONS + REMOTE_METADATA_PARTITIONS +
                       MIRROR_TOPICS
};

/* One committed batch. */
struct committed_batch {
    int64_t base_offset;
    int64_t next_offset;
    uint32_t hash; /* CRC-32C of the whole batch. */
    int32_t seen_by;
    int32_t leader_epoch;
};

/* The expected committed contents of one partition or of the metadata log, against which every
 * replica is compared. */
struct tracked_log {
    char name[80];     /* Name of the partition directory. */
    const char *topic; /* The topic name; the string is not owned by this struct. */
    int32_t partition;
    bool compacted; /* The cleaner rewrites the log, and `batches` is indexed by base offset. */
    bool pruned;    /* The log start offset advances. `batches` is indexed in the same way. */
    bool tiered;    /* The log is `pruned`, but its batches are still compared byte for byte. */
    /* The log counts as `tiered` only because of an excused loss, and must have all other offsets.
     */
    bool has_only_excused_gaps;
    /* Receives each batch when it is first seen, unless the log is compacted or pruned. May be
     * NULL.
     */
    void (*on_commit)(struct simulation *run, const uint8_t *data, const struct batch *batch);
    struct committed_batch *batches;
    size_t count;
    size_t capacity;
    int64_t high;  /* Highest high watermark on any replica so far. */
    int64_t start; /* Highest log start offset on any replica so far, if `pruned`. */
    int32_t epoch; /* Latest leader epoch seen on any replica. */
    struct image_history *history; /* Committed metadata images; NULL for a topic partition. */
    struct compaction_history *compaction; /* NULL until a compacted replica has been seen. */
    int32_t *leaders; /* For each epoch, the leader's process_key(), or -1 if none was seen. */
    size_t epoch_count;
    size_t epoch_capacity;
};

/* How far one server's replica has been verified since the server started. */
struct cursor {
    int64_t next;    /* Next offset to verify. */
    int64_t segment; /* Base offset of the segment that holds `next`, or -1 if unknown. */
    size_t at;       /* Byte position of offset `next` in its segment file. */
    size_t batch_index;
    int32_t epoch;    /* Leader epoch at the last check. */
    int64_t high;     /* High watermark at the last check. */
    int64_t local_start; /* Local log start offset at the last check. */
    int64_t snapshot; /* End offset of the newest snapshot at the last check. */
    bool fetching;    /* A snapshot fetch was in progress at the last check. */
    /* The replica being verified. If it is replaced, verification starts over. */
    const struct replica *replica;
    int32_t
        recreations; /* Times the replica's log was recreated; a change restarts verification. */
};

/* Checks that the server's replica, in log directory `dir`, holds the same batches as the other
 * replicas at all offsets lower than `below`. */
void tracked_log_verify(struct tracked_log *tracked, struct cursor *cursor,
                        const struct server *server, const char *dir, int64_t below);
/* Does the same for the batches in [from, below) of one segment of a compacted or pruned log. */
void tracked_log_verify_segment(struct tracked_log *tracked, const struct server *server,
                                const uint8_t *data, size_t size, int64_t from, int64_t below);
/* From now on, lets the replicas lack the offsets of excused losses. */
void tracked_log_allow_gaps(struct tracked_log *tracked);
/* Skips verification of a metadata log replica ahead to its new log start offset, `start`. A
 * metadata snapshot has replaced the skipped batches. */
void tracked_log_skip_to(struct tracked_log *tracked, struct cursor *cursor,
                         const struct server *server, int64_t start);
/* Encodes a server's node ID and incarnation as one number. */
static inline int32_t process_key(const struct server *server)
{
    return server->id + SERVERS_MAX * 2 * server->incarnation;
}

/* Records the leader of an epoch and checks that it is the only one. Returns true for a new
 * epoch. */
bool tracked_log_record_leader(struct tracked_log *tracked, const struct server *server,
                               int32_t epoch);

/* The checker of tombstones and markers (compaction.c). Every running replica must be noted before
 * one is checked. */
void compaction_note_replica(struct tracked_log *tracked, const struct server *server,
                             const struct log *log);
void compaction_check_replica(struct tracked_log *tracked, const struct server *server,
                              const struct replica *replica);
void compaction_history_free(struct compaction_history *history); /* `history` may be NULL. */

/* State of the ISR checker (isr.c). */
struct isr_checker {
    int64_t durable[SERVERS_MAX][TRACKED_LOGS_MAX]; /* Last observed durable end offsets. */
    uint64_t failures[SERVERS_MAX];                 /* Disk errors seen so far. */
    bool lost_segment[SERVERS_MAX][TRACKED_LOGS_MAX];
    bool lost_data[SERVERS_MAX]; /* The server lost data and has not caught up. */
};
void isr_check_metadata(const struct image *image, struct run_status *status);
void isr_record_durable_end(struct isr_checker *s, const struct server *server, int tracked,
                            int64_t durable);
void isr_check_durability(struct isr_checker *s, struct simulation *run, const struct image *image,
                          const struct tracked_log *logs, int log_count);

/* Creates an empty history of committed metadata images. */
struct image_history *image_history_new(void);
void image_history_free(struct image_history *history); /* `history` may be NULL. */
void image_history_add(struct image_history *history, struct run_status *status, const void *batch,
                       size_t size);
/* Returns the latest committed image. */
const struct image *image_history_latest(const struct image_history *history);
/* Checks the server's metadata image against the committed image at the same offset. */
void image_history_check_image(const struct image_history *history, const struct server *server);
/* Checks the server's newest metadata snapshot against the committed log and returns its end
 * offset. `seen` is the previous return value, which avoids checking a snapshot twice. */
int64_t image_history_check_snapshot(const struct image_history *history,
                                     const struct server *server, int64_t seen);
