/* Simulates silent corruption of a partition's .log files: flips a bit anywhere in a committed
 * batch, zeroes a run of bytes, or cuts or removes the file, on running and on stopped brokers,
 * beside all other faults.
 *
 * Any replica may be damaged, whatever the state of the others, and some faults hit the same
 * offsets on several. No client may receive a corrupt batch or a gap in its place. After the last
 * fault, the brokers must find all damage, and repair it or report it (checkers/lost_records.c). */
#include <stdio.h>
#include <string.h>

#include "broker/log/repair/damage.h"
#include "broker/log/log_internal.h"
#include "broker/log/repair/local_start.h"
#include "broker/log/trim/tiering.h"
#include "broker/server/server_internal.h"
#include "common/base/assert.h"
#include "common/wire/batch.h"
#include "tests/sim/checkers/remote_segments.h"
#include "tests/sim/faults/missing_disks.h"
#include "tests/sim/faults/segment_backup.h"
#include "tests/support/replica_access.h"

enum {
    LEADER_PERCENT = 60,
    FLIPS_PER_FAULT_MAX = 3,
    ZEROED_BYTES_MAX = 1500,
    ZEROED_PERCENT = 30,
    LOST_SEGMENT_PERCENT = 15,
    ATTEMPT_GAP_MAX_US = 400000,
    SECOND_REPLICA_PERCENT = 10
};

struct choice {
    struct simulation *run;
    struct server *server;
    bool leading; /* Choose only among partitions that the server leads. */
    int seen;
    const struct replica *replica;
};

static void consider_replica(void *ctx, struct replica *replica)
{
    struct choice *choice = ctx;
    int tracked =
        checker_find_log(choice->run->checker, replica_topic(replica), replica_partition(replica));
    const struct log *log = replica_log(replica);
    if (tracked > 0 && log != NULL && !log_failed(log) &&
        (!choice->leading || replica_leader_id(replica) == choice->server->id) &&
        replica_high_watermark(replica) > log_local_start(log) &&
        random_below(choice->run, ++choice->seen) == 0) {
        choice->replica = replica;
    }
}

struct batch_choice {
    struct simulation *run;
    int64_t start_offset;
    int64_t end_offset;
    int seen;
    struct flipped_bytes flip;
    int64_t batch_at;
    int64_t batch_size;
    int64_t run_size; /* The size of this batch and the next one, if that is eligible too. */
};

static void consider_file(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    struct batch_choice *choice = ctx;
    const char *dot = strrchr(path, '.');
    struct batch batch;
    bool follows_choice = false;
    if (dot == NULL || strcmp(dot, ".log") != 0 || strlen(path) >= sizeof choice->flip.path) {
        return;
    }
    for (size_t at = 0;
         at < size && batch_parse(data + at, size - at, &batch, NULL) == ERR_NONE &&
         batch_crc_ok(data + at, &batch) && batch_next_offset(&batch) <= choice->end_offset;
         at += batch.size) {
        if (follows_choice) {
            choice->run_size += batch.size;
            choice->flip.next_offset = batch_next_offset(&batch);
        }
        follows_choice = batch.base_offset >= choice->start_offset &&
                         random_below(choice->run, ++choice->seen) == 0;
        if (follows_choice) {
            snprintf(choice->flip.path, sizeof choice->flip.path, "%s", path);
            choice->flip.first_offset = batch.base_offset;
            choice->flip.next_offset = batch_next_offset(&batch);
            choice->batch_at = (int64_t)at;
            choice->batch_size = batch.size;
            choice->run_size = batch.size;
        }
    }
}

/* A second flip of the same bit would undo the first. */
static bool is_already_damaged(const struct simulation *run, const struct flipped_bytes *flip)
{
    for (int i = 0; i < run->flip_count; i++) {
        const struct flipped_bytes *other = &run->flips[i];
        if (other->server == flip->server && other->tracked == flip->tracked &&
            other->first_offset < flip->next_offset && flip->first_offset < other->next_offset) {
            return true;
        }
    }
    return false;
}

/* Commit points are overwritten in place, which relies on the disk to write a sector atomically. */
static void protect_commit_points(struct server *server, const char *log_dir)
{
    char *path = path_join(log_dir, COMMIT_POINTS_FILE);
    sim_disk_make_sectors_atomic(server->node, path);
    mem_free(path);
}

enum segment_loss { CUT_AT_BATCH, CUT_IN_BATCH, REMOVE_FILE, REMOVE_ALL, SEGMENT_LOSSES };

/* Cuts the segment at or in the chosen batch, or removes it with or without its other files. */
static void lose_segment(struct simulation *run, const struct batch_choice *choice,
                         const char *log_path, enum segment_loss how)
{
    struct flipped_bytes flip = choice->flip;
    struct sim_node *node = flip.server->node;
    struct bytes content = {0};
    int64_t base_offset = 0;
    if (!segment_name_parse(strrchr(flip.path, '/') + 1, ".log", &base_offset)) {
        return;
    }
    flip.is_lost = true;
    if (how <= CUT_IN_BATCH && sim_disk_get(node, flip.path, &content)) {
        flip.at =
            choice->batch_at + (how == CUT_IN_BATCH ? random_below(run, choice->batch_size) : 0);
        sim_disk_put(node, flip.path, content.data, (size_t)flip.at);
        (void)sim_disk_evict(node, flip.path);
        bytes_free(&content);
        flip.lost_offset = flip.first_offset;
    } else {
        sim_disk_remove(node, flip.path);
        flip.lost_offset = base_offset;
    }
    for (size_t i = 0; how == REMOVE_ALL && i < segment_file_kind_count; i++) {
        char *path = segment_path(log_path, base_offset, segment_file_kinds[i].suffix);
        sim_disk_remove(node, path);
        mem_free(path);
    }
    run->flips[run->flip_count++] = flip;
    count_fault(run, FAULT_FLIP);
    sim_note(run->sim, "server %d: lost the bytes from %lld on of %s%s", flip.server->id,
             (long long)flip.at, flip.path,
             how == REMOVE_ALL    ? ", and all its files"
             : how == REMOVE_FILE ? ", and the file"
                                  : "");
}

enum { CRC_LAST_BYTE = 20 };

static void damage(struct simulation *run, const struct batch_choice *choice)
{
    struct flipped_bytes flip = choice->flip;
    struct sim_node *node = flip.server->node;
    int64_t at =
        random_below(run, random_chance(run, 40) ? BATCH_HEADER_BYTES : choice->batch_size);
    bool zeroes = random_chance(run, ZEROED_PERCENT);
    int64_t size = zeroes ? 1 + random_below(run, ZEROED_BYTES_MAX) : 1;
    size = at + size <= choice->run_size ? size : choice->run_size - at;
    bool evict = random_chance(run, 80);
    flip.at = -1;
    for (at += choice->batch_at; size > 0; size--, at++) {
        int stored = sim_disk_stored_byte(node, flip.path, at);
        uint8_t mask = (uint8_t)(zeroes ? (unsigned)stored : 1U << random_below(run, 8));
        if (stored >= 0 && mask != 0 && sim_disk_flip_bit(node, flip.path, at, mask, evict) &&
            flip.at < 0) {
            flip.at = at;
        }
    }
    if (flip.at < 0) {
        return;
    }
    /* For a byte of the header this includes the CRC, because a zeroed record count makes the rest
     * look like the empty batch that compaction may put there, and a wrong base offset can be that
     * of a later batch. */
    flip.stored_at =
        flip.at > choice->batch_at + CRC_LAST_BYTE ? flip.at : choice->batch_at + CRC_LAST_BYTE;
    int64_t count = flip.stored_at - choice->batch_at + 1;
    flip.stored_count = count < FLIP_CONTEXT_MAX_BYTES ? (int)count : FLIP_CONTEXT_MAX_BYTES;
    for (int i = 0; i < flip.stored_count; i++) {
        flip.stored[i] = sim_disk_stored_byte(node, flip.path, flip.stored_at - i);
    }
    run->flips[run->flip_count++] = flip;
    count_fault(run, FAULT_FLIP);
    sim_note(run->sim, "server %d: %s at byte %lld of %s, offset %lld", flip.server->id,
             zeroes ? "zeroed bytes" : "flipped a bit", (long long)flip.at, flip.path,
             (long long)flip.first_offset);
}

/* Damages a committed batch, within the offsets of `like` unless that is NULL. */
static void damage_replica(struct simulation *run, struct server *server,
                           const struct replica *replica, const struct flipped_bytes *like)
{
    char path[256];
    struct batch_choice batch = {.run = run,
                                 .start_offset = log_local_start(replica_log(replica)),
                                 .end_offset = replica_high_watermark(replica)};
    if (like != NULL) {
        batch.start_offset =
            like->first_offset > batch.start_offset ? like->first_offset : batch.start_offset;
        batch.end_offset =
            like->next_offset < batch.end_offset ? like->next_offset : batch.end_offset;
    }
    batch.flip.server = server;
    batch.flip.tracked =
        checker_find_log(run->checker, replica_topic(replica), replica_partition(replica));
    snprintf(path, sizeof path, "%s/%s-%d", server_replica_dir(server, replica),
             replica_topic(replica), replica_partition(replica));
    sim_disk_walk(server->node, path, consider_file, &batch);
    if (batch.seen > 0 && !is_already_damaged(run, &batch.flip)) {
        protect_commit_points(server, server_replica_dir(server, replica));
        segment_backup_save(server, replica);
        if (random_chance(run, LOST_SEGMENT_PERCENT)) {
            lose_segment(run, &batch, replica_log(replica)->path,
                         (enum segment_loss)random_below(run, SEGMENT_LOSSES));
        } else {
            damage(run, &batch);
        }
    }
}

void faults_remove_segment(struct server *server, const char *topic, int32_t partition,
                           int64_t first_offset, int64_t next_offset)
{
    struct simulation *run = server->simulation;
    struct batch_choice batch = {
        .run = run,
        .start_offset = first_offset,
        .end_offset = next_offset,
        .flip = {.server = server, .tracked = checker_find_log(run->checker, topic, partition)}};
    const char *const dirs[] = {SERVER_METADATA_DIR, SERVER_SECOND_DIR};
    char path[256];
    for (size_t i = 0; i < ARRAY_LENGTH(dirs) && batch.seen == 0; i++) {
        snprintf(path, sizeof path, "%s/%s-%d", dirs[i], topic, partition);
        sim_disk_walk(server->node, path, consider_file, &batch);
    }
    ASSERT(server->broker == NULL && batch.seen > 0 && run->flip_count < FLIPS_MAX);
    lose_segment(run, &batch, path, REMOVE_ALL);
}

static void flip_some_batches(struct simulation *run)
{
    struct choice choice = {.run = run, .leading = random_chance(run, LEADER_PERCENT)};
    choice.server = &run->servers[random_below(run, run->server_count)];
    if (!choice.server->is_broker || run->wiped != NULL || !choice.server->ready) {
        return;
    }
    (void)faults_flip_resolved(run);
    replicas_each(choice.server->broker->replicas, consider_replica, &choice);
    const struct replica *replica = choice.replica;
    for (int64_t left = 1 + random_below(run, FLIPS_PER_FAULT_MAX);
         replica != NULL && left > 0 && run->flip_count < FLIPS_MAX; left--) {
        int index = run->flip_count;
        damage_replica(run, choice.server, replica, NULL);
        struct server *other = &run->servers[random_below(run, run->broker_count)];
        const struct replica *copy =
            server_find_replica(other, replica_topic(replica), replica_partition(replica));
        if (run->flip_count > index && run->flip_count < FLIPS_MAX && copy != NULL &&
            replica_log(copy) != NULL && random_chance(run, SECOND_REPLICA_PERCENT)) {
            damage_replica(run, other, copy, &run->flips[index]);
        }
    }
    /* Recovery and a restart without recovery meet the damage in different ways. */
    if (replica != NULL && random_chance(run, 5)) {
        server_stop(choice.server);
    } else if (replica != NULL && random_chance(run, 5)) {
        server_crash(choice.server, random_chance(run, 50) ? SIM_KILL : SIM_POWER);
    }
}

static void next_flip(void *ctx)
{
    struct simulation *run = ctx;
    if (!run->recovering) {
        flip_some_batches(run);
        sim_at(run->sim, sim_now_us(run->sim) + random_below(run, ATTEMPT_GAP_MAX_US), next_flip,
               run);
    }
}

void faults_flip_begin(struct simulation *run)
{
    if (run->fault_kinds & (1U << FAULT_FLIP)) {
        next_flip(run);
    }
}

static bool has_invalid_batch(const struct flipped_bytes *flip)
{
    const uint8_t *data = NULL;
    size_t size = 0;
    struct batch batch;
    int32_t epoch = 0;
    int64_t next_offset = 0; /* The CRC covers neither the epoch nor the base offset. */
    (void)sim_disk_peek(flip->server->node, flip->path, &data, &size);
    for (size_t at = 0; at < size; at += batch.size) {
        if (batch_parse(data + at, size - at, &batch, NULL) != ERR_NONE ||
            !batch_crc_ok(data + at, &batch) || batch.partition_leader_epoch < epoch ||
            batch.base_offset < next_offset) {
            return true;
        }
        epoch = batch.partition_leader_epoch;
        next_offset = batch_next_offset(&batch);
    }
    return false;
}

struct file_search {
    const struct flipped_bytes *flip;
    bool counts_listed;
    bool lacks_bytes;
};

static void compare_file_sizes(void *ctx, struct replica *replica)
{
    struct file_search *search = ctx;
    const struct server *server = search->flip->server;
    const struct log *log = replica_log(replica);
    if (checker_find_log(server->simulation->checker, replica_topic(replica),
                         replica_partition(replica)) != search->flip->tracked) {
        return;
    }
    /* A removed first segment can return in two steps. With the offsets 0 to 82 lost and a producer
     * snapshot at 23, the broker repairs 23 to 82 at once. It lists 0 to 22 only when it knows
     * that they are not remote. */
    const struct flipped_bytes *flip = search->flip;
    int64_t first_offset = flip->is_lost ? flip->lost_offset : flip->first_offset;
    search->lacks_bytes =
        log == NULL || (search->counts_listed && log_damage_count(log) > 0) ||
        (server->simulation->tiering != NULL && first_offset < log_local_start(log) &&
         remote_history_missing_offset(server->simulation, replica) >= 0);
    for (size_t i = 0; log != NULL && i < log->segment_count; i++) {
        const struct segment *segment = log->segments[i];
        const uint8_t *data = NULL;
        size_t size = 0;
        char *path = segment_path(log->path, segment->base_offset, ".log");
        (void)sim_disk_peek(server->node, path, &data, &size);
        const struct log_damage *range = log_damage_from(log, segment->base_offset);
        search->lacks_bytes |=
            (int64_t)size < segment->written &&
            (range == NULL || range->segment_base_offset != segment->base_offset);
        mem_free(path);
    }
}

/* A repair may put lost batches into another file. Once the log matches its files and lists no
 * damage, the comparison of the replicas shows whether it has overlooked the loss. */
static bool lacks_bytes(const struct flipped_bytes *flip, bool counts_listed)
{
    struct file_search search = {flip, counts_listed,
                                 !flip->server->ready || flip->server->stopping};
    if (!search.lacks_bytes) {
        replicas_each(flip->server->broker->replicas, compare_file_sizes, &search);
    }
    return search.lacks_bytes;
}

static bool has_same_bytes(const struct flipped_bytes *flip)
{
    if (flip->is_lost) {
        return lacks_bytes(flip, false);
    }
    for (int i = 0; i < flip->stored_count; i++) {
        if (sim_disk_stored_byte(flip->server->node, flip->path, flip->stored_at - i) !=
            flip->stored[i]) {
            return false;
        }
    }
    return true;
}

/* Wrong metadata may have renamed the directory to a stray, which the server will take back. */
static bool may_be_in_stray(const struct flipped_bytes *flip)
{
    const struct server *server = flip->server;
    return server->simulation->misses_disks && !sim_disk_exists(server->node, flip->path) &&
           (server->simulation->servers_without_disks > 0 || !server->ready ||
            (!server->stopping && !replicas_logs_opened(server->broker->replicas)));
}

struct stray_search {
    char dir_prefix[sizeof((struct flipped_bytes *)NULL)->path + sizeof ".left"];
    const char *file;
    bool is_found;
};

static void consider_stray(void *ctx, const char *path, UNUSED const uint8_t *data,
                           UNUSED size_t size)
{
    struct stray_search *search = ctx;
    search->is_found |= strncmp(path, search->dir_prefix, strlen(search->dir_prefix)) == 0 &&
                        strcmp(strrchr(path, '/'), search->file) == 0;
}

/* An unassigned stray returns with its damage if a reassignment brings the partition back. */
static bool is_in_stray(const struct flipped_bytes *flip)
{
    struct stray_search search = {.file = strrchr(flip->path, '/')};
    if (!sim_disk_exists(flip->server->node, flip->path)) {
        snprintf(search.dir_prefix, sizeof search.dir_prefix, "%.*s.left",
                 (int)(search.file - flip->path), flip->path);
        sim_disk_walk(flip->server->node, "/data", consider_stray, &search);
    }
    return search.is_found;
}

/* The repair of another range can move the damaged bytes, or other bytes to their position. */
static bool remains(const struct flipped_bytes *flip)
{
    if (missing_disks_is_unmounted(flip->server, flip->path) || may_be_in_stray(flip)) {
        return true; /* The damage returns with the disk or the directory. */
    }
    /* A power failure may undo the renaming of a segment that local retention has deleted. */
    char renamed[sizeof flip->path + sizeof ".deleted"];
    snprintf(renamed, sizeof renamed, "%s.deleted", flip->path);
    if (flip->server->simulation->tiering != NULL &&
        !checker_is_compacted(flip->server->simulation->checker, flip->tracked) &&
        sim_disk_exists(flip->server->node, renamed)) {
        return true;
    }
    /* The broker may restore a removed file from its open descriptor, with the damage in it. */
    if (!flip->is_lost && flip->server->ready &&
        faults_has_lost_segment(flip->server, flip->tracked) && lacks_bytes(flip, true)) {
        return true;
    }
    return (flip->is_lost ? lacks_bytes(flip, true) : has_same_bytes(flip)) ||
           has_invalid_batch(flip);
}

bool faults_flip_resolved(struct simulation *run)
{
    int kept = 0;
    int unresolved = 0;
    for (int i = 0; i < run->flip_count; i++) {
        bool is_present = remains(&run->flips[i]);
        unresolved += is_present;
        if (is_present || is_in_stray(&run->flips[i])) {
            run->flips[kept++] = run->flips[i];
        }
    }
    run->stats->flips_found += (uint64_t)(run->flip_count - kept);
    run->flip_count = kept;
    return unresolved == 0;
}

void faults_flip_end(struct simulation *run)
{
    run->flips_ended_us = sim_now_us(run->sim);
    for (int i = 0; i < run->flip_count;
         i++) { /* A process may have died before a repair's sync. */
        sim_disk_write_back(run->flips[i].server->node, run->flips[i].path);
    }
    for (int i = 0; run->flip_count > 0 && i < run->broker_count; i++) {
        server_speed_up_scrubber(&run->servers[i]);
    }
}

/* A partial repair can leave a damaged byte in a range that no longer has its original offset. */
static bool is_position_listed(const struct flipped_bytes *flip, const struct log *log)
{
    for (size_t i = 0; i < log_damage_count(log); i++) {
        const struct log_damage *range = log_damage_at(log, i);
        char name[32];
        snprintf(name, sizeof name, "/%020lld.log", (long long)range->segment_base_offset);
        if (strstr(flip->path, name) != NULL && flip->at >= range->position &&
            flip->at < range->position + range->size) {
            return true;
        }
    }
    return false;
}

bool faults_has_unlisted_damage(const struct server *server, int tracked, const struct log *log)
{
    const struct simulation *run = server->simulation;
    for (int i = 0; i < run->flip_count; i++) {
        const struct flipped_bytes *flip = &run->flips[i];
        const struct log_damage *range = log_damage_from(log, flip->first_offset);
        /* A lost first segment lies below the local log, although retention has not deleted it. */
        bool is_lost_start = flip->is_lost && log_saved_local_start(log) >= 0 &&
                             flip->first_offset >= log_saved_local_start(log) &&
                             flip->first_offset >= log_start(log) &&
                             flip->first_offset < log_first_base_offset(log);
        if (flip->server == server && flip->tracked == tracked &&
            (flip->first_offset >= log_local_start(log) || is_lost_start) &&
            (range == NULL || range->first_offset >= flip->next_offset) && has_same_bytes(flip) &&
            !is_position_listed(flip, log)) {
            return true;
        }
    }
    return false;
}

bool faults_has_lost_segment(const struct server *server, int tracked)
{
    for (int i = 0; i < server->simulation->flip_count; i++) {
        const struct flipped_bytes *flip = &server->simulation->flips[i];
        if (flip->is_lost && flip->server == server && flip->tracked == tracked) {
            return true;
        }
    }
    return false;
}

bool faults_is_corrupted(const struct simulation *run, const struct server *server, int tracked)
{
    for (int i = 0; i < run->flip_count; i++) {
        if (run->flips[i].server == server && run->flips[i].tracked == tracked) {
            return true;
        }
    }
    return false;
}
