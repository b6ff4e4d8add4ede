#include <stdio.h>

#include "tests/sim/simulation.h"

static void on_timer(struct env_timer *timer)
{
    struct actor *actor = CONTAINER_OF(timer, struct actor, timer);
    actor->ops->step(actor);
}

void actor_init(struct actor *actor, const struct actor_ops *ops, struct simulation *run,
                const char *name)
{
    char host[24];
    actor->ops = ops;
    actor->simulation = run;
    snprintf(actor->name, sizeof actor->name, "%s", name);
    snprintf(host, sizeof host, "10.0.1.%d", run->actor_count + 1);
    actor->node = sim_node_new(run->sim, name, host);
    actor->env = sim_node_env(actor->node);
    actor->client = sim_client_new(actor->env, run->bootstrap, name);
    actor->timer.fire = on_timer;
    actor_within(actor, 100);
}

void actor_after(struct actor *actor, int64_t ms)
{
    env_timer_after(actor->env, &actor->timer, ms);
}

void actor_within(struct actor *actor, int64_t ms)
{
    actor_after(actor, 1 + random_below(actor->simulation, ms));
}

void actor_fini(struct actor *actor)
{
    env_timer_cancel(actor->env, &actor->timer);
    sim_client_free(actor->client);
}
