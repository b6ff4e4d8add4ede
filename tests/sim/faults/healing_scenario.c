/* The faults that provoke self-healing: brokers die for good or for about the rebuild delay, log
 * directories are lost, racks flap, disks fill with other data, and a broker is added. They strike
 * whatever the state of the partitions and of the quorum.
 *
 * Limits of the fault model:
 * - At least three brokers survive. After self-healing has converged, a dead broker or lost
 *   directory returns if it still has a replica, so that the workloads can finish. A dead voter
 *   returns if it has never registered, or the others cannot form a quorum. Only one run in five
 *   waits for the later rounds of a disk's relief, and none for the ten minutes for which a dead
 *   broker's unfinished upload is kept. */
#include "broker/log/log_internal.h"
#include "broker/quorum/quorum_internal.h"
#include "broker/replica/follower/follower.h"
#include "broker/replica/replica_internal.h"
#include "broker/server/server_internal.h"
#include "common/base/mem.h"
#include "tests/sim/checkers/healing.h"
#include "tests/sim/workloads/healing.h"
#include "tests/support/image_visitors.h"

enum { WARM_UP_MS = 2000, GAP_MAX_MS = 5000, EXTRA_MS = 6000, POLL_MS = 200 };
enum { QUORUM_PATIENCE_MS = 12000, RETURN_PERCENT = 15, NEARLY_FULL_PERCENT = 90 };

static int64_t from_now_us(const struct simulation *run, int64_t ms)
{
    return sim_now_us(run->sim) + 1000 * ms;
}

static void note_fault(struct server *server, enum healing_stat stat, const char *what)
{
    struct simulation *run = server->simulation;
    run->stats->healing[stat]++;
    run->healing->disturbed_us = sim_now_us(run->sim);
    sim_note(run->sim, "healing scenario: server %d %s", server->id, what);
}

static void take_down(struct server *server, int64_t until_us)
{
    struct simulation *run = server->simulation;
    server_keep_down(server, until_us);
    if (random_chance(run, 20)) {
        server_stop(server);
    } else {
        server_crash(server, (enum sim_crash)random_below(run, 3));
    }
}

static void bring_back(struct server *server)
{
    struct simulation *run = server->simulation;
    if (server_is_absent(server)) {
        sim_note(run->sim, "healing scenario: server %d is switched on", server->id);
        server_keep_down(server, sim_now_us(run->sim));
    }
}

/* Returns the end of an outage, which may be shorter or longer than the rebuild delay. */
static int64_t choose_outage_end_us(struct simulation *run)
{
    int64_t max_ms = run->config.session_ms + run->healing->delay_ms + GAP_MAX_MS;
    int64_t until_us = from_now_us(run, random_below(run, max_ms));
    faults_extend_until(run, until_us);
    return until_us;
}

static void kill_for_good(struct server *server)
{
    struct simulation *run = server->simulation;
    int left = 0;
    for (int i = 0; i < run->broker_count; i++) {
        left += !server_is_absent(&run->servers[i]) || &run->servers[i] == run->healing->spare;
    }
    /* The workloads could not create their topics on fewer brokers. */
    if (left > run->replicas && (left == run->broker_count || random_chance(run, 30))) {
        note_fault(server, HEALING_STAT_KILLED, "dies for good");
        take_down(server, INT64_MAX);
    }
}

static void lose_directory(struct server *server)
{
    if (server->ready && server->broker->dir_count > 1 && !server->disk.has_lost_dir) {
        note_fault(server, HEALING_STAT_LOST_DIRS, "loses " SERVER_SECOND_DIR);
        faults_disk_set_dir_lost(server, true);
    }
}

static void begin_outage(struct server *server)
{
    note_fault(server, HEALING_STAT_OUTAGES, "has an outage");
    take_down(server, choose_outage_end_us(server->simulation));
}

/* The server's rack loses its power or its network. */
static void flap_rack(struct server *server)
{
    struct simulation *run = server->simulation;
    if (run->racks < 2) {
        return;
    }
    note_fault(server, HEALING_STAT_RACK_FLAPS, "is cut off with its rack");
    int64_t until_us = choose_outage_end_us(run);
    bool loses_power = random_chance(run, 50);
    unsigned isolated = 0;
    for (int i = 0; i < run->server_count; i++) {
        struct server *other = &run->servers[i];
        if (other->id % run->racks != server->id % run->racks || server_is_absent(other)) {
            continue;
        }
        if (loses_power) {
            server_keep_down(other, until_us);
            server_crash(other, SIM_POWER_CUT);
        } else {
            isolated |= 1U << i;
        }
    }
    faults_split_network(run, isolated, until_us);
}

static void fill_disk(struct server *server)
{
    static const int percents[] = {72, 78, 81, 83, 85, 88, 97};
    int64_t drawn = random_below(server->simulation, sizeof percents / sizeof percents[0]);
    note_fault(server, HEALING_STAT_FILLED_DISKS, "gets other data on its disk");
    faults_disk_set_usage(server, percents[drawn]);
}

static void (*const faults[])(struct server *server) = {
    kill_for_good, kill_for_good, lose_directory, lose_directory,
    begin_outage,  flap_rack,     fill_disk};
enum { FAULT_KINDS = sizeof faults / sizeof faults[0] };

static void add_spare(struct simulation *run)
{
    if (run->healing->spare != NULL) {
        note_fault(run->healing->spare, HEALING_STAT_ADDED, "is added");
        bring_back(run->healing->spare);
        run->healing->spare = NULL;
    }
}

/* Dead voters return if the others have elected no leader and have a reason: they are a minority,
 * or one of them has lost its state and may not vote. */
static void watch_quorum(struct simulation *run)
{
    int margin = 0;
    for (int i = 0; i < run->server_count; i++) {
        struct server *server = &run->servers[i];
        const struct image *image = checker_committed_image(run->checker);
        if (server->is_controller && image_controller(image, server->id) == NULL) {
            bring_back(server); /* Self-healing and UpdateFeatures need every voter's features. */
        }
        if (server->is_controller) {
            margin += server_is_absent(server) ? -1 : 1;
        }
        if (server->broker != NULL && server->broker->controller != NULL &&
            controller_active(server->broker->controller)) {
            run->healing->quorum_seen_us = sim_now_us(run->sim);
        }
    }
    bool may_lack_votes = run->wiped_voter != NULL || run->metadata_damage != NULL ||
                          !checker_voters_have_state(run->checker);
    bool is_overdue = run->healing->quorum_seen_us < from_now_us(run, -QUORUM_PATIENCE_MS);
    for (int i = 0; (margin < 0 || (may_lack_votes && is_overdue)) && i < run->server_count; i++) {
        if (run->servers[i].is_controller && server_is_absent(&run->servers[i])) {
            bring_back(&run->servers[i]);
            return;
        }
    }
}

/* An operator's reassignment that does not fit waits until the operator frees space. Self-healing
 * must cancel its own. */
static bool has_oversized_reassignment(const struct server *server, const struct log_dir *dir,
                                       int64_t spare_bytes)
{
    HASH_FOREACH(entry, dir->entries) {
        const struct replica *r = server_find_replica(server, entry->topic, entry->partition);
        const struct disk_claim *claim =
            r != NULL && r->following != NULL ? &r->following->space : NULL;
        if (claim != NULL && claim->is_waiting && claim->work == DISK_WORK_REASSIGNMENT &&
            claim->bytes > spare_bytes &&
            !healing_owns_reassignment(r->manager->image, &r->key.topic_id, r->key.partition)) {
            return true;
        }
    }
    return false;
}

/* On these small disks, the writes that wait for space can amount to a tenth of the capacity. */
static bool rejects_writes(const struct server *server)
{
    int64_t capacity_bytes = server->disk.capacity_bytes;
    int64_t room_bytes =
        capacity_bytes - log_reserved_bytes(capacity_bytes) - sim_disk_used(server->node);
    bool is_full = healing_disk_percent(server) > NEARLY_FULL_PERCENT;
    bool is_running = server->ready && !server->stopping;
    for (int i = 0; capacity_bytes > 0 && is_running && i < server->broker->dir_count; i++) {
        const struct log_dir *dir = server->broker->dirs[i];
        is_full |= log_dir_full(dir) && (int64_t)dir->appends.unwritten_bytes > room_bytes;
        is_full |= has_oversized_reassignment(
            server, dir, room_bytes - capacity_bytes * DISK_WAIT_PERCENT / 100);
    }
    return is_full;
}

static void watch_recovery(void *ctx)
{
    struct simulation *run = ctx;
    add_spare(run);
    watch_quorum(run);
    for (int i = 0; i < run->broker_count; i++) {
        /* A disk that rejects writes is a fault, and those have ended. */
        if (rejects_writes(&run->servers[i])) {
            faults_disk_set_usage(&run->servers[i], 0);
            run->healing->disturbed_us = sim_now_us(run->sim);
        }
    }
    sim_at(run->sim, from_now_us(run, POLL_MS), watch_recovery, run);
}

static void next_fault(void *ctx)
{
    struct simulation *run = ctx;
    if (run->recovering) {
        run->healing->quorum_seen_us = sim_now_us(run->sim);
        watch_recovery(run);
        return;
    }
    struct server *server = &run->servers[random_below(run, run->broker_count)];
    int64_t kind = 0;
    do {
        kind = random_below(run, FAULT_KINDS);
    } while ((run->healing->fault_kinds & (1U << kind)) == 0);
    if (!server_is_absent(server) && !faults_is_protected(run, NULL)) {
        faults[kind](server);
    }
    if (random_chance(run, 30)) {
        add_spare(run);
    }
    sim_at(run->sim, from_now_us(run, random_below(run, GAP_MAX_MS)), next_fault, run);
}

int64_t healing_scenario_begin(struct simulation *run)
{
    if (run->healing == NULL) {
        return 0;
    }
    /* At the usual rate of faults, several brokers are mostly down, which halts self-healing. */
    if (random_chance(run, 70)) {
        run->fault_gap_ms = 3 * run->fault_gap_ms + 2000;
    }
    sim_at(run->sim, from_now_us(run, WARM_UP_MS + random_below(run, WARM_UP_MS)), next_fault, run);
    return EXTRA_MS;
}

static bool return_lost_replicas(void *ctx, const struct image_topic *topic)
{
    struct simulation *run = ctx;
    for (int32_t p = 0; p < topic->partition_count; p++) {
        const struct image_partition *partition = topic->partitions[p];
        for (int32_t i = 0; i < partition->replicas.count; i++) {
            if (healing_is_replica_lost(run, partition, i)) {
                struct server *server = &run->servers[partition->replicas.ids[i] - 1];
                bring_back(server);
                faults_disk_set_dir_lost(server, false);
            }
        }
    }
    return true;
}

void healing_scenario_return_needed(struct simulation *run)
{
    sim_note(run->sim, "healing scenario: converged");
    run->stats->healing[HEALING_STAT_CONVERGED]++;
    run->healing->disturbed_us = sim_now_us(run->sim);
    run->healing->has_converged = false;
    run->healing->awaits_disk_relief = false;
    image_each_topic(checker_committed_image(run->checker), return_lost_replicas, run);
    /* A voter that has lost its state may not vote before it has heard from all the others. */
    bool needs_voters = false;
    for (int i = 0; i < run->server_count; i++) {
        const struct server *server = &run->servers[i];
        needs_voters |= server->is_controller && server->ready && !server->stopping &&
                        !server->broker->quorum->voting_enabled;
    }
    for (int i = 0; needs_voters && i < run->server_count; i++) {
        if (run->servers[i].is_controller) {
            bring_back(&run->servers[i]);
        }
    }
    for (int i = 0; i < run->flip_count; i++) {
        /* The checkers demand that no running broker keeps a damaged file. */
        faults_disk_set_dir_lost(run->flips[i].server, false);
    }
    for (int i = 0; i < run->broker_count; i++) {
        faults_disk_set_usage(&run->servers[i], 0);
        if (random_chance(run, RETURN_PERCENT)) {
            /* Its disks still have the replicas that were rebuilt elsewhere. */
            bring_back(&run->servers[i]);
            faults_disk_set_dir_lost(&run->servers[i], false);
        }
    }
}

void healing_scenario_end(struct simulation *run)
{
    if (run->healing == NULL) {
        return;
    }
    run->healing->has_ended = true;
    for (int i = 0; i < run->broker_count; i++) {
        struct server *server = &run->servers[i];
        if (run->healing->has_converged) {
            run->stats->healing[HEALING_STAT_NEVER_RETURNED] += server_is_absent(server);
            run->stats->healing[HEALING_STAT_NEVER_REPAIRED] += server->disk.has_lost_dir;
        }
        bring_back(server);
        faults_disk_set_dir_lost(server, false);
        faults_disk_set_usage(server, 0);
    }
}

bool healing_scenario_withhold(struct server *server)
{
    struct simulation *run = server->simulation;
    if (run->healing == NULL || server->id != run->broker_count || !random_chance(run, 40)) {
        return false;
    }
    run->healing->spare = server;
    run->healing->unfilled_id = server->id;
    sim_node_crash(server->node, SIM_POWER);
    server_keep_down(server, INT64_MAX);
    return true;
}

struct healing_scenario *healing_scenario_new(struct simulation *run)
{
    static const enum healing_trigger automatic[] = {HEALING_REBUILD, HEALING_RACK, HEALING_DISK,
                                                     HEALING_FILL};
    struct healing_scenario *healing = mem_zalloc(sizeof *healing);
    for (size_t i = 0; i < sizeof automatic / sizeof automatic[0]; i++) {
        int64_t drawn = random_below(run, 10);
        healing->modes[automatic[i]] =
            drawn < 7 ? HEALING_MODE_AUTO : (drawn < 9 ? HEALING_MODE_PROPOSE : HEALING_MODE_OFF);
    }
    healing->modes[HEALING_GROW] = HEALING_MODE_AUTO;
    healing->delay_ms = random_below(run, 6000);
    /* At the lower rates, moves last long enough to overlap with faults and commands. */
    healing->bytes_per_second = INT64_C(1000) << random_below(run, 10);
    healing->max_moves = 1 << random_below(run, 4);
    healing->max_failed = random_chance(run, 70) ? 1 : 2;
    healing->fault_kinds = 1 + (unsigned)random_below(run, (1 << FAULT_KINDS) - 1);
    healing->awaits_disk_relief = random_chance(run, 20);
    healing->moves = healing_moves_new(run);
    run->stats->healing[HEALING_STAT_RUNS]++;
    return healing;
}

void healing_scenario_free(struct healing_scenario *healing)
{
    if (healing != NULL) {
        healing_moves_free(healing->moves);
        mem_free(healing);
    }
}
