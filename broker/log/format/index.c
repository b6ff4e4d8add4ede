/* A segment's sparse offset and time indexes (Kafka's OffsetIndex and TimeIndex). */

#include "broker/log/format/format.h"
#include "common/base/crc32c.h"

enum { OFFSET_ENTRY_BYTES = 8, TIME_ENTRY_BYTES = 12 };

void index_free(struct segment_index *index)
{
    mem_free(index->offsets);
    mem_free(index->times);
    *index = (struct segment_index){0};
}

struct segment_index index_copy_from(const struct segment_index *index, size_t first_offset,
                                     size_t first_time)
{
    ASSERT(first_offset <= index->offset_count && first_time <= index->time_count);
    struct segment_index copy = {.omits_batches = index->omits_batches};
    copy.offset_count = copy.offset_capacity = index->offset_count - first_offset;
    copy.time_count = copy.time_capacity = index->time_count - first_time;
    if (copy.offset_count > 0) {
        copy.offsets =
            mem_dup(index->offsets + first_offset, copy.offset_count * sizeof *copy.offsets);
    }
    if (copy.time_count > 0) {
        copy.times = mem_dup(index->times + first_time, copy.time_count * sizeof *copy.times);
    }
    return copy;
}

void index_add_offset(struct segment_index *index, int64_t base_offset, int64_t last_offset,
                      int32_t position)
{
    ASSERT(last_offset >= base_offset && last_offset - base_offset <= INT32_MAX);
    int32_t relative = (int32_t)(last_offset - base_offset);
    if (index->offset_count > 0) {
        const struct index_offset *last = &index->offsets[index->offset_count - 1];
        ASSERT(relative > last->relative_offset);
        ASSERT(position > last->position);
    }
    *MEM_PUSH(index->offsets, index->offset_count, index->offset_capacity) =
        (struct index_offset){.relative_offset = relative, .position = position};
}

void index_add_time(struct segment_index *index, int64_t base_offset, int64_t timestamp,
                    int64_t offset)
{
    ASSERT(offset >= base_offset && offset - base_offset <= INT32_MAX);
    if (timestamp < 0) {
        return;
    }
    if (index->time_count > 0 && index->times[index->time_count - 1].timestamp >= timestamp) {
        return;
    }
    *MEM_PUSH(index->times, index->time_count, index->time_capacity) = (struct index_time){
        .timestamp = timestamp, .relative_offset = (int32_t)(offset - base_offset)};
}

int32_t index_floor(const struct segment_index *index, int64_t base_offset, int64_t offset)
{
    size_t low =
        BISECT(i, index->offset_count, base_offset + index->offsets[i].relative_offset <= offset);
    return low == 0 ? 0 : index->offsets[low - 1].position;
}

int64_t index_time_floor(const struct segment_index *index, int64_t base_offset,
                         int64_t timestamp_ms)
{
    size_t count = BISECT(i, index->time_count, index->times[i].timestamp < timestamp_ms);
    return count == 0 ? base_offset : base_offset + index->times[count - 1].relative_offset;
}

bool index_full(const struct segment_index *index, int32_t segment_index_bytes)
{
    size_t limit = segment_index_bytes < 0 ? 0 : (size_t)segment_index_bytes;
    /* The time index reserves one entry, which is added when the segment is rolled. */
    return index->offset_count >= limit / OFFSET_ENTRY_BYTES ||
           index->time_count + 1 >= limit / TIME_ENTRY_BYTES;
}

void index_encode(const struct segment_index *index, struct bytes *offsets, struct bytes *times)
{
    for (size_t i = 0; i < index->offset_count; i++) {
        uint8_t *to = bytes_extend(offsets, OFFSET_ENTRY_BYTES);
        wire_store_be(to, (uint32_t)index->offsets[i].relative_offset, 4);
        wire_store_be(to + 4, (uint32_t)index->offsets[i].position, 4);
    }
    for (size_t i = 0; i < index->time_count; i++) {
        uint8_t *to = bytes_extend(times, TIME_ENTRY_BYTES);
        uint64_t be = htobe64((uint64_t)index->times[i].timestamp);
        memcpy(to, &be, sizeof be);
        wire_store_be(to + 8, (uint32_t)index->times[i].relative_offset, 4);
    }
}

uint32_t index_checksum(const struct segment_index *index)
{
    LOCAL_BYTES(both);
    index_encode(index, &both, &both);
    return both.size > 0 ? crc32c(both.data, both.size) : 0;
}

static enum err decode_offsets(struct segment_index *index, const struct bytes *in,
                               int64_t log_size, struct err_text *text)
{
    if (in->size % OFFSET_ENTRY_BYTES != 0) {
        return ERR_FAIL(text, ERR_CORRUPT,
                        "the offset index size, %zu bytes, is not a multiple of %d", in->size,
                        OFFSET_ENTRY_BYTES);
    }
    size_t count = in->size / OFFSET_ENTRY_BYTES;
    int32_t last_relative = -1;
    int32_t last_position = -1;
    for (size_t i = 0; i < count; i++) {
        const uint8_t *at = in->data + i * OFFSET_ENTRY_BYTES;
        struct index_offset entry = {(int32_t)wire_load_be(at, 4),
                                     (int32_t)wire_load_be(at + 4, 4)};
        if (i > 0 && entry.relative_offset == 0 && entry.position == 0) {
            break; /* The rest of the file is the zero padding that Kafka preallocates. */
        }
        if (entry.relative_offset <= last_relative || entry.position <= last_position ||
            entry.position >= log_size) {
            return ERR_FAIL(
                text, ERR_CORRUPT,
                "offset index entry %zu is out of order or points past the segment's %lld bytes", i,
                (long long)log_size);
        }
        last_relative = entry.relative_offset;
        last_position = entry.position;
        *MEM_PUSH(index->offsets, index->offset_count, index->offset_capacity) = entry;
    }
    return ERR_NONE;
}

static enum err decode_times(struct segment_index *index, const struct bytes *in,
                             struct err_text *text)
{
    if (in->size % TIME_ENTRY_BYTES != 0) {
        return ERR_FAIL(text, ERR_CORRUPT,
                        "the time index size, %zu bytes, is not a multiple of %d", in->size,
                        TIME_ENTRY_BYTES);
    }
    size_t count = in->size / TIME_ENTRY_BYTES;
    int64_t last = -1;
    int32_t last_relative = -1;
    for (size_t i = 0; i < count; i++) {
        const uint8_t *at = in->data + i * TIME_ENTRY_BYTES;
        uint64_t be = 0;
        memcpy(&be, at, sizeof be);
        struct index_time entry = {(int64_t)be64toh(be), (int32_t)wire_load_be(at + 8, 4)};
        if (i > 0 && entry.timestamp == 0 && entry.relative_offset == 0) {
            break;
        }
        if (entry.timestamp <= last || entry.relative_offset < last_relative ||
            entry.relative_offset < 0) {
            return ERR_FAIL(text, ERR_CORRUPT, "time index entry %zu is out of order", i);
        }
        last = entry.timestamp;
        last_relative = entry.relative_offset;
        *MEM_PUSH(index->times, index->time_count, index->time_capacity) = entry;
    }
    return ERR_NONE;
}

enum err index_decode(struct segment_index *index, const struct bytes *offsets,
                      const struct bytes *times, int64_t base_offset, int64_t log_size,
                      struct err_text *text)
{
    ASSERT(index->offset_count == 0 && index->time_count == 0);
    ASSERT(base_offset >= 0);
    enum err e = decode_offsets(index, offsets, log_size, text);
    if (e == ERR_NONE) {
        e = decode_times(index, times, text);
    }
    if (e != ERR_NONE) {
        index_free(index);
    }
    return e;
}
