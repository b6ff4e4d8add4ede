/* Test fixture: one log on a simulated disk, with a reference model of its expected contents. */
#ifndef TESTS_UNIT_LOG_RIG_H
#define TESTS_UNIT_LOG_RIG_H

#include "broker/log/log.h"
#include "common/base/rng.h"
#include "common/wire/batch.h"
#include "tests/sim/env/sim.h"

struct rig_batch {
    int64_t base;
    int64_t last;
    int32_t epoch;
    int64_t producer_id;
    int32_t first_sequence;
    int32_t last_sequence;
    int64_t max_timestamp;
    struct buf *bytes; /* The batch as stored in the log. */
};

struct rig_batches {
    struct rig_batch *items;
    size_t count;
    size_t capacity;
};

enum { RIG_PRODUCERS = 4, RIG_KEYS = 24 };

struct rig {
    struct sim *sim;
    struct sim_node *node;
    struct env *env;
    struct rng rng;
    struct log_dir *dir;
    struct log *log;
    struct log_config config;
    struct uuid topic_id;
    struct rig_batches model; /* Batches that were appended and not truncated. */
    struct rig_batches ever;  /* All batches ever appended. */
    int32_t epoch;
    int32_t next_sequence[RIG_PRODUCERS];
    int64_t start;
    int64_t durable;     /* The durable end offset at the last crash or close. */
    int64_t start_kept;  /* Lower bound for the log start offset after a crash. */
    int64_t epochs_from; /* A crash may lose the leader epochs below this offset. */
    bool keyed;          /* Generate uint32 keys and occasional tombstones. */
    uint32_t keys;       /* Number of distinct keys; 0 means FIXTURE_KEYS. */
    bool tombstones_may_go;
    bool deleting; /* log_delete() has been called. */
    bool deleted;  /* log_delete() has completed. */
    bool crashed;
    bool ready;     /* The log is open. */
    bool unchecked; /* The model has not been updated since the last crash. */
    bool answered;  /* The awaited callback has run. */
    enum err error;
    struct err_text text;
    struct log_dir_found found;
    struct log_opened opened;
    int written_news;
    int durable_news;
    int failed_news;
    int full_news;
};

struct rig *rig_new(uint64_t seed);
/* Frees the fixture, whether or not the node has crashed. */
void rig_free(struct rig *r);

/* These functions run the simulator until the operation completes. They return false if the node
 * crashed or the operation failed (see fx->error). */
bool rig_open_dir(struct rig *r); /* Formats the directory if needed. */
bool rig_open_log(struct rig *r);
bool rig_open(struct rig *r);
bool rig_close(struct rig *r);     /* Closes the log and its directory. */
bool rig_close_log(struct rig *r); /* The caller must free the log. */
bool rig_close_dir(struct rig *r); /* Frees the log without closing it. */
bool rig_wait_durable(struct rig *r);
bool rig_wait_written(struct rig *r);
bool rig_wait_answer(struct rig *r); /* Waits until fx->completed is set. */
bool rig_run(struct rig *r, int64_t for_ms);

/* fixture_build() returns a new batch. The append functions also append it as leader and return a
 * Kafka error code. `producer` is an index below FIXTURE_PRODUCERS, or -1 for no producer ID. */
struct buf *rig_build(struct rig *r, int records, size_t value_bytes, int producer,
                      int64_t timestamp_ms);
int16_t rig_append(struct rig *r, int records, size_t value_bytes, int producer);
int16_t rig_append_at(struct rig *r, int records, size_t value_bytes, int producer,
                      int64_t timestamp_ms);
void rig_truncate(struct rig *r, int64_t offset);

/* Frees the log and directory objects of a crashed node and restarts it. */
void rig_restart(struct rig *r);
/* Crashes the node immediately. */
void rig_crash(struct rig *r, enum sim_crash how);
/* Schedules a crash at the k-th file operation from now. */
void rig_crash_at(struct rig *r, uint64_t k, enum sim_crash how);

/* Verifies the log after a crash and updates the model to match. Batches below fx->durable must be
 * unchanged. Later batches must be contiguous and must have been appended at some time. */
bool rig_check(struct rig *r);
/* Asserts that the log matches the model byte for byte. Returns false if the node crashed. */
bool rig_check_exact(struct rig *r);
void rig_forget(struct rig *r); /* Empties the reference model. */
/* Asserts that the files of a cleanly closed partition follow FORMAT.md and that the indexes match
 * the segments. */
void rig_check_files(struct rig *r);
/* Asserts that compaction kept the latest record of each key. Returns false if the node crashed. */
bool rig_check_compacted(struct rig *r);
/* Truncates the model to the recovered log end offset and recomputes the producer sequences. */
void rig_forget_lost(struct rig *r);
int rig_tombstones(struct rig *r, int64_t below_offset);
struct buf *rig_read(struct rig *r, int64_t offset, uint32_t max_bytes, int64_t *next_offset);

#endif
