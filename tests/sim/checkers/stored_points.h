/* Reads the restore points of a partition, and their records, from the bucket. Only the decoding
 * of an object is shared with the product. A segment counts as intact until a broker deletes one of
 * its objects, because faults/object_damage.c has its own checks. */
#pragma once

#include "broker/backup/format/backup_objects.h"
#include "tests/sim/env/sim_object_store.h"

struct simulation;

/* The offset and `hash` identify a record. */
struct stored_record {
    int64_t offset;
    uint32_t hash;
    uint32_t key_hash;
    int32_t epoch;
    bool has_key;
};

/* The segments that the bucket has had, by id. Start with a zeroed struct. */
struct stored_segments {
    struct stored_segment *items;
    size_t count;
    size_t capacity;
};

struct stored_point {
    int64_t time_ms;
    int64_t start_offset;
    int64_t end_offset;
    const struct stored_record *records; /* By offset. */
    size_t record_count;
    bool lacks_segment; /* A segment is incomplete, or no excused loss explains a gap. */
};

struct stored_points {
    struct backup_partition description; /* The newest, or zeroed. */
    struct stored_point *items;          /* The first is the newest. */
    size_t count;
    size_t capacity;
    struct uuid *segment_ids; /* Those that a point needs, with repetitions. */
    size_t segment_count;
    size_t segment_capacity;
    const char *missing_archive; /* The key of an archive that is named and absent, or NULL. */
    struct arena arena;
};

/* Call this when an object has been stored or deleted. Ignores all but those of segments. */
void stored_segments_on_object(struct stored_segments *segments, struct sim *sim,
                               enum sim_store_op op, const char *key);
void stored_segments_free(struct stored_segments *segments);

/* Reads the points of the descriptions in `folder`, which are of partition `index`. The caller
 * frees the result. */
struct stored_points stored_points_read(const struct simulation *run,
                                        const struct stored_segments *segments, const char *folder,
                                        int32_t index);
void stored_points_free(struct stored_points *points);
/* Returns the point's record at the offset, or NULL. */
const struct stored_record *stored_point_find(const struct stored_point *point, int64_t offset);
