/* Creates and stops a broker's tiered storage. */
#include "broker/tier/tier_internal.h"

struct tier *tier_new(struct env *env, const struct tier_config *config)
{
    if (!(config->settings->roles & BROKER_ROLE_BROKER) ||
        !settings_bool(config->settings->values, "remote.log.storage.system.enable")) {
        return NULL;
    }
    struct tier *tier = mem_zalloc(sizeof *tier);
    tier->env = env;
    tier->config = *config;
    list_init(&tier->tasks);
    return tier;
}

void tier_apply(struct tier *tier, const struct image_delta *delta)
{
    (void)tier;
    (void)delta;
}

void tier_task_ended(struct tier *tier)
{
    (void)tier;
}

bool tier_stop(struct tier *tier, void (*done)(void *ctx), void *ctx)
{
    (void)done;
    (void)ctx;
    return tier == NULL || list_empty(&tier->tasks);
}

void tier_free(struct tier *tier)
{
    mem_free(tier);
}

struct tier_status tier_status(const struct tier *tier)
{
    (void)tier;
    return (struct tier_status){.store.since_ms = -1, .metadata.since_ms = -1};
}
