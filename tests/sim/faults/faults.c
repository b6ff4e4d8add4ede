/* The fault scheduler: injects faults at random intervals, from the kinds enabled for this seed.
 *
 * Controllers lose their disks one at a time, and a cluster's only controller or only broker
 * keeps its disks. Runs are too short for a producer epoch to overflow, or for a transactional
 * id to expire. The other limits of the fault model are at the top of the files that they
 * concern. */
#include "common/base/assert.h"
#include "tests/sim/checkers/transactions.h"
#include "tests/sim/faults/clocks.h"
#include "tests/sim/simulation.h"

enum { OPS_NEAR = 60, OPS_FAR = 1500, STALL_MAX_MS = 1500, BLOCK_MAX_MS = 4000 };
enum { AFTER_REQUEST_MAX_US = 15000, FETCHING_MAX_US = 10000 };
enum { DRIFT_MAX_PPM = 500, DRIFT_WILD_PPM = 100000 };
enum { ALL_BUT_ONE_PERCENT = 30, HANG_PERCENT = 50, HANG_MAX_MS = 6000 };
enum { NO_DESCRIPTORS_PERCENT = 25 }; /* of the hangs */

/* The fault kinds that take effect some time after they are scheduled. The statistics count them
 * only when they take effect. */
static const unsigned DEFERRED_FAULTS =
    1U << FAULT_WIPE | 1U << FAULT_FLIP | 1U << FAULT_LEADER | 1U << FAULT_STORM |
    1U << FAULT_ROLLING | 1U << FAULT_AT_OP | 1U << FAULT_FULL | 1U << FAULT_WRITE_ERROR |
    1U << FAULT_SYNC_ERROR | 1U << FAULT_READ_ERROR | 1U << FAULT_DERIVED_FILE;

static struct server *any_server(struct simulation *run)
{
    return &run->servers[random_below(run, run->server_count)];
}

static void unblock(void *ctx)
{
    struct actor *actor = ctx;
    struct simulation *run = actor->simulation;
    for (int i = 0; i < run->server_count; i++) {
        sim_partition(actor->node, run->servers[i].node, false);
    }
}

static void block_some(struct simulation *run)
{
    if (run->actor_count == 0) {
        return;
    }
    struct actor *actor = run->actors[random_below(run, run->actor_count)];
    struct server *server = any_server(run);
    if (random_chance(run, 70)) {
        sim_block(actor->node, server->node, true);
    }
    if (random_chance(run, 70)) {
        sim_block(server->node, actor->node, true);
    }
    sim_at(run->sim, sim_now_us(run->sim) + random_below(run, BLOCK_MAX_MS * 1000), unblock, actor);
}

static void reset_some(struct simulation *run)
{
    struct server *server = any_server(run);
    for (int i = 0; i < run->actor_count; i++) {
        if (random_chance(run, 50)) {
            sim_reset(run->actors[i]->node, server->node);
        }
    }
}

static void stall(struct simulation *run, struct server *server, enum fault fault)
{
    bool hangs = fault == FAULT_DISK_STALL && random_chance(run, HANG_PERCENT);
    int64_t for_us = random_below(run, (hangs ? HANG_MAX_MS : STALL_MAX_MS) * INT64_C(1000));
    int64_t until_us = sim_now_us(run->sim) + for_us;
    run->faults_until_us = until_us > run->faults_until_us ? until_us : run->faults_until_us;
    if (fault == FAULT_STALL) {
        sim_node_stall(server->node, for_us);
    } else if (hangs && random_chance(run, NO_DESCRIPTORS_PERCENT)) {
        sim_disk_exhaust_descriptors(server->node, for_us);
    } else if (hangs) {
        unsigned ops = faults_choose_hung_operations(run);
        sim_disk_hang(server->node, ops, random_chance(run, 25) ? "/data/b" : NULL, for_us);
    } else {
        sim_disk_stall(server->node, for_us);
    }
}

/* Cuts the power of `server` and pauses all other servers. This tests a server that restarts with
 * stale state while its peers are unresponsive. */
static void stall_all_but(struct simulation *run, struct server *server)
{
    for (int i = 0; i < run->server_count; i++) {
        if (&run->servers[i] != server && run->servers[i].broker != NULL) {
            stall(run, &run->servers[i], FAULT_STALL);
        }
    }
    count_fault(run, FAULT_POWER_CUT);
    server_crash(server, SIM_POWER_CUT);
}

/* Sets a server's clock drift: usually realistic, sometimes extreme. */
static void drift(struct simulation *run)
{
    int64_t max_ppm = random_chance(run, 70) ? DRIFT_MAX_PPM : DRIFT_WILD_PPM;
    int64_t ppm = random_below(run, 2 * max_ppm) - max_ppm;
    sim_node_drift(any_server(run)->node, ppm);
}

/* Injects a fault that affects one server. */
static void inject_server_fault(struct simulation *run, struct server *server, enum fault fault)
{
    int64_t near = random_chance(run, 70) ? OPS_NEAR : OPS_FAR;
    switch (fault) {
    case FAULT_KILL:
        server_crash(server, SIM_KILL);
        break;
    case FAULT_POWER:
        server_crash(server, SIM_POWER);
        break;
    case FAULT_POWER_CUT:
        server_crash(server, SIM_POWER_CUT);
        break;
    case FAULT_AT_OP: {
        enum sim_crash how = (enum sim_crash)random_below(run, 3);
        server_crash_at_op(server, (uint64_t)random_below(run, near) + 1, how, FAULT_AT_OP);
        break;
    }
    case FAULT_STOP:
        server_stop(server);
        break;
    case FAULT_STALL:
    case FAULT_DISK_STALL:
        if (fault == FAULT_STALL && run->server_count > 1 && run->wiped == NULL &&
            random_chance(run, ALL_BUT_ONE_PERCENT)) {
            stall_all_but(run, server);
        } else {
            stall(run, server, fault);
        }
        break;
    case FAULT_FULL:
    case FAULT_WRITE_ERROR:
    case FAULT_SYNC_ERROR:
    case FAULT_READ_ERROR:
        faults_disk(run, server, fault);
        break;
    default:
        break;
    }
}

/* Injects a fault that affects several servers or the network between them. */
static void inject_cluster_fault(struct simulation *run, enum fault fault)
{
    switch (fault) {
    case FAULT_PARTITION:
        faults_partition_network(run);
        break;
    case FAULT_SLOW:
        faults_slow(run);
        break;
    case FAULT_STORM:
        faults_restart_storm(run);
        break;
    case FAULT_ROLLING:
        faults_rolling_restart(run);
        break;
    case FAULT_BLACKOUT:
        faults_blackout(run);
        break;
    case FAULT_LEADER:
        faults_target_leaders(run);
        break;
    default:
        break;
    }
}

void faults_inject(struct simulation *run, struct server *server, enum fault fault)
{
    if ((DEFERRED_FAULTS & (1U << fault)) == 0) {
        count_fault(run, fault);
    }
    switch (fault) {
    case FAULT_RESET:
        reset_some(run);
        break;
    case FAULT_BLOCK:
        block_some(run);
        break;
    case FAULT_WALL_JUMP:
        clocks_jump(server);
        break;
    case FAULT_DERIVED_FILE:
        faults_damage_derived_files(server);
        break;
    case FAULT_DRIFT:
        drift(run);
        break;
    case FAULT_SERVER_RESET:
        faults_reset_connections(run);
        break;
    case FAULT_WIPE:
        faults_wipe(run);
        break;
    case FAULT_FLIP:
        break; /* bit_flip.c has its own schedule. */
    case FAULT_PARTITION:
    case FAULT_SLOW:
    case FAULT_STORM:
    case FAULT_ROLLING:
    case FAULT_BLACKOUT:
    case FAULT_LEADER:
        if (!faults_is_protected(run, NULL)) {
            inject_cluster_fault(run, fault);
        }
        break;
    default:
        if (!faults_is_protected(run, server)) {
            inject_server_fault(run, server, fault);
        }
        break;
    }
}

static void crash_after_request(void *ctx)
{
    struct simulation *run = ctx;
    struct server *server = any_server(run);
    if (!run->recovering && !faults_is_protected(run, server)) {
        count_fault(run, FAULT_AFTER_REQUEST);
        server_crash(server, random_chance(run, 50) ? SIM_POWER : SIM_POWER_CUT);
    }
}

void faults_on_request(struct simulation *run)
{
    if (!run->recovering && (run->fault_kinds & (1U << FAULT_AFTER_REQUEST)) &&
        random_chance(run, 15)) {
        int64_t max_us = random_chance(run, 70) ? AFTER_REQUEST_MAX_US : 10 * AFTER_REQUEST_MAX_US;
        sim_at(run->sim, sim_now_us(run->sim) + random_below(run, max_us), crash_after_request,
               run);
    }
}

/* Injects one random fault of an enabled kind. */
static void inject_random_fault(void *ctx)
{
    struct simulation *run = ctx;
    /* Exclude the two fault kinds that are triggered elsewhere: crashes during startup
     * (broker_node.c) and crashes just after a client request (faults_on_request). */
    unsigned enabled = run->fault_kinds & ~(1U << FAULT_AT_START | 1U << FAULT_AFTER_REQUEST);
    enum fault fault = FAULTS;
    if (run->recovering) {
        return;
    }
    ASSERT(enabled != 0);
    if (run->wipes_often && random_chance(run, 25)) {
        fault = FAULT_WIPE;
    }
    if (run->clock_jumps && random_chance(run, 33)) {
        fault = FAULT_WALL_JUMP;
        enabled |= 1U << fault;
    }
    while (fault == FAULTS || (enabled & (1U << fault)) == 0) {
        fault = (enum fault)random_below(run, FAULTS);
    }
    faults_inject(run, any_server(run), fault);
}

static void next_fault(void *ctx)
{
    struct simulation *run = ctx;
    /* Frequent early faults would keep transactions from starting until the recovery phase. */
    bool warming_up =
        run->transactions != NULL && txn_history_end_offset(run->transactions, 0) == 0;
    if (!warming_up || random_chance(run, 10)) {
        inject_random_fault(run);
    }
    if (!run->recovering) {
        sim_at(run->sim, sim_now_us(run->sim) + random_below(run, 2000 * run->fault_gap_ms),
               next_fault, run);
    }
}

void faults_on_snapshot_fetch(struct simulation *run)
{
    if (!run->recovering && run->fault_kinds != 0 && random_chance(run, 50)) {
        sim_at(run->sim, sim_now_us(run->sim) + random_below(run, FETCHING_MAX_US),
               inject_random_fault, run);
    }
}

/* Each seed enables a random subset of the fault kinds, to cover different combinations. About one
 * seed in twelve has no faults. */
void faults_begin(struct simulation *run)
{
    run->fault_gap_ms = (run->favors_handovers ? 5000 : 100) + random_below(run, 1500);
    run->fault_kinds = (unsigned)random_below(run, 1 << FAULTS);
    run->fault_kinds |= 1U << random_below(run, 3);
    run->fault_kinds |= (unsigned)run->wipes_often << FAULT_WIPE;
    if (run->quorum_only) {
        run->leader_faults_until_us = INT64_MAX;
    } else if (run->server_count == 1) {
        /* Damage to the only replica is a loss, after which the workloads cannot finish. */
        run->fault_kinds &=
            ((1U << FAULT_PARTITION) - 1) | (run->seed % 5 == 0 ? 1U << FAULT_FLIP : 0);
    }
    if (run->has_old_disks && random_chance(run, 75)) {
        /* A restore needs a healthy cluster, which these faults make rare. */
        run->fault_kinds &= ~(1U << FAULT_FLIP | 1U << FAULT_FULL);
    }
    if (run->scenario != NULL) {
        /* Its checks allow no other loss of records, and no other change of a disk's size. */
        run->fault_kinds &= ~(1U << FAULT_FLIP | 1U << FAULT_WIPE | 1U << FAULT_FULL);
    }
    if (run->blackouts) {
        run->fault_kinds = 1U << FAULT_BLACKOUT;
        run->fault_gap_ms = 1000 + random_below(run, 2000);
    } else if (random_chance(run, 8)) {
        run->fault_kinds = 0;
        return;
    }
    run->fault_kinds |= run->always_damages ? 1U << FAULT_FLIP : 0;
    faults_flip_begin(run);
    sim_at(run->sim, sim_now_us(run->sim) + random_below(run, 2000 * run->fault_gap_ms), next_fault,
           run);
}

void faults_end(struct simulation *run)
{
    for (int i = 0; i < run->server_count; i++) {
        server_crash_at_op(&run->servers[i], 0, SIM_KILL, FAULT_AT_OP);
        sim_node_drift(run->servers[i].node, 0);
    }
    for (int i = 0; i < run->actor_count; i++) {
        unblock(run->actors[i]);
    }
    clocks_end(run);
    faults_disk_end(run);
    faults_flip_end(run);
    faults_reconnect(run);
}
