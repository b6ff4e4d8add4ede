/* What strikes: one fault at a time, at random gaps, of the kinds this universe has drawn. */
#include "common/base/assert.h"
#include "tests/sim/simulation.h"

enum { OPS_NEAR = 60, OPS_FAR = 1500, STALL_MAX_MS = 1500, BLOCK_MAX_MS = 4000 };
enum { TEMPTED_MAX_US = 15000, FETCHING_MAX_US = 10000 };
enum { WALL_JUMP_MAX_MS = 59 * 60 * 1000, DRIFT_MAX_PPM = 500, DRIFT_WILD_PPM = 100000 };
enum { ALL_BUT_ONE_PERCENT = 30 };

/* These count when they come. */
static const unsigned WAITING = 1U << FAULT_WIPE | 1U << FAULT_FLIP | 1U << FAULT_HUNT |
                                1U << FAULT_STORM | 1U << FAULT_ROLLING | 1U << FAULT_AT_OP |
                                1U << FAULT_FULL | 1U << FAULT_WRITE_ERROR |
                                1U << FAULT_SYNC_ERROR | 1U << FAULT_READ_ERROR;

static struct server *any_server(struct universe *u)
{
    return &u->servers[universe_below(u, u->server_count)];
}

static void unblock(void *ctx)
{
    struct actor *actor = ctx;
    struct universe *u = actor->universe;
    for (int i = 0; i < u->server_count; i++) {
        sim_partition(actor->node, u->servers[i].node, false);
    }
}

static void block_some(struct universe *u)
{
    if (u->actor_count == 0) {
        return;
    }
    struct actor *actor = u->actors[universe_below(u, u->actor_count)];
    struct server *server = any_server(u);
    if (universe_chance(u, 70)) {
        sim_block(actor->node, server->node, true);
    }
    if (universe_chance(u, 70)) {
        sim_block(server->node, actor->node, true);
    }
    sim_at(u->sim, sim_now_us(u->sim) + universe_below(u, BLOCK_MAX_MS * 1000), unblock, actor);
}

static void reset_some(struct universe *u)
{
    struct server *server = any_server(u);
    for (int i = 0; i < u->actor_count; i++) {
        if (universe_chance(u, 50)) {
            sim_reset(u->actors[i]->node, server->node);
        }
    }
}

static void stall(struct universe *u, struct server *server, enum fault fault)
{
    int64_t for_us = universe_below(u, STALL_MAX_MS * 1000);
    int64_t until_us = sim_now_us(u->sim) + for_us;
    u->trouble_us = until_us > u->trouble_us ? until_us : u->trouble_us;
    if (fault == FAULT_STALL) {
        sim_node_stall(server->node, for_us);
    } else {
        sim_disk_stall(server->node, for_us);
    }
}

/* All stand still but one, and that one loses power: who comes back first knows the least. */
static void stall_all_but(struct universe *u, struct server *server)
{
    for (int i = 0; i < u->server_count; i++) {
        if (&u->servers[i] != server && u->servers[i].broker != NULL) {
            stall(u, &u->servers[i], FAULT_STALL);
        }
    }
    phase_struck(u, FAULT_POWER_CUT);
    server_crash(server, SIM_POWER_CUT);
}

/* Mostly what a quartz does, at times what no quartz does. */
static void drift(struct universe *u)
{
    int64_t most_ppm = universe_chance(u, 70) ? DRIFT_MAX_PPM : DRIFT_WILD_PPM;
    sim_node_drift(any_server(u)->node, universe_below(u, 2 * most_ppm) - most_ppm);
}

/* What a server itself feels. */
static void strike_server(struct universe *u, struct server *server, enum fault fault)
{
    int64_t near = universe_chance(u, 70) ? OPS_NEAR : OPS_FAR;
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
    case FAULT_AT_OP:
        server_crash_at_op(server, (uint64_t)universe_below(u, near) + 1,
                           (enum sim_crash)universe_below(u, 3), FAULT_AT_OP);
        break;
    case FAULT_STOP:
        server_stop(server);
        break;
    case FAULT_STALL:
    case FAULT_DISK_STALL:
        if (fault == FAULT_STALL && u->server_count > 1 && u->wiped == NULL &&
            universe_chance(u, ALL_BUT_ONE_PERCENT)) {
            stall_all_but(u, server);
        } else {
            stall(u, server, fault);
        }
        break;
    case FAULT_FULL:
    case FAULT_WRITE_ERROR:
    case FAULT_SYNC_ERROR:
    case FAULT_READ_ERROR:
        faults_disk(u, server, fault);
        break;
    default:
        break;
    }
}

/* What all servers feel, or their connections. */
static void strike_many(struct universe *u, enum fault fault)
{
    switch (fault) {
    case FAULT_APART:
        faults_apart(u);
        break;
    case FAULT_SLOW:
        faults_slow(u);
        break;
    case FAULT_STORM:
        faults_storm(u);
        break;
    case FAULT_ROLLING:
        faults_roll(u);
        break;
    case FAULT_BLACKOUT:
        faults_blackout(u);
        break;
    case FAULT_HUNT:
        faults_hunt(u);
        break;
    default:
        break;
    }
}

static void strike(struct universe *u, enum fault fault)
{
    struct server *server = any_server(u);
    switch (fault) {
    case FAULT_RESET:
        reset_some(u);
        break;
    case FAULT_BLOCK:
        block_some(u);
        break;
    case FAULT_WALL_JUMP:
        sim_node_wall_offset(server->node,
                             universe_below(u, 2 * WALL_JUMP_MAX_MS) - WALL_JUMP_MAX_MS);
        break;
    case FAULT_DRIFT:
        drift(u);
        break;
    case FAULT_CUT:
        faults_cut(u);
        break;
    case FAULT_WIPE:
        faults_wipe(u);
        break;
    case FAULT_FLIP:
        faults_flip(u);
        break;
    case FAULT_APART:
    case FAULT_SLOW:
    case FAULT_STORM:
    case FAULT_ROLLING:
    case FAULT_BLACKOUT:
    case FAULT_HUNT:
        if (!faults_spare(u, NULL)) {
            strike_many(u, fault);
        }
        break;
    default:
        if (!faults_spare(u, server)) {
            strike_server(u, server, fault);
        }
        break;
    }
}

static void strike_after(void *ctx)
{
    struct universe *u = ctx;
    struct server *server = any_server(u);
    if (!u->calm && !faults_spare(u, server)) {
        phase_struck(u, FAULT_AFTER_REQUEST);
        server_crash(server, universe_chance(u, 50) ? SIM_POWER : SIM_POWER_CUT);
    }
}

void faults_tempt(struct universe *u)
{
    if (!u->calm && (u->fault_kinds & (1U << FAULT_AFTER_REQUEST)) && universe_chance(u, 15)) {
        int64_t most_us = universe_chance(u, 70) ? TEMPTED_MAX_US : 10 * TEMPTED_MAX_US;
        sim_at(u->sim, sim_now_us(u->sim) + universe_below(u, most_us), strike_after, u);
    }
}

/* One of this universe's kinds. */
static void strike_some(void *ctx)
{
    struct universe *u = ctx;
    /* server.c draws the one at every start, faults_tempt the other. */
    unsigned here = u->fault_kinds & ~(1U << FAULT_AT_START | 1U << FAULT_AFTER_REQUEST);
    enum fault fault = FAULTS;
    if (u->calm) {
        return;
    }
    ASSERT(here != 0);
    while (fault == FAULTS || (here & (1U << fault)) == 0) {
        fault = (enum fault)universe_below(u, FAULTS);
    }
    if ((WAITING & (1U << fault)) == 0) {
        phase_struck(u, fault);
    }
    strike(u, fault);
}

static void next_fault(void *ctx)
{
    struct universe *u = ctx;
    strike_some(u);
    if (!u->calm) {
        sim_at(u->sim, sim_now_us(u->sim) + universe_below(u, 2000 * u->fault_gap_ms), next_fault,
               u);
    }
}

void faults_fetching(struct universe *u)
{
    if (!u->calm && u->fault_kinds != 0 && universe_chance(u, 50)) {
        sim_at(u->sim, sim_now_us(u->sim) + universe_below(u, FETCHING_MAX_US), strike_some, u);
    }
}

/* Each universe has some kinds only, so that every mixture comes up; one in twelve has none. */
void faults_begin(struct universe *u)
{
    u->fault_gap_ms = 100 + universe_below(u, 1500);
    u->fault_kinds = (unsigned)universe_below(u, 1 << FAULTS) | (1U << universe_below(u, 3));
    if (u->quorum_only) {
        u->hunt_us = INT64_MAX;
    } else if (u->server_count == 1) {
        u->fault_kinds &= (1U << FAULT_APART) - 1;
    }
    if (u->blackouts) {
        u->fault_kinds = 1U << FAULT_BLACKOUT;
        u->fault_gap_ms = 1000 + universe_below(u, 2000);
    } else if (universe_chance(u, 8)) {
        u->fault_kinds = 0;
        return;
    }
    sim_at(u->sim, sim_now_us(u->sim) + universe_below(u, 2000 * u->fault_gap_ms), next_fault, u);
}

void faults_end(struct universe *u)
{
    for (int i = 0; i < u->server_count; i++) {
        server_crash_at_op(&u->servers[i], 0, SIM_KILL, FAULT_AT_OP);
        sim_node_wall_offset(u->servers[i].node, 0);
        sim_node_drift(u->servers[i].node, 0);
    }
    for (int i = 0; i < u->actor_count; i++) {
        unblock(u->actors[i]);
    }
    faults_disk_end(u);
    faults_flip_end(u);
    faults_reconnect(u);
}
