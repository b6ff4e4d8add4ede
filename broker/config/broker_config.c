#include "broker/config/broker_config.h"

#include "broker/config/config_internal.h"
#include "broker/config/settings_tables.h"

struct broker_settings *broker_settings_new(void)
{
    struct broker_settings *bs = mem_zalloc(sizeof *bs);
    topic_defs_create(bs);
    const struct setting_def *const parts[] = {table_cluster,      table_group,  table_log,
                                               table_object_store, table_remote, table_security,
                                               table_self_healing, table_server, bs->synonym_defs};
    bs->broker_table = settings_table_new(parts, ARRAY_LENGTH(parts));
    settings_table_scope(bs->broker_table, "listener.name.");
    bs->topic_table = settings_table_new((const struct setting_def *[]){bs->topic_defs}, 1);
    bs->group_table = settings_table_new((const struct setting_def *[]){table_per_group}, 1);
    bs->subscription_table =
        settings_table_new((const struct setting_def *[]){table_subscription}, 1);
    bs->values = settings_new(bs->broker_table);
    bs->inter_broker_listener = "";
    bs->cluster_id = "";
    bs->node_id = -1;
    broker_settings_refresh(bs);
    return bs;
}

void broker_settings_free(struct broker_settings *bs)
{
    if (bs == NULL) {
        return;
    }
    topic_defaults_free(bs);
    mem_free(bs->memory_plan);
    mem_free(bs->jaas_file);
    mem_free(bs->restart_settings);
    arena_free(&bs->paths);
    endpoints_free(&bs->listeners);
    endpoints_free(&bs->advertised);
    endpoints_free(&bs->advertised_controllers);
    voters_free(&bs->voters);
    endpoints_free(&bs->bootstrap_servers);
    settings_free(bs->values);
    settings_table_free(bs->group_table);
    settings_table_free(bs->subscription_table);
    settings_table_free(bs->topic_table);
    settings_table_free(bs->broker_table);
    mem_free(bs->topic_defs);
    mem_free(bs->synonym_defs);
    mem_free(bs);
}

struct channel_config channel_config_of(const struct broker_settings *bs, const char *listener,
                                        enum security_protocol protocol)
{
    struct channel_config channel = {.settings = bs, .protocol = protocol};
    snprintf(channel.listener, sizeof channel.listener, "%s", listener);
    return channel;
}

const char *listener_setting_key(const struct broker_settings *bs, const char *listener,
                                 const char *mechanism, const char *name)
{
    char wanted[256];
    snprintf(wanted, sizeof wanted, "listener.name.%s.%s%s%s", listener,
             mechanism != NULL ? mechanism : "", mechanism != NULL ? "." : "", name);
    /* The search runs backwards, so that a later spelling of the same key takes precedence. */
    for (size_t i = settings_count(bs->values); i-- > settings_table_count(bs->broker_table);) {
        const char *key = settings_info(bs->values, i).name;
        if (strcasecmp(key, wanted) == 0) {
            return key;
        }
    }
    return mechanism != NULL ? listener_setting_key(bs, listener, NULL, name) : name;
}

void broker_settings_clear_dynamic(struct broker_settings *bs)
{
    for (enum setting_layer layer = 0; layer < SETTING_LAYERS; layer++) {
        for (size_t i = settings_count(bs->values); i-- > 0;) {
            enum err error =
                settings_override(bs->values, settings_info(bs->values, i).name, layer, NULL, NULL);
            ASSERT(error == ERR_NONE);
        }
    }
    broker_settings_refresh(bs);
}

size_t broker_settings_list_ignored(const struct broker_settings *bs, struct bytes *names)
{
    size_t count = 0;
    for (size_t i = 0; i < settings_count(bs->values); i++) {
        struct setting_info info = settings_info(bs->values, i);
        if (info.source != SETTING_FROM_DEFAULT && info.def->effect != EFFECT_IMPLEMENTED) {
            bytes_printf(names, "%s%s", count++ > 0 ? ", " : "", info.name);
        }
    }
    return count;
}

bool broker_settings_is_controller_listener(const struct broker_settings *bs, const char *name)
{
    return ARRAY_ANY(listener, bs->controller_listeners.items, bs->controller_listeners.count,
                     strcasecmp(*listener, name) == 0);
}
