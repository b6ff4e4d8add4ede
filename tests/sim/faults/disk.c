/* What befalls disks while machines run: no room for a while, operations that fail.
 *
 * What a disk that fails may do to a node: the directory goes offline, and where it holds the
 * metadata log the node ends by itself. Either stays so until the operator has seen to it, who
 * starts the server again, after a failed sync the whole machine. A disk that is merely full ends
 * nothing: only a stop may fail for it, or a start. */
#include "broker/server/server_internal.h"
#include "tests/sim/simulation.h"

enum { FULL_MAX_MS = 8000, LEFT_MAX_BYTES = 20000, FULL_EVERYWHERE_PERCENT = 20 };
enum { FULL_LONG_MS = 40000, FULL_LONG_PERCENT = 25 }; /* long enough to be fenced for it */
enum { NEXT_OPS = 20, FOREVER_PERCENT = 30, STILL_BROKEN_PERCENT = 20 };
enum { MEND_EVERY_US = 100000, REPAIR_MAX_MS = 8000 };

/* ---- full ---- */

static void free_due(void *ctx)
{
    struct server *server = ctx;
    if (server->trouble.full_us <= sim_now_us(server->universe->sim)) {
        server->trouble.full_us = 0;
        sim_disk_limit(server->node, INT64_MAX / 2);
    }
}

static void fill(struct universe *u, struct server *server, int64_t until_us)
{
    int64_t left = universe_chance(u, 50) ? 0 : universe_below(u, LEFT_MAX_BYTES);
    server->trouble.full_us = until_us;
    server->trouble.was_full = true;
    server->trouble.full_due = true;
    sim_disk_limit(server->node, sim_disk_used(server->node) + left);
    sim_at(u->sim, until_us, free_due, server);
}

static void become_full(struct universe *u, struct server *server)
{
    int64_t most_ms = universe_chance(u, FULL_LONG_PERCENT) ? FULL_LONG_MS : FULL_MAX_MS;
    int64_t until_us = sim_now_us(u->sim) + 1000 * (1 + universe_below(u, most_ms));
    bool all = universe_chance(u, FULL_EVERYWHERE_PERCENT);
    for (int i = 0; i < u->server_count; i++) {
        if (all || &u->servers[i] == server) {
            fill(u, &u->servers[i], until_us);
        }
    }
    u->trouble_us = until_us > u->trouble_us ? until_us : u->trouble_us;
}

/* ---- errors ---- */

static unsigned ops_of(enum fault fault)
{
    switch (fault) {
    case FAULT_SYNC_ERROR:
        return 1U << SIM_SYNC | 1U << SIM_SYNC_DIR | 1U << SIM_SYNC_ALL;
    case FAULT_READ_ERROR:
        return 1U << SIM_READ | 1U << SIM_LIST | 1U << SIM_OPEN;
    default:
        return 1U << SIM_WRITE | 1U << SIM_RENAME | 1U << SIM_UNLINK | 1U << SIM_MKDIR;
    }
}

static void order_error(struct universe *u, struct server *server, enum fault fault)
{
    struct disk_trouble *trouble = &server->trouble;
    bool second = sim_disk_exists(server->node, "/data/b") && universe_chance(u, 60);
    sim_disk_heal(server->node);
    trouble->error = fault;
    trouble->error_due = true;
    if (fault == FAULT_SYNC_ERROR) {
        trouble->lost_syncs = true;
        server_crash_at_op(server, 0, SIM_KILL,
                           FAULT_AT_OP); /* it may have been told to spare the cache */
    }
    sim_disk_fail(server->node, ops_of(fault), second ? "/data/b" : NULL,
                  (uint64_t)universe_below(u, NEXT_OPS) + 1, ERR_IO,
                  universe_chance(u, FOREVER_PERCENT));
}

void faults_disk(struct universe *u, struct server *server, enum fault fault)
{
    if (fault == FAULT_FULL) {
        become_full(u, server);
    } else {
        order_error(u, server, fault);
    }
}

void faults_disk_born(struct server *server)
{
    struct universe *u = server->universe;
    struct disk_trouble *trouble = &server->trouble;
    if (u->calm || !universe_chance(u, STILL_BROKEN_PERCENT)) {
        sim_disk_heal(server->node);
        trouble->lost_syncs = false;
    }
    trouble->was_full = trouble->full_us > 0;
    trouble->failed_born = sim_disk_failed(server->node);
    trouble->repair_us = 0;
}

bool faults_disk_excuse(const struct server *server)
{
    const struct disk_trouble *trouble = &server->trouble;
    return sim_disk_failed(server->node) > trouble->failed_born ||
           (trouble->was_full && (server->stopping || !server->ready));
}

/* ---- the operator ---- */

static bool lacks_directory(const struct server *server)
{
    const struct broker *broker = server->broker;
    for (int i = 0; broker != NULL && i < broker->dir_count; i++) {
        if (broker->dirs[i] != NULL && log_dir_failed(broker->dirs[i])) {
            return true;
        }
    }
    return false;
}

static void repair(void *ctx)
{
    struct server *server = ctx;
    struct universe *u = server->universe;
    server->trouble.repair_us = 0;
    sim_disk_heal(server->node);
    if (universe_chance(u, 50)) {
        server_stop(server);
    } else {
        server_crash(server, SIM_KILL);
    }
}

static void look_after(struct universe *u, struct server *server)
{
    struct disk_trouble *trouble = &server->trouble;
    int64_t now_us = sim_now_us(u->sim);
    if (!lacks_directory(server) || server->stopping) {
        return;
    }
    if (trouble->repair_us == 0) {
        trouble->repair_us = now_us + universe_below(u, REPAIR_MAX_MS * INT64_C(1000));
    }
    /* In the end also while one that was wiped is behind: what it waits for may be this very
     * directory. */
    if (u->calm || (now_us >= trouble->repair_us && !faults_spare(u, server))) {
        sim_at(u->sim, now_us, repair, server);
    }
}

void faults_disk_watch(struct universe *u)
{
    for (int i = 0; i < u->server_count; i++) {
        struct disk_trouble *trouble = &u->servers[i].trouble;
        uint64_t failed = sim_disk_failed(u->servers[i].node);
        uint64_t refused = sim_disk_refused(u->servers[i].node);
        if (trouble->error_due && failed > trouble->failed) {
            trouble->error_due = false;
            phase_struck(u, trouble->error);
        }
        if (trouble->full_due && refused > trouble->refused) {
            trouble->full_due = false;
            phase_struck(u, FAULT_FULL);
        }
        trouble->failed = failed;
        trouble->refused = refused;
    }
    if (sim_now_us(u->sim) >= u->mend_us) {
        u->mend_us = sim_now_us(u->sim) + MEND_EVERY_US;
        for (int i = 0; i < u->server_count; i++) {
            look_after(u, &u->servers[i]);
        }
    }
}

void faults_disk_end(struct universe *u)
{
    for (int i = 0; i < u->server_count; i++) {
        sim_disk_heal(u->servers[i].node);
        sim_disk_limit(u->servers[i].node, INT64_MAX / 2);
        u->servers[i].trouble.full_us = 0;
    }
}
