/* Happy path: the setting changes -> a job resolves its names -> their addresses get the limits.
 *
 * Failure modes: a name that cannot be resolved is logged and tried again. Until then, the host has
 * the limit of every other address. */
#include "broker/connections/host_limits.h"

#include "broker/config/endpoints.h"
#include "broker/env/http.h"

enum { ACCEPT_WAIT_MS = 2000, RETRY_MS = 30000, ADDRESSES_MAX = 16 };

struct host_limits {
    struct env *env;
    char *value;
    bool has_changed; /* No lookup has started since `value` was set. */
    int64_t wait_until_ms;
    struct bytes resolved;
    struct env_timer retry;
    void (*stopped)(void *ctx);
    void *stopped_ctx;
    _Atomic bool stopping;
    struct env_queue *queue; /* NULL unless a lookup is running */
    bool is_retry;
    /* The worker owns the following fields while a lookup is running. The lists have the format of
     * the setting. */
    struct env_job job;
    struct bytes unresolved;
    struct bytes found;
    struct err_text why;
};

static const char *text_of(const struct bytes *list)
{
    return list->size > 0 ? (const char *)list->data : "";
}

static void look_up_names(struct env_job *job, struct env_fs *fs)
{
    struct host_limits *limits = CONTAINER_OF(job, struct host_limits, job);
    struct bytes names = limits->unresolved;
    struct address_limit entry;
    limits->unresolved = (struct bytes){0};
    for (const char *at = text_of(&names);
         !limits->stopping && address_limit_next(&at, &entry) == ERR_NONE;) {
        struct env_peer addresses[ADDRESSES_MAX];
        int count = env_resolve(fs, entry.host, addresses, ADDRESSES_MAX, &limits->why);
        for (int i = 0; i < count; i++) {
            bytes_printf(&limits->found, "%s:%d,", addresses[i].host, (int)entry.limit);
        }
        if (count == 0) {
            bytes_printf(&limits->unresolved, "%s:%d,", entry.host, (int)entry.limit);
        }
    }
    bytes_free(&names);
}

static void start_lookup(struct env_timer *timer)
{
    struct host_limits *limits = CONTAINER_OF(timer, struct host_limits, retry);
    struct address_limit entry;
    limits->is_retry = !limits->has_changed;
    limits->has_changed = false;
    if (!limits->is_retry) {
        bytes_free(&limits->unresolved);
        for (const char *at = limits->value; address_limit_next(&at, &entry) == ERR_NONE;) {
            if (entry.is_name) {
                bytes_printf(&limits->unresolved, "%s:%d,", entry.host, (int)entry.limit);
            }
        }
    }
    if (limits->unresolved.size == 0) {
        bytes_free(&limits->resolved);
        return;
    }
    limits->queue = env_queue_open(limits->env, ENV_WORKER_HTTP);
    env_job_submit(limits->env, limits->queue, &limits->job);
}

static void on_lookup_done(struct env_job *job)
{
    struct host_limits *limits = CONTAINER_OF(job, struct host_limits, job);
    env_queue_close(limits->env, limits->queue);
    limits->queue = NULL;
    if (limits->stopping) {
        limits->stopped(limits->stopped_ctx);
        return;
    }
    if (!limits->is_retry) {
        bytes_free(&limits->resolved);
    }
    bytes_printf(&limits->resolved, "%s", text_of(&limits->found));
    bytes_free(&limits->found);
    if (limits->has_changed) {
        start_lookup(&limits->retry);
    } else if (limits->unresolved.size > 0) {
        env_warn(limits->env,
                 ADDRESS_LIMITS_SETTING ": %s; max.connections.per.ip applies to that host "
                                        "until a retry succeeds",
                 limits->why.text);
        env_timer_after(limits->env, &limits->retry, RETRY_MS);
    }
}

struct host_limits *host_limits_new(struct env *env)
{
    return MEM_NEW(struct host_limits, .env = env, .value = mem_strdup(""),
                   .retry.fire = start_lookup,
                   .job = {.run = look_up_names, .done = on_lookup_done});
}

bool host_limits_update(struct host_limits *limits, const char *value)
{
    if (!limits->stopping && strcmp(value, limits->value) != 0) {
        mem_free(limits->value);
        limits->value = mem_strdup(value);
        limits->has_changed = true;
        limits->wait_until_ms = env_now_ms(limits->env) + ACCEPT_WAIT_MS;
        env_timer_cancel(limits->env, &limits->retry);
        if (limits->queue == NULL) {
            start_lookup(&limits->retry);
        }
    }
    return limits->queue == NULL || env_now_ms(limits->env) >= limits->wait_until_ms;
}

const char *host_limits_resolved(const struct host_limits *limits)
{
    return text_of(&limits->resolved);
}

bool host_limits_stop(struct host_limits *limits, void (*stopped)(void *ctx), void *ctx)
{
    if (limits == NULL) {
        return true;
    }
    limits->stopping = true;
    limits->stopped = stopped;
    limits->stopped_ctx = ctx;
    env_timer_cancel(limits->env, &limits->retry);
    return limits->queue == NULL;
}

void host_limits_free(struct host_limits *limits)
{
    if (limits != NULL) {
        env_timer_cancel(limits->env, &limits->retry);
        bytes_free(&limits->resolved);
        bytes_free(&limits->unresolved);
        bytes_free(&limits->found);
        mem_free(limits->value);
        mem_free(limits);
    }
}
