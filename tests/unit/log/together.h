/* State and helpers shared by the source files of test_log_multi_log. */
#ifndef TESTS_UNIT_LOG_TOGETHER_H
#define TESTS_UNIT_LOG_TOGETHER_H

#include "broker/log/log_internal.h"
#include "tests/unit/log/had.h"
#include "tests/unit/log/rig.h"

enum { LOGS = 5, COMPACTED = 1, PATIENCE_MS = 600000 };

struct one {
    struct world *world;
    int number;
    struct log *log;
    bool open;
    bool going; /* A close or deletion is in progress. */
    struct uuid id;
    uint64_t lives;
    struct log_config config;
    int32_t epoch;
    struct had_model had;
    bool blind;      /* The model may not match the log; see model_reconcile(). */
    bool strangers;  /* Producer state may predate a full truncation. */
    bool deleting;   /* After a crash, the log may or may not exist. */
    int64_t durable; /* The durable end offset of the previous run. */
    int64_t start;
    int64_t epochs_from; /* A crash may lose the leader epochs below this offset. */
    int64_t mark;        /* The compacted log is never truncated below this offset. */
    bool unsure;         /* A failed close left the log's contents unknown. */
};

struct reading {
    struct log_read read;
    struct log_lookup lookup;
    struct one *one;
    struct env_file *held;
    int64_t start; /* The log start offset when the read began. */
    int64_t end;
    uint32_t generation;
    bool cut_waits; /* The read may see batches that are being truncated. */
    bool done;
    int64_t until_ms;
    struct list node;
};

struct world {
    struct rig *r;
    struct one logs[LOGS];
    struct list readings;
    bool calm;   /* Append less and idle more, so that gaps stay at the log end. */
    bool full;   /* The disk is full, or was a few seconds ago. */
    bool broken; /* An I/O error has been injected or scheduled. */
    bool broken_for_good;
};

uint64_t chance(struct world *w, uint64_t below);
/* Compares the whole log with the model. After a crash, updates the model to the recovered log. */
void check_log(struct one *o);
/* Asserts that the reported size of an idle log equals the size of its segment files. */
void check_size(const struct one *o);
/* Asserts that `data`, the whole compacted log, holds the latest durable record of each key. */
void check_latest(struct one *o, const uint8_t *data, size_t size);
/* Starts a random read or timestamp lookup, whose result is verified on completion. */
void start_reading(struct one *o);
/* Asserts that a closed or deleted log has no pending reads. */
void check_answered(const struct one *o);
/* Releases the completed reads whose hold time has passed, or all reads. Asserts that none is
 * stuck. */
void end_readings(struct world *w, bool all);
/* Returns true if no log has a pending operation. `ctx` is a struct scenario. */
bool at_rest(void *ctx);
/* Lets the logs idle, then asserts that flushes, segment deletions and checkpoints have
 * finished. */
void check_rest(struct world *w);

#endif
