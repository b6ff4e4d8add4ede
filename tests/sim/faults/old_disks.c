/* Restores a broker's disks, metadata log included, from a copy that was taken earlier in the run.
 *
 * The copy is taken at any moment, whether the server is running, crashed or cleanly stopped, so it
 * may have the current broker epoch or an older one. It is restored while the other servers keep
 * running, or after all brokers or all servers have crashed.
 *
 * The restored journal may be damaged, or may be the newest one instead of the copy.
 *
 * As with a wiped disk, the restore waits until other replicas have all committed records, and
 * they are then protected from further faults. The ordinary checkers therefore apply unchanged: no
 * acknowledged record and no committed metadata may be lost. */
#include "tests/sim/faults/old_disks.h"

#include <string.h>

#include "broker/log/format/journal_file.h"
#include "broker/log/state/log_dir.h"
#include "broker/server/server_internal.h"
#include "common/base/mem.h"
#include "tests/sim/checkers/activity.h"

enum { POLL_MS = 50, SAFE_ATTEMPTS = 200, COPY_GAP_MAX_MS = 2000, COPY_AGE_MAX_MS = 3000 };
enum { CLEAN_STOP_PERCENT = 20, NEWEST_JOURNAL_PERCENT = 30, DAMAGED_JOURNAL_PERCENT = 30 };

struct copied_file {
    char *path;
    struct bytes content;
};

struct old_disks {
    struct server *server; /* The server that is copied and restored next. */
    struct copied_file *files;
    size_t count;
    size_t capacity;
    int attempts_left;
    uint64_t wipes_at_copy;
    int64_t copied_us;
};

static const char *const log_dirs[] = {SERVER_METADATA_DIR, "/data/b"};

static void begin_cycle(void *ctx);

static void after(struct simulation *run, int64_t ms, void (*fire)(void *ctx))
{
    if (!run->recovering) {
        sim_at(run->sim, sim_now_us(run->sim) + 1000 * ms, fire, run);
    }
}

static void drop_copy(struct old_disks *self)
{
    for (size_t i = 0; i < self->count; i++) {
        mem_free(self->files[i].path);
        bytes_free(&self->files[i].content);
    }
    self->count = 0;
}

static void copy_file(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    struct old_disks *self = ctx;
    struct copied_file *file = MEM_PUSH(self->files, self->count, self->capacity);
    *file = (struct copied_file){.path = mem_strdup(path)};
    if (size > 0) {
        bytes_append(&file->content, data, size);
    }
}

static void put_file(struct sim_node *node, struct copied_file *file)
{
    for (char *slash = strchr(file->path + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        if (!sim_disk_exists(node, file->path)) {
            sim_disk_mkdir(node, file->path);
        }
        *slash = '/';
    }
    sim_disk_put(node, file->path, file->content.data, file->content.size);
}

static void await_catch_up(void *ctx)
{
    struct simulation *run = ctx;
    struct server *server = run->old_disks->server;
    if (server->ready && checker_delivered(run->checker, server) >= run->wiped_goal &&
        checker_can_wipe(run->checker, server)) {
        run->wiped = NULL;
        after(run, random_below(run, COPY_GAP_MAX_MS), begin_cycle);
    } else {
        after(run, POLL_MS, await_catch_up);
    }
}

static void alter_journal(struct simulation *run, struct copied_file *file)
{
    const char *name = strrchr(file->path, '/') + 1;
    struct bytes newest = {0};
    if (strcmp(name, JOURNAL_FILE) != 0) {
        return;
    }
    if (random_chance(run, NEWEST_JOURNAL_PERCENT) &&
        sim_disk_get(run->old_disks->server->node, file->path, &newest)) {
        bytes_free(&file->content);
        file->content = newest;
    }
    if (random_chance(run, DAMAGED_JOURNAL_PERCENT)) {
        /* About a quarter of the headers and commits. */
        for (size_t at = 0; at < file->content.size; at += ENV_BLOCK_BYTES) {
            bool flips = random_chance(run, 25);
            file->content.data[at + (size_t)random_below(run, 100)] ^= flips;
        }
    }
}

static void restore(struct simulation *run)
{
    struct old_disks *self = run->old_disks;
    enum { ALONE, ALL_BROKERS, ALL_SERVERS } down = (unsigned)random_below(run, 3);
    /* A copy from before a wipe has other directory ids, so it counts as a new disk. If all brokers
     * crashed too, that disk could belong to the last ISR member, which needs an operator. */
    if (run->stats->faults[FAULT_WIPE] != self->wipes_at_copy) {
        down = ALONE;
    }
    /* The copy of a stopped broker learns of its later runs only once it has the metadata. After a
     * wipe, the broker's store has had another clock. */
    if (faults_old_disks_has_file(run, DIR_CLEAN_FILE) ||
        run->stats->faults[FAULT_WIPE] != self->wipes_at_copy) {
        activity_excuse_restore(self->server, self->copied_us);
    }
    sim_note(run->sim, "restoring server %d from a copy", self->server->id);
    run->stats->old_disks++;
    /* The restarted broker must register, which commits at least one more record. */
    run->wiped_goal = checker_committed(run->checker) + 1;
    for (int i = 0; down != ALONE && i < run->server_count; i++) {
        if (down == ALL_SERVERS || run->servers[i].is_broker) {
            server_crash(&run->servers[i], (enum sim_crash)random_below(run, 3));
        }
    }
    for (size_t i = 0; i < self->count; i++) {
        alter_journal(run, &self->files[i]);
    }
    server_wipe(self->server);
    for (size_t i = 0; i < self->count; i++) {
        put_file(self->server->node, &self->files[i]);
    }
    after(run, POLL_MS, await_catch_up);
}

/* A restored voter does not know what it has forgotten, and may vote for any other voter. */
static bool controllers_have_committed_metadata(struct simulation *run)
{
    for (int i = 0; i < run->server_count; i++) {
        const struct server *server = &run->servers[i];
        if (server->is_controller &&
            log_durable_end(quorum_log(server->broker->quorum)) < checker_committed(run->checker)) {
            return false;
        }
    }
    return true;
}

static void restore_when_safe(void *ctx)
{
    struct simulation *run = ctx;
    struct old_disks *self = run->old_disks;
    if (!run->recovering && faults_may_lose_disk(run, self->server) &&
        controllers_have_committed_metadata(run)) {
        restore(run);
    } else if (self->attempts_left-- > 0) {
        after(run, POLL_MS, restore_when_safe);
    } else {
        run->wiped = NULL;
        after(run, POLL_MS, begin_cycle);
    }
}

static void protect_others(void *ctx)
{
    struct simulation *run = ctx;
    if (run->wiped != NULL) {
        after(run, POLL_MS, protect_others);
        return;
    }
    run->wiped = run->old_disks->server;
    run->old_disks->attempts_left = SAFE_ATTEMPTS;
    restore_when_safe(run);
}

static void take_copy(void *ctx)
{
    struct simulation *run = ctx;
    struct old_disks *self = run->old_disks;
    if (self->server->stopping) {
        after(run, 1, take_copy);
        return;
    }
    /* Do not copy a disk that is still empty, or that another fault has damaged. */
    if (!checker_voters_have_state(run->checker) || run->wiped != NULL ||
        !faults_flip_resolved(run) || !sim_disk_exists(self->server->node, QUORUM_STATE_PATH)) {
        after(run, POLL_MS, take_copy);
        return;
    }
    self->wipes_at_copy = run->stats->faults[FAULT_WIPE];
    self->copied_us = sim_now_us(run->sim);
    sim_note(run->sim, "copying the disks of server %d", self->server->id);
    for (size_t i = 0; i < sizeof log_dirs / sizeof log_dirs[0]; i++) {
        sim_disk_walk(self->server->node, log_dirs[i], copy_file, self);
    }
    after(run, random_below(run, COPY_AGE_MAX_MS), protect_others);
}

static void begin_cycle(void *ctx)
{
    struct simulation *run = ctx;
    struct old_disks *self = run->old_disks;
    drop_copy(self);
    self->server = &run->servers[random_below(run, run->broker_count)];
    if (!run->recovering && run->wiped == NULL && random_chance(run, CLEAN_STOP_PERCENT)) {
        server_stop(self->server);
    }
    take_copy(run);
}

void faults_old_disks_begin(struct simulation *run)
{
    run->old_disks = mem_zalloc(sizeof *run->old_disks);
    after(run, random_below(run, COPY_GAP_MAX_MS), begin_cycle);
}

bool faults_old_disks_has_file(const struct simulation *run, const char *name)
{
    return ARRAY_ANY(file, run->old_disks->files, run->old_disks->count,
                     strcmp(strrchr(file->path, '/') + 1, name) == 0);
}

void faults_old_disks_free(struct simulation *run)
{
    if (run->old_disks != NULL) {
        drop_copy(run->old_disks);
        mem_free(run->old_disks->files);
        mem_free(run->old_disks);
    }
}
