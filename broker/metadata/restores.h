/* The intent and the progress of restores. STORED_RESTORES has a row for each topic id, and
 * STORED_RESTORED_PARTITIONS has rows "ID:PARTITION". The rows of a deleted topic remain until it
 * is purged. Threading is as in image.h. */
#pragma once

#include "common/wire/messages/stored_values.h"

struct image;

/* Clients can invent producer ids. Those from here on are ignored, or they would use up all ids. */
#define RESTORE_PRODUCER_ID_MAX (INT64_MAX / 2)

typedef struct stored_restore restored_topic;
typedef struct stored_restore_progress restored_partition;

/* Returns the topic's enum restore_state without decoding its row, or -1 if it was not restored.
 * A restore with an unreadable row counts as unfinished. `image` may be NULL. */
int restores_state(const struct image *image, const struct uuid *id);
/* Returns true if clients must wait for the topic's restore. */
bool restores_is_pending(const struct image *image, const struct uuid *id);
int64_t restores_min_producer_id(const struct image *image);

/* These decode the rows in an UpdateRestore request. All results are in `arena`, and the
 * pointers to structs are NULL for a missing or unreadable row. */
restored_topic *restores_parse_topic(struct wire_str text, struct arena *arena);
restored_partition *restores_parse_partition(struct wire_str text, struct arena *arena);

restored_topic *restores_get_topic(const struct image *image, const struct uuid *id,
                                   struct arena *arena);
/* Without a readable row, the result shows no progress. */
restored_partition restores_get_partition(const struct image *image, const struct uuid *id,
                                          int32_t partition, struct arena *arena);

/* Returns true if an existing topic is being restored from this one. Takes time linear in the
 * number of restored topics. */
bool restores_is_reading(const struct image *image, const struct uuid *id);

/* An index of the restored topics by their source. Start with a zeroed struct, and free `items`. */
struct restore_sources {
    struct restore_source {
        struct uuid source_id;
        struct uuid topic_id;
    } * items;
    size_t count;
    struct uuid digest; /* Of the ids of the indexed rows. */
};

/* Makes the index match the image. It decodes the rows only if a restore has begun or gone. */
void restores_index_sources(struct restore_sources *sources, const struct image *image);
/* Returns true if any topic was restored from this one. */
bool restores_is_source(const struct restore_sources *sources, const struct uuid *id);

/* A topic whose log or restore points may need a partition's segments within these offsets. */
struct borrower {
    struct uuid topic_id;
    int64_t start_offset;
    int64_t end_offset; /* Exclusive. */
};

/* Visits the borrowers of a partition, including those that were restored from a borrower. */
void restores_each_borrower(const struct restore_sources *sources, const struct image *image,
                            const struct uuid *id, int32_t partition,
                            void (*visit)(void *ctx, const struct borrower *borrower), void *ctx);
