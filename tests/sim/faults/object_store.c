/* Limits of the fault model:
 * - In runs with tiered storage, the topics of all workloads are tiered, except for the
 *   compacted one. An object that arrives after its put has failed may be left over, because
 *   brokers do not list the bucket.
 *
 * Invariant: a single broker finishes all writes while the object store hangs, and a hung store
 * delays no shutdown. */
#include "tests/sim/faults/object_store.h"

#include "broker/log/repair/local_start.h"
#include "broker/log/trim/tiering.h"
#include "broker/replica/replica_internal.h"
#include "broker/server/server_internal.h"
#include "tests/sim/workloads/disaster.h"
#include "tests/sim/workloads/operator_mistakes.h"
#include "tests/support/replica_access.h"

enum { FAULTY_RUNS_PERCENT = 75, GAP_MAX_US = 4000000, FAULT_MAX_US = 4000000 };
enum { DELAY_MAX_US = 1000000, POLL_US = 200000, UPLOADER_FAULT_PERCENT = 20 };
enum { LATE_MAX_US = 20000000, OUTAGE_MAX_US = 12000000 };
enum { LEADER_WAIT_US = 30000000 }; /* Beyond remote.backup.election.timeout.ms. */
enum { SCENARIO_PERCENT = 50, ISOLATION_MIN_US = 4500000, BROKER_PORT = 9092 };

static const unsigned MILD_FAULTS = 1U << FAULT_POWER | 1U << FAULT_AT_OP | 1U << FAULT_RESET |
                                    1U << FAULT_WALL_JUMP | 1U << FAULT_DRIFT |
                                    1U << FAULT_DERIVED_FILE | 1U << FAULT_FLIP;

struct sim_store_fault faults_store_choose(struct simulation *run)
{
    static const enum err errors[] = {ERR_UNREACHABLE, ERR_TIMEOUT, ERR_ACCESS, ERR_IO};
    static const char *const key_parts[] = {NULL, NULL, NULL, ".log", ".indexes", ".rsm-manifest"};
    struct sim_store_fault fault = {.op_mask = SIM_STORE_ANY_OP};
    if (random_chance(run, 40)) {
        fault.op_mask = 1U << random_below(run, SIM_STORE_OPS);
    }
    if (random_chance(run, 30)) {
        fault.node = run->servers[random_below(run, run->broker_count)].node;
    }
    fault.key_part = key_parts[random_below(run, sizeof key_parts / sizeof *key_parts)];
    fault.one_in = (uint32_t)random_below(run, 4);
    fault.hangs = random_chance(run, 25);
    fault.delay_max_us = random_chance(run, 30) ? random_below(run, DELAY_MAX_US) : 0;
    if (random_chance(run, 70)) {
        fault.error = errors[random_below(run, sizeof errors / sizeof *errors)];
        fault.takes_effect = random_chance(run, 40);
    }
    fault.late_max_us = random_chance(run, 50) ? random_below(run, LATE_MAX_US) : 0;
    return fault;
}

static void begin_fault(void *ctx);

static void note_missing_snapshot(void *ctx, struct replica *replica)
{
    *(bool *)ctx |= replica_log(replica) != NULL && log_lacks_first_snapshot(replica_log(replica));
}

/* Without its producer state, a broker cannot recognize a retried batch. */
static bool writes_need_store(const struct server *server)
{
    bool lacks_snapshot = false;
    if (server->ready) {
        replicas_each(server->broker->replicas, note_missing_snapshot, &lacks_snapshot);
    }
    return lacks_snapshot;
}

static void note_store_recovery(void *ctx, struct replica *replica)
{
    *(bool *)ctx |= replica->store_recovery == STORE_RECOVERY_STARTED &&
                    !replica->settings->log.unclean_election;
}

/* After an unclean election, a leader must wait for the store unless its topic accepts losses. */
static bool leader_awaits_store(const struct server *server)
{
    bool awaits_store = false;
    if (server->ready) {
        replicas_each(server->broker->replicas, note_store_recovery, &awaits_store);
    }
    return awaits_store;
}

static void end_fault(void *ctx)
{
    struct simulation *run = ctx;
    struct store_faults *faults = &run->tiering->store;
    int64_t now_us = sim_now_us(run->sim);
    if (faults->outlasts_producers && !run->producers_done && !writes_need_store(run->servers)) {
        faults->outlasts_producers = !leader_awaits_store(run->servers);
        int64_t delay_us = faults->outlasts_producers ? POLL_US : LEADER_WAIT_US;
        sim_at(run->sim, now_us + delay_us, end_fault, run);
        return;
    }
    sim_store_set_fault(run->sim, (struct sim_store_fault){0});
    sim_at(run->sim, now_us + random_below(run, GAP_MAX_US), begin_fault, run);
}

static void begin_fault(void *ctx)
{
    struct simulation *run = ctx;
    struct store_faults *faults = &run->tiering->store;
    if (run->recovering) {
        return;
    }
    /* In a cluster, a write may need a follower that needs the store. So does a restore. */
    faults->outlasts_producers =
        run->broker_count == 1 && random_chance(run, 15) && !disaster_has_struck(run);
    if (faults->outlasts_producers) {
        sim_store_set_fault(run->sim,
                            (struct sim_store_fault){.op_mask = SIM_STORE_ANY_OP, .hangs = true});
    } else if (random_chance(run, 30)) {
        object_damage_inject(run);
    } else {
        sim_store_set_fault(run->sim, faults_store_choose(run));
    }
    run->stats->tiering.store_faults++;
    faults->has_begun = true;
    sim_at(run->sim, sim_now_us(run->sim) + random_below(run, FAULT_MAX_US), end_fault, run);
}

static void end_outage(void *ctx)
{
    struct simulation *run = ctx;
    if (!run->tiering->store.outlasts_producers) {
        sim_store_set_fault(run->sim, (struct sim_store_fault){0});
    }
}

void faults_store_outage(struct simulation *run)
{
    if (run->tiering->store.outlasts_producers) {
        return;
    }
    sim_note(run->sim, "the object store is unreachable");
    sim_store_set_fault(
        run->sim, (struct sim_store_fault){.op_mask = SIM_STORE_ANY_OP, .error = ERR_UNREACHABLE});
    run->stats->tiering.store_faults++;
    run->tiering->store.has_begun = true;
    sim_at(run->sim, sim_now_us(run->sim) + random_below(run, OUTAGE_MAX_US), end_outage, run);
}

static void block_followers(const struct server *leader, int32_t port)
{
    const struct simulation *run = leader->simulation;
    for (int i = 0; i < run->broker_count; i++) {
        if (&run->servers[i] != leader) {
            sim_block_port(run->servers[i].node, leader->node, port);
        }
    }
}

static void isolate_leader(void *ctx);

static void replace_leader(void *ctx)
{
    struct server *leader = ctx;
    struct simulation *run = leader->simulation;
    int64_t now_us = sim_now_us(run->sim);
    int64_t pause_us = 1000 * run->config.session_ms + random_below(run, FAULT_MAX_US);
    block_followers(leader, 0);
    if (!run->recovering && leader->broker != NULL && !faults_is_protected(run, NULL)) {
        count_fault(run, FAULT_STALL);
        sim_node_stall(leader->node, pause_us);
        faults_extend_until(run, now_us + pause_us);
        sim_at(run->sim, now_us + pause_us, isolate_leader, run);
    }
}

/* Other faults seldom make an unclean election discard tiered records. Here the followers cannot
 * reach a leader for so long that it commits and copies records alone, and then it is paused. */
static void isolate_leader(void *ctx)
{
    struct simulation *run = ctx;
    int64_t now_us = sim_now_us(run->sim);
    const char *name = random_chance(run, 65) ? UNCLEAN_TOPIC : MISTAKE_TOPIC_PREFIX "0";
    const struct image_topic *topic =
        image_topic_by_name(checker_committed_image(run->checker), name);
    int32_t id = topic != NULL ? topic->partitions[0]->leader : -1;
    if (run->recovering) {
        return;
    }
    if (id < 0 || faults_is_protected(run, NULL)) {
        sim_at(run->sim, now_us + POLL_US, isolate_leader, run);
        return;
    }
    int64_t until_us = now_us + ISOLATION_MIN_US + random_below(run, ISOLATION_MIN_US / 4);
    sim_note(run->sim, "followers cannot reach server %d", id);
    block_followers(&run->servers[id - 1], BROKER_PORT);
    faults_extend_until(run, until_us);
    sim_at(run->sim, until_us, replace_leader, &run->servers[id - 1]);
}

static void lose_disk(void *ctx)
{
    struct simulation *run = ctx;
    if (!run->recovering && (run->fault_kinds & (1U << FAULT_WIPE))) {
        faults_wipe(run);
        sim_at(run->sim, sim_now_us(run->sim) + random_below(run, GAP_MAX_US), lose_disk, run);
    }
}

int64_t faults_store_begin(struct simulation *run)
{
    if (run->tiering == NULL || run->fault_kinds == 0) {
        return 0;
    }
    int64_t now_us = sim_now_us(run->sim);
    if (random_chance(run, FAULTY_RUNS_PERCENT)) {
        sim_at(run->sim, now_us + random_below(run, GAP_MAX_US), begin_fault, run);
    }
    if (run->broker_count == 1 || !random_chance(run, SCENARIO_PERCENT)) {
        return 0;
    }
    /* Both scenarios need a cluster that mostly works, so other faults are rarer. */
    run->fault_gap_ms = 3 * run->fault_gap_ms + 2000;
    run->fault_kinds &= random_chance(run, 70) ? MILD_FAULTS : ~(1U << FAULT_FULL);
    run->fault_kinds |= 1U << FAULT_KILL;
    if (run->elects_uncleanly && !run->has_old_disks && random_chance(run, 70)) {
        sim_at(run->sim, now_us + random_below(run, GAP_MAX_US / 2), isolate_leader, run);
        return (2 * GAP_MAX_US + ISOLATION_MIN_US) / 1000 + run->config.session_ms;
    }
    run->fault_kinds |= 1U << FAULT_WIPE;
    sim_at(run->sim, now_us + GAP_MAX_US / 2 + random_below(run, GAP_MAX_US), lose_disk, run);
    return 2 * GAP_MAX_US / 1000;
}

void faults_store_on_change(struct simulation *run, const struct server *server)
{
    if (random_chance(run, UPLOADER_FAULT_PERCENT)) {
        faults_on_coordinator_write(run, server->id);
    }
}
