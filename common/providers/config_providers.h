/* Replaces ${ALIAS:[PATH:]KEY} in the values of a configuration, like Kafka's file, directory and
 * environment config providers (KIP-421, KIP-632, KIP-887, KIP-993). ${env:NAME} and systemd's
 * ${credential:NAME} need no declaration. */
#pragma once

#include "common/base/config.h"

/* The configuration and its surroundings. Every function receives `ctx`. */
struct config_providers {
    struct arena *arena; /* Holds the results. */
    /* These return an unresolved value of the configuration or an environment variable, or NULL. */
    const char *(*find_setting)(void *ctx, const char *name);
    const char *(*find_environment)(void *ctx, const char *name);
    /* Returns a file's contents, allocated in `arena`, or NULL with a message in `text`. */
    char *(*read_text)(void *ctx, const char *path, struct err_text *text);
    /* Told about each file from which a secret of `setting` was read. */
    void (*found_secret)(void *ctx, const char *path, const char *setting);
    void (*warn)(void *ctx, const char *message);
    void *ctx;
};

/* Returns true for the config.providers.ALIAS.* names that define a provider. */
bool config_providers_is_option(const char *name);
/* Returns true if `value` contains a variable with an alias. */
bool config_providers_has_variable(const char *value);
/* Returns `value` with its variables replaced, or NULL with a message in `text` that starts with
 * `origin` and `name`. `def` is the definition of the setting `name`, or NULL if it is unknown. */
const char *config_providers_resolve(const struct config_providers *providers,
                                     const struct setting_def *def, const char *name,
                                     const char *value, const char *origin, struct err_text *text);
