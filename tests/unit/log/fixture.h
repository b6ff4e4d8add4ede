/* Test fixture: one log on a simulated disk, with a reference model of its expected contents. */
#pragma once

#include "broker/log/state/batch_cache.h"
#include "broker/log/log.h"
#include "tests/support/rng.h"
#include "common/wire/batch.h"
#include "tests/sim/env/sim.h"

struct fixture_batch {
    int64_t base;
    int64_t last;
    int32_t epoch;
    int64_t producer_id;
    int32_t first_sequence;
    int32_t last_sequence;
    int64_t max_timestamp;
    struct buf *bytes; /* The batch as stored in the log. */
};

struct fixture_batches {
    struct fixture_batch *items;
    size_t count;
    size_t capacity;
};

enum { FIXTURE_PRODUCERS = 4, FIXTURE_KEYS = 24 };

struct log_fixture {
    struct sim *sim;
    struct sim_node *node;
    struct env *env;
    struct rng rng;
    struct log_dir *dir;
    struct batch_cache *batch_cache;
    int32_t batch_cache_bytes; /* The capacity that fixture_open_dir() gives the cache. */
    int32_t journal_bytes;     /* The same for the journal; 0 by default. */
    struct log *log;
    struct log_config config;
    struct uuid topic_id;
    struct fixture_batches model;   /* Batches that were appended and not truncated. */
    struct fixture_batches history; /* All batches ever appended. */
    int32_t epoch;
    int32_t next_sequence[FIXTURE_PRODUCERS];
    int64_t start;
    int64_t durable;   /* The durable end offset at the last crash or close. */
    int64_t min_start; /* Lower bound for the log start offset after a crash. */
    /* Leader epochs are checked only from this offset on, because a crash may lose the earlier
     * ones. */
    int64_t epochs_from;
    bool keyed;    /* Generate uint32 keys and occasional tombstones. */
    uint32_t keys; /* Number of distinct keys; 0 means FIXTURE_KEYS. */
    bool tombstones_may_expire;
    bool reads_as_consumer;
    bool repairs_damage; /* The log is opened with a log_events.damaged callback. */
    bool deleting;       /* log_delete() has been called. */
    bool deleted;        /* log_delete() has completed. */
    bool crashed;
    bool ready; /* The log is open. */
    /* The reference model has not been compared with the log since the last crash. */
    bool unchecked;
    bool completed; /* The callback that fixture_wait() is waiting for has run. */
    enum err error;
    struct err_text text;
    struct log_dir_open_result found;
    struct log_open_result opened;
    int written_events;
    int durable_events;
    int failed_events;
    int full_events;
};

struct log_fixture *fixture_new(uint64_t seed);
/* Frees the fixture, whether or not the node has crashed. */
void fixture_free(struct log_fixture *fx);

/* These functions run the simulator until the operation completes. They return false if the node
 * crashed or the operation failed (see fx->error). */
bool fixture_open_dir(struct log_fixture *fx); /* Formats the directory if needed. */
bool fixture_open_log(struct log_fixture *fx);
bool fixture_open(struct log_fixture *fx);
bool fixture_close(struct log_fixture *fx);     /* Closes the log and its directory. */
bool fixture_close_log(struct log_fixture *fx); /* Closes only the log; the caller frees it. */
/* Closes the log directory. The log, if any, is freed without being closed. */
bool fixture_close_dir(struct log_fixture *fx);
bool fixture_wait_durable(struct log_fixture *fx);
/* Makes a new log write the small files that it has deferred. */
void fixture_write_deferred_files(struct log_fixture *fx);
bool fixture_wait_written(struct log_fixture *fx);
bool fixture_wait(struct log_fixture *fx); /* Waits until fx->completed is set. */
/* The callback for log_open(), whose context is the fixture. */
void fixture_on_opened(void *ctx, struct log *log, const struct log_open_result *opened);
bool fixture_run(struct log_fixture *fx, int64_t for_ms);

/* fixture_build() returns a new batch. The append functions also append it as leader and return a
 * Kafka error code. `producer` is an index below FIXTURE_PRODUCERS, or -1 for no producer ID. */
struct buf *fixture_build(struct log_fixture *fx, int records, size_t value_bytes, int producer,
                          int64_t timestamp_ms);
int16_t fixture_append(struct log_fixture *fx, int records, size_t value_bytes, int producer);
int16_t fixture_append_at(struct log_fixture *fx, int records, size_t value_bytes, int producer,
                          int64_t timestamp_ms);
void fixture_truncate(struct log_fixture *fx, int64_t offset);

/* Frees the log and directory objects of a crashed node and restarts it. */
void fixture_restart(struct log_fixture *fx);
/* Crashes the node immediately. */
void fixture_crash(struct log_fixture *fx, enum sim_crash how);
/* Makes the last commits of a crashed node look as if their syncs had never finished. */
void fixture_forget_commits(struct log_fixture *fx);
/* Schedules a crash at the k-th file operation from now. */
void fixture_crash_at(struct log_fixture *fx, uint64_t k, enum sim_crash how);

/* Verifies the log after a crash and updates the model to match. Batches below fx->durable must be
 * unchanged. Later batches must be contiguous and must have been appended at some time. */
bool fixture_check(struct log_fixture *fx);
/* Asserts that the log matches the model byte for byte. Returns false if the node crashed. */
bool fixture_check_exact(struct log_fixture *fx);
void fixture_clear_model(struct log_fixture *fx); /* Empties the reference model. */
/* Asserts that the files of a cleanly closed partition follow broker/log/FORMAT.md and that the
 * indexes match the segments. */
void fixture_check_files(struct log_fixture *fx);
/* Asserts that compaction kept the latest record of each key. Returns false if the node crashed. */
bool fixture_check_compacted(struct log_fixture *fx);
/* Truncates the model to the recovered log end offset and recomputes the producer sequences. */
void fixture_trim_model(struct log_fixture *fx);
int fixture_count_tombstones(struct log_fixture *fx, int64_t below_offset);
struct buf *fixture_read(struct log_fixture *fx, int64_t offset, uint32_t max_bytes,
                         int64_t *next_offset);
