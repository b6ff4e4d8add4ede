/* One attempt of a broker to erase a purged topic, and to prove that nothing is left. The broker
 * repeats it until it finds nothing (server/purge_report.c). Event loop only. */
#pragma once

#include "common/base/prelude.h"
#include "common/base/uuid.h"

struct log_dir;

/* The caller sets the inputs and zeroes the rest. It must not change or free the pass while jobs
 * are running, unless their owners have been freed. */
struct purge_pass {
    struct uuid topic_id;
    char topic[256]; /* The name, or the text of the id if the name is unknown. */
    /* Returns true if the purge also waits for this other topic of the same name. The pass only
     * reports such a topic's strays, because the operator has not seen them. */
    bool (*covers)(const struct purge_pass *pass, const struct uuid *id);
    /* Returns true if a replica of a live topic may yet open or replace this directory. */
    bool (*is_claimed)(const struct purge_pass *pass, const char *topic, int32_t partition);
    const void *ctx; /* for the two functions */
    int running_jobs;
    struct err_text remains; /* The first thing that is left, with the remedy, or "". */
};

#define PURGE_PASS_NOTE(pass, ...)                                                                 \
    err_set((pass)->remains.text[0] == '\0' ? &(pass)->remains : NULL, __VA_ARGS__)

/* Returns true if data with this topic name and id keeps the purge from finishing. The name may be
 * shortened as in a directory's name, and the id may be zero. */
bool purge_pass_matches(const struct purge_pass *pass, const char *topic, const struct uuid *id);
/* Starts the pass in a log directory, which may be offline but must not be closing. */
void purge_pass_start(struct purge_pass *pass, struct log_dir *dir);
/* Returns true once the pass has ended there. Without remains, the erasure is then durable. */
bool purge_pass_poll(struct purge_pass *pass, const struct log_dir *dir);
