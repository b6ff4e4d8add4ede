#include "tests/sim/faults/segment_backup.h"

#include <string.h>

#include "broker/log/log_internal.h"
#include "broker/log/repair/damage.h"
#include "broker/metadata/internal_topics.h"
#include "broker/server/server_internal.h"
#include "common/base/mem.h"
#include "common/wire/batch.h"
#include "tests/sim/workloads/tiering.h"
#include "tests/support/replica_access.h"

struct saved_batch {
    int32_t partition;
    struct batch header;
    const uint8_t *data;
};

struct segment_backup {
    struct saved_batch *items;
    size_t count;
    size_t capacity;
    struct arena arena;
};

struct saved_log {
    struct segment_backup *backup;
    const struct replica *replica;
};

/* The bytes that replace a damaged range. */
struct replacement {
    char *path;
    struct log_damage range;
    struct bytes batches;
};

static const struct saved_batch *find_batch(const struct segment_backup *backup,
                                            const struct replica *replica, int64_t offset)
{
    return ARRAY_FIND(
        item, backup->items, backup->count,
        item->partition == replica->key.partition && item->header.base_offset == offset &&
            item->header.partition_leader_epoch == log_epoch_at(replica->log, offset));
}

/* The CRC covers neither the base offset nor the leader epoch, which may be damaged already. */
static void save_file(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    const struct saved_log *saved = ctx;
    struct segment_backup *backup = saved->backup;
    struct batch batch;
    int64_t offset = 0;
    if (!segment_name_parse(strrchr(path, '/') + 1, ".log", &offset)) {
        return;
    }
    for (size_t at = 0; at < size && batch_parse(data + at, size - at, &batch, NULL) == ERR_NONE &&
                        batch_crc_ok(data + at, &batch) && batch.base_offset == offset;
         at += batch.size, offset = batch_next_offset(&batch)) {
        if (find_batch(backup, saved->replica, offset) == NULL) {
            *MEM_PUSH(backup->items, backup->count, backup->capacity) =
                (struct saved_batch){saved->replica->key.partition, batch,
                                     arena_dup(&backup->arena, data + at, batch.size)};
        }
    }
}

void segment_backup_save(const struct server *server, const struct replica *replica)
{
    struct simulation *run = server->simulation;
    if (strcmp(replica->topic, REMOTE_LOG_METADATA_TOPIC) != 0) {
        return;
    }
    if (run->segment_backup == NULL) {
        run->segment_backup = mem_zalloc(sizeof *run->segment_backup);
    }
    sim_disk_walk(server->node, replica->log->path, save_file,
                  &(struct saved_log){run->segment_backup, replica});
}

/* Appends the range's batches to `out`. Returns false if the backup lacks one. */
static bool read_range(const struct segment_backup *backup, const struct replica *replica,
                       const struct log_damage *range, struct bytes *out)
{
    int64_t offset = range->first_offset;
    const struct saved_batch *saved = NULL;
    while (offset < range->next_offset && (saved = find_batch(backup, replica, offset)) != NULL) {
        bytes_append(out, saved->data, saved->header.size);
        offset = batch_next_offset(&saved->header);
    }
    return offset == range->next_offset;
}

bool segment_backup_covers(const struct simulation *run, const struct replica *replica)
{
    LOCAL_BYTES(batches);
    bool covers = run->segment_backup != NULL && replica_log(replica) != NULL &&
                  strcmp(replica->topic, REMOTE_LOG_METADATA_TOPIC) == 0;
    for (size_t i = 0; covers && i < log_damage_count(replica->log); i++) {
        covers = read_range(run->segment_backup, replica, log_damage_at(replica->log, i), &batches);
    }
    return covers;
}

static void replace_range(const struct server *server, const struct replacement *replacement)
{
    LOCAL_BYTES(old);
    LOCAL_BYTES(restored);
    (void)sim_disk_get(server->node, replacement->path, &old); /* The file may be missing. */
    size_t start = MIN((size_t)replacement->range.position, old.size);
    size_t end = MIN(start + (size_t)replacement->range.size, old.size);
    if (start > 0) {
        bytes_append(&restored, old.data, start);
    }
    bytes_append(&restored, replacement->batches.data, replacement->batches.size);
    if (end < old.size) {
        bytes_append(&restored, old.data + end, old.size - end);
    }
    sim_note(server->simulation->sim, "the operator restores %s", replacement->path);
    sim_disk_put(server->node, replacement->path, restored.data, restored.size);
}

/* A file can vanish while its broker still reads it. The broker then lists no damage before this
 * range, but the operator's copy is a whole file. Returns the range with those batches. */
static struct log_damage extend_over_lost_bytes(const struct server *server, const char *path,
                                                struct log_damage range)
{
    LOCAL_BYTES(content);
    (void)sim_disk_get(server->node, path, &content); /* The file may be missing. */
    if ((int64_t)content.size < range.position) {
        range.first_offset = range.segment_base_offset;
        range.size += range.position;
        range.position = 0;
    }
    return range;
}

static void restore(void *ctx)
{
    struct server *server = ctx;
    const struct simulation *run = server->simulation;
    struct replacement *items = NULL;
    size_t count = 0;
    size_t capacity = 0;
    for (int32_t i = 0; i < REMOTE_METADATA_PARTITIONS; i++) {
        const struct replica *replica = server_find_replica(server, REMOTE_LOG_METADATA_TOPIC, i);
        bool is_covered = replica != NULL && segment_backup_covers(run, replica);
        int64_t restored_offset = INT64_MAX;
        /* A replacement may move the bytes after it, so the last range comes first. */
        for (size_t k = is_covered ? log_damage_count(replica->log) : 0; k-- > 0;) {
            const struct log_damage *range = log_damage_at(replica->log, k);
            if (range->first_offset >= restored_offset) {
                continue; /* The later range has been extended over this one. */
            }
            struct replacement *item = MEM_PUSH(items, count, capacity);
            *item = (struct replacement){
                .path = segment_path(replica->log->path, range->segment_base_offset, ".log")};
            item->range = extend_over_lost_bytes(server, item->path, *range);
            restored_offset = item->range.first_offset;
            (void)read_range(run->segment_backup, replica, &item->range, &item->batches);
        }
    }
    if (count > 0) {
        server->simulation->has_undone_damage = true;
        server_crash(server, SIM_KILL);
    }
    FOR_EACH_MUTABLE(item, items, count) {
        replace_range(server, item);
        mem_free(item->path);
        bytes_free(&item->batches);
    }
    mem_free(items);
}

void segment_backup_restore(struct server *server)
{
    sim_at(server->simulation->sim, sim_now_us(server->simulation->sim), restore, server);
}

void segment_backup_free(struct simulation *run)
{
    if (run->segment_backup != NULL) {
        mem_free(run->segment_backup->items);
        arena_free(&run->segment_backup->arena);
        mem_free(run->segment_backup);
    }
}
