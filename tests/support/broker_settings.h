/* Builds a node's settings without the loader, which reads files and the environment. */
#pragma once

#include "broker/config/config_internal.h"
#include "broker/config/config_report.h"

/* Applies "KEY=VALUE" as --set does. */
static inline enum err broker_settings_set(struct broker_settings *bs, const char *assignment,
                                           struct err_text *text)
{
    AUTO_FREE char *key = mem_strdup(assignment);
    char *equals = strchr(key, '=');
    ASSERT(equals != NULL);
    *equals = '\0';
    return settings_set(bs->values, key, equals + 1, SETTING_FROM_ARGUMENT, "--set", text);
}

/* Runs broker_settings_check_all(). `text` gets the first error. */
static inline enum err broker_settings_check(struct broker_settings *bs, struct err_text *text)
{
    struct config_report report = {0};
    enum err error = broker_settings_check_all(bs, true, &report);
    for (size_t i = report.count; i-- > 0;) {
        if (report.items[i].severity == CONFIG_ERROR) {
            err_set(text, "%s", report.items[i].message.text);
        }
    }
    config_report_free(&report);
    return error;
}
