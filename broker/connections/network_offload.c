#include "broker/connections/network_offload.h"

#include <string.h>

#include "broker/api/frame_inspectors.h"
#include "broker/memory/budget.h"
#include "broker/server/server_internal.h"

/* On fewer cores, handing requests between threads costs more than it gains. */
enum { CORES_FOR_THREADS_MIN = 3 };

static const char SETTING[] = "num.network.threads";

static void offload(struct broker *broker, const char *listener, enum api_listener kind,
                    env_conn conn)
{
    if (env_usable_cores(broker->env) == 0) {
        return; /* The simulator has no threads. */
    }
    const struct settings *values = broker->settings->values;
    const char *key = listener_setting_key(broker->settings, listener, NULL, SETTING);
    struct setting_info info;
    bool is_set =
        settings_info_of(values, key, &info) &&
        (info.source != SETTING_FROM_DEFAULT || info.layers[SETTING_LAYER_CLUSTER] != NULL ||
         info.layers[SETTING_LAYER_BROKER] != NULL);
    /* All listeners share the threads. A controller listener needs a setting of its own, so that
     * votes and heartbeats do not wait behind the clients' records by default. */
    bool is_enabled = kind == API_CONTROLLER
                          ? strcmp(key, SETTING) != 0
                          : is_set || env_usable_cores(broker->env) >= CORES_FOR_THREADS_MIN;
    struct env_offload options = {.thread_count = settings_int(values, key)};
    if (is_enabled && options.thread_count > 0) {
        options.read_ahead_bytes = memory_budget_limits(broker->env).request_bytes / 16;
        env_conn_offload(broker->env, conn, &options);
    }
}

void network_offload_configure(const struct broker *broker)
{
    env_set_offload_threshold(
        broker->env, settings_int(broker->settings->values, "network.threads.min.load.percent"));
}

void network_offload_accepted(const struct node_listener *listener, env_conn conn)
{
    offload(listener->broker, listener->name, listener->kind, conn);
}

void network_offload_fetcher(struct broker *broker, env_conn conn, int16_t fetch_version)
{
    offload(broker, broker->settings->inter_broker_listener, API_BROKER, conn);
    env_conn_set_inspector(broker->env, conn, inspect_fetch_response, fetch_version);
}
