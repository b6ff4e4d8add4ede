/* Limits of the fault model:
 * - --revert, --copy and --full-disks each run a cluster of their own, without consumers,
 *   transactions, compaction, purges, lost disks or damaged batches. An ordinary seed runs that
 *   cluster after its others. The snapshots are of the disks at one instant, a cluster is
 *   reverted once, and no request of the lost branch arrives afterwards. That branch erases no
 *   backed-up record, and the operator claims the lease. A copy has no producer and no fault but
 *   a crash and the store's, and is switched off if it takes the lease from a silent original.
 *   Other data leaves the reserved space alone. */
#include "tests/sim/faults/store_scenario.h"

#include "common/base/mem.h"
#include "tests/sim/checkers/kept_backups.h"
#include "tests/sim/checkers/lease.h"
#include "tests/sim/faults/object_store.h"

enum { STORE_FAULT_MAX_US = 4000000, STORE_FAULT_PERCENT = 35 };

static void on_store_change(void *ctx, struct sim_node *node, enum sim_store_op op, const char *key)
{
    struct simulation *run = ctx;
    lease_checker_on_object(run, node, op, key);
    if (starts_with(key, FORK_KEY_PART)) {
        return;
    }
    kept_backups_on_object(run, op, key);
    FOR_EACH(server, run->servers, run->broker_count) {
        if (server->node == node) {
            faults_store_on_change(run, server);
        }
    }
}

void store_scenario_init(struct simulation *run, enum store_scenario_kind kind)
{
    struct store_scenario *scenario = run->scenario = mem_zalloc(sizeof *scenario);
    scenario->kind = kind;
    scenario->history_ms = random_chance(run, 50) ? WEEK_HISTORY_MS : random_below(run, 8000);
    scenario->interval_ms = 300 + random_below(run, 3000);
    scenario->backups = kept_backups_new();
    sim_store_watch(run->sim, on_store_change, run);
}

void store_scenario_free(struct store_scenario *scenario)
{
    if (scenario != NULL) {
        kept_backups_free(scenario->backups);
        mem_free(scenario->sent.items);
        mem_free(scenario);
    }
}

static void change_store_fault(void *ctx)
{
    struct simulation *run = ctx;
    if (!run->scenario->is_in_outage) {
        bool fails = !run->recovering && random_chance(run, STORE_FAULT_PERCENT);
        run->stats->tiering.store_faults += fails;
        sim_store_set_fault(run->sim,
                            fails ? faults_store_choose(run) : (struct sim_store_fault){0});
    }
    if (!run->recovering) {
        sim_at(run->sim, sim_now_us(run->sim) + random_below(run, STORE_FAULT_MAX_US),
               change_store_fault, run);
    }
}

void store_scenario_begin_faults(struct simulation *run)
{
    faults_begin(run);
    /* The scenarios need a cluster that mostly works. */
    run->fault_gap_ms = 3 * run->fault_gap_ms + 500;
    if (run->fault_kinds != 0) {
        change_store_fault(run);
    }
}
