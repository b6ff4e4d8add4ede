#include "broker/config/resource_config.h"

#include "broker/config/group_config.h"
#include "broker/config/tiered_topic_config.h"

enum { TOPIC = 2, CLIENT_METRICS = 16, GROUP = 32 };

static const struct settings_table *topic_table(const struct broker_settings *bs)
{
    return bs->topic_table;
}

static const struct settings_table *group_table(const struct broker_settings *bs)
{
    return bs->group_table;
}

static const struct settings_table *subscription_table(const struct broker_settings *bs)
{
    return bs->subscription_table;
}

static const char *subscription_default(const struct broker_settings *bs, const char *name)
{
    const struct setting_def *def = settings_table_find(bs->subscription_table, name);
    return def != NULL ? def->default_text : NULL;
}

static enum err check_topic(const struct broker_settings *bs, config_override_of override_of,
                            void *ctx, struct err_text *text)
{
    struct topic_settings resolved = topic_settings_resolve(bs, override_of, ctx);
    RETURN_IF_ERROR(topic_settings_check(&resolved, text));
    return tiered_topic_config_check(bs, &resolved, text);
}

const struct resource_config *resource_config_of(int type)
{
    static const struct resource_config topic = {.noun = "topic",
                                                 .alter_command = "barnabas topic alter",
                                                 .table = topic_table,
                                                 .check = topic_setting_check,
                                                 .check_combination = check_topic,
                                                 .default_value = topic_setting_default,
                                                 .describe = topic_configs_describe};
    static const struct resource_config group = {.noun = "group",
                                                 .alter_command = "barnabas group alter",
                                                 .table = group_table,
                                                 .check = group_setting_check,
                                                 .check_combination = group_settings_check,
                                                 .default_value = group_setting_default,
                                                 .describe = group_configs_describe};
    static const struct resource_config subscription = {.noun = "subscription",
                                                        .alter_command =
                                                            "barnabas subscription alter",
                                                        .table = subscription_table,
                                                        .check = subscription_setting_check,
                                                        .default_value = subscription_default,
                                                        .describe = subscription_configs_describe};
    return type == TOPIC            ? &topic
           : type == GROUP          ? &group
           : type == CLIENT_METRICS ? &subscription
                                    : NULL;
}
