/* The loss of a whole cluster, and its restore from the object store.
 *
 * A seed runs two or three clusters in turn, each as a simulation of its own. The first runs the
 * ordinary workloads with backups. It ends amid its faults, or after its recovery. Only the bucket
 * passes to the next cluster, which restores some of the topics under faults of its own. */
#pragma once

#include "common/wire/restore.h"
#include "tests/sim/checkers/backup_history.h"
#include "tests/sim/checkers/restored_offsets.h"
#include "tests/sim/workloads/tiering.h"

#define BACKUP_TARGET "remote.backup.target.ms"

enum { RESTORED_TOPICS_MAX = 3, RESTORED_OFFSETS_MAX = 16 };

/* What the operator does with a restored topic. */
enum restore_sequel { SEQUEL_KEEP, SEQUEL_TRIM, SEQUEL_TAKE_OVER, SEQUEL_DELETE };

struct restored_partition {
    int64_t start_offset;
    int64_t end_offset;
    int64_t released_offset; /* DeleteRecords may have deleted the records below it. */
    int32_t aborted_count;   /* The transactions without an outcome; -1 if that is unknown. */
};

struct restored_offset {
    char group_id[32];
    bool is_share_group;
    int32_t partition;
    int64_t offset; /* In the source. */
};

/* A topic to restore, and the expected result. */
struct restore_plan {
    struct known_topic *topic;
    struct uuid source_id;
    int32_t partition_count;
    struct restored_partition partitions[ROUTE_PARTITIONS_MAX];
    struct restored_offset offsets[RESTORED_OFFSETS_MAX];
    int offset_count;
    int32_t max_epoch;
    enum restore_gap_policy on_gap;
    char missing_key[DAMAGED_KEY_BYTES]; /* An object that was lost with the cluster, or "". */
    enum restore_sequel sequel;
    bool is_done;
    bool is_deleted;    /* A deletion has been sent. */
    bool is_taken_over; /* The source's objects have then been removed. */
};

/* An object of an earlier cluster. */
struct source_object {
    const char *key;
    const char *stem; /* For a segment's records, the key without its suffix. Otherwise NULL. */
    struct slice content;
};

/* One cluster's part of the scenario. */
struct disaster {
    int generation; /* The number of earlier clusters. */
    bool is_last;
    bool ends_amid_faults;
    int64_t start_ms;    /* Virtual time continues from the previous cluster. */
    int64_t interval_ms; /* remote.backup.interval.ms */
    struct backup_history history;
    struct sent_commits commits;
    bool has_late_put;   /* A description has arrived after its put had failed. */
    bool must_not_write; /* Every broker has had the time to read another cluster's claim. */
    /* The remaining fields are zero in the first cluster. */
    const char *source_prefix;
    const char *source_cluster_id;
    struct source_object *objects; /* By key. */
    size_t object_count;
    size_t object_capacity;
    struct restore_plan plans[RESTORED_TOPICS_MAX];
    int plan_count;
    int64_t max_producer_id;
    bool skips_groups;      /* The source has no description of the cluster. */
    const char *cluster_id; /* NULL if the nodes derive it from their voters. */
    bool must_claim;
    bool has_rival; /* Another cluster claims the prefix, and producers write meanwhile. */
    struct arena arena;
};

static inline bool disaster_has_struck(const struct simulation *run)
{
    return run->disaster != NULL && run->disaster->generation > 0;
}

/* Fills the bucket, and chooses the settings. Call this after planning the topics. */
void disaster_begin(struct simulation *run);
/* Returns the part of the next cluster. If there is none or nothing to restore, it returns NULL,
 * and this cluster can go on. */
struct disaster *disaster_strike(struct simulation *run);
void disaster_free(struct disaster *disaster); /* Accepts NULL. */
/* Call this when a broker has stored or deleted an object. */
void disaster_on_object(struct simulation *run, enum sim_store_op op, const char *key,
                        const struct sim_node *node);
/* Lets another cluster claim the prefix of a recovered cluster, until the operator claims it back.
 */
void disaster_run_rival(struct simulation *run, bool (*check_invariants)(void *run));
bool disaster_is_restored(const struct simulation *run); /* No restore is pending. */
/* Removes the objects that the topic may have borrowed. */
void disaster_remove_source(struct simulation *run, const struct restore_plan *plan);

/* The next three functions accept a run without a disaster. */
const char *disaster_key_prefix(const struct simulation *run);
bool disaster_is_source_key(const struct simulation *run, const char *key);
/* Returns the stem of the source object that a segment's custom metadata names, or NULL. */
const char *disaster_borrowed_key(const struct simulation *run, struct wire_bytes custom_metadata);

/* Restores a topic, repeats the request, checks the reports and carries out the sequel. */
struct actor *restore_operator_new(struct simulation *run, struct restore_plan *plan);
/* Reads and writes the topic from the start, and checks its records and committed offsets. */
struct actor *restore_consumer_new(struct simulation *run, struct restore_plan *plan);
struct actor *restore_producer_new(struct simulation *run);
