/* Fills one broker's disk, in a run without other faults, and checks that it leaves each ISR that
 * it stalls within a few seconds and stays out for the rest of the leader epoch.
 *
 * The space that is reserved for the metadata log remains, so that the broker is not fenced. */
#include "broker/server/server_internal.h"
#include "common/base/mem.h"
#include "tests/sim/simulation.h"

enum { FILLER_BYTES = 8 << 20, FILL_AFTER_MS = 5000, FULL_MS = 14000, STALL_MAX_US = 8000000 };

struct follower_history {
    int32_t leader_epoch;
    int64_t stalled_since_us; /* 0 unless the follower is in the ISR and lacks records. */
    bool removed;
};

struct full_follower_checker {
    struct simulation *run;
    struct server *full;
    bool (*check_invariants)(void *run);
    struct follower_history parts[PARTS_MAX];
};

static void check_partition(struct full_follower_checker *c, int part)
{
    int32_t index = 0;
    const char *name = simulation_topic_of(c->run, part, &index)->name;
    struct follower_history *history = &c->parts[part];
    const struct replica *follower = server_find_replica(c->full, name, index);
    int32_t leader_id = follower != NULL ? replica_leader_id(follower) : -1;
    const struct replica *leader =
        leader_id > 0 ? server_find_replica(&c->run->servers[leader_id - 1], name, index) : NULL;
    if (leader == NULL || !log_dir_full(replica_dir(follower)) ||
        history->leader_epoch != replica_leader_epoch(follower)) {
        *history = (struct follower_history){
            .leader_epoch = leader != NULL ? replica_leader_epoch(follower) : -1};
        return;
    }
    int64_t now_us = sim_now_us(c->run->sim);
    bool in_isr = ids_contain(
        image_partition_of(c->full->broker->image, replica_topic_id(follower), index)->isr,
        c->full->id);
    history->removed = history->removed || (!in_isr && history->stalled_since_us > 0);
    if (in_isr && history->removed) {
        report_violation(&c->run->status, "server %d rejoined the ISR of %s-%d with a full disk",
                         c->full->id, name, index);
    } else if (!in_isr || log_end(replica_log(follower)) >= log_end(replica_log(leader))) {
        history->stalled_since_us = 0;
    } else if (history->stalled_since_us == 0) {
        history->stalled_since_us = now_us;
    } else if (now_us - history->stalled_since_us > STALL_MAX_US) {
        report_violation(&c->run->status, "the full disk of server %d has stalled %s-%d for %d s",
                         c->full->id, name, index, STALL_MAX_US / 1000000);
    }
}

static bool check_all(void *ctx)
{
    struct full_follower_checker *c = ctx;
    for (int part = 0; part < client_history_partition_count(c->run->history); part++) {
        check_partition(c, part);
    }
    return c->check_invariants(c->run);
}

void full_follower_run(struct simulation *run, bool (*check_invariants)(void *run))
{
    struct full_follower_checker checker = {.run = run,
                                            .full =
                                                &run->servers[random_below(run, run->broker_count)],
                                            .check_invariants = check_invariants};
    struct sim_node *node = checker.full->node;
    if (sim_run_until(run->sim, check_invariants, run, FILL_AFTER_MS, 0)) {
        return;
    }
    void *filler = mem_zalloc(FILLER_BYTES);
    sim_disk_put(node, "/data/filler", filler, FILLER_BYTES);
    mem_free(filler);
    sim_disk_limit(node, sim_disk_used(node) + log_reserved_bytes(FILLER_BYTES) / 2);
    count_fault(run, FAULT_FULL);
    sim_run_until(run->sim, check_all, &checker, FULL_MS, 0);
    sim_disk_remove(node, "/data/filler");
}
