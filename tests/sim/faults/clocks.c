/* Any number of clocks may be wrong by minutes, and a cluster may rightly adopt such a time. Any
 * number may also share an error of years, but for much less than clock.trust.delay.ms. No node
 * that has ever had the right time may therefore expire data by such a time.
 *
 * Limits of the fault model:
 * - A clock is wrong by years for at most 20 s. With --clock-jumps, all nodes may share such an
 *   error for up to 17 s, or all but one broker for 34 s. A clock is corrected as soon as a node
 *   without peers or a stored time trusts it, or a restarted node that shares it has lost its
 *   doubt, and before a node starts in the past with a lost disk. No run lasts for
 *   clock.trust.delay.ms: after the last fault, the operator confirms every unproven time. */
#include "tests/sim/faults/clocks.h"

#include "broker/env/trusted_clock.h"
#include "broker/server/server_internal.h"

#define YEAR_MS (INT64_C(365) * 86400000)

enum { MINUTES_MAX_MS = 59 * 60000, YEARS_MAX = 10, YEARS_PERCENT = 50 };
/* This is less than the time for which a starting node waits for its peers. */
enum { YEARS_LAST_MAX_MS = 20000 };
/* The pause is longer than the lifetime of a report, and the shared error outlasts it. */
enum { WITNESS_PAUSE_MS = 14000, SHARED_PERCENT = 50, WRONG_BOOT_PERCENT = 60 };
/* Allows for drift, and for the downtime that a stored time lacks. */
enum { ERROR_MAX_MS = MINUTES_MAX_MS + 30 * 60000 };

static void set_clock(struct server *server, int64_t minutes_ms, int64_t years_ms)
{
    server->clock.minutes_ms = minutes_ms;
    server->clock.years_ms = years_ms;
    server->clock.is_shared = false;
    sim_node_wall_offset(server->node, minutes_ms + years_ms);
}

static bool has_state(const struct server *server, enum clock_state state)
{
    const struct trusted_clock *clock = sim_node_env(server->node)->trusted_clock;
    return server->broker != NULL && clock != NULL && clock->state == state;
}

static bool may_jump_years(const struct server *server)
{
    return server->ready && has_state(server, CLOCK_TRUSTED) && server->clock.misled_ms == 0;
}

static int64_t choose_years_ms(const struct server *server)
{
    /* The days keep the clocks of two servers apart. */
    int64_t years_ms = (1 + random_below(server->simulation, YEARS_MAX)) * YEAR_MS;
    years_ms += server->id * YEAR_MS / 365;
    return random_chance(server->simulation, 50) ? years_ms : -years_ms;
}

static void set_years(struct server *server, int64_t years_ms, int64_t for_ms)
{
    set_clock(server, server->clock.minutes_ms, years_ms);
    server->clock.years_end_us = sim_now_us(server->simulation->sim) + for_ms * 1000;
    server->clock.was_alone = server->broker == NULL || server_is_only_node(server->broker);
    server->clock.data_losses = server->data_losses;
    server->clock.has_started = false;
    server->clock.had_no_time = false;
}

bool clocks_are_trusted(const struct simulation *run)
{
    FOR_EACH(server, run->servers, run->server_count) {
        if (!may_jump_years(server)) {
            return false;
        }
    }
    return true;
}

/* Gives most of the other servers one wrong time, and pauses the witness against it. */
static void jump_all_but(struct server *witness)
{
    struct simulation *run = witness->simulation;
    int64_t years_ms = choose_years_ms(witness) + (witness->id + SERVERS_MAX) * YEAR_MS / 12;
    FOR_EACH_MUTABLE(server, run->servers, run->server_count) {
        if (server != witness && random_chance(run, 95)) {
            server->clock.minutes_ms = witness->clock.minutes_ms;
            set_years(server, years_ms, WITNESS_PAUSE_MS + random_below(run, YEARS_LAST_MAX_MS));
            server->clock.is_shared = true;
        }
    }
    if (random_chance(run, 75) && !faults_is_protected(run, NULL)) {
        count_fault(run, FAULT_STALL);
        sim_node_stall(witness->node, WITNESS_PAUSE_MS * INT64_C(1000));
        int64_t until_us = sim_now_us(run->sim) + WITNESS_PAUSE_MS * INT64_C(1000);
        server_keep_down(witness, until_us);
        faults_extend_until(run, until_us);
    }
}

/* The time server is wrong, and the servers follow it within a few seconds. */
static void jump_all(struct simulation *run)
{
    int64_t years_ms = choose_years_ms(run->servers);
    FOR_EACH_MUTABLE(server, run->servers, run->server_count) {
        server->clock.minutes_ms = run->servers->clock.minutes_ms;
        set_years(server, years_ms, WITNESS_PAUSE_MS + random_below(run, 3000));
        server->clock.is_shared = true;
    }
}

int64_t clocks_begin(struct simulation *run)
{
    if (!run->clock_jumps || !clocks_are_trusted(run) || !random_chance(run, SHARED_PERCENT)) {
        return 0;
    }
    if (run->server_count < 3 || random_chance(run, SHARED_PERCENT)) {
        jump_all(run);
    } else {
        jump_all_but(&run->servers[random_below(run, run->broker_count)]);
    }
    return WITNESS_PAUSE_MS;
}

void clocks_jump(struct server *server)
{
    struct simulation *run = server->simulation;
    if (server->clock.is_shared) {
        return; /* Another jump would end the agreement before the witness's report has expired. */
    }
    if (!may_jump_years(server) || !random_chance(run, YEARS_PERCENT)) {
        set_clock(server, random_below(run, 2 * MINUTES_MAX_MS) - MINUTES_MAX_MS, 0);
    } else {
        int64_t years_ms = choose_years_ms(server);
        set_years(server, years_ms, random_below(run, YEARS_LAST_MAX_MS));
    }
}

void clocks_on_start(struct server *server)
{
    struct simulation *run = server->simulation;
    /* A node needs its stored time to have a right one until it hears a peer. */
    bool is_restored = run->has_old_disks && run->wiped == server;
    if (server->clock.years_ms < 0 &&
        (is_restored || server->clock.data_losses != server->data_losses)) {
        set_clock(server, server->clock.minutes_ms, 0);
    }
    if (run->clock_jumps && run->server_count == 1 && !run->recovering &&
        server->clock.misled_ms == 0 && random_chance(run, WRONG_BOOT_PERCENT)) {
        set_years(server, choose_years_ms(server), YEARS_LAST_MAX_MS);
    }
    server->clock.has_started = true;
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
    /* A node that has never had a trusted time counts from 0, and has only its wall clock.
     * If it has peers, it must learn their time before it serves clients or leads the quorum. */
    bool may_stamp = server->ready || quorum_leader(server->broker->quorum) == server->id;
    bool has_no_right_time = (server->clock.was_alone || !may_stamp) &&
                             server->clock.years_ms < 0 && clock_trusted_ms(env) < YEAR_MS;
    int64_t behind_ms = has_no_right_time ? 0 : true_ms - env_retention_start_ms(env);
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

/* Ends an error of years when it is due, or before a node acts on one that it cannot notice: the
 * node has started alone without a stored time, or has lost its doubt and could meet nodes with the
 * same error. */
static void correct_years(struct server *server)
{
    server->clock.had_no_time |= has_state(server, CLOCK_STARTING) &&
                                 !sim_node_env(server->node)->trusted_clock->proven.is_known;
    bool is_misled =
        server->clock.was_alone && server->clock.had_no_time && has_state(server, CLOCK_TRUSTED);
    bool has_lost_doubt = server->clock.is_shared && server->clock.has_started &&
                          (has_state(server, CLOCK_STARTING) || has_state(server, CLOCK_DISAGREES));
    server->clock.misled_ms = is_misled ? server->clock.years_ms : server->clock.misled_ms;
    if (is_misled || has_lost_doubt ||
        sim_now_us(server->simulation->sim) >= server->clock.years_end_us) {
        set_clock(server, server->clock.minutes_ms, 0);
    }
}

void clocks_step(struct simulation *run)
{
    FOR_EACH_MUTABLE(server, run->servers, run->server_count) {
        if (server->clock.years_ms != 0) {
            correct_years(server);
        }
        if (server->broker == NULL || server->broker->quorum == NULL) {
            continue;
        }
        check_server(server);
        /* The run is much shorter than clock.trust.delay.ms. */
        if (run->recovering && clock_unproven_ms(sim_node_env(server->node)) != 0) {
            confirm_clock(server);
        }
    }
}

int64_t clocks_latest_ms(const struct server *server, int64_t retention_ms)
{
    const struct env *env = sim_node_env(server->node);
    /* With a time that is wrong by years, the monotonic clock decides, which may be 10 % fast. */
    int64_t drift_ms =
        server->clock.years_ms > 0 || server->clock.misled_ms != 0 ? retention_ms / 10 : 0;
    int64_t wall_ms = env_wall_ms(env) - server->clock.years_ms + drift_ms;
    wall_ms -= MIN(server->clock.minutes_ms, 0); /* Records also age while the clock is behind. */
    return env->trusted_clock != NULL ? MAX(wall_ms, env_expiry_ms(env)) : wall_ms;
}
