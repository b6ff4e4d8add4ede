/* Injects full disks and I/O errors, and plays the operator who repairs them.
 *
 * An I/O error may take a log directory offline, or stop the node if the directory holds the
 * metadata log. The operator then restarts the server, or reboots the machine after a failed fsync.
 * A full disk may fail a startup or shutdown, but must not stop a running node. */
#include <string.h>

#include "broker/server/server_internal.h"
#include "common/base/mem.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/faults/missing_disks.h"
#include "tests/sim/simulation.h"

enum { FULL_MAX_MS = 8000, LEFT_MAX_BYTES = 20000, FULL_EVERYWHERE_PERCENT = 20 };
/* A quarter of the disk-full faults last up to 40 s, long enough for the broker to be fenced. */
enum { FULL_LONG_MS = 40000, FULL_LONG_PERCENT = 25 };
enum { NEXT_OPS = 20, FOREVER_PERCENT = 30, STILL_BROKEN_PERCENT = 20 };
enum { REPAIR_CHECK_US = 100000, REPAIR_MAX_MS = 8000 };
enum { SMALL_DISK_MIN_BYTES = 2 << 20 };

#define OTHER_DATA_PATH "/data/other"

/* Ends all I/O errors, except those of a lost directory. */
static void end_errors(struct server *server)
{
    sim_disk_heal(server->node);
    if (server->disk.has_lost_dir) {
        sim_disk_fail(server->node, SIM_ANY_OP, SERVER_SECOND_DIR, 1, ERR_IO, true);
    }
}

void faults_disk_set_dir_lost(struct server *server, bool is_lost)
{
    if (is_lost != server->disk.has_lost_dir) {
        server->disk.has_lost_dir = is_lost;
        server->disk.lost_syncs = true;
        server_crash_at_op(server, 0, SIM_KILL, FAULT_AT_OP); /* See schedule_error. */
        end_errors(server);
    }
}

static void restore_capacity(struct server *server)
{
    int64_t bytes = server->disk.capacity_bytes;
    sim_disk_limit(server->node, bytes > 0 ? bytes : INT64_MAX / 2);
}

void faults_disk_set_usage(struct server *server, int percent)
{
    struct disk_faults *disk = &server->disk;
    sim_disk_remove(server->node, OTHER_DATA_PATH);
    disk->capacity_bytes = 0;
    if (percent > 0) {
        int64_t used_bytes = sim_disk_used(server->node);
        disk->capacity_bytes = SMALL_DISK_MIN_BYTES + used_bytes * 200 / percent;
        disk->was_full = true; /* The logs may grow into the rest. */
        size_t size = (size_t)(disk->capacity_bytes * percent / 100 - used_bytes);
        void *zeros = mem_zalloc(size);
        sim_disk_put(server->node, OTHER_DATA_PATH, zeros, size);
        mem_free(zeros);
    }
    if (disk->full_us == 0) {
        restore_capacity(server);
    }
}

static void free_due(void *ctx)
{
    struct server *server = ctx;
    if (server->disk.full_us <= sim_now_us(server->simulation->sim)) {
        server->disk.full_us = 0;
        restore_capacity(server);
    }
}

static void fill(struct simulation *run, struct server *server, int64_t until_us)
{
    int64_t left = random_chance(run, 50) ? 0 : random_below(run, LEFT_MAX_BYTES);
    server->disk.full_us = until_us;
    server->disk.was_full = true;
    server->disk.full_due = true;
    server->disk.fills++;
    sim_disk_limit(server->node, sim_disk_used(server->node) + left);
    sim_at(run->sim, until_us, free_due, server);
}

static void become_full(struct simulation *run, struct server *server)
{
    int64_t max_ms = random_chance(run, FULL_LONG_PERCENT) ? FULL_LONG_MS : FULL_MAX_MS;
    int64_t until_us = sim_now_us(run->sim) + 1000 * (1 + random_below(run, max_ms));
    bool all = random_chance(run, FULL_EVERYWHERE_PERCENT);
    for (int i = 0; i < run->server_count; i++) {
        if (all || &run->servers[i] == server) {
            fill(run, &run->servers[i], until_us);
        }
    }
    run->faults_until_us = until_us > run->faults_until_us ? until_us : run->faults_until_us;
}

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

static void schedule_error(struct simulation *run, struct server *server, enum fault fault)
{
    struct disk_faults *disk = &server->disk;
    bool second = sim_disk_exists(server->node, "/data/b") && random_chance(run, 60);
    end_errors(server);
    disk->error = fault;
    disk->error_due = true;
    if (fault == FAULT_SYNC_ERROR) {
        disk->lost_syncs = true;
        /* Cancel any scheduled process kill. After a failed fsync the machine must reboot instead,
         * because its page cache may hold data that is not on disk. */
        server_crash_at_op(server, 0, SIM_KILL, FAULT_AT_OP);
    }
    bool is_permanent = random_chance(run, FOREVER_PERCENT);
    sim_disk_fail(server->node, ops_of(fault), second ? "/data/b" : NULL,
                  (uint64_t)random_below(run, NEXT_OPS) + 1, ERR_IO, is_permanent);
}

void faults_disk(struct simulation *run, struct server *server, enum fault fault)
{
    if (fault == FAULT_FULL) {
        become_full(run, server);
    } else {
        schedule_error(run, server, fault);
    }
}

unsigned faults_choose_hung_operations(struct simulation *run)
{
    static const unsigned choices[] = {SIM_ANY_OP,
                                       1U << SIM_SYNC | 1U << SIM_SYNC_DIR | 1U << SIM_SYNC_ALL,
                                       1U << SIM_WRITE | 1U << SIM_TRUNCATE | 1U << SIM_RENAME |
                                           1U << SIM_UNLINK | 1U << SIM_MKDIR | 1U << SIM_RMDIR};
    return choices[random_below(run, sizeof choices / sizeof choices[0])];
}

void faults_disk_on_start(struct server *server)
{
    struct simulation *run = server->simulation;
    struct disk_faults *disk = &server->disk;
    if (run->recovering || !random_chance(run, STILL_BROKEN_PERCENT)) {
        end_errors(server);
        disk->lost_syncs = disk->has_lost_dir;
    }
    disk->was_full = disk->full_us > 0 || disk->capacity_bytes > 0;
    disk->failed_at_start = sim_disk_failed(server->node);
    disk->repair_us = 0;
}

bool faults_disk_explains_exit(const struct server *server)
{
    const struct disk_faults *disk = &server->disk;
    return exempt(EXEMPT_EXIT_AFTER_IO_ERROR,
                  sim_disk_failed(server->node) > disk->failed_at_start) ||
           exempt(EXEMPT_EXIT_WITH_HUNG_JOBS,
                  server->stopping && broker_has_abandoned_jobs(server->broker)) ||
           exempt(EXEMPT_EXIT_WITH_FULL_DISK,
                  disk->was_full && (server->stopping || !server->ready));
}

bool faults_disk_is_impaired(const struct server *server)
{
    const struct broker *broker = server->broker;
    for (int i = 0; broker != NULL && i < broker->dir_count; i++) {
        if (broker->dirs[i] != NULL && log_dir_failed(broker->dirs[i])) {
            return true;
        }
    }
    return server->disk.full_us > 0 || server->disk.capacity_bytes > 0 ||
           (broker != NULL && missing_disks_is_unmounted(server, SERVER_SECOND_DIR));
}

static bool has_failed_directory(const struct server *server)
{
    const struct broker *broker = server->broker;
    for (int i = 0; broker != NULL && i < broker->dir_count; i++) {
        if (broker->dirs[i] != NULL && log_dir_failed(broker->dirs[i]) &&
            !(server->disk.has_lost_dir &&
              strcmp(log_dir_path(broker->dirs[i]), SERVER_SECOND_DIR) == 0)) {
            return true;
        }
    }
    return false;
}

static void repair(void *ctx)
{
    struct server *server = ctx;
    struct simulation *run = server->simulation;
    server->disk.repair_us = 0;
    end_errors(server);
    if (random_chance(run, 50)) {
        server_stop(server);
    } else {
        server_crash(server, SIM_KILL);
    }
}

static void schedule_repair(struct simulation *run, struct server *server)
{
    struct disk_faults *disk = &server->disk;
    int64_t now_us = sim_now_us(run->sim);
    if (!has_failed_directory(server) || server->stopping) {
        return;
    }
    if (disk->repair_us == 0) {
        disk->repair_us = now_us + random_below(run, REPAIR_MAX_MS * INT64_C(1000));
    }
    /* Repairing the disk restarts the server. Postpone that while another broker is restoring its
     * wiped disks from this one, unless fault injection has ended and the cluster must now
     * recover. */
    if (run->recovering || (now_us >= disk->repair_us && !faults_is_protected(run, server))) {
        sim_at(run->sim, now_us, repair, server);
    }
}

void faults_disk_watch(struct simulation *run)
{
    for (int i = 0; i < run->server_count; i++) {
        struct disk_faults *disk = &run->servers[i].disk;
        uint64_t failed = sim_disk_failed(run->servers[i].node);
        uint64_t refused = sim_disk_enospc_count(run->servers[i].node);
        if (disk->error_due && failed > disk->failed) {
            disk->error_due = false;
            count_fault(run, disk->error);
        }
        if (disk->full_due && refused > disk->refused) {
            disk->full_due = false;
            count_fault(run, FAULT_FULL);
        }
        disk->failed = failed;
        disk->refused = refused;
    }
    if (sim_now_us(run->sim) >= run->next_repair_check_us) {
        run->next_repair_check_us = sim_now_us(run->sim) + REPAIR_CHECK_US;
        for (int i = 0; i < run->server_count; i++) {
            schedule_repair(run, &run->servers[i]);
        }
    }
}

void faults_disk_end(struct simulation *run)
{
    for (int i = 0; i < run->server_count; i++) {
        end_errors(&run->servers[i]);
        restore_capacity(&run->servers[i]);
        run->servers[i].disk.full_us = 0;
    }
}
