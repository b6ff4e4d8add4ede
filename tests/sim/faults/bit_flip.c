/* Simulates silent disk corruption: flips one bit of a committed batch on one replica while its
 * broker is down.
 *
 * Consumers check every CRC and must never receive the corrupt batch. A broker that detects it must
 * discard its replica and fetch it again. Until then the other brokers are protected from faults.
 * Corruption that goes undetected for a while is reverted so that the run can finish. */
#include <stdio.h>
#include <string.h>

#include "broker/server/server_internal.h"
#include "common/base/assert.h"
#include "common/wire/batch.h"
#include "tests/sim/simulation.h"

enum { LEADER_PERCENT = 70, FILES_MAX = 32, REVERT_AFTER_US = 6000000 };

struct choice {
    struct simulation *u;
    const struct server *server;
    bool leading; /* Choose only among partitions that the server leads. */
    int seen;
    const struct replica *replica;
};

static void consider(void *ctx, struct replica *replica)
{
    struct choice *choice = ctx;
    const struct checker *checker = choice->u->checker;
    int tracked = checker_find_log(checker, replica_topic(replica), replica_partition(replica));
    bool leads = replica_leader_id(replica) == choice->server->id;
    const struct log *log = replica_log(replica);
    if (tracked <= 0 || log == NULL || log_failed(log) || (choice->leading && !leads) ||
        checker_high_watermark(checker, tracked) <= log_start(log)) {
        return;
    }
    if (checker_is_compacted(checker, tracked)) {
        return; /* The flip could not be reverted once the cleaner has replaced the file. */
    }
    choice->seen++;
    if (random_below(choice->u, choice->seen) == 0) {
        choice->replica = replica;
    }
}

static const struct replica *choose_replica(struct simulation *run, const struct server *server)
{
    struct choice choice = {.u = run, .server = server};
    choice.leading = random_chance(run, LEADER_PERCENT);
    replicas_each(server->broker->replicas, consider, &choice);
    return choice.replica;
}

struct files {
    struct simulation *u;
    int64_t below;
    char path[256];
    int64_t at; /* File position of the byte to corrupt. */
    int seen;
};

/* Picks a random CRC-protected byte of a batch below the high watermark (reservoir sampling). */
static void consider_file(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    struct files *files = ctx;
    const char *dot = strrchr(path, '.');
    struct batch batch;
    if (dot == NULL || strcmp(dot, ".log") != 0 || strlen(path) >= sizeof files->path) {
        return;
    }
    for (size_t at = 0; at < size && batch_parse(data + at, size - at, &batch, NULL) == ERR_NONE;
         at += batch.size) {
        if (batch_next_offset(&batch) > files->below) {
            return;
        }
        files->seen++;
        if (random_below(files->u, files->seen) == 0) {
            int64_t under = (int64_t)batch.size - BATCH_CRC_START;
            snprintf(files->path, sizeof files->path, "%s", path);
            files->at = (int64_t)at + BATCH_CRC_START + random_below(files->u, under);
        }
    }
}

/* Returns the current value of the corrupted byte, or -1 if it was deleted or truncated. */
static int byte_at(const struct flipped_bit *flip)
{
    const uint8_t *data = NULL;
    size_t size = 0;
    bool exists = sim_disk_peek(flip->server->node, flip->path, &data, &size);
    return exists && (size_t)flip->at < size ? data[flip->at] : -1;
}

void faults_flip_prepare(struct simulation *run, struct server *server)
{
    const struct replica *replica = choose_replica(run, server);
    if (replica == NULL) {
        return;
    }
    run->flip = (struct flipped_bit){.due = server};
    run->flip.tracked =
        checker_find_log(run->checker, replica_topic(replica), replica_partition(replica));
    snprintf(run->flip.path, sizeof run->flip.path, "%s/%s-%d", log_dir_path(replica_dir(replica)),
             replica_topic(replica), replica_partition(replica));
    if (random_chance(run, 50)) {
        /* A clean shutdown skips log recovery, so the restart will not detect the flipped bit. */
        server_stop(server);
    } else {
        server_crash(server, random_chance(run, 50) ? SIM_KILL : SIM_POWER);
    }
}

void faults_flip_on_server_exit(struct simulation *run, struct server *server)
{
    struct flipped_bit *flip = &run->flip;
    if (flip->due != server) {
        return;
    }
    struct files files = {.u = run, .below = checker_high_watermark(run->checker, flip->tracked)};
    flip->due = NULL;
    sim_disk_walk(server->node, flip->path, consider_file, &files);
    if (files.seen == 0 || run->recovering) {
        return;
    }
    memcpy(flip->path, files.path, sizeof flip->path);
    flip->server = server;
    flip->at = files.at;
    flip->mask = (uint8_t)(1U << random_below(run, 8));
    flip->revert_us = sim_now_us(run->sim) + REVERT_AFTER_US;
    bool flipped = sim_disk_flip(server->node, flip->path, flip->at, flip->mask);
    ASSERT(flipped);
    flip->value = (uint8_t)byte_at(flip);
    count_fault(run, FAULT_FLIP);
    sim_note(run->sim, "server %d: flipped the bit with mask 0x%x in byte %lld of %s", server->id,
             flip->mask, (long long)flip->at, flip->path);
}

static void revert_flip(struct simulation *run)
{
    if (run->flip.server != NULL && byte_at(&run->flip) == run->flip.value) {
        (void)sim_disk_flip(run->flip.server->node, run->flip.path, run->flip.at, run->flip.mask);
        sim_note(run->sim, "server %d: undetected bit flip reverted", run->flip.server->id);
    }
    run->flip.server = NULL;
}

bool faults_flip_resolved(struct simulation *run)
{
    if (run->flip.server != NULL && byte_at(&run->flip) != run->flip.value) {
        run->stats->flips_found++;
        run->flip.server = NULL;
    }
    if (run->flip.server != NULL && sim_now_us(run->sim) >= run->flip.revert_us) {
        revert_flip(run);
    }
    return run->flip.server == NULL && run->flip.due == NULL;
}

void faults_flip_end(struct simulation *run)
{
    if (!faults_flip_resolved(run)) {
        revert_flip(run);
    }
}

bool faults_is_corrupted(const struct simulation *run, const struct server *server, int tracked)
{
    return run->flip.server == server && run->flip.tracked == tracked;
}
