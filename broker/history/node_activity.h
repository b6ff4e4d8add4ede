/* Runs a broker's activity store: gives it a clock, loads it and saves it. Event-loop thread only.
 * All functions accept NULL, which is what a dedicated controller has. */
#pragma once

#include "broker/history/activity_store.h"

struct env;
struct image;
struct node_activity;

struct node_activity_config {
    const char *dir; /* The metadata directory, formatted and locked. */
    size_t max_bytes;
    bool has_shutdown_file;
    int64_t shutdown_epoch; /* The broker epoch in that file. */
    /* These must outlive the result. A topic is gone if a current image neither has nor holds it.
     */
    const struct image *image;
    const bool *is_image_current;
};

/* Begins to load the files. The node does not wait for that. */
struct node_activity *node_activity_open(struct env *env,
                                         const struct node_activity_config *config);
/* Saves the store for a clean stop, whose shutdown file will have `broker_epoch`. Returns true if
 * nothing remains to be written. Otherwise call it again after `done`. */
bool node_activity_close(struct node_activity *self, int64_t broker_epoch, void (*done)(void *ctx),
                         void *ctx);
void node_activity_free(struct node_activity *self);

/* Returns NULL until the files are loaded. The result is valid during the current callback. */
struct activity_store *node_activity_store(const struct node_activity *self);
/* Returns the time on the store's clock. The store must exist. */
int64_t node_activity_now_ms(const struct node_activity *self);
void node_activity_add_write(struct node_activity *self, const struct activity_write *write);
/* Notes that the metadata has an earlier run of this broker with that epoch, which may be -1. */
void node_activity_note_earlier_run(struct node_activity *self, int64_t broker_epoch);
/* Notes that a broker has just been unregistered. */
void node_activity_note_unregistration(struct node_activity *self);

enum activity_erasure { ACTIVITY_ERASED, ACTIVITY_ERASING, ACTIVITY_ERASURE_FAILS };

/* Erases a purged topic's record, also from the files. Call it again while that is in progress. */
enum activity_erasure node_activity_erase_topic(struct node_activity *self,
                                                const struct uuid *topic_id);
