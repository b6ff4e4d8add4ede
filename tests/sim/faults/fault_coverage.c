/* Fault coverage: counts each kind of fault by the cluster's phase (starting, electing, ...) at the
 * time of injection. */
#include <stdio.h>

#include "broker/server/server_internal.h"
#include "broker/quorum/quorum_internal.h"
#include "tests/sim/simulation.h"

static unsigned server_phases(const struct simulation *run)
{
    unsigned phases = 0;
    for (int i = 0; i < run->server_count; i++) {
        const struct server *server = &run->servers[i];
        const struct quorum *quorum = server->broker != NULL ? server->broker->quorum : NULL;
        phases |= server->broker == NULL ? 1U << PHASE_DOWN : 0;
        phases |= server->broker != NULL && !server->ready ? 1U << PHASE_STARTING : 0;
        phases |= server->stopping ? 1U << PHASE_STOPPING : 0;
        phases |= sim_node_stalled(server->node) ? 1U << PHASE_STALLED : 0;
        if (quorum != NULL && server->is_controller && quorum_leader(quorum) < 0) {
            phases |= 1U << PHASE_ELECTING;
        }
        if (quorum != NULL && quorum->download.active) {
            phases |= 1U << PHASE_SNAPSHOT;
        }
    }
    return phases;
}

static unsigned partition_phases(const struct simulation *run)
{
    struct checker_partition_health found = checker_partition_health(run->checker);
    return (found.leaderless ? 1U << PHASE_LEADERLESS : 0) |
           (found.under_replicated ? 1U << PHASE_SHRUNK_ISR : 0) |
           (found.reassigning ? 1U << PHASE_REASSIGNING : 0);
}

static unsigned group_phases(const struct simulation *run)
{
    bool rebalancing = false;
    for (int i = 0; !run->quorum_only && i < GROUP_MEMBERS; i++) {
        rebalancing = rebalancing || run->group[i].generation < 0 ||
                      run->group[i].generation != run->group[0].generation;
    }
    return rebalancing ? 1U << PHASE_REBALANCING : 0;
}

void count_fault(struct simulation *run, enum fault fault)
{
    unsigned phases = server_phases(run) | partition_phases(run) | group_phases(run);
    run->stats->faults[fault]++;
    if (phases == 0) {
        phases = 1U << PHASE_QUIET;
    }
    for (int i = 0; i < PHASES; i++) {
        run->stats->faults_by_phase[fault][i] += (phases >> i) & 1;
    }
}

const char *fault_name(enum fault fault)
{
    static const char *const names[] = {
#define X(name, text) text,
        FAULT_TABLE(X)
#undef X
    };
    return names[fault];
}

static const char *phase_name(int phase)
{
    static const char *const names[] = {
#define X(name, text) text,
        PHASE_TABLE(X)
#undef X
    };
    return names[phase];
}

/* Returns false if `fault` can never be injected in this cluster phase, so that the coverage report
 * does not expect that combination. Bit flips have their own schedule, which aims at no phase. */
static bool possible(enum fault fault, enum phase phase)
{
    static const unsigned never = 1U << PHASE_QUIET | 1U << PHASE_STARTING | 1U << PHASE_STOPPING |
                                  1U << PHASE_STALLED | 1U << PHASE_LEADERLESS |
                                  1U << PHASE_SNAPSHOT;
    return fault != FAULT_FLIP || (never & (1U << phase)) == 0;
}

bool phase_report(const struct run_stats *t)
{
    int missed = 0;
    printf("%-21s", "fault / phase");
    for (int p = 0; p < PHASES; p++) {
        printf(" %11s", phase_name(p));
    }
    for (int i = 0; i < FAULTS; i++) {
        printf("\n%-21s", fault_name((enum fault)i));
        for (int p = 0; p < PHASES; p++) {
            bool expected = possible((enum fault)i, (enum phase)p);
            missed += expected && t->faults_by_phase[i][p] == 0;
            if (expected || t->faults_by_phase[i][p] > 0) {
                printf(" %11llu", (unsigned long long)t->faults_by_phase[i][p]);
            } else {
                printf(" %11s", "-");
            }
        }
    }
    printf("\npossible fault and phase combinations not covered: %d\n", missed);
    return missed == 0;
}
