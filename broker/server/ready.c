/* The last step of startup, which the quorum or the registration triggers. */
#include "broker/api/produce_forwarding.h"
#include "broker/server/server_internal.h"

static void log_ready(const struct broker *broker)
{
    LOCAL_BYTES(listeners);
    bytes_printf(&listeners, "listening on");
    for (int i = 0; i < broker->sockets.listener_count; i++) {
        const struct node_listener *listener = &broker->sockets.listeners[i];
        bytes_printf(&listeners, "%s %s://%s:%u", i > 0 ? "," : "", listener->name, listener->host,
                     listener->env.bound_port);
        if (endpoints_find(&broker->settings->advertised, listener->name) != NULL) {
            bytes_printf(&listeners, " (advertised as %s:%u)", listener->advertised_host,
                         listener->advertised_port);
        }
    }
    env_info(broker->env, "node %d of cluster %s is ready, %s", broker->node_id, broker->cluster_id,
             (const char *)listeners.data);
}

void server_begin_serving(struct broker *broker)
{
    if (broker->phase != BROKER_STARTING) {
        return;
    }
    broker->phase = BROKER_RUNNING;
    log_ready(broker);
    for (int i = 0; i < broker->all_dir_count; i++) {
        module_config_apply_log_dir(broker, broker->dirs[i]); /* This starts the scrubber. */
    }
    produce_forwarding_on_serving(broker->api.produce_forwarding);
    socket_server_serve(&broker->sockets);
    if (broker->callbacks.ready != NULL) {
        broker->callbacks.ready(broker->callbacks.ctx, broker);
    }
}
