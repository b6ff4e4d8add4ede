/* Reads the high watermarks of many partitions, from which group lag is computed. */
#pragma once

#include "common/base/prelude.h"

struct broker;
struct env_post;
struct image_topic;
struct warning_limit;

struct watermark {
    struct watermark_topic *topic;
    int32_t partition;
    int64_t offset; /* -1 if it is unknown. */
    struct watermark *next;
};

/* The owner sets the first four fields, zeroes the rest, and keeps the struct at one address. */
struct watermarks {
    struct broker *broker;
    struct arena *arena;
    struct env_post *resume;        /* It is posted when pending_queries returns to 0. */
    struct warning_limit *warnings; /* NULL if failures are not logged. */
    struct watermark_topic *topics; /* A hash table keyed by topic name. */
    struct watermark *unresolved;
    struct leader_query *queries;
    int pending_queries;
    int64_t deadline_ms;
};

/* Returns the entry that will be filled in, or NULL if the partition was created since its topic
 * was first requested. */
const struct watermark *watermarks_request(struct watermarks *all, const struct image_topic *topic,
                                           int32_t partition);
/* Resolves one entry, or sends the requests to other brokers and returns false. The entries are
 * then final once pending_queries is 0. */
bool watermarks_step(struct watermarks *all);
/* Cancels the requests to other brokers. */
void watermarks_free(struct watermarks *all);
