#include "tests/sim/checkers/stored_points.h"

#include "common/base/crc32c.h"
#include "common/wire/record_iterator.h"
#include "tests/sim/checkers/backup_history.h"
#include "tests/sim/checkers/excused_losses.h"
#include "tests/sim/checkers/remote_segments.h"

enum { OBJECTS = 3, ALL_OBJECTS = (1 << OBJECTS) - 1, BATCH_MAX_BYTES = 1 << 22 };

/* A borrowed segment has the id of its source. */
struct stored_segment {
    struct uuid id;
    unsigned objects;
    struct stored_record *items;
    size_t count;
    size_t capacity;
};

static size_t count_lower_ids(const struct stored_segments *segments, const struct uuid *id)
{
    return BISECT(i, segments->count, memcmp(&segments->items[i].id, id, sizeof *id) < 0);
}

static struct stored_segment *find_segment(const struct stored_segments *segments,
                                           const struct uuid *id)
{
    size_t at = count_lower_ids(segments, id);
    return at < segments->count && uuid_equal(&segments->items[at].id, id) ? &segments->items[at]
                                                                           : NULL;
}

/* remote_segments.c reports an upload that cannot be parsed. */
static void read_records(struct stored_segment *segment, const struct bytes *log)
{
    struct batch batch;
    struct record_iterator iterator;
    struct record record;
    segment->count = 0;
    for (size_t at = 0; at < log->size; at += batch.size) {
        if (batch_parse(log->data + at, log->size - at, &batch, NULL) != ERR_NONE ||
            record_iterator_init(&iterator, log->data + at, batch.size, BATCH_MAX_BYTES, NULL) !=
                ERR_NONE) {
            return;
        }
        while ((batch.attributes & BATCH_CONTROL) == 0 &&
               record_iterator_next(&iterator, &record)) {
            *MEM_PUSH(segment->items, segment->count, segment->capacity) = (struct stored_record){
                .offset = record.offset,
                .hash = known_record_hash(&record),
                .key_hash =
                    record.key.size > 0 ? crc32c(record.key.data, (size_t)record.key.size) : 0,
                .has_key = record.key.size >= 0};
        }
        record_iterator_free(&iterator);
    }
}

void stored_segments_on_object(struct stored_segments *segments, struct sim *sim,
                               enum sim_store_op op, const char *key)
{
    struct segment_key parts;
    if (!remote_history_parse_key(key, &parts)) {
        return;
    }
    struct stored_segment *segment = find_segment(segments, &parts.id);
    if (segment == NULL) {
        size_t at = count_lower_ids(segments, &parts.id);
        (void)MEM_PUSH(segments->items, segments->count, segments->capacity);
        segment = &segments->items[at];
        memmove(segment + 1, segment, (segments->count - 1 - at) * sizeof *segment);
        *segment = (struct stored_segment){.id = parts.id};
    }
    segment->objects =
        op == SIM_STORE_PUT ? segment->objects | parts.object : segment->objects & ~parts.object;
    if (op == SIM_STORE_PUT && parts.object == 1) {
        read_records(segment, sim_store_peek(sim, key));
    }
}

void stored_segments_free(struct stored_segments *segments)
{
    FOR_EACH_ITEM(segment, *segments) {
        mem_free(segment->items);
    }
    mem_free(segments->items);
}

/* The offsets that a description takes from one segment. */
struct chain_part {
    int64_t start_offset;
    int64_t end_offset;
    bool is_complete;
};

struct stored_chain {
    const struct simulation *run;
    const char *topic;
    int32_t partition;
    struct chain_part *parts;
    int32_t part_count;
    struct stored_record *items;
    size_t count;
    size_t capacity;
};

static void add_part(struct stored_chain *chain, const struct backup_partition_segment *named,
                     const struct stored_segment *segment)
{
    struct chain_part part = {
        .start_offset =
            MAX(named->start_offset,
                chain->part_count > 0 ? chain->parts[chain->part_count - 1].end_offset : 0),
        .end_offset = named->valid_end,
        .is_complete = segment != NULL && segment->objects == ALL_OBJECTS};
    chain->parts[chain->part_count++] = part;
    for (size_t i = 0; segment != NULL && i < segment->count; i++) {
        struct stored_record record = segment->items[i];
        record.epoch = -1;
        FOR_EACH_ITEM(entry, named->epochs) {
            record.epoch = entry->offset <= record.offset ? entry->leader_epoch : record.epoch;
        }
        if (part.start_offset <= record.offset && record.offset < part.end_offset) {
            *MEM_PUSH(chain->items, chain->count, chain->capacity) = record;
        }
    }
}

static void add_point(struct stored_points *points, const struct stored_chain *chain,
                      struct stored_point point)
{
    size_t first = BISECT(i, chain->count, chain->items[i].offset < point.start_offset);
    point.records = chain->items + first;
    point.record_count = BISECT(i, chain->count, chain->items[i].offset < point.end_offset) - first;
    int64_t offset = point.start_offset;
    FOR_EACH(part, chain->parts, chain->part_count) {
        /* No point can have the offsets that every replica lost before their upload. A point with
         * the offsets [0, 6) still lacks the lost 0 to 4 when a later one starts at 5. */
        if (offset < point.end_offset &&
            excused_losses_explain_gap(chain->run, chain->topic, chain->partition, offset,
                                       part->start_offset)) {
            offset = part->start_offset;
        }
        if (part->start_offset <= offset && offset < MIN(part->end_offset, point.end_offset)) {
            offset = part->is_complete ? part->end_offset : offset;
        }
    }
    point.lacks_segment = offset < point.end_offset;
    *MEM_PUSH(points->items, points->count, points->capacity) = point;
}

static void add_points(const struct simulation *run, int32_t index, struct stored_points *points,
                       const struct stored_segments *segments,
                       const struct backup_partition *description)
{
    struct stored_chain chain = {.run = run,
                                 .topic = wire_str_dup(&points->arena, description->topic),
                                 .partition = index,
                                 .parts = arena_array(&points->arena,
                                                      (size_t)description->segments.count + 1,
                                                      sizeof *chain.parts)};
    FOR_EACH_ITEM(named, description->segments) {
        *MEM_PUSH(points->segment_ids, points->segment_count, points->segment_capacity) = named->id;
        add_part(&chain, named, find_segment(segments, &named->id));
    }
    /* This entry keeps the array from being empty, and is in no point. */
    *MEM_PUSH(chain.items, chain.count, chain.capacity) =
        (struct stored_record){.offset = INT64_MAX};
    AUTO_FREE struct stored_record *records = chain.items;
    chain.items = arena_dup(&points->arena, records, chain.count * sizeof *records);
    add_point(points, &chain,
              (struct stored_point){.time_ms = description->time_ms,
                                    .start_offset = description->log_start_offset,
                                    .end_offset = description->end_offset});
    FOR_EACH_ITEM(point, description->points) {
        add_point(points, &chain,
                  (struct stored_point){.time_ms = point->time_ms,
                                        .start_offset = point->log_start_offset,
                                        .end_offset = point->end_offset});
    }
}

struct stored_points stored_points_read(const struct simulation *run,
                                        const struct stored_segments *segments, const char *folder,
                                        int32_t index)
{
    struct stored_points points = {0};
    if (!backup_history_read(run->sim, folder, &wire_backup_partition, &points.description,
                             &points.arena)) {
        return points;
    }
    add_points(run, index, &points, segments, &points.description);
    FOR_EACH_ITEM(entry, points.description.archives) {
        const char *key =
            arena_printf(&points.arena, "%s%.*s", folder, entry->object.size, entry->object.data);
        const struct bytes *content = sim_store_peek(run->sim, key);
        struct backup_partition archive;
        if (content == NULL) {
            points.missing_archive = key;
        } else {
            (void)backup_history_decode(content, &wire_backup_partition, &archive, &points.arena);
            add_points(run, index, &points, segments, &archive);
        }
    }
    return points;
}

void stored_points_free(struct stored_points *points)
{
    mem_free(points->items);
    mem_free(points->segment_ids);
    arena_free(&points->arena);
}

const struct stored_record *stored_point_find(const struct stored_point *point, int64_t offset)
{
    size_t at = BISECT(i, point->record_count, point->records[i].offset < offset);
    return at < point->record_count && point->records[at].offset == offset ? &point->records[at]
                                                                           : NULL;
}
