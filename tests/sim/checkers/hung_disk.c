/* Hangs or slows disks, in a run without other faults, and checks the reaction on default timeouts.
 *
 * - A replica whose disk blocks its writes leaves the ISR within 10 s, unless the ISR needs it. The
 *   high watermark does not wait for it, and it does not return while its disk hangs or just after.
 * - A broker stops accepting writes for a partition that it has lost.
 * - No ISR falls below min.insync.replicas, and replicas on healthy disks stay in theirs.
 * - A slow disk never counts as hung. */
#include "broker/server/hung_disks.h"
#include "broker/server/server_internal.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/simulation.h"

enum { WARM_UP_MS = 8000, HANG_MS = 22000, AFTER_HANG_MS = 4000, SLOW_SYNC_US = 2000000 };
enum { FAILOVER_MAX_MS = 10000, REDIRECT_MAX_MS = 5000, WATERMARK_MAX_MS = 5000 };

enum scenario { WHOLE_NODE, CONTROLLER_NODE, DATA_ONLY, EVERY_BROKER, SLOW_SYNCS, SCENARIOS };

/* Each time is that at which a condition began to hold, or 0. */
struct partition_history {
    int64_t blocked_ms;
    int64_t stale_leader_ms;
    int64_t waiting_ms;
    int64_t high_watermark;
    bool was_in_full_isr;
    bool was_removed;
};

struct hung_disk_checker {
    struct simulation *run;
    enum scenario scenario;
    struct server *victim;
    bool is_hanging;
    bool (*check_invariants)(void *run);
    struct partition_history parts[PARTS_MAX];
};

static struct server *active_controller(struct simulation *run)
{
    for (int i = 0; i < run->server_count; i++) {
        if (run->servers[i].ready && controller_active(run->servers[i].broker->controller)) {
            return &run->servers[i];
        }
    }
    return NULL;
}

static bool has_lasted(const struct hung_disk_checker *c, bool holds, int64_t *since_ms,
                       int64_t limit_ms)
{
    int64_t now_ms = sim_now_us(c->run->sim) / 1000;
    *since_ms = !holds ? 0 : *since_ms != 0 ? *since_ms : now_ms;
    return holds && now_ms - *since_ms > limit_ms;
}

static bool is_watermark_stuck(struct hung_disk_checker *c, struct partition_history *history,
                               const struct replica *leader)
{
    int64_t previous = history->high_watermark;
    history->high_watermark = leader != NULL ? replica_high_watermark(leader) : -1;
    bool waits = leader != NULL && history->was_removed && history->high_watermark == previous &&
                 previous < log_end(replica_log(leader));
    return has_lasted(c, waits, &history->waiting_ms, WATERMARK_MAX_MS);
}

/* Returns a description of the violation, or NULL. `state` is the newest committed one. */
static const char *check_replica(struct hung_disk_checker *c, struct partition_history *history,
                                 const struct replica *replica, const struct image_partition *state)
{
    const struct log *log = replica_log(replica);
    bool in_isr = ids_contain(state->isr, c->victim->id);
    bool is_on_hung_disk =
        c->scenario != DATA_ONLY || replica_dir(replica) != server_metadata_dir(c->victim->broker);
    history->was_removed = history->was_removed || !in_isr;
    if (state->leader < 0 || state->isr.count < c->run->config.min_insync) {
        return "fell below min.insync.replicas";
    }
    if (exempt(EXEMPT_NO_FAILOVER_EXPECTED,
               c->scenario == EVERY_BROKER || c->scenario == SLOW_SYNCS)) {
        return NULL;
    }
    if (in_isr && history->was_removed) {
        return "got the hung replica back too early";
    }
    if (!in_isr && !is_on_hung_disk) {
        return "lost a replica on a healthy disk";
    }
    bool blocks = c->is_hanging && in_isr && state->isr.count > c->run->config.min_insync &&
                  is_on_hung_disk && log_durable_end(log) < log_assigned_end(log);
    if (has_lasted(c, blocks, &history->blocked_ms, FAILOVER_MAX_MS)) {
        return "still waits for the hung replica";
    }
    bool is_stale =
        state->leader != c->victim->id && replica_check(replica, -1, true) == KAFKA_NONE;
    if (has_lasted(c, is_stale, &history->stale_leader_ms, REDIRECT_MAX_MS)) {
        return "is still served by its former leader";
    }
    const struct replica *leader = server_find_replica(
        &c->run->servers[state->leader - 1], replica_topic(replica), replica_partition(replica));
    return is_watermark_stuck(c, history, leader) ? "commits nothing without the hung replica"
                                                  : NULL;
}

static const struct image *newest_image(const struct simulation *run)
{
    const struct image *newest = NULL;
    for (int i = 0; i < run->server_count; i++) {
        const struct image *image = run->servers[i].broker->image;
        newest = newest == NULL || image_offset(image) > image_offset(newest) ? image : newest;
    }
    return newest;
}

static void check_partition(struct hung_disk_checker *c, int part)
{
    int32_t index = 0;
    const char *name = simulation_topic_of(c->run, part, &index)->name;
    const struct replica *replica = server_find_replica(c->victim, name, index);
    const struct image_partition *state =
        replica != NULL ? image_partition_of(newest_image(c->run), replica_topic_id(replica), index)
                        : NULL;
    struct partition_history *history = &c->parts[part];
    history->was_in_full_isr =
        history->was_in_full_isr || (state != NULL && state->isr.count == c->run->replicas);
    const char *violation = state != NULL && history->was_in_full_isr
                                ? check_replica(c, history, replica, state)
                                : NULL;
    if (violation != NULL) {
        report_violation(&c->run->status, "disk of server %d, scenario %d: %s-%d %s", c->victim->id,
                         (int)c->scenario, name, index, violation);
    }
}

static bool check_all(void *ctx)
{
    struct hung_disk_checker *c = ctx;
    for (int part = 0; part < client_history_partition_count(c->run->history); part++) {
        check_partition(c, part);
    }
    for (int i = 0; c->scenario == SLOW_SYNCS && i < c->victim->broker->all_dir_count; i++) {
        if (hung_disks_has_dir(c->victim->broker, i)) {
            report_violation(&c->run->status, "the slow disk of server %d counts as hung",
                             c->victim->id);
        }
    }
    return c->check_invariants(c->run);
}

static void set_sync_latency(struct server *server, int64_t max_us)
{
    const struct sim_latency latency = {.min_us = max_us / 2, .max_us = max_us};
    sim_disk_latency(server->node, SIM_SYNC, latency);
    sim_disk_latency(server->node, SIM_SYNC_ALL, latency);
}

static void inject(struct hung_disk_checker *c)
{
    struct simulation *run = c->run;
    unsigned ops = faults_choose_hung_operations(run);
    count_fault(run, FAULT_DISK_STALL);
    for (int i = 0; i < run->broker_count; i++) {
        struct server *server = &run->servers[i];
        if (server == c->victim && c->scenario == SLOW_SYNCS) {
            set_sync_latency(server, SLOW_SYNC_US);
        } else if (server == c->victim || c->scenario == EVERY_BROKER) {
            sim_disk_hang(server->node, ops, c->scenario == DATA_ONLY ? "/data/b" : NULL,
                          HANG_MS * INT64_C(1000));
        }
    }
}

void hung_disk_run(struct simulation *run, bool (*check_invariants)(void *run))
{
    struct hung_disk_checker checker = {.run = run,
                                        .scenario = (enum scenario)(run->seed % SCENARIOS),
                                        .victim =
                                            &run->servers[random_below(run, run->broker_count)],
                                        .is_hanging = true,
                                        .check_invariants = check_invariants};
    if (sim_run_until(run->sim, check_invariants, run, WARM_UP_MS, 0)) {
        return;
    }
    struct server *controller = active_controller(run);
    if (checker.scenario == CONTROLLER_NODE && controller != NULL && controller->is_broker) {
        checker.victim = controller;
    }
    inject(&checker);
    if (!sim_run_until(run->sim, check_all, &checker, HANG_MS, 0)) {
        checker.is_hanging = false;
        set_sync_latency(checker.victim, 1000);
        sim_run_until(run->sim, check_all, &checker, AFTER_HANG_MS, 0);
    }
}
