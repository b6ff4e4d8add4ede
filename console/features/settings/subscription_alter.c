/* Alters a client metrics subscription (KIP-714). Its name is in spec->group, which the change
 * journal keeps. */
#include "console/features/settings/alter_configs.h"
#include "console/features/settings/kinds.h"

static const struct config_subject subscriptions = {
    .type = CONFIG_RESOURCE_SUBSCRIPTION,
    .title = "Alter configs of subscription",
    .entity_type = "client-metrics",
};

static enum err set_subject(struct action_spec *spec, UNUSED struct err_text *text)
{
    ((struct config_spec *)spec->data)->subject = &subscriptions;
    return ERR_NONE;
}

static enum err parse(struct action_spec *spec, struct err_text *text)
{
    set_subject(spec, text);
    return alter_configs_parse(spec, text);
}

const struct action_ops action_subscription_config = {
    .name = "subscription-config",
    .sharing = SHARES_PLAN,
    .arguments = {action_spec_set_group},
    .parameters = alter_configs_parameters,
    .parse = parse,
    .reads.poll_scope = alter_configs_poll_scope,
    .plan = alter_configs_plan,
    .replay.undo = set_subject,
    ALTER_CONFIGS_OPS,
};
