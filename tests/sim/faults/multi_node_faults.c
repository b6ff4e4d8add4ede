/* Faults that involve several servers: network partitions, leader failures and disk loss.
 *
 * A broker's disks are wiped whatever the state of its partitions; checkers/elections.c judges the
 * outcome. Controllers are wiped one at a time: committed metadata is durable on a majority, and a
 * wiped voter does not vote until it has caught up. */
#include "tests/sim/faults/metadata_damage.h"
#include "tests/sim/simulation.h"

enum { PARTITION_MAX_MS = 4000, PARTITION_LONG_MS = 15000, SLOW_MAX_US = 1 << 20 };
enum { SLOW_MIN_BYTES_PER_MS = 20 };
enum { LEADER_FAULT_MIN_MS = 1000, LEADER_FAULT_MORE_MS = 9000, LEADER_FAULT_DELAY_BITS = 20 };
enum { WIPE_POLL_MS = 100, WIPE_IN_BLACKOUT_PERCENT = 30 };
enum { COORDINATOR_FAULT_PERCENT = 4, OFFSET_COMMIT_FAULT_PERCENT = 10 };

static int any_index(struct simulation *run)
{
    return (int)random_below(run, run->server_count);
}

static int64_t random_duration_us(struct simulation *run)
{
    int64_t max_ms = random_chance(run, 75) ? PARTITION_MAX_MS : PARTITION_LONG_MS;
    return 1000 * (1 + random_below(run, max_ms));
}

void faults_extend_until(struct simulation *run, int64_t until_us)
{
    run->faults_until_us = until_us > run->faults_until_us ? until_us : run->faults_until_us;
}

static void restore_paths(struct simulation *run, bool all)
{
    int64_t now_us = sim_now_us(run->sim);
    for (int from = 0; from < run->server_count; from++) {
        for (int to = 0; to < run->server_count; to++) {
            struct broken_path *broken = &run->broken[from][to];
            struct sim_node *a = run->servers[from].node;
            struct sim_node *b = run->servers[to].node;
            if (broken->blocked_us > 0 && (all || broken->blocked_us <= now_us)) {
                sim_block(a, b, false);
                broken->blocked_us = 0;
            }
            if (broken->slow_us > 0 && (all || broken->slow_us <= now_us)) {
                struct sim_path path = sim_path_of(a, b);
                path.delay_min_us = broken->original.delay_min_us;
                path.delay_max_us = broken->original.delay_max_us;
                path.bytes_per_ms = broken->original.bytes_per_ms;
                sim_path_set(a, b, path);
                broken->slow_us = 0;
            }
        }
    }
}

static void restore_expired_paths(void *ctx)
{
    restore_paths(ctx, false);
}

static void block(struct simulation *run, int from, int to, int64_t until_us)
{
    if (from != to) {
        sim_block(run->servers[from].node, run->servers[to].node, true);
        run->broken[from][to].blocked_us = until_us;
    }
}

void faults_block_path(const struct server *from, const struct server *to, int64_t for_us)
{
    struct simulation *run = from->simulation;
    int64_t until_us = sim_now_us(run->sim) + for_us;
    block(run, from->id - 1, to->id - 1, until_us);
    faults_extend_until(run, until_us);
    sim_at(run->sim, until_us, restore_expired_paths, run);
}

void faults_partition_network(struct simulation *run)
{
    int64_t until_us = sim_now_us(run->sim) + random_duration_us(run);
    int one = any_index(run);
    int other = any_index(run);
    int shape = (int)random_below(run, 5);
    uint64_t side = (uint64_t)random_below(run, 1 << run->server_count);
    for (int i = 0; i < run->server_count; i++) {
        switch (shape) {
        case 0: /* Isolate one server in both directions. */
            block(run, one, i, until_us);
            block(run, i, one, until_us);
            break;
        case 1: /* Block one server's outbound traffic. */
            block(run, one, i, until_us);
            break;
        case 2: /* Block one server's inbound traffic. */
            block(run, i, one, until_us);
            break;
        case 3: /* Split the cluster in two. */
            for (int k = 0; k < run->server_count; k++) {
                if (((side >> i) & 1) != ((side >> k) & 1)) {
                    block(run, i, k, until_us);
                }
            }
            break;
        default: /* Block one direction between two servers. */
            block(run, one, other, until_us);
            break;
        }
    }
    faults_extend_until(run, until_us);
    sim_at(run->sim, until_us, restore_expired_paths, run);
}

void faults_split_network(struct simulation *run, unsigned side, int64_t until_us)
{
    for (int from = 0; from < run->server_count; from++) {
        for (int to = 0; to < run->server_count; to++) {
            if (((side >> from) & 1) != ((side >> to) & 1)) {
                block(run, from, to, until_us);
            }
        }
    }
    faults_extend_until(run, until_us);
    sim_at(run->sim, until_us, restore_expired_paths, run);
}

void faults_slow(struct simulation *run)
{
    int from = any_index(run);
    int to = any_index(run);
    if (from == to) {
        return;
    }
    struct sim_path path = sim_path_of(run->servers[from].node, run->servers[to].node);
    int64_t until_us = sim_now_us(run->sim) + random_duration_us(run);
    if (run->broken[from][to].slow_us == 0) {
        run->broken[from][to].original = path;
    }
    path.delay_max_us = path.delay_min_us + random_below(run, random_below(run, SLOW_MAX_US) + 1);
    path.bytes_per_ms =
        random_chance(run, 50) ? 0 : SLOW_MIN_BYTES_PER_MS + random_below(run, 1000);
    sim_path_set(run->servers[from].node, run->servers[to].node, path);
    run->broken[from][to].slow_us = until_us;
    faults_extend_until(run, until_us);
    sim_at(run->sim, until_us, restore_expired_paths, run);
}

void faults_reset_connections(struct simulation *run)
{
    for (int i = 0; i < run->server_count; i++) {
        for (int k = 0; k < i; k++) {
            if (random_chance(run, 50)) {
                sim_reset(run->servers[i].node, run->servers[k].node);
            } else if (random_chance(run, 25)) {
                enum { BROKER_PORT = 9092 };
                sim_strand(run->servers[i].node, run->servers[k].node, BROKER_PORT,
                           (enum sim_stranding)random_below(run, SIM_STRANDINGS));
            }
        }
    }
}

void faults_reconnect(struct simulation *run)
{
    restore_paths(run, true);
}

void faults_blackout(struct simulation *run)
{
    enum sim_crash how = random_chance(run, 50) ? SIM_POWER : SIM_POWER_CUT;
    for (int i = 0; i < run->server_count; i++) {
        server_crash(&run->servers[i], how);
    }
}

static void fail_leader(void *ctx)
{
    struct server *server = ctx;
    struct simulation *run = server->simulation;
    if (run->recovering || faults_is_protected(run, server)) {
        return;
    }
    count_fault(run, FAULT_LEADER);
    if (random_chance(run, 60)) {
        server_crash(server, (enum sim_crash)random_below(run, 3));
        return;
    }
    int64_t until_us = sim_now_us(run->sim) + 1000 * (1 + random_below(run, PARTITION_MAX_MS));
    for (int i = 0; i < run->server_count; i++) {
        block(run, (int)(server - run->servers), i, until_us);
        block(run, i, (int)(server - run->servers), until_us);
    }
    faults_extend_until(run, until_us);
    sim_at(run->sim, until_us, restore_expired_paths, run);
}

void faults_target_leaders(struct simulation *run)
{
    if (run->quorum_only) {
        /* Controller-only simulations already inject faults into new leaders all the time. */
        return;
    }
    run->leader_faults_until_us =
        sim_now_us(run->sim) +
        1000 * (LEADER_FAULT_MIN_MS + random_below(run, LEADER_FAULT_MORE_MS));
    run->leader_faults_log =
        random_chance(run, 50) ? 0 : (int)random_below(run, checker_log_count(run->checker));
    struct server *leader = checker_leader(run->checker, run->leader_faults_log);
    if (leader != NULL) {
        fail_leader(leader);
    }
}

void faults_on_new_leader(struct simulation *run, struct server *server, int tracked)
{
    int64_t now_us = sim_now_us(run->sim);
    if (!run->recovering && now_us < run->leader_faults_until_us &&
        tracked == run->leader_faults_log && random_chance(run, 80)) {
        /* Favour short delays, so that the leader fails before its first writes are replicated. */
        int64_t max_us = INT64_C(1) << random_below(run, LEADER_FAULT_DELAY_BITS);
        sim_at(run->sim, now_us + random_below(run, max_us), fail_leader, server);
    }
}

/* The server resumes as a zombie that still considers itself the leader and coordinator. */
static void pause_until_fenced(void *ctx)
{
    struct server *server = ctx;
    struct simulation *run = server->simulation;
    if (run->recovering || run->broker_count == 1 || server->broker == NULL ||
        faults_is_protected(run, NULL)) {
        return;
    }
    int64_t for_us = 1000 * (run->config.session_ms + random_below(run, PARTITION_MAX_MS));
    count_fault(run, FAULT_STALL);
    sim_node_stall(server->node, for_us);
    faults_extend_until(run, sim_now_us(run->sim) + for_us);
}

void faults_on_coordinator_write(struct simulation *run, int32_t broker_id)
{
    struct server *server = &run->servers[broker_id - 1];
    int64_t now_us = sim_now_us(run->sim);
    if (run->recovering || (run->fault_kinds & (1U << FAULT_STALL | 1U << FAULT_LEADER)) == 0 ||
        server->broker == NULL || faults_is_protected(run, NULL) ||
        !random_chance(run, COORDINATOR_FAULT_PERCENT)) {
        return;
    }
    int64_t delay_us = random_below(run, INT64_C(1) << (11 + random_below(run, 7)));
    if (random_chance(run, 40)) {
        /* The record does not reach the disk or the followers before the coordinator fails. */
        sim_disk_stall(server->node, delay_us + 1000);
        sim_at(run->sim, now_us + delay_us, fail_leader, server);
    } else {
        sim_at(run->sim, now_us + delay_us,
               random_chance(run, 50) ? fail_leader : pause_until_fenced, server);
    }
    faults_extend_until(run, now_us + delay_us + 1000);
}

void faults_on_offset_commit(struct simulation *run, const struct server *coordinator)
{
    const struct server *controller = checker_leader(run->checker, 0);
    if (run->recovering || (run->fault_kinds & (1U << FAULT_PARTITION)) == 0 ||
        controller == NULL || controller == coordinator || faults_is_protected(run, NULL) ||
        !random_chance(run, OFFSET_COMMIT_FAULT_PERCENT)) {
        return;
    }
    int64_t for_us = 1000 * (run->config.session_ms + random_below(run, PARTITION_MAX_MS));
    count_fault(run, FAULT_PARTITION);
    faults_block_path(coordinator, controller, for_us);
    faults_block_path(controller, coordinator, for_us);
}

bool faults_is_protected(struct simulation *run, const struct server *server)
{
    return run->wiped != NULL && run->wiped->is_broker && run->wiped != server;
}

static bool all_ready(const struct simulation *run)
{
    for (int i = 0; i < run->server_count; i++) {
        const struct server *server = &run->servers[i];
        bool is_needed = server->is_controller || !server_is_absent(server);
        if (is_needed && (!server->ready || server->stopping)) {
            return false;
        }
    }
    return true;
}

bool faults_may_lose_disk(struct simulation *run, const struct server *server)
{
    for (int i = 0; i < run->server_count; i++) {
        server_crash_at_op(&run->servers[i], 0, SIM_KILL, FAULT_AT_OP);
    }
    run->leader_faults_until_us = 0;
    run->storm_until_us = 0;
    return run->wiped_voter == NULL && !server_is_absent(server) && all_ready(run) &&
           sim_now_us(run->sim) > run->faults_until_us && faults_flip_resolved(run) &&
           checker_can_wipe(run->checker, server) && checker_voters_have_state(run->checker);
}

static void await_voter(void *ctx)
{
    struct simulation *run = ctx;
    if (run->wiped_voter->ready &&
        checker_delivered(run->checker, run->wiped_voter) >= run->wiped_voter_goal) {
        run->wiped_voter = NULL;
    } else {
        sim_at(run->sim, sim_now_us(run->sim) + WIPE_POLL_MS * INT64_C(1000), await_voter, run);
    }
}

void faults_wipe(struct simulation *run)
{
    if (run->servers_without_disks > 0) {
        return;
    }
    if (run->dynamic) {
        voters_wipe(run);
        return;
    }
    struct server *server = &run->servers[any_index(run)];
    int same_role_count =
        server->is_broker ? run->broker_count : run->server_count - run->broker_count;
    bool is_needed_by_quorum = server->is_controller && (run->wiped_voter != NULL ||
                                                         !checker_voters_have_state(run->checker));
    if (run->wiped != NULL || same_role_count == 1 || is_needed_by_quorum) {
        return;
    }
    sim_note(run->sim, "wiping the disks of server %d", server->id);
    count_fault(run, FAULT_WIPE);
    if (random_chance(run, WIPE_IN_BLACKOUT_PERCENT)) {
        faults_blackout(run);
    }
    server_wipe(server);
    metadata_damage_on_wipe(server);
    server->data_losses++;
    run->may_have_lost_records |= server->is_broker;
    if (server->is_controller) {
        run->wiped_voter = server;
        run->wiped_voter_goal = checker_committed(run->checker);
        await_voter(run);
    }
}
