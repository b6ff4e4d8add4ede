/* Repeated restarts. A restart storm kills servers soon after they start, like a crash loop. A
 * rolling restart stops each server once the previous one is ready again, like an upgrade. */
#include "tests/sim/simulation.h"

enum { STORM_MAX_MS = 8000, STORM_GAP_MAX_MS = 600, ROLL_POLL_MS = 50 };

static void storm_step(void *ctx)
{
    struct simulation *run = ctx;
    int64_t now_us = sim_now_us(run->sim);
    struct server *server = run->storm_target;
    if (run->recovering || now_us >= run->storm_until_us) {
        return;
    }
    if (server == NULL) {
        server = &run->servers[random_below(run, run->server_count)];
    }
    if (server->broker != NULL && !faults_is_protected(run, server)) {
        count_fault(run, FAULT_STORM);
        server_crash(server, (enum sim_crash)random_below(run, 3));
    }
    sim_at(run->sim, now_us + random_below(run, STORM_GAP_MAX_MS * 1000), storm_step, run);
}

void faults_restart_storm(struct simulation *run)
{
    int64_t now_us = sim_now_us(run->sim);
    if (now_us >= run->storm_until_us) {
        run->storm_until_us = now_us + 1000 * (1 + random_below(run, STORM_MAX_MS));
        run->storm_target =
            random_chance(run, 50) ? &run->servers[random_below(run, run->server_count)] : NULL;
        storm_step(run);
    }
}

static void roll(void *ctx)
{
    struct simulation *run = ctx;
    const struct server *last = run->rolled > 0 ? &run->servers[run->rolled - 1] : NULL;
    if (run->recovering || run->rolled == run->server_count) {
        run->rolling = false;
        return;
    }
    struct server *next = &run->servers[run->rolled];
    bool back = last == NULL || server_is_absent(last) || (last->ready && !last->stopping);
    if (back && server_is_absent(next)) {
        run->rolled++;
    } else if (back && next->broker != NULL && !next->stopping && !faults_is_protected(run, next)) {
        count_fault(run, FAULT_ROLLING);
        server_stop(next);
        run->rolled++;
    }
    sim_at(run->sim, sim_now_us(run->sim) + ROLL_POLL_MS * INT64_C(1000), roll, run);
}

void faults_rolling_restart(struct simulation *run)
{
    if (!run->rolling) {
        run->rolling = true;
        run->rolled = 0;
        roll(run);
    }
}
