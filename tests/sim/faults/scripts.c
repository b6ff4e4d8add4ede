#include "tests/sim/faults/scripts.h"

#include <string.h>

#include "broker/backup/backup.h"
#include "broker/log/repair/damage.h"
#include "broker/log/trim/tiering.h"
#include "broker/metrics/counters.h"
#include "broker/replica/replica_internal.h"
#include "broker/server/server_internal.h"
#include "broker/tier/metadata/internal.h"
#include "broker/tier/tier_internal.h"
#include "tests/sim/workloads/disaster.h"
#include "tests/sim/workloads/tiering.h"
#include "tests/support/replica_access.h"

#define TOPIC "numbers0" /* The scripts concern its partition 0. */

enum { WAIT_MAX_US = 120000000, WEEK_MS = 7 * 86400000, US_PER_SECOND = 1000000 };

static bool (*check_invariants_of)(void *run);

/* Runs one event. Returns false if the run has failed, or fails it after the deadline. */
static bool step(struct simulation *run, int64_t deadline_us, const char *awaited)
{
    if (sim_now_us(run->sim) > deadline_us) {
        report_violation(&run->status, "the script %s timed out awaiting %s", run->script->name,
                         awaited);
    }
    if (!run->status.failed) {
        (void)sim_run_until(run->sim, NULL, NULL, WAIT_MAX_US / 1000, 1);
        (void)check_invariants_of(run);
    }
    return !run->status.failed;
}

/* Runs until the condition holds. Returns from the script if the run fails first. */
#define AWAIT(run, condition)                                                                      \
    for (int64_t deadline_us = sim_now_us((run)->sim) + WAIT_MAX_US; !(condition);) {              \
        if (!step(run, deadline_us, #condition)) {                                                 \
            return;                                                                                \
        }                                                                                          \
    }

static void run_for_seconds(struct simulation *run, int seconds)
{
    (void)sim_run_until(run->sim, check_invariants_of, run, seconds * INT64_C(1000), 0);
}

/* Returns a partition without replicas until the topic exists. */
static const struct image_partition *partition_of(const struct simulation *run)
{
    static const struct image_partition missing = {.leader = -1};
    const struct image_topic *topic =
        image_topic_by_name(checker_committed_image(run->checker), TOPIC);
    return topic != NULL ? topic->partitions[0] : &missing;
}

static bool is_online(const struct server *server)
{
    const struct replica *replica = server->ready ? server_find_replica(server, TOPIC, 0) : NULL;
    return replica != NULL && replica_log(replica) != NULL;
}

static struct replica *replica_on(const struct server *server)
{
    struct replica *replica = server_find_replica(server, TOPIC, 0);
    ASSERT(replica != NULL);
    return replica;
}

static bool has_committed(const struct server *server, int64_t end_offset)
{
    return is_online(server) && replica_on(server)->high_watermark >= end_offset;
}

static bool is_intact_from(const struct server *server, int64_t offset)
{
    const struct log *log = is_online(server) ? replica_on(server)->log : NULL;
    return log != NULL && log_local_start(log) == offset && log_damage_count(log) == 0;
}

static void kill_for_good(struct server *server)
{
    server_keep_down(server, INT64_MAX);
    server_crash(server, SIM_KILL);
}

/* The only replica loses its first segment before the upload, so a restore point has a gap at its
 * start. The operator then deletes the lost offsets, and that point becomes an earlier one. */
static void lose_start_of_restore_point(struct simulation *run)
{
    struct server *server = &run->servers[0];
    run->fault_kinds = 1U << FAULT_FLIP; /* lost_records.c excuses a loss only then. */
    sim_store_set_fault(
        run->sim, (struct sim_store_fault){.op_mask = SIM_STORE_ANY_OP, .error = ERR_UNREACHABLE});
    AWAIT(run, has_committed(server, 1));
    int64_t first_end = replica_on(server)->high_watermark;
    run_for_seconds(run, 3);
    int64_t end_offset = replica_on(server)->high_watermark;
    server_stop(server);
    AWAIT(run, server->broker == NULL);
    faults_remove_segment(server, TOPIC, 0, 0, first_end);
    sim_store_set_fault(run->sim, (struct sim_store_fault){0});

    AWAIT(run, run->has_excused_loss);
    AWAIT(run, is_online(server) &&
                   backup_report(replica_on(server)).status.end_offset >= end_offset &&
                   log_start(replica_on(server)->log) == 0);
    run->recovering = true; /* The operator acts after the last fault. */
    AWAIT(run, tiered_partition_described_start(replica_on(server)->remote) > 0);
    run_for_seconds(run, 1);
}

/* Keeps the server from reading __remote_log_metadata for the next second. Returns true. */
static bool delay_remote_metadata(const struct server *server)
{
    const struct tier *tier = server->broker != NULL ? server->broker->tier : NULL;
    for (int32_t i = 0; tier != NULL && i < tier->metadata->topic_partitions; i++) {
        tier->metadata->partitions[i]->next_request_ms = env_now_ms(server->broker->env) + 1000;
    }
    return true;
}

/* A follower loses its only segment, and keeps a producer snapshot from the middle of it. It
 * repairs the offsets from that snapshot on at once. It restores the earlier ones only when it has
 * read that they are not remote. */
static void repair_segment_in_two_steps(struct simulation *run)
{
    AWAIT(run, partition_of(run)->isr.count == 3);
    struct server *follower = &run->servers[partition_of(run)->leader % 3];
    AWAIT(run, has_committed(follower, 1));
    server_stop(follower);
    AWAIT(run, follower->broker == NULL);
    AWAIT(run, is_online(follower));
    int64_t later_offset = log_end(replica_on(follower)->log) + 1;
    AWAIT(run, has_committed(follower, later_offset + 50));
    int64_t end_offset = replica_on(follower)->high_watermark;
    server_crash(follower, SIM_KILL);
    faults_remove_segment(follower, TOPIC, 0, later_offset, end_offset);

    AWAIT(run, delay_remote_metadata(follower) && has_committed(follower, end_offset) &&
                   log_local_start(replica_on(follower)->log) > 0 &&
                   is_intact_from(follower, log_local_start(replica_on(follower)->log)));
    if (faults_flip_resolved(run)) {
        report_violation(&run->status, "a removed segment counts as repaired without its start");
    }
    AWAIT(run, is_intact_from(follower, 0) && faults_flip_resolved(run));
}

static struct server *active_controller(struct simulation *run, const struct server *except)
{
    return ARRAY_FIND(server, run->servers, run->server_count,
                      server != except && server->broker != NULL &&
                          server->broker->controller != NULL &&
                          controller_active(server->broker->controller));
}

static int64_t unclean_elections_of(const struct server *server)
{
    return server->broker->env->counters->totals[METRIC_UNCLEAN_ELECTIONS];
}

/* A controller is paused while it waits for more candidates of an unclean election. Its successor
 * holds that election and crashes. The paused one then resumes, and repeats the election. */
static void repeat_election_after_pause(struct simulation *run)
{
    enum { PAUSE_SECONDS = 30 };
    AWAIT(run, partition_of(run)->isr.count == 3);
    struct server *leader = &run->servers[partition_of(run)->leader - 1];
    struct server *winner = &run->servers[leader->id % 3];
    run_for_seconds(run, 1);
    kill_for_good(winner);
    kill_for_good(&run->servers[winner->id % 3]);
    AWAIT(run, partition_of(run)->leader == leader->id && partition_of(run)->isr.count == 1);
    kill_for_good(leader);
    AWAIT(run, partition_of(run)->leader < 0);
    server_keep_down(winner, sim_now_us(run->sim));
    AWAIT(run, winner->ready);
    run_for_seconds(run, 3);

    struct server *paused = NULL;
    AWAIT(run, (paused = active_controller(run, NULL)) != NULL && partition_of(run)->leader < 0);
    int64_t elections = unclean_elections_of(paused);
    sim_node_stall(paused->node, PAUSE_SECONDS * US_PER_SECOND);
    run_for_seconds(run, PAUSE_SECONDS - 1);
    struct server *successor = NULL;
    AWAIT(run, (successor = active_controller(run, paused)) != NULL &&
                   partition_of(run)->leader == winner->id);
    kill_for_good(successor);
    AWAIT(run, unclean_elections_of(paused) > elections);
    run_for_seconds(run, 1);
}

static const struct script scripts[] = {
    {.name = "lost-start",
     .servers = 1,
     .has_producer = true,
     .segment_ms = 500,
     .topic_configs = {{"remote.storage.enable", "true"}, {BACKUP_TARGET, "1000"}},
     .run = lose_start_of_restore_point},
    {.name = "two-step-repair",
     .servers = 3,
     .has_producer = true,
     .segment_ms = WEEK_MS,
     .topic_configs = {{"remote.storage.enable", "true"}},
     .run = repair_segment_in_two_steps},
    {.name = "paused-controller",
     .servers = 6,
     .segment_ms = WEEK_MS,
     .topic_configs = {{"unclean.leader.election.enable", "true"}, {"min.insync.replicas", "1"}},
     .run = repeat_election_after_pause},
};

const struct script *script_find(const char *name)
{
    return ARRAY_FIND(script, scripts, ARRAY_LENGTH(scripts), strcmp(script->name, name) == 0);
}

void script_prepare(struct simulation *run)
{
    run->tiering->history_ms = WEEK_MS;
    FOR_EACH_MUTABLE(topic, run->topics, run->topic_count) {
        topic->segment_ms = run->script->segment_ms;
        topic->segment_index_bytes = 10 << 20;
    }
}

void script_run(struct simulation *run, bool (*check_invariants)(void *run))
{
    check_invariants_of = check_invariants;
    run->script->run(run);
}
