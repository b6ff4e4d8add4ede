#include "broker/env/offload.h"

int env_usable_cores(const struct env *env)
{
    return env->ops->offload != NULL ? env->ops->offload->usable_cores(env) : 0;
}

void env_set_offload_threshold(struct env *env, int percent)
{
    ASSERT(percent >= 0 && percent <= 100);
    if (env->ops->offload != NULL) {
        env->ops->offload->set_threshold(env, percent);
    }
}

void env_conn_offload(struct env *env, env_conn conn, const struct env_offload *offload)
{
    ASSERT(offload->thread_count > 0);
    if (env->ops->offload != NULL) {
        env->ops->offload->offload(env, conn, offload);
    }
}

bool env_is_offloading(const struct env *env)
{
    return env->ops->offload != NULL && env->ops->offload->is_offloading(env);
}

void env_conn_set_inspector(struct env *env, env_conn conn, env_frame_inspector inspect,
                            int argument)
{
    if (env->ops->offload != NULL) {
        env->ops->offload->set_inspector(env, conn, inspect, argument);
    }
}
