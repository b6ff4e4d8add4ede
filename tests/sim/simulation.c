#include "tests/sim/simulation.h"

#include <stdio.h>

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "tests/sim/checkers/acks_zero.h"
#include "tests/sim/checkers/decisions.h"
#include "tests/sim/checkers/disk_account.h"
#include "tests/sim/checkers/elections.h"
#include "tests/sim/checkers/excused_losses.h"
#include "tests/sim/checkers/handover.h"
#include "tests/sim/checkers/fetch_paths.h"
#include "tests/sim/checkers/idle_fetches.h"
#include "tests/sim/checkers/kept_backups.h"
#include "tests/sim/checkers/lease.h"
#include "tests/sim/checkers/link_faults.h"
#include "tests/sim/checkers/lost_records.h"
#include "tests/sim/checkers/metadata_responses.h"
#include "tests/sim/checkers/new_history.h"
#include "tests/sim/checkers/pipelining.h"
#include "tests/sim/checkers/growth.h"
#include "tests/sim/checkers/producer_expiry.h"
#include "tests/sim/faults/clocks.h"
#include "tests/sim/faults/epoch_jumps.h"
#include "tests/sim/faults/handover.h"
#include "tests/sim/faults/metadata_damage.h"
#include "tests/sim/faults/missing_disks.h"
#include "tests/sim/faults/old_disks.h"
#include "tests/sim/faults/segment_backup.h"
#include "tests/sim/faults/segment_checkpoints.h"
#include "tests/sim/workloads/disaster.h"
#include "tests/sim/workloads/entry_consoles.h"
#include "tests/sim/workloads/evacuation_operator.h"
#include "tests/sim/workloads/healing.h"
#include "tests/sim/workloads/mirrors.h"
#include "tests/sim/workloads/newborn.h"
#include "tests/sim/workloads/operator_mistakes.h"
#include "tests/sim/workloads/outage_operator.h"
#include "tests/sim/workloads/share_group.h"
#include "tests/sim/workloads/transactions.h"
#include "tests/sim/checkers/remote_reads.h"
#include "tests/sim/faults/scripts.h"

/* The cluster has RECOVERY_TIMEOUT_MS to recover after the last fault. The limit is generous
 * because consumers may have to reread many tiny segments from a slow replica. */
enum {
    RECOVERY_TIMEOUT_MS = 180000,
    LAST_CRASH_PERCENT = 50,
    RIVAL_PERCENT = 20,
    HANDOVER_FAULTS_PERCENT = 50,
    CONVERGENCE_CHECK_US = 20000
};
enum { SHARE_GROUP_START_MS = 3000, MIRROR_START_MS = 3000 };
enum {
    TRANSACTIONS_EVERY_SEEDS = 3,
    /* Three of every 13 seeds, so that the choice is independent of the others. */
    SHARE_GROUP_PERIOD_SEEDS = 13,
    SHARE_GROUP_SEEDS = 3,
    TIERING_PERIOD_SEEDS = 17,
    TIERING_SEEDS = 4,
    HEALING_PERIOD_SEEDS = 23,
    HEALING_SEEDS = 4,
    DISASTER_PERIOD_SEEDS = 29,
    DISASTER_SEEDS = 3,
    SCENARIO_PERIOD_SEEDS = 41,
    GROUP_RESET_SEEDS = 4,
    GROUP_RESET_START_MS = 20000, /* Random faults would leave time for few resets. */
    DIR_MOVES_EVERY_SEEDS = 5,
    UNDELETE_PERIOD_SEEDS = 31,
    UNDELETE_SEEDS = 5,
    MISSING_DISKS_PERIOD_SEEDS = 37,
    MISSING_DISKS_SEEDS = 7,
    EVACUATION_PERIOD_SEEDS = 43,
    EVACUATION_SEEDS = 6,
    MIRROR_PERIOD_SEEDS = 47,
    MIRROR_SEEDS = 10,
    UNSYNCED_EVERY_SEEDS = 19,
    EPOCH_JUMPS_EVERY_SEEDS = 11,
    OLD_DISKS_EVERY_SEEDS = 7
};

int64_t random_below(struct simulation *run, int64_t bound)
{
    return bound <= 1 ? 0 : (int64_t)rng_below(run->rng, (uint64_t)bound);
}

bool random_chance(struct simulation *run, int percent)
{
    return random_below(run, 100) < percent;
}

bool simulation_observes(const struct simulation *run)
{
    return run != NULL && sim_current_network(run->sim) == 0;
}

int simulation_pass(const struct simulation *run)
{
    return run->producers_done + run->final_crash_done;
}

const struct topic_plan *simulation_topic_of(const struct simulation *run, int part,
                                             int32_t *partition)
{
    for (int i = 0; i < run->topic_count; i++) {
        const struct topic_plan *plan = &run->topics[i];
        if (part >= plan->first_part && part < plan->first_part + plan->partitions) {
            *partition = part - plan->first_part;
            return plan;
        }
    }
    UNREACHABLE("partition index out of range");
}

static void plan_topics(struct simulation *run)
{
    if (run->scenario != NULL) {
        return;
    }
    /* A disaster costs a second cluster, which has only the restored topics. */
    run->topic_count =
        run->disaster != NULL ? !disaster_has_struck(run) : 1 + (int)random_below(run, TOPICS_MAX);
    for (int i = 0; i < run->topic_count; i++) {
        struct topic_plan *plan = &run->topics[i];
        snprintf(plan->name, sizeof plan->name, "numbers%d", i);
        plan->partitions = 1 + (int32_t)random_below(run, 3);
        plan->segment_ms = random_chance(run, 50) ? 100 + random_below(run, 3000) : 604800000;
        plan->segment_index_bytes =
            random_chance(run, 50) ? 24 + (int32_t)random_below(run, 100) : 10485760;
        plan->responds_early = !run->link_faults && (run->seed / 2 + (uint64_t)i) % 4 == 0;
        plan->first_part = client_history_partition_count(run->history);
        for (int32_t p = 0; p < plan->partitions; p++) {
            int part = client_history_add_part(run->history, plan->name, p);
            if (plan->responds_early) {
                client_history_allow_early_response(run->history, part);
            }
        }
    }
}

static void slow_some_disks(struct simulation *run)
{
    static const enum sim_op ops[] = {SIM_WRITE, SIM_SYNC, SIM_READ, SIM_SYNC_DIR};
    for (int i = 0; i < run->server_count; i++) {
        for (size_t k = 0; k < sizeof ops / sizeof ops[0]; k++) {
            if (random_chance(run, 30)) {
                int64_t max_us = random_below(run, 20000) + 2;
                struct sim_latency latency = {
                    .min_us = 1, .max_us = max_us, .slow_one_in = 50, .slow_us = 10 * max_us};
                sim_disk_latency(run->servers[i].node, ops[k], latency);
            }
        }
    }
}

/* In half of the clusters, adds latency to some links so that nodes receive updates at very
 * different times. */
static void slow_some_paths(struct simulation *run)
{
    bool stretched = random_chance(run, 50);
    for (int from = 0; stretched && from < run->server_count; from++) {
        for (int to = 0; to < run->server_count; to++) {
            if (from != to && random_chance(run, 40)) {
                struct sim_path path = sim_path_of(run->servers[from].node, run->servers[to].node);
                path.delay_max_us = INT64_C(1) << (10 + random_below(run, 8));
                path.delay_min_us = path.delay_max_us / 2;
                sim_path_set(run->servers[from].node, run->servers[to].node, path);
            }
        }
    }
}

/* Picks the number of servers. An odd count (1, 3, 5) means combined broker/controller nodes. An
 * even count means separate brokers and controllers: 1+1, 3+1, 3+3 or 5+3. */
static int choose_server_count(struct simulation *run, const struct simulation_options *options)
{
    static const int counts[] = {1, 1, 3, 3, 3, 3, 3, 5, 5, 6};
    int drawn = counts[random_below(run, 10)];
    static const int dedicated[] = {2, 4, 6, 6, 8};
    int64_t how = random_below(run, 5);
    if (options->servers > 0) {
        return (int)options->servers;
    }
    if (options->quorum) {
        return drawn < 5 ? 3 : 5;
    }
    if (options->growth) {
        return (int[]){3, 4, 4, 6, 8}[how];
    }
    if (options->handovers || options->evacuations) {
        return drawn == 1 ? 4 : drawn;
    }
    return drawn == 6 ? dedicated[how] : drawn;
}

/* Most runs take frequent metadata snapshots, so that a lagging node has to fetch one. */
static void choose_snapshots(struct simulation *run)
{
    if (random_chance(run, 20)) {
        return;
    }
    struct snapshot_config *s = &run->snapshots;
    int64_t range_bytes = run->quorum_only ? 2000 : 10000;
    s->every_bytes = 300 + random_below(run, range_bytes);
    s->every_ms = random_chance(run, 25) ? 300 + random_below(run, 5000) : 0;
    s->keep_bytes = random_chance(run, 70) ? 1 + random_below(run, 2 * range_bytes) : 0;
    s->keep_ms = random_chance(run, 25) ? 500 + random_below(run, 10000) : 0;
    /* A segment must be able to hold the largest batch. */
    int64_t min_bytes = run->quorum_only ? 1500 : 16000;
    s->segment_bytes = random_chance(run, 60) ? min_bytes + random_below(run, range_bytes) : 0;
    s->fetch_max_bytes = random_chance(run, 60) ? 100 + random_below(run, 3000) : 0;
}

static void choose_config(struct simulation *run)
{
    struct cluster_config *config = &run->config;
    config->election_ms = 200 + random_below(run, 800);
    config->quorum_fetch_ms =
        run->hung_disk || random_chance(run, 25) ? 0 : 2 * config->election_ms;
    config->session_ms = run->hung_disk ? 9000 : 1000 + random_below(run, 4000);
    bool has_pings = config->session_ms > 2000 && random_chance(run, 75);
    config->unresponsive_ms = has_pings ? 1000 + random_below(run, 500) : 0;
    config->lag_ms = run->full_follower || run->hung_disk ? 30000 : 1000 + random_below(run, 5000);
    config->min_insync = random_chance(run, 75) ? 2 : 1;
    if (run->full_follower && run->seed % 4 == 0) {
        /* The high watermark then stops at the full follower, so it appears to be caught up. */
        config->min_insync = run->replicas;
    }
    if (run->link_faults) {
        link_faults_configure(run);
    }
    bool times_out = run->transactions != NULL && random_chance(run, 60);
    config->compaction_timeout_ms = times_out ? random_below(run, random_below(run, 2000)) : -1;
    choose_snapshots(run);
    run->racks = random_chance(run, 50) ? 0 : 1 + (int)random_below(run, 3);
    if (run->healing != NULL && run->racks < 2 && random_chance(run, 60)) {
        run->racks = 3;
    }
}

/* Sets the numbers of servers and brokers. Returns how many brokers are voters if the cluster has
 * no dedicated controllers. */
static int choose_shape(struct simulation *run, const struct simulation_options *options)
{
    if (run->healing != NULL) {
        /* Self-healing needs more brokers than replicas. */
        static const struct {
            int servers;
            int brokers;
            int voters;
        } shapes[] = {{4, 4, 3}, {5, 5, 3}, {5, 5, 3}, {6, 6, 3},
                      {6, 6, 5}, {5, 4, 0}, {6, 5, 0}, {8, 5, 0}};
        int64_t drawn = random_below(run, sizeof shapes / sizeof shapes[0]);
        run->server_count = shapes[drawn].servers;
        run->broker_count = shapes[drawn].brokers;
        return shapes[drawn].voters;
    }
    static const int brokers[SERVERS_MAX + 1] = {0, 1, 1, 3, 3, 5, 3, 0, 5};
    run->server_count = choose_server_count(run, options);
    run->broker_count = options->quorum ? 0 : brokers[run->server_count];
    return run->server_count == 5 && random_chance(run, 50) ? 3 : run->server_count;
}

static void make_servers(struct simulation *run, const struct simulation_options *options)
{
    char voters[SERVERS_MAX * 32];
    size_t used = 0;
    size_t used_voters = 0;
    char addresses[SERVERS_MAX * 32];
    size_t used_addresses = 0;
    int voters_count = choose_shape(run, options);
    run->quorum_only = options->quorum;
    run->replicas = run->broker_count < REPLICAS ? run->broker_count : REPLICAS;
    bool dedicated = run->broker_count < run->server_count;
    run->has_old_disks = run->broker_count > 1 && !options->blackouts && !options->full_follower &&
                         !options->link_faults && !options->hung_disk && run->scenario == NULL &&
                         !run->producer_expiry && !run->grows &&
                         (options->old_disks || options->seed % OLD_DISKS_EVERY_SEEDS == 0);
    choose_config(run);
    run->config.min_insync = run->replicas == 1 ? 1 : run->config.min_insync;
    for (int i = 0; i < run->server_count; i++) {
        struct server *server = &run->servers[i];
        bool serves = i < run->broker_count;
        bool is_controller = dedicated ? !serves : i < voters_count;
        server_init(server, run, i + 1, serves, is_controller);
        if (serves) {
            used += (size_t)snprintf(run->bootstrap + used, sizeof run->bootstrap - used,
                                     "%s%s:9092", used > 0 ? "," : "", server->host);
        }
        if (is_controller) {
            used_voters +=
                (size_t)snprintf(voters + used_voters, sizeof voters - used_voters, "%s%d@%s:9093",
                                 used_voters > 0 ? "," : "", server->id, server->host);
            used_addresses +=
                (size_t)snprintf(addresses + used_addresses, sizeof addresses - used_addresses,
                                 "%s%s:9093", used_addresses > 0 ? "," : "", server->host);
        }
    }
    voters_init(run);
    for (int i = 0; i < run->server_count; i++) {
        server_configure(&run->servers[i], run->dynamic ? addresses : voters);
    }
    if (!run->link_faults) {
        slow_some_disks(run);
        slow_some_paths(run);
    }
}

void simulation_add_actor(struct simulation *run, struct actor *actor)
{
    ASSERT(run->actor_count < ACTORS_MAX);
    run->actors[run->actor_count++] = actor;
}

static void add_transaction_actors(struct simulation *run)
{
    int16_t version = (int16_t)(random_chance(run, 80) ? 2 : random_below(run, 2));
    simulation_add_actor(run, txn_admin_new(run, version));
    for (int i = 0; i < TXN_PRODUCERS; i++) {
        simulation_add_actor(run, txn_producer_new(run, i, version));
    }
    simulation_add_actor(run, txn_consumer_new(run));
    simulation_add_actor(run, key_deleter_new(run));
}

static void add_restore_actors(struct simulation *run)
{
    FOR_EACH_MUTABLE(plan, run->disaster->plans, run->disaster->plan_count) {
        simulation_add_actor(run, restore_operator_new(run, plan));
        simulation_add_actor(run, restore_consumer_new(run, plan));
    }
    simulation_add_actor(run, restore_producer_new(run));
    simulation_add_actor(run, tiering_admin_new(run));
    simulation_add_actor(run, backup_purger_new(run));
    if (run->server_count > 1) {
        simulation_add_actor(run, offline_partitions_new(run));
    }
    if (run->dir_moves) {
        simulation_add_actor(run, dir_move_workload_new(run));
    }
}

static void add_tiering_actors(struct simulation *run)
{
    simulation_add_actor(run, tiering_admin_new(run));
    simulation_add_actor(run, backup_purger_new(run));
    simulation_add_actor(run, tiering_producer_new(run));
    simulation_add_actor(run, tiering_consumer_new(run));
    simulation_add_actor(run, operator_mistakes_new(run));
}

static void add_mirror_actors(struct simulation *run)
{
    simulation_add_actor(run, mirror_operator_new(run));
    simulation_add_actor(run, mirror_new(run, 0));
    if (random_chance(run, 60)) {
        simulation_add_actor(run, mirror_new(run, 1));
    }
    simulation_add_actor(run, mirror_application_new(run));
    simulation_add_actor(run, mirror_consumer_new(run));
    simulation_add_actor(run, mirror_reporter_new(run));
    if (run->shares != NULL) {
        simulation_add_actor(run, mirror_share_groups_new(run));
    }
}

static void add_script_actors(struct simulation *run)
{
    simulation_add_actor(run, admin_new(run));
    if (run->script->has_producer) {
        simulation_add_actor(run, producer_new(run, 0));
    }
}

static void add_producer_expiry_actors(struct simulation *run)
{
    simulation_add_actor(run, admin_new(run));
    simulation_add_actor(run, producer_expiry_workload_new(run));
    if (run->broker_count > 1) {
        run->reassigns = true;
        simulation_add_actor(run, reassignment_workload_new(run));
        simulation_add_actor(run, preferred_election_new(run));
    }
    if (run->dir_moves) {
        simulation_add_actor(run, dir_move_workload_new(run));
    }
}

static void add_group_reset_actors(struct simulation *run)
{
    simulation_add_actor(run, admin_new(run));
    simulation_add_actor(run, newborn_workload_new(run));
    simulation_add_actor(run, offline_partitions_new(run));
    if (run->server_count > 1) {
        simulation_add_actor(run, preferred_election_new(run));
    }
}

static void add_deleting_actors(struct simulation *run)
{
    simulation_add_actor(run, undelete_workload_new(run));
    simulation_add_actor(run, newborn_workload_new(run));
}

static void make_actors(struct simulation *run)
{
    if (run->quorum_only) {
        return;
    }
    if (run->scenario != NULL) {
        simulation_add_actor(run, stored_topics_workload_new(run));
        simulation_add_actor(run, offline_partitions_new(run));
        return;
    }
    simulation_add_actor(run, admin_new(run));
    for (int i = 0; i < 3; i++) {
        simulation_add_actor(run, producer_new(run, i));
    }
    simulation_add_actor(run, consumer_new(run, 0, false));
    simulation_add_actor(run, consumer_new(run, 0, true));
    for (int i = 0; i < GROUP_MEMBERS; i++) {
        simulation_add_actor(run, member_new(run, i));
    }
    simulation_add_actor(run, offset_counter_new(run));
    if (run->link_faults || run->grows) {
        return; /* Their checkers must be able to attribute each change of a partition. */
    }
    if (run->server_count > 1) {
        simulation_add_actor(run, preferred_election_new(run));
    }
    if (run->server_count > 1 || run->undeletes) {
        simulation_add_actor(run, offline_partitions_new(run));
    }
    if (run->undeletes) {
        add_deleting_actors(run);
    }
    /* These workloads change ISRs, which the checker of hung disks could not tell apart. */
    bool changes_isrs = run->broker_count > 1 && !run->hung_disk;
    if (changes_isrs && random_chance(run, 60)) {
        run->reassigns = true;
        simulation_add_actor(run, reassignment_workload_new(run));
    }
    if (changes_isrs && random_chance(run, 40)) {
        simulation_add_actor(run, min_isr_workload_new(run));
    }
    if (changes_isrs && random_chance(run, run->tiering != NULL ? 75 : 50)) {
        run->elects_uncleanly = true;
        simulation_add_actor(run, unclean_election_new(run));
    }
    if (run->dir_moves) {
        simulation_add_actor(run, dir_move_workload_new(run));
    }
    if (run->transactions != NULL) {
        add_transaction_actors(run);
    } else if (random_chance(run, 75)) {
        for (int i = 0; i < REBALANCERS; i++) {
            simulation_add_actor(run, rebalancer_new(run, i));
        }
    }
    simulation_add_actor(run, coordinator_lister_new(run));
    if (run->shares != NULL) {
        simulation_add_actor(run, share_admin_new(run));
        for (int i = 0; i < SHARE_MEMBERS; i++) {
            simulation_add_actor(run, share_member_new(run, i));
        }
    }
    if (run->tiering != NULL) {
        add_tiering_actors(run);
    }
    if (run->healing != NULL) {
        run->reassigns = true;
        simulation_add_actor(run, healing_operator_new(run));
    }
}

static void add_actors(struct simulation *run, bool is_restoring)
{
    if (run->script != NULL) {
        add_script_actors(run);
    } else if (run->producer_expiry) {
        add_producer_expiry_actors(run);
    } else if (run->resets_groups) {
        add_group_reset_actors(run);
    } else {
        (is_restoring ? add_restore_actors : make_actors)(run);
    }
    if (run->grows) {
        simulation_add_actor(run, growth_operator_new(run));
    }
    if (run->mirrors != NULL) {
        add_mirror_actors(run);
    }
}

static bool has_usual_faults(const struct simulation_options *options)
{
    return !options->quorum && !options->blackouts && !options->full_follower &&
           !options->link_faults && !options->hung_disk && !options->producer_expiry &&
           !options->growth && !options->group_resets && options->scenario == SCENARIO_NONE &&
           options->script == NULL;
}

static void choose_handover_faults(struct simulation *run, const struct simulation_options *options)
{
    if (has_usual_faults(options) && run->broker_count > 1 && !disaster_has_struck(run) &&
        (options->handovers || random_chance(run, HANDOVER_FAULTS_PERCENT))) {
        handover_faults_begin(run);
    }
}

/* In runs with self-healing, whose brokers may never return, its own operator evacuates them. */
static void choose_evacuations(struct simulation *run, const struct simulation_options *options)
{
    bool is_drawn = (options->seed + EVACUATION_SEEDS) % EVACUATION_PERIOD_SEEDS < EVACUATION_SEEDS;
    run->evacuates = has_usual_faults(options) && run->broker_count > 1 &&
                     !disaster_has_struck(run) && (options->evacuations || is_drawn);
    if (run->evacuates && run->healing == NULL) {
        simulation_add_actor(run, evacuation_operator_new(run));
        simulation_add_actor(run, outage_operator_new(run));
    }
}

/* A disaster loses the metadata. */
static void choose_shared_entries(struct simulation *run, const struct simulation_options *options)
{
    enum { PERIOD_SEEDS = 11 };
    bool is_drawn = options->seed % PERIOD_SEEDS == PERIOD_SEEDS - 1;
    if (has_usual_faults(options) && run->disaster == NULL &&
        (options->shared_entries || is_drawn)) {
        simulation_add_actor(run, entry_consoles_new(run));
    }
}

/* The checkers of a disaster know a fixed set of topics. */
static void choose_mirrors(struct simulation *run, const struct simulation_options *options)
{
    bool is_drawn = (options->seed + MIRROR_SEEDS) % MIRROR_PERIOD_SEEDS < MIRROR_SEEDS;
    if (has_usual_faults(options) && run->disaster == NULL && (options->mirrors || is_drawn)) {
        run->mirrors = mirror_history_new(run);
    }
}

static void start_servers(struct simulation *run)
{
    for (int i = 0; i < run->server_count; i++) {
        if (!healing_scenario_withhold(&run->servers[i]) && !growth_withhold(&run->servers[i])) {
            server_start(&run->servers[i]);
        }
    }
}

static void apply_options(struct simulation *run, const struct simulation_options *options)
{
    run->script = options->script;
    run->blackouts = options->blackouts;
    run->favors_handovers = options->handovers;
    run->full_follower = options->full_follower;
    run->link_faults = options->link_faults;
    run->hung_disk = options->hung_disk;
    run->producer_expiry = options->producer_expiry;
    run->resets_groups = options->group_resets;
    run->grows = options->growth;
    run->dir_moves = !options->quorum && !options->hung_disk &&
                     (options->dir_moves || options->seed % DIR_MOVES_EVERY_SEEDS == 0);
    run->always_damages = options->damage;
    run->ends_at_loss = options->end_at_loss;
    run->clock_jumps = options->clock_jumps;
    run->misses_disks =
        options->missing_disks || options->seed % MISSING_DISKS_PERIOD_SEEDS < MISSING_DISKS_SEEDS;
    run->epoch_jumps =
        options->epoch_jumps || (options->quorum && options->seed % EPOCH_JUMPS_EVERY_SEEDS == 0);
}

static void simulation_init(struct simulation *run, const struct simulation_options *options,
                            struct disaster *disaster, struct run_stats *stats)
{
    uint64_t generation = disaster != NULL ? (uint64_t)disaster->generation : 0;
    struct sim_options sim = {.seed = options->seed ^ generation << 56, .sink = options->sink};
    *run = (struct simulation){.seed = options->seed,
                               .max_events = options->max_events,
                               .stats = stats,
                               .disaster = disaster};
    apply_options(run, options);
    run->sim = sim_new(&sim);
    run->rng = sim_rng(run->sim);
    run->history = client_history_new(&run->status);
    if (options->scenario != SCENARIO_NONE) {
        store_scenario_init(run, options->scenario);
    }
    bool has_all_workloads = generation == 0 && !options->quorum && !options->link_faults &&
                             run->scenario == NULL && !run->producer_expiry && !run->grows &&
                             !run->resets_groups;
    if (has_all_workloads && (options->transactions || disaster != NULL ||
                              options->seed % TRANSACTIONS_EVERY_SEEDS == 0)) {
        run->transactions = txn_history_new(&run->status);
    }
    sim_net_timeouts(run->sim, run->link_faults ? 60000 : 8000, 3000);
    plan_topics(run);
    if (has_all_workloads &&
        (options->share_groups || options->seed % SHARE_GROUP_PERIOD_SEEDS < SHARE_GROUP_SEEDS)) {
        run->shares = share_workload_new(run);
    }
    bool has_ordinary_faults = has_usual_faults(options);
    if (has_ordinary_faults && (options->tiering || disaster != NULL ||
                                options->seed % TIERING_PERIOD_SEEDS < TIERING_SEEDS)) {
        run->tiering = tiering_new(run);
    }
    if (run->script != NULL) {
        run->tiering = tiering_new(run);
        script_prepare(run);
    }
    /* No other run draws a random number for this scenario. */
    if (has_ordinary_faults && options->servers == 0 && disaster == NULL &&
        (options->healing ||
         (options->seed + HEALING_SEEDS) % HEALING_PERIOD_SEEDS < HEALING_SEEDS)) {
        run->healing = healing_scenario_new(run);
    }
    run->undeletes = options->undelete ||
                     (has_ordinary_faults &&
                      (options->seed + UNDELETE_SEEDS) % UNDELETE_PERIOD_SEEDS < UNDELETE_SEEDS);
    run->undeletes &= generation == 0;
    run->wipes_often = options->disk_loss;
    run->is_unsynced =
        options->unsynced || (has_ordinary_faults && options->seed % UNSYNCED_EVERY_SEEDS == 0);
    if (disaster != NULL) {
        disaster_begin(run);
    }
    make_servers(run, options);
    choose_mirrors(run, options);
    excused_losses_begin(run);
    election_checker_begin(run);
    run->checker = checker_new(run);
    add_actors(run, generation > 0);
    choose_handover_faults(run, options);
    choose_evacuations(run, options);
    choose_shared_entries(run, options);
    start_servers(run);
}

static void simulation_fini(struct simulation *run)
{
    sim_store_watch(run->sim, NULL, NULL); /* A request may take effect as its server is freed. */
    for (int i = 0; i < run->actor_count; i++) {
        run->actors[i]->ops->free(run->actors[i]);
    }
    for (int i = 0; i < run->server_count; i++) {
        server_free(&run->servers[i]);
    }
    tiering_free(run);
    sim_free(run->sim);
    checker_free(run->checker);
    lost_records_free(run);
    excused_losses_free(run);
    segment_backup_free(run);
    faults_free_segment_checkpoints(run);
    healing_scenario_free(run->healing);
    store_scenario_free(run->scenario);
    voters_end(run);
    mem_free(run->handover_faults);
    mem_free(run->mirrors);
    faults_old_disks_free(run);
    metadata_damage_free(run);
    client_history_free(run->history);
    txn_history_free(run->transactions);
    share_workload_free(run->shares);
    disaster_free(run->disaster);
}

/* Returns true if the --events limit was reached, in which case the final checks are skipped. */
static bool event_limit_reached(const struct simulation *run)
{
    return run->max_events > 0 && sim_events(run->sim) >= run->max_events;
}

static bool has_ended(const struct simulation *run)
{
    return run->status.failed || event_limit_reached(run) || excused_losses_end_run(run);
}

/* Checks the invariants. Runs after every simulated event. */
static bool check_invariants(void *ctx)
{
    struct simulation *run = ctx;
    decisions_step(run);
    lost_records_step(run);
    election_checker_find_losses(run);
    if (excused_losses_end_run(run)) {
        return true;
    }
    clocks_step(run);
    producer_expiry_step(run);
    tiering_step(run);
    healing_moves_step(run);
    checker_step(run->checker);
    if (run->disaster != NULL && sim_now_us(run->sim) >= run->disaster->history.next_poll_us) {
        backup_history_poll(run);
    }
    kept_backups_step(run);
    lease_checker_step(run);
    voters_step(run);
    metadata_damage_step(run);
    epoch_jumps_check(run);
    fencing_checker_step(run);
    handover_checker_step(run);
    acks_zero_checker_step(run);
    election_checker_step(run);
    faults_disk_watch(run);
    return has_ended(run);
}

/* Returns an unfinished workload, or NULL. Producers come first because the others wait for
 * them. */
static struct actor *unfinished(const struct simulation *run)
{
    struct actor *first = NULL;
    for (int i = 0; i < run->actor_count; i++) {
        struct actor *actor = run->actors[i];
        if (!actor->ops->finished(actor)) {
            if (actor->ops->writes) {
                return actor;
            }
            first = first == NULL ? actor : first;
        }
    }
    return first;
}

static bool recovery_complete(void *ctx)
{
    struct simulation *run = ctx;
    if (check_invariants(run)) {
        return true;
    }
    if (sim_now_us(run->sim) < run->next_convergence_check_us) {
        return false;
    }
    run->next_convergence_check_us = sim_now_us(run->sim) + CONVERGENCE_CHECK_US;
    const struct actor *actor = unfinished(run);
    run->producers_done = run->producers_done || actor == NULL || !actor->ops->writes;
    return actor == NULL && checker_converged(run->checker, NULL, 0) &&
           disk_accounts_match(run, NULL);
}

/* Runs until all workloads finish and the cluster converges. A timeout is a liveness violation. */
static void wait_for_all(struct simulation *run)
{
    if (sim_run_until(run->sim, recovery_complete, run, RECOVERY_TIMEOUT_MS, 0) || has_ended(run)) {
        return;
    }
    struct actor *actor = unfinished(run);
    char what[256] = "";
    for (int i = 0; i < run->server_count; i++) {
        if (!run->servers[i].ready && !server_is_absent(&run->servers[i])) {
            report_violation(&run->status,
                             "liveness violation: server %d is not ready %d s after the last fault",
                             run->servers[i].id, RECOVERY_TIMEOUT_MS / 1000);
        }
    }
    char reason[256] = "";
    bool converged = checker_converged(run->checker, reason, sizeof reason);
    if (actor != NULL) {
        actor->ops->describe(actor, what, sizeof what);
        report_violation(
            &run->status,
            "liveness violation: %d s after the last fault, workload %s has not finished: %s%s%s",
            RECOVERY_TIMEOUT_MS / 1000, actor->name, what, converged ? "" : "; ", reason);
    }
    if (!converged) {
        report_violation(&run->status, "liveness violation: %d s after the last fault, %s",
                         RECOVERY_TIMEOUT_MS / 1000, reason);
    }
    struct err_text text;
    if (!disk_accounts_match(run, &text)) {
        report_violation(&run->status, "%s", text.text);
    }
}

static void crash_all(struct simulation *run)
{
    for (int i = 0; i < run->server_count; i++) {
        enum sim_crash how = (enum sim_crash)random_below(run, 3);
        count_fault(run, how == SIM_KILL ? FAULT_KILL
                                         : (how == SIM_POWER ? FAULT_POWER : FAULT_POWER_CUT));
        server_crash(&run->servers[i], how);
    }
}

static bool is_share_group_working(void *ctx)
{
    struct simulation *run = ctx;
    return check_invariants(run) || run->shares->has_delivered;
}

static bool has_mirror_topics(void *ctx)
{
    struct simulation *run = ctx;
    return check_invariants(run) || !ARRAY_ANY(topic, run->mirrors->topics, MIRROR_TOPICS,
                                               mirror_history_topic_id(run, topic) == NULL);
}

static bool is_healing_complete(void *ctx)
{
    struct simulation *run = ctx;
    return check_invariants(run) || run->healing->has_converged;
}

/* Runs until self-healing has done all that is possible without the lost brokers and disks. */
static void wait_for_healing(struct simulation *run)
{
    int timeout_ms = (run->healing->awaits_disk_relief ? 3 : 1) * RECOVERY_TIMEOUT_MS;
    bool is_complete = false;
    /* Each of the workload's few undeletes brings back replicas of the lost brokers. */
    for (int64_t undeletes = -1; !is_complete && undeletes != (int64_t)run->stats->undeletes;) {
        undeletes = (int64_t)run->stats->undeletes;
        is_complete = sim_run_until(run->sim, is_healing_complete, run, timeout_ms, 0);
    }
    if (!is_complete) {
        report_violation(&run->status,
                         "self-healing has not converged %d s after the last fault: %s",
                         timeout_ms / 1000, run->healing->pending.text);
    } else if (!has_ended(run)) {
        healing_scenario_return_needed(run);
    }
}

static bool are_clocks_trusted(void *ctx)
{
    return check_invariants(ctx) || clocks_are_trusted(ctx);
}

/* Frequent early faults would keep most nodes from ever trusting their clocks. */
static int64_t begin_clock_faults(struct simulation *run)
{
    enum { TRUST_WAIT_MS = 10000 };
    if (run->clock_jumps && run->server_count > 1 && random_chance(run, 67)) {
        sim_run_until(run->sim, are_clocks_trusted, run, TRUST_WAIT_MS, 0);
    }
    return clocks_begin(run);
}

/* A further fault could destroy the records that late replicas must keep. */
static bool must_end_faults(void *ctx)
{
    return check_invariants(ctx) || lost_records_await_replicas(ctx);
}

static void run_fault_phase(struct simulation *run)
{
    if (run->full_follower) {
        full_follower_run(run, check_invariants);
    } else if (run->scenario != NULL) {
        (run->scenario->kind == SCENARIO_COPY ? copy_run : full_disks_run)(run, check_invariants);
    } else if (run->link_faults) {
        link_faults_run(run, check_invariants);
    } else if (run->hung_disk) {
        hung_disk_run(run, check_invariants);
    } else if (run->producer_expiry) {
        producer_expiry_run(run, check_invariants);
    } else if (run->grows) {
        growth_run(run, check_invariants);
    } else {
        /* A share group starts in many steps. Under faults, it would often not get any further. */
        if (run->shares != NULL && random_chance(run, 80)) {
            sim_run_until(run->sim, is_share_group_working, run, SHARE_GROUP_START_MS, 0);
        }
        /* A mirror topic cannot be created until every voter has registered. */
        if (run->mirrors != NULL && random_chance(run, 80)) {
            sim_run_until(run->sim, has_mirror_topics, run, MIRROR_START_MS, 0);
        }
        if (run->resets_groups) {
            sim_run_until(run->sim, check_invariants, run, random_below(run, GROUP_RESET_START_MS),
                          0);
        }
        int64_t clocks_ms = begin_clock_faults(run);
        faults_begin(run);
        int64_t min_ms = faults_store_begin(run);
        min_ms = MAX(min_ms, clocks_ms);
        if (run->has_old_disks) {
            faults_old_disks_begin(run);
        }
        metadata_damage_begin(run);
        if (run->epoch_jumps) {
            epoch_jumps_begin(run);
        }
        /* These two scenarios decide themselves when a server is down. */
        if (run->misses_disks && run->healing == NULL && run->disaster == NULL) {
            missing_disks_begin(run);
        }
        int64_t max_ms = run->server_count > 1 ? 20000 : 12000;
        int64_t for_ms = (run->favors_handovers || run->resets_groups ? 15000 : 2000) +
                         random_below(run, max_ms);
        for_ms += healing_scenario_begin(run);
        sim_run_until(run->sim, must_end_faults, run, for_ms > min_ms ? for_ms : min_ms, 0);
    }
}

static void run_recovery_phase(struct simulation *run)
{
    run->recovering = true;
    faults_end(run);
    /* A single node needs an operator too if a log may have lost its segments and its epochs. */
    if (run->server_count == 1 && !run->undeletes && run->flip_count > 0 &&
        run->servers->disk.damaged_epochs != 0) {
        simulation_add_actor(run, offline_partitions_new(run));
    }
    FOR_EACH_MUTABLE(server, run->servers, run->server_count) {
        server_widen_fetch_window(server);
    }
    if (run->healing != NULL) {
        wait_for_healing(run);
    }
    wait_for_all(run);
    if (!has_ended(run) && disaster_has_struck(run) && random_chance(run, RIVAL_PERCENT)) {
        disaster_run_rival(run, check_invariants);
        wait_for_all(run);
    }
    if (!has_ended(run) && random_chance(run, LAST_CRASH_PERCENT)) {
        crash_all(run);
        run->final_crash_done = true;
        wait_for_all(run);
    }
    if (!has_ended(run)) {
        new_history_check_replicas(run);
        client_history_check_end(run->history);
    }
}

/* Returns the next cluster's part of the disaster, or NULL. */
static struct disaster *run_phases(struct simulation *run, struct lost_branch *lost)
{
    if (run->script != NULL) {
        script_run(run, check_invariants);
        return NULL;
    }
    if (lost == NULL) {
        run_fault_phase(run);
    } else if (revert_run(run, lost, check_invariants)) {
        return NULL;
    }
    if (!has_ended(run) && run->disaster != NULL && run->disaster->ends_amid_faults) {
        struct disaster *next = disaster_strike(run);
        if (next != NULL) {
            return next;
        }
    }
    if (!has_ended(run)) {
        run_recovery_phase(run);
    }
    return run->disaster != NULL && !has_ended(run) ? disaster_strike(run) : NULL;
}

/* Frees `disaster`, which may be NULL. Returns that of the next cluster, or NULL. `lost` is NULL
 * except with SCENARIO_REVERT. */
static struct disaster *run_cluster(const struct simulation_options *options,
                                    struct disaster *disaster, struct lost_branch *lost,
                                    struct run_stats *stats, struct simulation_result *result)
{
    struct simulation *run = mem_zalloc(sizeof *run);
    simulation_init(run, options, disaster, stats);
    lost_records_begin(run);
    pipelining_observe(run);
    decisions_observe(run);
    metadata_responses_observe(run);
    idle_fetches_observe(run);
    fetch_paths_observe(run);
    remote_reads_observe(run);
    handover_checker_observe(run);
    struct disaster *next = run_phases(run, lost);
    bool has_ended_early = has_ended(run);
    healing_scenario_end(run);
    lost_records_finish(run);
    election_checker_finish(run);
    *result = (struct simulation_result){
        .failed = run->status.failed,
        .checker = run->status.checker,
        .has_excused_loss = result->has_excused_loss || run->has_excused_loss,
        .has_undone_damage = result->has_undone_damage || run->has_undone_damage,
        .has_ended_early = has_ended_early && !run->status.failed,
        .hash = result->hash ^ sim_hash(run->sim),
        .events = result->events + sim_events(run->sim)};
    snprintf(result->why, sizeof result->why, "at %lld.%06lld s: %s",
             (long long)(sim_now_us(run->sim) / 1000000),
             (long long)(sim_now_us(run->sim) % 1000000), run->status.why);

    stats->clusters += run->server_count > 1;
    stats->starts += run->starts;
    stats->elections += checker_elections(run->checker);
    stats->leader_changes += checker_leader_changes(run->checker);
    stats->snapshots += checker_snapshots(run->checker);
    stats->fetched_snapshots += checker_fetched_snapshots(run->checker);
    stats->acked += client_history_acked_count(run->history);
    stats->reads += client_history_read_count(run->history);
    pipelining_observe(NULL);
    decisions_observe(NULL);
    metadata_responses_observe(NULL);
    idle_fetches_observe(NULL);
    fetch_paths_observe(NULL);
    remote_reads_observe(NULL);
    handover_checker_observe(NULL);
    simulation_fini(run);
    mem_free(run);
    return next;
}

/* An ordinary seed runs its scenario after its other clusters. */
static enum store_scenario_kind choose_scenario(const struct simulation_options *options)
{
    if (!has_usual_faults(options)) {
        return options->scenario;
    }
    switch (options->seed % SCENARIO_PERIOD_SEEDS) {
    case SCENARIO_PERIOD_SEEDS - 1:
        return SCENARIO_REVERT;
    case SCENARIO_PERIOD_SEEDS - 2:
        return SCENARIO_FULL_DISKS;
    case SCENARIO_PERIOD_SEEDS - 3:
    case SCENARIO_PERIOD_SEEDS - 4:
        return SCENARIO_COPY;
    default:
        return SCENARIO_NONE;
    }
}

static void run_scenario(const struct simulation_options *given, struct run_stats *stats,
                         struct simulation_result *result)
{
    struct simulation_options options = {.seed = given->seed,
                                         .max_events = given->max_events,
                                         .servers = given->servers,
                                         .scenario = choose_scenario(given),
                                         .sink = given->sink};
    struct lost_branch lost = {0};
    if (options.scenario != SCENARIO_NONE) {
        (void)run_cluster(&options, NULL, options.scenario == SCENARIO_REVERT ? &lost : NULL, stats,
                          result);
    }
    if (lost.end_us > 0 && !result->failed) {
        (void)run_cluster(&options, NULL, &lost, stats, result);
    }
    lost_branch_free(&lost);
}

static void run_ordinary_clusters(const struct simulation_options *options, struct run_stats *stats,
                                  struct simulation_result *result)
{
    bool has_disaster = options->disaster ||
                        (has_usual_faults(options) && !options->healing && !options->handovers &&
                         !options->mirrors &&
                         (options->seed + DISASTER_SEEDS) % DISASTER_PERIOD_SEEDS < DISASTER_SEEDS);
    struct disaster *disaster = has_disaster ? mem_zalloc(sizeof *disaster) : NULL;
    do {
        disaster = run_cluster(options, disaster, NULL, stats, result);
    } while (disaster != NULL);
}

static void run_producer_expiry(const struct simulation_options *given, struct run_stats *stats,
                                struct simulation_result *result)
{
    struct simulation_options options = {.seed = given->seed,
                                         .max_events = given->max_events,
                                         .servers = given->servers,
                                         .producer_expiry = true,
                                         .sink = given->sink};
    if (given->producer_expiry || (has_usual_faults(given) && given->seed % SCENARIO_PERIOD_SEEDS ==
                                                                  SCENARIO_PERIOD_SEEDS / 2)) {
        (void)run_cluster(&options, NULL, NULL, stats, result);
    }
}

static void run_growth(const struct simulation_options *given, struct run_stats *stats,
                       struct simulation_result *result)
{
    struct simulation_options options = {
        .seed = given->seed, .max_events = given->max_events, .growth = true, .sink = given->sink};
    if (given->growth || (has_usual_faults(given) &&
                          given->seed % SCENARIO_PERIOD_SEEDS == SCENARIO_PERIOD_SEEDS / 4)) {
        (void)run_cluster(&options, NULL, NULL, stats, result);
    }
}

static void run_group_resets(const struct simulation_options *given, struct run_stats *stats,
                             struct simulation_result *result)
{
    struct simulation_options options = {.seed = given->seed,
                                         .max_events = given->max_events,
                                         .servers = given->servers,
                                         .group_resets = true,
                                         .sink = given->sink};
    if (given->group_resets ||
        (has_usual_faults(given) && given->seed % SCENARIO_PERIOD_SEEDS < GROUP_RESET_SEEDS)) {
        (void)run_cluster(&options, NULL, NULL, stats, result);
    }
}

void simulation_run(const struct simulation_options *options, struct run_stats *stats,
                    struct simulation_result *result)
{
    *result = (struct simulation_result){0};
    if (options->scenario == SCENARIO_NONE && !options->producer_expiry && !options->growth &&
        !options->group_resets) {
        run_ordinary_clusters(options, stats, result);
    }
    if (!result->failed && !result->has_ended_early) {
        run_scenario(options, stats, result);
    }
    if (!result->failed && !result->has_ended_early) {
        run_producer_expiry(options, stats, result);
    }
    if (!result->failed && !result->has_ended_early) {
        run_growth(options, stats, result);
    }
    if (!result->failed && !result->has_ended_early) {
        run_group_resets(options, stats, result);
    }
    stats->seeds++;
    stats->excused_seeds += result->has_excused_loss;
    stats->undone_seeds += result->has_undone_damage;
    stats->early_seeds += result->has_ended_early;
    stats->events += result->events;
}
