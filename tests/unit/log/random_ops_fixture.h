/* State and helpers shared by the source files of test_log_random_ops. */
#pragma once

#include "broker/log/log_internal.h"
#include "tests/unit/log/fixture.h"
#include "tests/unit/log/reference_model.h"

enum { LOGS = 5, COMPACTED = 1, TIMEOUT_MS = 600000 };

struct partition {
    struct scenario *scenario;
    int number;
    struct log *log;
    bool open;
    bool closing; /* A close or deletion is in progress. */
    struct uuid id;
    uint64_t deletions;
    struct log_config config;
    int32_t epoch;
    struct reference_model model;
    bool model_stale; /* The reference model may differ from the log, as after a crash. */
    /* True if the log may still hold the state of producers that the test's reference model has
     * dropped. This happens if a crash interrupts a truncation of the whole log. */
    bool has_old_producers;
    bool deleting;   /* A deletion has started, so the log may or may not exist after a crash. */
    int64_t durable; /* The end offset of the synced records at the last close or crash. */
    int64_t start;
    /* Leader epochs are checked only from this offset on, because a crash may lose the earlier
     * ones. */
    int64_t epochs_from;
    int64_t high_watermark; /* The compacted log is never truncated below this offset. */
    bool close_failed;      /* A failed close left the log's contents unknown. */
};

struct reader {
    struct log_read read;
    struct log_lookup lookup;
    struct partition *partition;
    struct env_file *held;
    int64_t start; /* The log start offset when the read began. */
    int64_t end;
    uint32_t generation;
    bool truncation_pending; /* The read may see batches that are being truncated. */
    bool done;
    int64_t until_ms;
    struct list node;
};

struct scenario {
    struct log_fixture *fx;
    struct partition logs[LOGS];
    struct list readers;
    /* Append less and idle more, so that the log more often ends in an offset gap. */
    bool low_traffic;
    bool full;   /* The disk is full, or was a few seconds ago. */
    bool broken; /* An I/O error has been injected or scheduled. */
    bool broken_permanently;
};

uint64_t random_below(struct scenario *s, uint64_t below);
/* Compares the whole log with the model. After a crash, updates the model to the recovered log. */
void check_log(struct partition *p);
/* Asserts that the reported size of an idle log equals the size of its segment files. */
void check_size(const struct partition *p);
/* Asserts that `data`, the whole compacted log, holds the latest durable record of each key. */
void check_latest(struct partition *p, const uint8_t *data, size_t size);
/* Starts a random read or timestamp lookup, whose result is verified on completion. */
void start_reader(struct partition *p);
/* Asserts that a closed or deleted log has no pending reads. */
void check_no_pending_reads(const struct partition *p);
/* Frees the completed reads that have kept their file open for long enough, or every read if `all`
 * is set. Asserts that no pending read has timed out. */
void release_readers(struct scenario *s, bool all);
/* Returns true if no log has a pending operation. `ctx` is a struct scenario. */
bool all_idle(void *ctx);
/* Lets the logs idle, then asserts that flushes, segment deletions and offset checkpoints have
 * finished. */
void check_idle_state(struct scenario *s);
