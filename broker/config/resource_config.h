/* The kinds of resource, other than brokers, whose configs are stored in the metadata log. */
#pragma once

#include "broker/config/broker_config.h"

struct resource_config {
    const char *noun; /* The console's name for the resource. */
    const char *alter_command;
    const struct settings_table *(*table)(const struct broker_settings *bs);
    /* Validates one override. See topic_setting_check(). */
    enum err (*check)(const struct broker_settings *bs, const char *name, const char *value,
                      struct err_text *text);
    /* Checks the constraints between one resource's settings. NULL if there are none. */
    enum err (*check_combination)(const struct broker_settings *bs, config_override_of override_of,
                                  void *ctx, struct err_text *text);
    /* Returns the value that applies without an override, or NULL. */
    const char *(*default_value)(const struct broker_settings *bs, const char *name);
    void (*describe)(const struct broker_settings *bs, config_override_of override_of, void *ctx,
                     const struct config_visitor *visitor);
};

/* `type` is Kafka's ConfigResource.Type code. Returns NULL for brokers, loggers and unknown codes.
 */
const struct resource_config *resource_config_of(int type);
