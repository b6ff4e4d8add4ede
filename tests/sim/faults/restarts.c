/* Servers that are started again and again: in a storm whoever has come back is killed soon, as by
 * a service manager that restarts what cannot live; in a rolling restart one server after the other
 * is stopped, each when the one before serves again, as by an operator with a new version. */
#include "tests/sim/simulation.h"

enum { STORM_MAX_MS = 8000, STORM_GAP_MAX_MS = 600, ROLL_POLL_MS = 50 };

static void storm_strikes(void *ctx)
{
    struct universe *u = ctx;
    int64_t now_us = sim_now_us(u->sim);
    struct server *server = u->stormed;
    if (u->calm || now_us >= u->storm_us) {
        return;
    }
    if (server == NULL) {
        server = &u->servers[universe_below(u, u->server_count)];
    }
    if (server->broker != NULL && !faults_spare(u, server)) {
        phase_struck(u, FAULT_STORM);
        server_crash(server, (enum sim_crash)universe_below(u, 3));
    }
    sim_at(u->sim, now_us + universe_below(u, STORM_GAP_MAX_MS * 1000), storm_strikes, u);
}

void faults_storm(struct universe *u)
{
    int64_t now_us = sim_now_us(u->sim);
    if (now_us >= u->storm_us) {
        u->storm_us = now_us + 1000 * (1 + universe_below(u, STORM_MAX_MS));
        u->stormed =
            universe_chance(u, 50) ? &u->servers[universe_below(u, u->server_count)] : NULL;
        storm_strikes(u);
    }
}

static void roll(void *ctx)
{
    struct universe *u = ctx;
    const struct server *last = u->rolled > 0 ? &u->servers[u->rolled - 1] : NULL;
    if (u->calm || u->rolled == u->server_count) {
        u->rolling = false;
        return;
    }
    struct server *next = &u->servers[u->rolled];
    bool back = last == NULL || (last->ready && !last->stopping);
    if (back && next->broker != NULL && !next->stopping && !faults_spare(u, next)) {
        phase_struck(u, FAULT_ROLLING);
        server_stop(next);
        u->rolled++;
    }
    sim_at(u->sim, sim_now_us(u->sim) + ROLL_POLL_MS * INT64_C(1000), roll, u);
}

void faults_roll(struct universe *u)
{
    if (!u->rolling) {
        u->rolling = true;
        u->rolled = 0;
        roll(u);
    }
}
