/* What is going on in a universe when a fault strikes. */
#include <stdio.h>

#include "broker/server/server_internal.h"
#include "broker/quorum/quorum_internal.h"
#include "tests/sim/simulation.h"

static unsigned of_servers(const struct universe *u)
{
    unsigned phases = 0;
    for (int i = 0; i < u->server_count; i++) {
        const struct server *server = &u->servers[i];
        const struct quorum *quorum = server->broker != NULL ? server->broker->quorum : NULL;
        phases |= server->broker == NULL ? 1U << PHASE_AWAY : 0;
        phases |= server->broker != NULL && !server->ready ? 1U << PHASE_STARTING : 0;
        phases |= server->stopping ? 1U << PHASE_STOPPING : 0;
        phases |= sim_node_stalled(server->node) ? 1U << PHASE_STALLED : 0;
        if (quorum != NULL && server->votes && quorum_leader(quorum) < 0) {
            phases |= 1U << PHASE_ELECTING;
        }
        if (quorum != NULL && quorum->download.active) {
            phases |= 1U << PHASE_SNAPSHOT;
        }
    }
    return phases;
}

static unsigned of_partitions(const struct universe *u)
{
    struct witness_partitions found = witness_partitions(u->witness);
    return (found.leaderless ? 1U << PHASE_LEADERLESS : 0) |
           (found.behind ? 1U << PHASE_BEHIND : 0) | (found.moving ? 1U << PHASE_MOVING : 0);
}

static unsigned of_group(const struct universe *u)
{
    bool apart = false;
    for (int i = 0; !u->quorum_only && i < GROUP_MEMBERS; i++) {
        apart =
            apart || u->group[i].generation < 0 || u->group[i].generation != u->group[0].generation;
    }
    return apart ? 1U << PHASE_REBALANCING : 0;
}

void phase_struck(struct universe *u, enum fault fault)
{
    unsigned phases = of_servers(u) | of_partitions(u) | of_group(u);
    u->tally->faults[fault]++;
    if (phases == 0) {
        phases = 1U << PHASE_QUIET;
    }
    for (int i = 0; i < PHASES; i++) {
        u->tally->struck[fault][i] += (phases >> i) & 1;
    }
}

/* ---- every kind in every phase ---- */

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

/* A bit flips while its process is away and, as with every lost disk, nothing else is wrong
 * (cluster.c). */
static bool possible(enum fault fault, enum phase phase)
{
    static const unsigned never = 1U << PHASE_QUIET | 1U << PHASE_STARTING | 1U << PHASE_STOPPING |
                                  1U << PHASE_STALLED | 1U << PHASE_LEADERLESS |
                                  1U << PHASE_SNAPSHOT;
    return fault != FAULT_FLIP || (never & (1U << phase)) == 0;
}

bool phase_report(const struct tally *t)
{
    int missed = 0;
    printf("%-18s", "struck while");
    for (int p = 0; p < PHASES; p++) {
        printf(" %11s", phase_name(p));
    }
    for (int i = 0; i < FAULTS; i++) {
        printf("\n%-18s", fault_name((enum fault)i));
        for (int p = 0; p < PHASES; p++) {
            bool expected = possible((enum fault)i, (enum phase)p);
            missed += expected && t->struck[i][p] == 0;
            if (expected || t->struck[i][p] > 0) {
                printf(" %11llu", (unsigned long long)t->struck[i][p]);
            } else {
                printf(" %11s", "-");
            }
        }
    }
    printf("\n%d kinds and phases that can meet never did\n", missed);
    return missed == 0;
}
