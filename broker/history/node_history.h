/* A node's history (common/docs/monitoring.md). It is kept in memory, and copied to a file in the
 * metadata directory. Other modules add to it with history_record(). Event-loop thread only. */
#pragma once

#include "broker/env/history_event.h"
#include "broker/history/file.h"

enum node_history_phase {
    NODE_HISTORY_IN_MEMORY, /* The directory may not be formatted yet. */
    NODE_HISTORY_LOADING,
    NODE_HISTORY_OPEN,
    NODE_HISTORY_CLOSING, /* The last write has not begun yet. */
    NODE_HISTORY_CLOSED
};

/* Other modules may read the fields up to `store_error`. */
struct node_history {
    struct env *env;
    int32_t node_id;
    bool is_broker; /* Only brokers report losses, because clients may reach no other node. */
    int64_t incarnation;
    int64_t started_ms;
    bool is_continued; /* An earlier process has left a history. */
    struct event_store *store;
    struct history_stored_state state;
    struct err_text store_error; /* Empty unless the last write failed. */

    enum node_history_phase phase;
    struct history_recorder recorder;
    size_t max_bytes;
    bool has_shutdown_file;
    struct source_rate *rates;
    int64_t tick_count;
    struct env_timer tick;
    struct env_timer write_timer;
    bool has_changes;         /* The next write must be synced. */
    int64_t written_sequence; /* The last event that a write has begun to store. */
    int64_t synced_sequence;
    int64_t change_sequence; /* The last event of HISTORY_CLASS_CHANGES. */
    struct list waits;       /* Of struct history_wait, by ascending sequence. */
    struct env_timer wait_timer;
    bool is_stalled; /* The write in progress has outlasted a wait. */
    enum logger_level access_level;
    void (*done)(void *ctx);
    void *ctx;
    struct env_queue *queue; /* Set while the job runs, which then owns `file`. */
    struct env_job job;
    struct history_file file;
};

/* Begins to record the events and the warnings of `env`, in up to twice `max_bytes`. */
struct node_history *node_history_new(struct env *env, int32_t node_id, bool is_broker,
                                      size_t max_bytes);
void node_history_free(struct node_history *self); /* Accepts NULL. */
/* Returns the history that records the events of `env`, or NULL. */
struct node_history *node_history_of(const struct env *env);
/* Loads the file in the formatted and locked directory `dir`, records the start and any crash
 * before it, and later calls `done`. It cannot fail. */
void node_history_open(struct node_history *self, const char *dir, bool has_shutdown_file,
                       void (*done)(void *ctx), void *ctx);
/* Records the stop, which had the cause `failure` unless that is NULL. Returns true if nothing
 * remains to be written, or `self` is NULL. Otherwise call it again after `done`. */
bool node_history_close(struct node_history *self, const char *failure, void (*done)(void *ctx),
                        void *ctx);

/* Adds a complete event, whatever its source's rate, and sets its sequence and its loss number. */
void node_history_add(struct node_history *self, struct history_stored_event *event,
                      bool needs_acknowledgement);
/* Returns the number of unacknowledged losses. `self` may be NULL. */
int64_t node_history_loss_count(const struct node_history *self);
/* Acknowledges the losses up to this number, which must be that of an unacknowledged one. */
void node_history_acknowledge(struct node_history *self, int64_t last_loss);
