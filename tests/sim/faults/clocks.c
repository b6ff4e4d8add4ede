/* Any number of clocks may be wrong by minutes, and a cluster may rightly adopt such a time. Clocks
 * that are wrong by years never agree with each other, so no node may act on one. */
#include "tests/sim/faults/clocks.h"

#include "broker/env/trusted_clock.h"
#include "broker/server/server_internal.h"

#define YEAR_MS (INT64_C(365) * 86400000)

enum { MINUTES_MAX_MS = 59 * 60000, YEARS_MAX = 10, YEARS_PERCENT = 50 };
/* This is less than the time for which a starting node waits for its peers. */
enum { YEARS_LAST_MAX_MS = 20000 };
/* Allows for drift, and for the downtime that a stored time lacks. */
enum { ERROR_MAX_MS = MINUTES_MAX_MS + 30 * 60000 };

static void set_clock(struct server *server, int64_t minutes_ms, int64_t years_ms)
{
    server->clock.minutes_ms = minutes_ms;
    server->clock.years_ms = years_ms;
    sim_node_wall_offset(server->node, minutes_ms + years_ms);
}

static bool has_state(const struct server *server, enum clock_state state)
{
    const struct trusted_clock *clock = sim_node_env(server->node)->trusted_clock;
    return server->broker != NULL && server->ready && clock != NULL && clock->state == state;
}

void clocks_jump(struct server *server)
{
    struct simulation *run = server->simulation;
    if (!has_state(server, CLOCK_TRUSTED) || !random_chance(run, YEARS_PERCENT)) {
        set_clock(server, random_below(run, 2 * MINUTES_MAX_MS) - MINUTES_MAX_MS, 0);
        return;
    }
    /* The days keep the clocks of two servers apart. */
    int64_t years_ms = (1 + random_below(run, YEARS_MAX)) * YEAR_MS + server->id * YEAR_MS / 365;
    set_clock(server, server->clock.minutes_ms, random_chance(run, 50) ? years_ms : -years_ms);
    server->clock.years_end_us =
        sim_now_us(run->sim) + random_below(run, YEARS_LAST_MAX_MS) * INT64_C(1000);
    server->clock.was_alone = server_is_only_node(server->broker);
    server->clock.data_losses = server->data_losses;
}

/* A node needs a peer to tell a wrong clock from a long downtime, and its stored time to have a
 * right one until it hears that peer. */
void clocks_on_start(struct server *server)
{
    bool lacks_time =
        server->clock.years_ms < 0 && server->clock.data_losses != server->data_losses;
    if (server->clock.was_alone || lacks_time) {
        set_clock(server, server->clock.minutes_ms, 0);
    }
}

void clocks_end(struct simulation *run)
{
    for (int i = 0; i < run->server_count; i++) {
        set_clock(&run->servers[i], 0, 0);
    }
}

static void check_server(struct server *server)
{
    const struct env *env = sim_node_env(server->node);
    int64_t true_ms = env_wall_ms(env) - server->clock.minutes_ms - server->clock.years_ms;
    int64_t ahead_ms = env_expiry_ms(env) - true_ms;
    int64_t behind_ms = true_ms - env_timestamp_ms(env);
    if (MAX(ahead_ms, behind_ms) > ERROR_MAX_MS) {
        report_violation(&server->simulation->status,
                         "early expiry: server %d %s by a time that is wrong by %lld s", server->id,
                         ahead_ms > behind_ms ? "expires data" : "stamps data",
                         (long long)MAX(ahead_ms, behind_ms) / 1000);
    }
}

static void confirm_clock(struct server *server)
{
    char now[24];
    snprintf(now, sizeof now, "%" PRId64, env_wall_ms(sim_node_env(server->node)));
    enum err error = settings_override(server->settings->values, "clock.confirmed.time.ms",
                                       SETTING_LAYER_BROKER, now, NULL);
    ASSERT(error == ERR_NONE);
}

void clocks_step(struct simulation *run)
{
    FOR_EACH_MUTABLE(server, run->servers, run->server_count) {
        if (server->clock.years_ms != 0 && sim_now_us(run->sim) >= server->clock.years_end_us) {
            set_clock(server, server->clock.minutes_ms, 0);
        }
        if (server->broker == NULL || server->broker->quorum == NULL) {
            continue;
        }
        check_server(server);
        /* Only a single node needs an operator. */
        if (run->recovering && run->server_count == 1 && has_state(server, CLOCK_JUMPED)) {
            confirm_clock(server);
        }
    }
}

int64_t clocks_latest_ms(const struct server *server, int64_t retention_ms)
{
    const struct env *env = sim_node_env(server->node);
    /* With a wall clock that is far ahead, the monotonic clock decides, which may be 10 % fast. */
    int64_t drift_ms = server->clock.years_ms > 0 ? retention_ms / 10 : 0;
    int64_t wall_ms = env_wall_ms(env) - server->clock.years_ms + drift_ms;
    return env->trusted_clock != NULL ? MAX(wall_ms, env_expiry_ms(env)) : wall_ms;
}
