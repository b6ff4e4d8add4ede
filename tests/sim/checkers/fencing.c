/* Invariant: a controller fences a running broker only if the broker's session has expired or the
 * broker requested it in a heartbeat (KIP-631). Otherwise, only a broker whose process has died may
 * be fenced before its session expires. */
#include "broker/controller/controller_internal.h"
#include "broker/server/server_internal.h"
#include "tests/sim/simulation.h"

static void check_fencing(const struct server *active, const struct server *fenced, int64_t epoch)
{
    const struct broker *process = fenced->broker;
    if (process == NULL || process->phase >= BROKER_STOPPING ||
        process->registration.broker_epoch != epoch) {
        return;
    }
    const struct controller *controller = active->broker->controller;
    struct session *session = NULL;
    HASH_FIND(hh, controller->sessions, &fenced->id, sizeof fenced->id, session);
    if (session == NULL) {
        return;
    }
    int64_t silent_ms = env_now_ms(controller->env) - session->last_heartbeat_ms;
    bool requested = session->connected && silent_ms == 0;
    if (!requested && silent_ms < controller->config.session_timeout_ms) {
        report_violation(&active->simulation->status,
                         "fencing: controller %d fenced running broker %d after %lld ms of a %d ms "
                         "session",
                         active->id, fenced->id, (long long)silent_ms,
                         controller->config.session_timeout_ms);
    }
}

void fencing_checker_step(struct simulation *run)
{
    for (int c = 0; c < run->server_count; c++) {
        struct server *server = &run->servers[c];
        const struct controller *controller =
            server->broker != NULL ? server->broker->controller : NULL;
        bool active = controller != NULL && controller_active(controller);
        for (int b = 0; b < run->broker_count; b++) {
            const struct image_broker *peer =
                active ? image_broker(controller_image(controller), run->servers[b].id) : NULL;
            if (peer != NULL && peer->fenced && peer->epoch == server->unfenced_epochs[b]) {
                check_fencing(server, &run->servers[b], peer->epoch);
            }
            server->unfenced_epochs[b] = peer != NULL && !peer->fenced ? peer->epoch : -1;
        }
    }
}
