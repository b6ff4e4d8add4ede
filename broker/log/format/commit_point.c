/* Encodes, reads and writes the commit points of a log directory. */
#include "broker/log/format/commit_point.h"

#include "broker/log/format/journal_file.h"
#include "broker/log/format/segment_file.h"
#include "common/base/crc32c.h"

/* The size divides that of a sector, so a disk with atomic sector writes tears no cell. */
enum { CELL_BYTES = 64, CRC_BYTES = 4, FILE_LIMIT_BYTES = 256 << 20, SPARE_LOGS = 32 };
enum { TOPIC_ID_AT = 48 };

struct commit_point commit_point_of(const char *partition, uint32_t tag, int64_t end_offset,
                                    const struct epochs *epochs)
{
    struct commit_point point = {.name_crc = crc32c(partition, strlen(partition)),
                                 .tag = tag,
                                 .first_epoch = -1,
                                 .end_offset = end_offset};
    size_t count = epochs != NULL ? epochs->count : 0;
    while (count > 0 && epochs->entries[count - 1].start_offset >= end_offset) {
        count--;
    }
    if (count > 0) {
        point.epoch = epochs->entries[count - 1].epoch;
        point.previous_epoch = count > 1 ? epochs->entries[count - 2].epoch : -1;
        point.epoch_start = epochs->entries[count - 1].start_offset;
        point.epoch_end = end_offset;
        point.first_epoch = epochs_at(epochs, 0);
    }
    return point;
}

/* A file that is right about one offset is right about the earlier ones (KIP-101). */
int64_t commit_point_confirm_epochs(const struct commit_point *point, struct epochs *epochs)
{
    if (point->epoch_end == 0 || (epochs_at(epochs, point->epoch_start) == point->epoch &&
                                  epochs_at(epochs, point->epoch_end - 1) == point->epoch)) {
        return point->epoch_end;
    }
    if (epochs_at(epochs, point->epoch_start - 1) != point->previous_epoch) {
        return 0;
    }
    (void)epochs_assign(epochs, point->epoch, point->epoch_start);
    return point->epoch_end;
}

static void encode(const struct commit_point *point, uint8_t cell[CELL_BYTES])
{
    memset(cell, 0, CELL_BYTES);
    wire_store_be(cell + 4, point->name_crc, 4);
    wire_store_be(cell + 8, point->tag, 4);
    wire_store_be(cell + 12, (uint64_t)point->end_offset, 8);
    wire_store_be(cell + 20, (uint32_t)point->epoch, 4);
    wire_store_be(cell + 24, (uint32_t)point->previous_epoch, 4);
    wire_store_be(cell + 28, (uint64_t)point->epoch_start, 8);
    wire_store_be(cell + 36, (uint64_t)point->epoch_end, 8);
    wire_store_be(cell + 44, (uint32_t)point->first_epoch, 4);
    memcpy(cell + TOPIC_ID_AT, &point->topic_id, sizeof point->topic_id);
    wire_store_be(cell, crc32c(cell + CRC_BYTES, CELL_BYTES - CRC_BYTES), CRC_BYTES);
}

static bool decode(const uint8_t cell[CELL_BYTES], struct commit_point *point)
{
    struct wire_in in = wire_in_of(cell, CELL_BYTES);
    uint32_t crc = wire_get_u32(&in);
    point->name_crc = wire_get_u32(&in);
    point->tag = wire_get_u32(&in);
    point->end_offset = wire_get_i64(&in);
    point->epoch = wire_get_i32(&in);
    point->previous_epoch = wire_get_i32(&in);
    point->epoch_start = wire_get_i64(&in);
    point->epoch_end = wire_get_i64(&in);
    point->first_epoch = wire_get_i32(&in);
    memcpy(&point->topic_id, cell + TOPIC_ID_AT, sizeof point->topic_id);
    return crc == crc32c(cell + CRC_BYTES, CELL_BYTES - CRC_BYTES) && point->epoch_start >= 0;
}

enum err commit_points_open(struct env_fs *fs, const char *dir_path, struct env_file **file,
                            struct err_text *text)
{
    AUTO_FREE char *path = path_join(dir_path, COMMIT_POINTS_FILE);
    enum err e = env_fs_open(fs, path, ENV_OPEN_WRITE | ENV_OPEN_CREATE, file, text);
    return e == ERR_NO_SPACE ? ERR_NONE : e;
}

enum err commit_point_write(struct commit_point *point, struct env_fs *fs, struct env_file *file,
                            struct err_text *text)
{
    uint8_t cell[CELL_BYTES];
    const struct env_iov iov = {cell, sizeof cell};
    if (point->tag == 0) {
        return ERR_NONE;
    }
    encode(point, cell);
    enum err e = env_fs_write(fs, file, &iov, 1, (int64_t)point->cell * CELL_BYTES, text);
    point->is_written = e == ERR_NONE;
    return e == ERR_NO_SPACE ? ERR_NONE : e;
}

static enum err append_and_sync(const struct commit_points *points, struct env_fs *fs,
                                const char *dir_path, struct err_text *text)
{
    LOCAL_FILE(file);
    int64_t size = 0;
    AUTO_FREE char *path = path_join(dir_path, COMMIT_POINTS_FILE);
    RETURN_IF_ERROR(env_fs_open(fs, path, ENV_OPEN_WRITE | ENV_OPEN_CREATE, &file, text));
    RETURN_IF_ERROR(env_fs_size(fs, file, &size, text));
    for (size_t i = 0; i < points->count; i++) {
        struct commit_point point = points->items[i];
        point.cell = (uint32_t)((size_t)size / CELL_BYTES + i);
        RETURN_IF_ERROR(commit_point_write(&point, fs, file, text));
    }
    return env_fs_sync_data(fs, file, text);
}

enum err commit_points_append(const struct commit_points *points, struct env_fs *fs,
                              const char *dir_path, struct err_text *text)
{
    enum err e = append_and_sync(points, fs, dir_path, text);
    return e == ERR_NO_SPACE ? ERR_NONE : e;
}

enum err commit_points_replace(const struct commit_points *points, size_t log_count,
                               struct env_fs *fs, const char *dir_path, struct err_text *text)
{
    LOCAL_BYTES(content);
    for (size_t i = 0; i < points->count * CELLS_PER_LOG; i++) {
        encode(&points->items[i / CELLS_PER_LOG], bytes_extend(&content, CELL_BYTES));
    }
    size_t spare_bytes = (log_count + SPARE_LOGS) * CELLS_PER_LOG * CELL_BYTES - content.size;
    memset(bytes_extend(&content, spare_bytes), 0, spare_bytes);
    enum err e = file_replace_in(fs, dir_path, COMMIT_POINTS_FILE, &content, text);
    if (e == ERR_NO_SPACE) { /* The caller renumbers the cells, so overwrite the old ones. */
        struct env_file *file = NULL;
        e = commit_points_open(fs, dir_path, &file, text);
        const struct env_iov iov = {content.data, content.size - spare_bytes};
        if (file != NULL && iov.size > 0) {
            e = env_fs_write(fs, file, &iov, 1, 0, text);
        }
        env_file_unref(file);
    }
    return e == ERR_NO_SPACE ? ERR_NONE : e;
}

DEFINE_ORDER(by_name, struct commit_point, COMPARE(a->name_crc, b->name_crc))

void commit_points_read(struct commit_points *out, struct env_fs *fs, const char *dir_path)
{
    LOCAL_BYTES(content);
    AUTO_FREE char *path = path_join(dir_path, COMMIT_POINTS_FILE);
    bool readable = env_fs_read_file(fs, path, FILE_LIMIT_BYTES, &content, NULL) == ERR_NONE;
    for (size_t at = 0; readable && at + CELL_BYTES <= content.size; at += CELL_BYTES) {
        struct commit_point point = {0};
        if (decode(content.data + at, &point)) {
            *MEM_PUSH(out->items, out->count, out->capacity) = point;
        }
    }
    ARRAY_SORT(out->items, out->count, by_name);
}

static void merge(struct commit_point *into, const struct commit_point *point)
{
    int64_t end_offset = MAX(into->end_offset, point->end_offset);
    *into = point->epoch_end >= into->epoch_end ? *point : *into;
    into->end_offset = end_offset;
}

enum err commit_points_find(const struct commit_points *points, struct env_fs *fs,
                            const char *dir_path, const char *partition, struct commit_point *out,
                            struct err_text *text)
{
    *out = commit_point_of(partition, 0, 0, NULL);
    const struct commit_point *at = ARRAY_SEARCH(out, points->items, points->count, by_name);
    if (at == NULL) {
        return ERR_NONE;
    }
    while (at > points->items && by_name(at - 1, out) == 0) {
        at--;
    }
    enum err e = ERR_NONE;
    AUTO_FREE char *path = path_join(dir_path, partition);
    for (; e == ERR_NONE && at < points->items + points->count && by_name(at, out) == 0; at++) {
        e = at->tag == out->tag ? ERR_NONE : journal_check_tag(fs, path, at->tag, text);
        if (e == ERR_NONE) {
            merge(out, at);
        }
        e = e == ERR_STALE ? ERR_NONE : e;
    }
    return e;
}

enum err commit_point_save(const struct commit_point *point, struct env_fs *fs,
                           const char *log_path, struct err_text *text)
{
    enum err e = point->tag != 0 ? journal_check_tag(fs, log_path, point->tag, text) : ERR_STALE;
    if (e == ERR_NONE) {
        LOCAL_BYTES(content);
        encode(point, bytes_extend(&content, CELL_BYTES));
        e = file_replace_in(fs, log_path, SAVED_COMMIT_POINT_FILE, &content, text);
    }
    return e == ERR_STALE || e == ERR_NO_SPACE ? ERR_NONE : e;
}

enum err commit_point_read_saved(struct env_fs *fs, const char *log_path, struct commit_point *out,
                                 struct err_text *text)
{
    LOCAL_BYTES(content);
    AUTO_FREE char *path = path_join(log_path, SAVED_COMMIT_POINT_FILE);
    struct commit_point point = {0};
    bool is_intact = env_fs_read_file(fs, path, FILE_LIMIT_BYTES, &content, NULL) == ERR_NONE &&
                     content.size == CELL_BYTES && decode(content.data, &point);
    enum err e = is_intact ? journal_check_tag(fs, log_path, point.tag, text) : ERR_STALE;
    *out = e == ERR_NONE ? point : (struct commit_point){0};
    return e == ERR_STALE ? ERR_NONE : e;
}
