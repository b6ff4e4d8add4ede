/* Flips bits in the metadata files of running and stopped servers, in rounds.
 *
 * A round leaves one intact copy of everything. It damages several files of one server, or a
 * different log batch on every server, and only records that all controllers have. A sole
 * controller keeps its newest snapshot and the log after it. The damaged servers often restart at
 * once, so that they cannot repair from memory. The next round waits until all damage is gone.
 *
 * Limits of the fault model:
 * - Metadata files are damaged only where every controller has the records. A sole controller's
 *   quorum-state is overwritten only while it leads and has committed a record of its epoch. */
#include "tests/sim/faults/metadata_damage.h"

#include <stdio.h>
#include <string.h>

#include "broker/quorum/format/snapshot.h"
#include "broker/server/server_internal.h"
#include "common/base/crc32c.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/checkers/quorum_memory.h"

#define LOG_DIR SERVER_METADATA_DIR "/" QUORUM_TOPIC "-0"

enum { PLACES_MAX = 64, ROUND_GAP_MAX_MS = 3000 };
enum file_kind { FILE_LOG, FILE_SNAPSHOT, FILE_STATE, FILE_KINDS };

struct flip {
    const struct server *server;
    enum file_kind kind;
    char path[128];
    int64_t at;
    uint8_t mask;   /* 0 if the file was overwritten */
    uint8_t value;  /* In a log, the byte's value after the flip. */
    int64_t offset; /* In a log, the batch's base offset. */
    int64_t next_offset;
    uint32_t crc; /* In other files, the checksum of the damaged file. */
    bool hidden;
};

struct metadata_damage {
    struct flip flips[PLACES_MAX];
    int count;
    struct quorum_memory memory[SERVERS_MAX];
};

static struct quorum *running_quorum(const struct server *server)
{
    struct quorum *quorum = server->broker != NULL ? server->broker->quorum : NULL;
    bool runs =
        quorum != NULL && quorum->role != QUORUM_OPENING && !quorum->closing && !quorum->failed;
    return runs ? quorum : NULL;
}

static bool is_on_disk(const struct flip *flip)
{
    const uint8_t *data = NULL;
    size_t size = 0;
    if (!sim_disk_peek(flip->server->node, flip->path, &data, &size)) {
        return false;
    }
    return flip->kind == FILE_LOG ? (size_t)flip->at < size && data[flip->at] == flip->value
                                  : crc32c(data, size) == flip->crc;
}

static bool needs_repair(const struct flip *flip)
{
    const struct quorum *quorum = running_quorum(flip->server);
    if (quorum == NULL) {
        return true; /* A power loss may undo a repair that has just finished. */
    }
    bool unused = flip->kind == FILE_LOG && flip->offset < log_start(quorum->log);
    /* If an I/O error keeps an obsolete snapshot, the next start deletes it. */
    struct quorum_snapshot_id id;
    unused |= flip->kind == FILE_SNAPSHOT && sim_disk_failed(flip->server->node) > 0 &&
              snapshot_name_parse(strrchr(flip->path, '/') + 1, &id, &(bool){false}) &&
              id.end_offset < log_start(quorum->log);
    return quorum->repair.has_gap || quorum->generator.writing || (!unused && is_on_disk(flip));
}

const char *metadata_damage_remaining(const struct server *server)
{
    const struct metadata_damage *damage = server->simulation->metadata_damage;
    for (int i = 0; damage != NULL && i < damage->count; i++) {
        if (damage->flips[i].server == server && needs_repair(&damage->flips[i])) {
            return damage->flips[i].path;
        }
    }
    return NULL;
}

void metadata_damage_hide(const struct server *server, bool hidden)
{
    struct metadata_damage *damage = server->simulation->metadata_damage;
    for (int i = 0; damage != NULL && i < damage->count; i++) {
        struct flip *flip = &damage->flips[i];
        if (flip->server == server && (hidden ? is_on_disk(flip) : flip->hidden)) {
            (void)sim_disk_flip(server->node, flip->path, flip->at, flip->mask);
            flip->hidden = hidden;
        }
    }
}

struct choice {
    struct simulation *run;
    struct flip flip;
    int64_t below; /* Only records below this offset may be damaged. */
    int seen;
};

/* Recovery takes two adjacent damaged batches after the last offset checkpoint for a torn write. */
static bool is_taken(const struct choice *choice, const char *path, const struct batch *batch)
{
    const struct metadata_damage *damage = choice->run->metadata_damage;
    for (int i = 0; i < damage->count; i++) {
        const struct flip *flip = &damage->flips[i];
        bool same_file = flip->server == choice->flip.server && strcmp(flip->path, path) == 0;
        bool adjacent = batch != NULL && flip->offset <= batch_next_offset(batch) &&
                        batch->base_offset <= flip->next_offset;
        if (batch == NULL ? same_file
                          : flip->offset == batch->base_offset || (same_file && adjacent)) {
            return true;
        }
    }
    return false;
}

/* Reservoir sampling. A batch header is chosen often, because the CRC covers only part of it. */
static void consider(struct choice *choice, const char *path, size_t at, size_t size,
                     const struct batch *batch)
{
    if (size == 0 || is_taken(choice, path, batch) ||
        random_below(choice->run, ++choice->seen) != 0) {
        return;
    }
    bool header = choice->flip.kind != FILE_STATE && random_chance(choice->run, 25);
    snprintf(choice->flip.path, sizeof choice->flip.path, "%s", path);
    choice->flip.at =
        (int64_t)at + random_below(choice->run, header ? BATCH_CRC_START : (int64_t)size);
    choice->flip.offset = batch != NULL ? batch->base_offset : -1;
    choice->flip.next_offset = batch != NULL ? batch_next_offset(batch) : -1;
}

static void consider_file(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    struct choice *choice = ctx;
    const char *name = strrchr(path, '/') + 1;
    const char *suffix = strrchr(name, '.');
    struct quorum_snapshot_id id;
    struct batch batch;
    bool part = false;
    if (choice->flip.kind == FILE_STATE && strcmp(path, QUORUM_STATE_PATH) == 0) {
        consider(choice, path, 0, size, NULL);
    } else if (snapshot_name_parse(name, &id, &part) && !part && id.end_offset > 0) {
        if (choice->flip.kind == FILE_SNAPSHOT && id.end_offset <= choice->below) {
            consider(choice, path, 0, size, NULL);
        }
    } else if (choice->flip.kind == FILE_LOG && suffix != NULL && strcmp(suffix, ".log") == 0) {
        for (size_t at = 0; batch_parse(data + at, size - at, &batch, NULL) == ERR_NONE &&
                            batch_next_offset(&batch) <= choice->below;
             at += batch.size) {
            consider(choice, path, at, batch.size, &batch);
        }
    }
}

static int controller_count(const struct simulation *run)
{
    int count = 0;
    for (int i = 0; i < run->server_count; i++) {
        count += run->servers[i].is_controller;
    }
    return count;
}

/* Returns the offset below which the server's records have an intact copy elsewhere. */
static int64_t copied_end(struct simulation *run, const struct server *server)
{
    const struct quorum_memory *memory = run->metadata_damage->memory;
    int64_t end = memory[server - run->servers].committed_end;
    for (int i = 0; i < run->server_count; i++) {
        if (run->servers[i].is_controller && memory[i].committed_end < end) {
            end = memory[i].committed_end;
        }
    }
    if (server->is_controller && controller_count(run) == 1) {
        const struct quorum *quorum = running_quorum(server);
        const struct quorum_snapshot *newest =
            quorum != NULL ? quorum_snapshot_newest(quorum) : NULL;
        end = newest != NULL ? newest->id.end_offset - 1 : 0;
    }
    return end;
}

/* Until a sole controller has stored a record of its epoch, only quorum-state has that epoch. */
static bool has_only_copy_of_epoch(const struct simulation *run, const struct server *server)
{
    const struct quorum *quorum = running_quorum(server);
    return server->is_controller && controller_count(run) == 1 &&
           (quorum == NULL || quorum_leader_watermark(quorum) < 0);
}

static void damage_file(struct simulation *run, struct server *server, enum file_kind kind,
                        bool may_overwrite)
{
    struct metadata_damage *damage = run->metadata_damage;
    struct choice choice = {
        .run = run, .flip = {.server = server, .kind = kind}, .below = copied_end(run, server)};
    metadata_damage_hide(server, true);
    sim_disk_walk(server->node, LOG_DIR, consider_file, &choice);
    metadata_damage_hide(server, false);
    if (choice.seen == 0 || damage->count == PLACES_MAX) {
        return;
    }
    struct flip *flip = &damage->flips[damage->count++];
    const uint8_t *data = NULL;
    size_t size = 0;
    *flip = choice.flip;
    (void)sim_disk_peek(server->node, flip->path, &data, &size);
    if (kind == FILE_STATE && may_overwrite && !has_only_copy_of_epoch(run, server) &&
        random_chance(run, 50)) {
        for (size_t at = 0; at < size; at++) {
            (void)sim_disk_flip(server->node, flip->path, (int64_t)at, 0x80);
        }
    } else {
        flip->mask = (uint8_t)(1U << random_below(run, 8));
        (void)sim_disk_flip(server->node, flip->path, flip->at, flip->mask);
    }
    (void)sim_disk_peek(server->node, flip->path, &data, &size);
    flip->value = data[flip->at];
    flip->crc = crc32c(data, size);
    run->stats->metadata_damage++;
    sim_note(run->sim, "server %d: damaged byte %lld of %s with mask 0x%x, at offset %lld",
             server->id, (long long)flip->at, flip->path, flip->mask, (long long)flip->offset);
}

static void restart(struct simulation *run, struct server *server)
{
    if (random_chance(run, 30)) {
        server_stop(server);
    } else {
        server_crash(server, (enum sim_crash)random_below(run, 3));
    }
}

static void begin_round(struct simulation *run)
{
    bool restarts = random_chance(run, 60);
    /* Damage below a log start offset may remain on disk, and matter again after a crash. */
    struct metadata_damage *damage = run->metadata_damage;
    int kept = 0;
    for (int i = 0; i < damage->count; i++) {
        if (is_on_disk(&damage->flips[i])) {
            damage->flips[kept++] = damage->flips[i];
        }
    }
    damage->count = kept;
    if (random_chance(run, 70)) {
        struct server *server = &run->servers[random_below(run, run->server_count)];
        for (int64_t left = 1 + random_below(run, 4); left > 0; left--) {
            damage_file(run, server, (enum file_kind)random_below(run, FILE_KINDS), true);
        }
        if (restarts) {
            restart(run, server);
        }
        return;
    }
    for (int i = 0; i < run->server_count; i++) {
        damage_file(run, &run->servers[i], FILE_LOG, false);
        damage_file(run, &run->servers[i], FILE_STATE, false);
    }
    for (int i = 0; restarts && i < run->server_count; i++) {
        restart(run, &run->servers[i]);
    }
}

/* Starts the periodic checks early, because most runs are shorter than their intervals. */
static void hasten_checks(const struct flip *flip)
{
    struct quorum *quorum = running_quorum(flip->server);
    if (quorum == NULL || sim_node_stalled(flip->server->node) || !is_on_disk(flip)) {
        return;
    }
    if (flip->kind == FILE_LOG && flip->offset >= log_start(quorum->log)) {
        log_check_segment(quorum->log, flip->offset);
    } else if (flip->kind != FILE_LOG && env_timer_armed(&quorum->recheck.timer)) {
        env_timer_after(quorum->env, &quorum->recheck.timer, 0);
    }
}

static void on_timer(void *ctx)
{
    struct simulation *run = ctx;
    struct metadata_damage *damage = run->metadata_damage;
    bool repaired = true;
    for (int i = 0; i < damage->count; i++) {
        repaired = repaired && !needs_repair(&damage->flips[i]);
        hasten_checks(&damage->flips[i]);
    }
    if (repaired && !run->recovering && run->wiped == NULL) {
        begin_round(run);
    }
    sim_at(run->sim, sim_now_us(run->sim) + 1000 * (1 + random_below(run, ROUND_GAP_MAX_MS)),
           on_timer, run);
}

void metadata_damage_begin(struct simulation *run)
{
    if (run->fault_kinds == 0 || run->blackouts || run->has_old_disks || !random_chance(run, 33)) {
        return;
    }
    run->metadata_damage = mem_zalloc(sizeof *run->metadata_damage);
    sim_at(run->sim, sim_now_us(run->sim) + 1000 * random_below(run, ROUND_GAP_MAX_MS), on_timer,
           run);
}

void metadata_damage_on_wipe(const struct server *server)
{
    struct metadata_damage *damage = server->simulation->metadata_damage;
    if (damage == NULL) {
        return;
    }
    exemption_count(EXEMPT_WIPED_QUORUM_STATE);
    damage->memory[server->id - 1] = (struct quorum_memory){.was_wiped = true};
    for (int i = damage->count - 1; i >= 0; i--) {
        if (damage->flips[i].server == server) {
            damage->flips[i] = damage->flips[--damage->count];
        }
    }
}

void metadata_damage_step(struct simulation *run)
{
    for (int i = 0; run->metadata_damage != NULL && i < run->server_count; i++) {
        quorum_memory_check(&run->metadata_damage->memory[i], &run->servers[i]);
    }
}

void metadata_damage_free(struct simulation *run)
{
    mem_free(run->metadata_damage);
}
