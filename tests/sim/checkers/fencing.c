/* Invariants:
 *
 * - A controller fences a running broker only if the broker's session has expired or the broker
 *   requested it in a heartbeat (KIP-631). A stall of the controller does not count towards the
 *   session. Only a broker whose process has died may be fenced sooner.
 * - A controller replaces an unresponsive broker within its session only if the settings of both
 *   allow it, and only after the broker's own lease has ended. That takes no ISR below
 *   min.insync.replicas.
 * - A fenced or unregistered broker leads no partition, and is in no ISR that has a leader. Any
 *   controller can therefore take over between two slices of a failover. */
#include <string.h>

#include "broker/controller/brokers/broker_failover.h"
#include "broker/metadata/min_isr.h"
#include "broker/server/server_internal.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/simulation.h"
#include "tests/support/image_visitors.h"

/* A node with peers runs at least once in each ping interval, unless it is stalled. */
enum { STALL_MIN_MS = 2 * CONTROLLER_PING_INTERVAL_MS };
/* What the drift of two clocks can amount to, in percent of a lease. */
enum { DRIFT_PERCENT = 25 };

static bool is_running(const struct server *server, int64_t epoch)
{
    const struct broker *process = server->broker;
    return process != NULL && process->phase < BROKER_STOPPING &&
           process->registration.broker_epoch == epoch;
}

static void check_fencing(const struct server *active, const struct server *fenced,
                          const struct session *session)
{
    const struct controller *controller = active->broker->controller;
    const struct fencing_state *state = &active->fencing;
    int64_t silent_ms = env_now_ms(controller->env) - session->evidence.last_heartbeat_ms;
    bool requested = session->evidence.connected && silent_ms == 0;
    if (session->evidence.connected &&
        state->stall_start_ms >= session->evidence.last_heartbeat_ms &&
        active->broker->phase < BROKER_STOPPING && fenced != active) {
        silent_ms -= state->stall_end_ms - state->stall_start_ms - STALL_MIN_MS;
    }
    if (!requested && silent_ms < controller->config.session_timeout_ms) {
        report_violation(&active->simulation->status,
                         "fencing: controller %d fenced running broker %d after %lld ms of a %d ms "
                         "session",
                         active->id, fenced->id, (long long)silent_ms,
                         controller->config.session_timeout_ms);
    }
}

static void check_replacement(const struct server *active, const struct server *replaced,
                              const struct session *session)
{
    struct simulation *run = active->simulation;
    if (!active->allows_short_timeout || !replaced->allows_short_timeout) {
        report_violation(&run->status,
                         "fencing: controller %d replaced broker %d within a session timeout that "
                         "the operator had set",
                         active->id, replaced->id);
    }
    if (!is_running(replaced, session->broker_epoch) ||
        exempt(EXEMPT_STALLED_LEASE, sim_node_stalled(replaced->node))) {
        return;
    }
    const struct failure_detector *detector = &replaced->broker->failure_detector;
    int64_t left_ms = detector->lease_end_ms - env_now_ms(replaced->broker->env);
    int64_t silent_ms = env_now_ms(active->broker->env) - session->evidence.last_ping_ms;
    bool is_granted = detector->leader_epoch == active->broker->controller->epoch &&
                      detector->leader.response_ms > 0;
    if (is_granted && left_ms > STALL_MIN_MS &&
        !exempt(EXEMPT_CLOCK_DRIFT, left_ms <= STALL_MIN_MS + silent_ms * DRIFT_PERCENT / 100)) {
        report_violation(&run->status,
                         "fencing: controller %d replaced broker %d with %lld ms of its lease left",
                         active->id, replaced->id, (long long)left_ms);
    }
}

struct isr_census {
    const struct controller *controller;
    struct simulation *run;
    int64_t short_count;
};

static bool count_short_isrs(void *ctx, const struct image_topic *topic)
{
    struct isr_census *census = ctx;
    const struct image *image = census->controller->image;
    const struct image_partition *partition;
    for (int32_t i = 0; (partition = image_partition_of(image, &topic->id, i)) != NULL; i++) {
        for (int32_t k = 0; k < partition->isr.count && partition->leader >= 0; k++) {
            const struct image_broker *member = image_broker(image, partition->isr.ids[k]);
            if (member == NULL || member->fenced) {
                report_violation(&census->run->status,
                                 "fencing: fenced broker %d is still in the ISR of %s-%d",
                                 partition->isr.ids[k], topic->name, i);
            }
        }
        /* The same change may complete an operator's reassignment to a single replica. */
        census->short_count += partition->isr.count <
                               min_isr_required(elr_min_isr(census->controller, image, topic->name),
                                                min_isr_leader_cap(partition));
    }
    return true;
}

static void check_isrs(struct server *active, bool has_only_replaced)
{
    struct isr_census census = {.controller = active->broker->controller,
                                .run = active->simulation};
    struct fencing_state *state = &active->fencing;
    if (census.controller->appended_offset == state->appended_offset) {
        return;
    }
    image_each_topic(census.controller->image, count_short_isrs, &census);
    if (has_only_replaced && census.short_count > state->short_isr_count) {
        report_violation(&active->simulation->status,
                         "fencing: controller %d took %lld ISR(s) below min.insync.replicas to "
                         "replace an unresponsive broker",
                         active->id, (long long)(census.short_count - state->short_isr_count));
    }
    state->appended_offset = census.controller->appended_offset;
    state->short_isr_count = census.short_count;
}

static void check_controller(struct simulation *run, struct server *active)
{
    struct controller *controller = active->broker->controller;
    struct fencing_state *state = &active->fencing;
    bool has_fenced = false;
    bool has_replaced = false;
    for (int b = 0; b < run->broker_count; b++) {
        const struct server *server = &run->servers[b];
        const struct image_broker *peer = image_broker(controller->image, server->id);
        const struct session *session = session_of(controller, server->id);
        struct evidence_scope scope = {.leader = NO_BROKER};
        bool is_unresponsive =
            (session_faults(controller, server->id, scope) & FAULT_UNRESPONSIVE) != 0;
        /* The decision is checked, because the record may follow several slices later. */
        bool is_fenced = peer == NULL || peer->fenced ||
                         (failover_is_pending(controller, server->id, FAILOVER_FENCE) &&
                          !failover_is_pending(controller, server->id, FAILOVER_RETIRE));
        if (peer != NULL && is_fenced && peer->epoch == state->unfenced_epochs[b]) {
            has_fenced = true;
            if (session != NULL && is_running(server, peer->epoch)) {
                check_fencing(active, server, session);
            }
        }
        if (is_unresponsive && !state->is_unresponsive[b]) {
            has_replaced = true;
            check_replacement(active, server, session);
        }
        state->unfenced_epochs[b] = is_fenced ? -1 : peer->epoch;
        state->is_unresponsive[b] = is_unresponsive;
    }
    /* A waiting request, such as AlterPartition, may have been handled in the same event. */
    check_isrs(active, has_replaced &&
                           !exempt(EXEMPT_CONCURRENT_ISR_CHANGE, has_fenced || state->was_busy));
    state->was_busy = controller_is_busy(controller);
}

void fencing_checker_step(struct simulation *run)
{
    for (int c = 0; c < run->server_count; c++) {
        struct server *server = &run->servers[c];
        struct fencing_state *state = &server->fencing;
        if (server->broker == NULL || server->broker->controller == NULL ||
            !controller_active(server->broker->controller)) {
            if (state->now_ms != INT64_MAX) {
                *state = (struct fencing_state){.appended_offset = INT64_MIN, .now_ms = INT64_MAX};
                memset(state->unfenced_epochs, -1, sizeof state->unfenced_epochs);
            }
            continue;
        }
        int64_t now_ms = env_now_ms(server->broker->env);
        if (state->now_ms == now_ms && state->node_events == sim_node_events(server->node)) {
            continue; /* The controller has not run since the last check. */
        }
        state->node_events = sim_node_events(server->node);
        if (state->now_ms < now_ms - STALL_MIN_MS) {
            state->stall_start_ms = state->now_ms;
            state->stall_end_ms = now_ms;
        }
        state->now_ms = now_ms;
        check_controller(run, server);
    }
}
