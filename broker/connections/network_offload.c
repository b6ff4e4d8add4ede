#include "broker/connections/network_offload.h"

#include "broker/api/frame_inspectors.h"
#include "broker/connections/socket_server.h"
#include "broker/env/offload.h"
#include "broker/memory/budget.h"

/* On fewer cores, handing requests between threads costs more than it gains. */
enum { CORES_FOR_THREADS_MIN = 3 };
/* One event loop cannot keep more threads busy. Each thread has buffers of its own, so a node with
 * little memory for reading ahead gets fewer. */
enum { DEFAULT_THREADS_MAX = 16, READ_AHEAD_BYTES_PER_THREAD = 2 << 20 };

static const char SETTING[] = "num.network.threads";

/* Half of the cores remain for the event loop and the disk threads. */
static int default_thread_limit(const struct env *env, int64_t read_ahead_bytes)
{
    int by_cores = MIN(env_usable_cores(env) / 2, DEFAULT_THREADS_MAX);
    return (int)MIN(by_cores, read_ahead_bytes / READ_AHEAD_BYTES_PER_THREAD);
}

static void offload(struct socket_server *server, const char *listener, enum api_listener kind,
                    env_conn conn)
{
    if (env_usable_cores(server->env) == 0) {
        return; /* The simulator has no threads. */
    }
    const struct settings *values = server->settings->values;
    const char *key = listener_setting_key(server->settings, listener, NULL, SETTING);
    struct setting_info info;
    bool is_set =
        settings_info_of(values, key, &info) &&
        (info.source != SETTING_FROM_DEFAULT || info.layers[SETTING_LAYER_CLUSTER] != NULL ||
         info.layers[SETTING_LAYER_BROKER] != NULL);
    /* All listeners share the threads. A controller listener needs a setting of its own, so that
     * votes and heartbeats do not wait behind the clients' records by default. */
    bool is_enabled = kind == API_CONTROLLER
                          ? strcmp(key, SETTING) != 0
                          : is_set || env_usable_cores(server->env) >= CORES_FOR_THREADS_MIN;
    struct env_offload options = {.thread_count = settings_int(values, key)};
    if (is_enabled && options.thread_count > 0) {
        options.read_ahead_bytes = memory_budget_limits(server->env).request_bytes / 16;
        options.max_thread_count =
            is_set ? 0 : default_thread_limit(server->env, options.read_ahead_bytes);
        env_conn_offload(server->env, conn, &options);
    }
}

void network_offload_configure(const struct socket_server *server)
{
    env_set_offload_threshold(
        server->env, settings_int(server->settings->values, "network.threads.min.load.percent"));
}

void network_offload_accepted(const struct node_listener *listener, env_conn conn)
{
    offload(listener->server, listener->name, listener->kind, conn);
}

void network_offload_fetcher(void *ctx, env_conn conn, int16_t fetch_version)
{
    struct socket_server *server = ctx;
    offload(server, server->settings->inter_broker_listener, API_BROKER, conn);
    env_conn_set_inspector(server->env, conn, inspect_fetch_response, fetch_version);
}
