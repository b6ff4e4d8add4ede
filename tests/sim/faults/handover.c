/* A phase of a handover lasts for milliseconds, so faults at random times would rarely meet it.
 *
 * Limits of the fault model:
 * - A request that competes with a handover is sent in the counted phase, and may arrive in a
 *   later one. A write that times out, or that a full disk or an isolated leader fails, may be
 *   duplicated with or without a handover. */
#include "tests/sim/faults/handover.h"

#include <stdio.h>

#include "broker/server/server_internal.h"
#include "tests/sim/workloads/acks_zero_producer.h"
#include "tests/sim/workloads/leader_moves.h"

/* A long fault may outlast either bound of the pause. */
enum { SHORT_MAX_MS = 600, LONG_MIN_MS = 2000, LONG_MAX_MS = 4500 };
/* Keeps one shutdown's handovers from stopping every server. */
enum { GAP_US = 20000 };

enum { BACKOFF_FAULTS = 3 /* That phase is the rarest, and lasts for seconds. */ };

enum party { LEADER, SUCCESSOR, THIRD, CONTROLLER, PARTIES };

struct handover_faults {
    struct simulation *run;
    struct actor *mover;
    int64_t next_us;
    /* The handover at which the next fault is aimed. */
    enum handover_phase phase;
    struct uuid topic_id;
    int32_t partition;
    struct server *parties[PARTIES]; /* NULL if there is none. */
};

/* Returns false if the fault is impossible now. `detail` is explained at each function. */
typedef bool inject_fault(struct handover_faults *self, struct server *server, int detail);

static int64_t draw_duration_us(struct simulation *run)
{
    int64_t for_ms = random_chance(run, 40)
                         ? 1 + random_below(run, SHORT_MAX_MS)
                         : LONG_MIN_MS + random_below(run, LONG_MAX_MS - LONG_MIN_MS);
    faults_extend_until(run, sim_now_us(run->sim) + 1000 * for_ms);
    return 1000 * for_ms;
}

/* `kinds` has a bit for each enum fault to choose from. */
static bool fail_server(struct handover_faults *self, struct server *server, int kinds)
{
    enum fault fault;
    do {
        fault = (enum fault)random_below(self->run, FAULTS);
    } while ((kinds >> fault & 1) == 0);
    faults_inject(self->run, server, fault);
    return true;
}

/* Chooses from the seed's own kinds of fault, except for `excluded`. */
static bool fail_otherwise(struct handover_faults *self, struct server *server, int excluded)
{
    int kinds = (int)self->run->fault_kinds & ~excluded;
    return kinds != 0 && fail_server(self, server, kinds);
}

enum stall { STALL_PROCESS, STALL_DISK_BRIEFLY, STALL_DISK, STALL_METADATA };

static bool stall(struct handover_faults *self, struct server *server, int what)
{
    int64_t for_us = draw_duration_us(self->run);
    if (what == STALL_PROCESS) {
        sim_node_stall(server->node, for_us);
    } else if (what == STALL_DISK_BRIEFLY) {
        sim_disk_stall(server->node, for_us / 4);
    } else {
        sim_disk_hang(server->node, faults_choose_hung_operations(self->run),
                      what == STALL_METADATA ? QUORUM_TOPIC : NULL, for_us);
    }
    return true;
}

/* The packets for the party `to` arrive when the fault ends, unless their connection is gone. */
static bool block_path(struct handover_faults *self, struct server *from, int to)
{
    if (self->parties[to] == NULL || self->parties[to] == from) {
        return false;
    }
    faults_block_path(from, self->parties[to], draw_duration_us(self->run));
    return true;
}

/* Loses what is in flight between the server and the party `other`. */
static bool lose_packets(struct handover_faults *self, struct server *server, int other)
{
    enum { CONTROLLER_PORT = 9093 };
    const struct server *peer = self->parties[other];
    if (peer == NULL || peer == server) {
        return false;
    }
    if (random_chance(self->run, 50)) {
        sim_reset(server->node, peer->node);
    } else {
        sim_strand(server->node, peer->node, CONTROLLER_PORT,
                   (enum sim_stranding)random_below(self->run, SIM_STRANDINGS));
    }
    return true;
}

static bool compete(struct handover_faults *self, struct server *server, int request)
{
    (void)server;
    return leader_moves_request(self->mover, (enum move_request)request, &self->topic_id,
                                self->partition);
}

enum {
    CRASHES = 1 << FAULT_KILL | 1 << FAULT_POWER | 1 << FAULT_POWER_CUT,
    IO_ERRORS = 1 << FAULT_WRITE_ERROR | 1 << FAULT_SYNC_ERROR | 1 << FAULT_READ_ERROR,
    SELF_TIMED = 1 << FAULT_AT_START | 1 << FAULT_AFTER_REQUEST | 1 << FAULT_FLIP
};

static const struct aimed_fault {
    const char *name;
    int weight; /* Higher for the faults that prolong a pause, and for the rarely possible. */
    enum party party;
    inject_fault *inject;
    int detail;
} aimed_faults[] = {
    {"leader-crash", 1, LEADER, fail_server, CRASHES},
    {"leader-stop", 1, LEADER, fail_server, 1 << FAULT_STOP},
    {"leader-pause", 1, LEADER, stall, STALL_PROCESS},
    {"leader-slow-disk", 1, LEADER, stall, STALL_DISK_BRIEFLY},
    {"leader-hung-disk", 1, LEADER, stall, STALL_DISK},
    {"leader-full-disk", 1, LEADER, fail_server, 1 << FAULT_FULL},
    {"leader-io-error", 1, LEADER, fail_server, IO_ERRORS},
    {"leader-late-metadata", 2, LEADER, stall, STALL_METADATA},
    {"successor-crash", 1, SUCCESSOR, fail_server, CRASHES},
    {"successor-stop", 1, SUCCESSOR, fail_server, 1 << FAULT_STOP},
    {"successor-pause", 1, SUCCESSOR, stall, STALL_PROCESS},
    {"successor-slow-disk", 1, SUCCESSOR, stall, STALL_DISK_BRIEFLY},
    {"successor-hung-disk", 1, SUCCESSOR, stall, STALL_DISK},
    {"successor-full-disk", 1, SUCCESSOR, fail_server, 1 << FAULT_FULL},
    {"successor-io-error", 1, SUCCESSOR, fail_server, IO_ERRORS},
    {"successor-late-metadata", 1, SUCCESSOR, stall, STALL_METADATA},
    {"successor-cut-link", 2, SUCCESSOR, block_path, LEADER},
    {"third-hung-disk", 1, THIRD, stall, STALL_DISK},
    {"third-cut-link", 2, LEADER, block_path, THIRD},
    {"controller-crash", 1, CONTROLLER, fail_server, CRASHES},
    {"controller-stop", 1, CONTROLLER, fail_server, 1 << FAULT_STOP},
    {"controller-pause", 1, CONTROLLER, stall, STALL_PROCESS},
    {"controller-hung-disk", 1, CONTROLLER, stall, STALL_DISK},
    {"controller-full-disk", 1, CONTROLLER, fail_server, 1 << FAULT_FULL},
    {"delayed-request", 4, LEADER, block_path, CONTROLLER},
    {"delayed-response", 3, CONTROLLER, block_path, LEADER},
    {"lost-request-or-response", 2, LEADER, lose_packets, CONTROLLER},
    {"other-preferred-leader", 2, LEADER, compete, MOVE_PREFER},
    {"forced-election", 2, LEADER, compete, MOVE_FORCE},
    {"leader-removal", 2, LEADER, compete, MOVE_REMOVE_LEADER},
    {"follower-removal", 3, LEADER, compete, MOVE_REMOVE_FOLLOWER},
    {"cancellation", 5, LEADER, compete, MOVE_CANCEL},
    {"deletion", 10, LEADER, compete, MOVE_DELETE},
    {"any-other-fault", 2, LEADER, fail_otherwise, CRASHES | IO_ERRORS | SELF_TIMED},
};
enum { AIMED_FAULTS = sizeof aimed_faults / sizeof aimed_faults[0] };

static const struct {
    const char *name;
    int percent;
} phases[] = {
#define X(name, text, percent) {text, percent},
    HANDOVER_PHASE_TABLE(X)
#undef X
};

static const char *const stat_names[] = {
#define X(name, text) text,
    HANDOVER_STAT_TABLE(X)
#undef X
};

static uint64_t stat_counts[HANDOVER_STATS];
static uint64_t fault_counts[AIMED_FAULTS][HANDOVER_PHASES];

enum handover_phase handover_phase_of(const struct handover *handover)
{
    static const enum handover_phase by_state[] = {
        [HANDOVER_BACKING_OFF] = HANDOVER_PHASE_BACKING_OFF,
        [HANDOVER_QUEUED] = HANDOVER_PHASE_QUEUED,
        [HANDOVER_CATCHING_UP] = HANDOVER_PHASE_CATCHING_UP,
        [HANDOVER_DRAINING] = HANDOVER_PHASE_DRAINING,
        [HANDOVER_COMMITTING] = HANDOVER_PHASE_COMMITTING,
        [HANDOVER_ABORTING] = HANDOVER_PHASE_ABORTING};
    return handover != NULL ? by_state[handover->state] : HANDOVER_PHASES;
}

static const struct aimed_fault *draw_fault(struct simulation *run)
{
    int64_t rest = random_below(run, ARRAY_SUM(int, row, aimed_faults, AIMED_FAULTS, row->weight));
    const struct aimed_fault *fault = aimed_faults;
    for (; rest >= fault->weight; fault++) {
        rest -= fault->weight;
    }
    return fault;
}

static void inject(void *ctx)
{
    enum { DRAWS_MAX = 8 };
    struct handover_faults *self = ctx;
    struct simulation *run = self->run;
    self->parties[CONTROLLER] = checker_leader(run->checker, 0);
    for (int i = 0; i < DRAWS_MAX && !run->recovering && !faults_is_protected(run, NULL); i++) {
        const struct aimed_fault *fault = draw_fault(run);
        struct server *server = self->parties[fault->party];
        if (server != NULL && server->broker != NULL &&
            fault->inject(self, server, fault->detail)) {
            sim_note(run->sim, "handover fault: %s on server %d in phase %s", fault->name,
                     server->id, phases[self->phase].name);
            fault_counts[fault - aimed_faults][self->phase]++;
            return;
        }
    }
}

void handover_faults_begin(struct simulation *run)
{
    run->handover_faults =
        MEM_NEW(struct handover_faults, .run = run, .mover = leader_moves_new(run));
    simulation_add_actor(run, run->handover_faults->mover);
    simulation_add_actor(run, acks_zero_producer_new(run, LEADER_MOVES_TOPIC));
}

void handover_faults_on_phase(struct simulation *run, enum handover_phase phase,
                              const struct uuid *topic_id, const struct image_partition *partition)
{
    struct handover_faults *self = run->handover_faults;
    int64_t now_us = sim_now_us(run->sim);
    if (self == NULL || partition == NULL || partition->leader < 0 || run->fault_kinds == 0 ||
        (now_us < self->next_us && phases[phase].percent < 100) ||
        !random_chance(run, phases[phase].percent)) {
        return;
    }
    *self = (struct handover_faults){.run = run,
                                     .mover = self->mover,
                                     .next_us = now_us + random_below(run, GAP_US) + 1,
                                     .phase = phase,
                                     .topic_id = *topic_id,
                                     .partition = partition->partition,
                                     .parties[LEADER] = &run->servers[partition->leader - 1]};
    /* The first in-sync replica is the likely successor. */
    FOR_EACH(id, partition->replicas.ids, partition->replicas.count) {
        if (*id != partition->leader && ids_contain(partition->isr, *id)) {
            self->parties[self->parties[SUCCESSOR] == NULL ? SUCCESSOR : THIRD] =
                &run->servers[*id - 1];
        }
    }
    for (int i = 0; i < (phase == HANDOVER_PHASE_BACKING_OFF ? BACKOFF_FAULTS : 1); i++) {
        sim_at(run->sim, now_us, inject, self);
    }
}

void handover_count(enum handover_stat stat, bool has_occurred)
{
    stat_counts[stat] += has_occurred;
}

void handover_print_counts(void)
{
    printf("; handovers:");
    for (int i = 0; i < HANDOVER_STATS; i++) {
        printf(" %s %" PRIu64, stat_names[i], stat_counts[i]);
    }
}

bool handover_report_coverage(void)
{
    int missed = ARRAY_SUM(int, count, stat_counts, HANDOVER_STATS, *count == 0);
    printf("%-25s", "fault / handover phase");
    for (int p = 0; p < HANDOVER_PHASES; p++) {
        printf(" %11s", phases[p].name);
    }
    for (int i = 0; i < AIMED_FAULTS; i++) {
        printf("\n%-25s", aimed_faults[i].name);
        for (int p = 0; p < HANDOVER_PHASES; p++) {
            missed += fault_counts[i][p] == 0;
            printf(" %11" PRIu64, fault_counts[i][p]);
        }
    }
    printf("\nhandover situations and pairs of fault and phase not covered: %d\n", missed);
    return missed == 0;
}
