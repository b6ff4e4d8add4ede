/* Bits that turn over at rest: a byte of a record that was committed, in one replica's file, while
 * the process is away and no cache holds it.
 *
 * Nobody may ever be given that record so (readers look at every CRC), and whoever comes upon it
 * gives its copy up and gets another. Until then nothing befalls the others, whose copies may be
 * all there is. Damage that nobody comes upon is taken back after a while: it would be found one
 * day, but the universe ends before. */
#include <stdio.h>
#include <string.h>

#include "broker/server/server_internal.h"
#include "common/base/assert.h"
#include "common/wire/batch.h"
#include "tests/sim/simulation.h"

enum { LEADER_PERCENT = 70, FILES_MAX = 32, PATIENCE_US = 6000000 };

/* ---- choosing ---- */

struct choice {
    struct universe *u;
    const struct server *server;
    bool leading; /* only what it leads */
    int seen;
    const struct replica *replica;
};

static void consider(void *ctx, struct replica *replica)
{
    struct choice *choice = ctx;
    const struct witness *w = choice->u->witness;
    int trail = witness_trail(w, replica_topic(replica), replica_partition(replica));
    bool leads = replica_leader_id(replica) == choice->server->id;
    const struct log *log = replica_log(replica);
    if (trail <= 0 || log == NULL || log_failed(log) || (choice->leading && !leads) ||
        witness_high(w, trail) <= log_start(log)) {
        return;
    }
    choice->seen++;
    if (universe_below(choice->u, choice->seen) == 0) {
        choice->replica = replica;
    }
}

static const struct replica *choose_replica(struct universe *u, const struct server *server)
{
    struct choice choice = {.u = u, .server = server};
    choice.leading = universe_chance(u, LEADER_PERCENT);
    replicas_each(server->broker->replicas, consider, &choice);
    return choice.replica;
}

struct files {
    struct universe *u;
    int64_t below;
    char path[256];
    int64_t at; /* of the byte */
    int seen;
};

/* Any byte under a CRC of any batch below the mark may be the one. */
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
        if (universe_below(files->u, files->seen) == 0) {
            int64_t under = (int64_t)batch.size - BATCH_CRC_START;
            snprintf(files->path, sizeof files->path, "%s", path);
            files->at = (int64_t)at + BATCH_CRC_START + universe_below(files->u, under);
        }
    }
}

/* ---- damage ---- */

/* -1: the file, or the byte, is there no more. */
static int byte_at(const struct flipped_bit *flip)
{
    const uint8_t *data = NULL;
    size_t size = 0;
    bool there = sim_disk_peek(flip->server->node, flip->path, &data, &size);
    return there && (size_t)flip->at < size ? data[flip->at] : -1;
}

void faults_flip_strike(struct universe *u, struct server *server)
{
    const struct replica *replica = choose_replica(u, server);
    if (replica == NULL) {
        return;
    }
    u->flip = (struct flipped_bit){.due = server};
    u->flip.trail = witness_trail(u->witness, replica_topic(replica), replica_partition(replica));
    snprintf(u->flip.path, sizeof u->flip.path, "%s/%s-%d", log_dir_path(replica_dir(replica)),
             replica_topic(replica), replica_partition(replica));
    if (universe_chance(u, 50)) {
        server_stop(server); /* what it opens next it need not look at */
    } else {
        server_crash(server, universe_chance(u, 50) ? SIM_KILL : SIM_POWER);
    }
}

void faults_flip_buried(struct universe *u, struct server *server)
{
    struct flipped_bit *flip = &u->flip;
    if (flip->due != server) {
        return;
    }
    struct files files = {.u = u, .below = witness_high(u->witness, flip->trail)};
    flip->due = NULL;
    sim_disk_walk(server->node, flip->path, consider_file, &files);
    if (files.seen == 0 || u->calm) {
        return;
    }
    memcpy(flip->path, files.path, sizeof flip->path);
    flip->server = server;
    flip->at = files.at;
    flip->mask = (uint8_t)(1U << universe_below(u, 8));
    flip->patience = sim_now_us(u->sim) + PATIENCE_US;
    bool flipped = sim_disk_flip(server->node, flip->path, flip->at, flip->mask);
    ASSERT(flipped);
    flip->value = (uint8_t)byte_at(flip);
    phase_struck(u, FAULT_FLIP);
    sim_note(u->sim, "server %d: bit %x of byte %lld of %s is flipped", server->id, flip->mask,
             (long long)flip->at, flip->path);
}

static void take_back(struct universe *u)
{
    if (u->flip.server != NULL && byte_at(&u->flip) == u->flip.value) {
        (void)sim_disk_flip(u->flip.server->node, u->flip.path, u->flip.at, u->flip.mask);
        sim_note(u->sim, "server %d: the flipped bit is taken back", u->flip.server->id);
    }
    u->flip.server = NULL;
}

bool faults_flip_over(struct universe *u)
{
    if (u->flip.server != NULL && byte_at(&u->flip) != u->flip.value) {
        u->tally->flips_found++;
        u->flip.server = NULL;
    }
    if (u->flip.server != NULL && sim_now_us(u->sim) >= u->flip.patience) {
        take_back(u);
    }
    return u->flip.server == NULL && u->flip.due == NULL;
}

void faults_flip_end(struct universe *u)
{
    if (!faults_flip_over(u)) {
        take_back(u);
    }
}

bool faults_flip_excuses(const struct universe *u, const struct server *server, int trail)
{
    return u->flip.server == server && u->flip.trail == trail;
}
