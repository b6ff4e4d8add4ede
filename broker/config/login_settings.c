#include "broker/config/login_settings.h"

#include "broker/config/settings_tables.h"

bool login_settings_include(const struct broker_settings *bs, const char *name)
{
    const struct setting_def *def = settings_table_resolve(bs->broker_table, name);
    if (def == NULL || !(def->flags & (SETTING_DYNAMIC_BROKER | SETTING_DYNAMIC_CLUSTER))) {
        return false;
    }
    const struct setting_def *row = table_security;
    while (row->name != NULL && strcmp(row->name, def->name) != 0) {
        row++;
    }
    return row->name != NULL;
}

static bool applies_to(const struct broker_settings *bs, const char *name, const char *listener)
{
    if (settings_table_find(bs->broker_table, name) != NULL) { /* The name has no prefix. */
        const struct endpoint *own = endpoints_find(&bs->listeners, listener);
        return (own != NULL ? own->protocol : bs->controller_channel.protocol) !=
               SECURITY_PLAINTEXT;
    }
    LOCAL_ARENA(arena);
    const char *prefix = arena_printf(&arena, "listener.name.%s.", listener);
    return strncasecmp(name, prefix, strlen(prefix)) == 0;
}

bool login_settings_is_read_only(const struct broker_settings *bs, const char *name,
                                 const char *inter_broker)
{
    if (!login_settings_include(bs, name)) {
        return false;
    }
    const char *base = settings_table_resolve(bs->broker_table, name)->name;
    if (strcmp(base, "ssl.key.password") == 0 ||
        (strstr(base, "store.") != NULL && strcmp(base, "ssl.truststore.certificates") != 0)) {
        return false;
    }
    return (inter_broker != NULL && applies_to(bs, name, inter_broker)) ||
           ARRAY_ANY(listener, bs->controller_listeners.items, bs->controller_listeners.count,
                     applies_to(bs, name, *listener));
}
