/* Compares the description that a leader has written with the objects in the store. Jobs only. */
#pragma once

#include "broker/backup/format/backup_history.h"
#include "broker/backup/format/backup_objects.h"
#include "broker/tier/format/remote_objects.h"

/* A segment of the remote log metadata. */
struct scrub_segment {
    struct remote_location location;
    bool is_damaged;        /* The broker knows that already. */
    const char *new_damage; /* A result: the problem of a segment of the newest point, or NULL. */
};

/* The caller sets the inputs and zeroes the rest. No write of the description may run meanwhile. */
struct backup_scrub {
    /* Inputs. */
    struct backup_location location;
    const char *topic;
    const struct backup_partition *written;
    struct needed_segments needed; /* By `written`. */
    struct {
        struct scrub_segment *items;
        size_t count;
    } segments; /* The check reorders them. */
    /* Only the first archive after this Unix time is read. The time advances if that is intact. */
    int64_t read_archive_ms;
    struct arena *arena; /* Holds the results. */
    /* Results. */
    const char *problem; /* Names an unusable object of the newest affected point, or is NULL. */
    int64_t affected_ms; /* The Unix time of that point, or INT64_MAX for the newest of all. */
    bool needs_rewrite;  /* The description itself is affected. */
    bool needs_reload;   /* The store has earlier points that the leader has not read. */
    size_t listed_count; /* The objects in the folder of the segments. */
    /* The sorted segment id, or zero, of each object that the inputs do not name. */
    struct {
        struct uuid *items;
        size_t count;
    } unknown;
};

/* Takes five requests, and one more for each 333 segments. Fails only if the store does. */
enum err backup_scrub_run(const struct remote_call *call, struct backup_scrub *scrub,
                          struct err_text *text);
/* Returns how many of the unknown objects belong to this segment. Does not block. */
size_t backup_scrub_count_unknown(const struct backup_scrub *scrub, const struct uuid *segment_id);
