/* Reverts all nodes to snapshots of their disks, while the object store keeps its contents.
 *
 * The seed runs twice. The first run goes on after the time of the snapshots, and leaves only its
 * bucket. The second cuts the power of all nodes at that time. It starts them after the end of the
 * first run, with that bucket and other random numbers. The checkers and clients thus go back with
 * the disks, and need no exemption. */
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "tests/sim/checkers/kept_backups.h"
#include "tests/sim/checkers/lease.h"

enum { BEFORE_MAX_MS = 10000, LOST_MAX_MS = 15000, AFTER_MAX_MS = 35000, POLL_MS = 100 };
enum { CLEAN_STOP_PERCENT = 25, IDLE_PERCENT = 20 };

static void copy_object(void *ctx, const char *key, struct bytes *content)
{
    struct lost_branch *copy = ctx;
    const uint8_t *data =
        content->size > 0 ? arena_dup(&copy->arena, content->data, content->size) : NULL;
    *MEM_PUSH(copy->items, copy->count, copy->capacity) = (struct lost_object){
        arena_strdup(&copy->arena, key), {.data = data, .size = content->size}};
}

void lost_branch_free(struct lost_branch *lost)
{
    mem_free(lost->items);
    arena_free(&lost->arena);
}

static void keep_all_down(struct simulation *run, int64_t until_us)
{
    FOR_EACH_MUTABLE(server, run->servers, run->server_count) {
        server_keep_down(server, until_us);
    }
}

/* Returns false if the run has ended. */
static bool stop_all(struct simulation *run, bool (*check_invariants)(void *run))
{
    keep_all_down(run, INT64_MAX);
    FOR_EACH_MUTABLE(server, run->servers, run->server_count) {
        server_stop(server);
    }
    while (ARRAY_ANY(server, run->servers, run->server_count, server->broker != NULL)) {
        if (sim_run_until(run->sim, check_invariants, run, POLL_MS, 0)) {
            return false;
        }
    }
    keep_all_down(run, sim_now_us(run->sim) + 1);
    return true;
}

static void replace_bucket(struct simulation *run, const struct lost_branch *lost)
{
    struct lost_branch own = {0};
    sim_store_walk_prefix(run->sim, "", copy_object, &own);
    FOR_EACH_ITEM(object, own) {
        sim_store_remove(run->sim, object->key);
    }
    lost_branch_free(&own);
    FOR_EACH_ITEM(object, *lost) {
        sim_store_put(run->sim, object->key, object->content.data, object->content.size);
    }
}

static void revert(struct simulation *run, const struct lost_branch *lost,
                   bool (*check_invariants)(void *run))
{
    ASSERT(sim_hash(run->sim) == lost->snapshot_hash);
    sim_reseed(run->sim, lost->snapshot_hash);
    run->scenario->is_idle = true;
    keep_all_down(run, INT64_MAX);
    faults_blackout(run);
    while (sim_now_us(run->sim) < lost->end_us || sim_store_totals(run->sim).has_late_requests) {
        if (sim_run_until(run->sim, check_invariants, run, POLL_MS, 0)) {
            return;
        }
    }
    sim_note(run->sim, "all servers start from their snapshots");
    run->stats->tiering.reverts++;
    replace_bucket(run, lost);
    kept_backups_on_revert(run, lost);
    lease_checker_on_revert(run);
    keep_all_down(run, sim_now_us(run->sim) + 1);
    run->scenario->is_idle = random_chance(run, IDLE_PERCENT);
    sim_run_until(run->sim, check_invariants, run, random_below(run, AFTER_MAX_MS), 0);
}

bool revert_run(struct simulation *run, struct lost_branch *lost,
                bool (*check_invariants)(void *run))
{
    /* A node that has not stored the cluster's id would start another cluster. */
    while (!ARRAY_ALL(server, run->servers, run->server_count, server->ready)) {
        if (sim_run_until(run->sim, check_invariants, run, POLL_MS, 0)) {
            return false;
        }
    }
    store_scenario_begin_faults(run);
    if (sim_run_until(run->sim, check_invariants, run, random_below(run, BEFORE_MAX_MS), 0) ||
        (random_chance(run, CLEAN_STOP_PERCENT) && !stop_all(run, check_invariants))) {
        return false;
    }
    sim_note(run->sim, "taking snapshots of all disks");
    if (lost->end_us > 0) {
        revert(run, lost, check_invariants);
        return false;
    }
    lost->snapshot_hash = sim_hash(run->sim);
    run->scenario->is_idle = random_chance(run, IDLE_PERCENT);
    if (sim_run_until(run->sim, check_invariants, run, random_below(run, LOST_MAX_MS), 0)) {
        return false;
    }
    lost->end_us = sim_now_us(run->sim);
    sim_store_walk_prefix(run->sim, "", copy_object, lost);
    return true;
}
