#include "broker/reload.h"

#include "broker/config/sasl_config.h"
#include "broker/configuration.h"
#include "broker/env/audit.h"
#include "broker/os/os.h"
#include "broker/security/access_audit.h"

/* Returns NULL if the setting has its default value implicitly. That differs from setting the
 * default explicitly, which takes precedence over synonyms and over unprefixed settings. */
static const char *configured_text(const struct settings *values, const char *name)
{
    struct setting_info info;
    return settings_info_of(values, name, &info) && info.source != SETTING_FROM_DEFAULT ? info.text
                                                                                        : NULL;
}

/* Appends ", NAME" for each setting that `values` configures and `other` does not, or, with
 * `compare_values`, configures differently. Values are omitted, because they may be secret. */
static void list_differences(const struct settings *values, const struct settings *other,
                             bool compare_values, struct bytes *names)
{
    for (size_t i = 0; i < settings_count(values); i++) {
        struct setting_info info = settings_info(values, i);
        const char *text = configured_text(values, info.name);
        const char *other_text = configured_text(other, info.name);
        if (text != NULL && info.def->effect == EFFECT_IMPLEMENTED &&
            (other_text == NULL || (compare_values && strcmp(text, other_text) != 0))) {
            bytes_printf(names, ", %s", info.name);
        }
    }
}

static void copy_setting(struct settings *to, const struct settings *from, const char *name)
{
    struct setting_info info;
    bool is_known = settings_info_of(from, name, &info);
    ASSERT(is_known);
    enum err error = settings_set(to, name, info.text, info.source, info.origin, NULL);
    ASSERT(error == ERR_NONE);
}

static void list_changes(const struct settings *running, const struct settings *loaded,
                         struct bytes *names)
{
    bytes_printf(names, "%s", "");
    list_differences(loaded, running, true, names);
    list_differences(running, loaded, false, names);
}

void reload_list_restart_settings(struct broker_settings *running,
                                  const struct broker_settings *loaded)
{
    LOCAL_BYTES(names);
    list_changes(running->values, loaded->values, &names);
    mem_free(running->restart_settings);
    running->restart_settings =
        names.size > 0 ? mem_strdup((const char *)names.data + strlen(", ")) : NULL;
}

static bool names_credentials(const char *names)
{
    return strstr(names, "ssl.") != NULL || strstr(names, "sasl.") != NULL;
}

bool reload_changes_credentials(const struct broker_settings *running,
                                const struct broker_settings *loaded)
{
    LOCAL_BYTES(names);
    list_changes(running->values, loaded->values, &names);
    return names_credentials((const char *)names.data);
}

/* The passwords apply only together with the other security settings, which may need a restart. */
static void apply_passwords(struct env *env, struct settings *running,
                            const struct settings *loaded)
{
    LOCAL_BYTES(names);
    list_changes(running, loaded, &names);
    for (char *rest = (char *)names.data; rest != NULL;) {
        const char *name = strsep(&rest, ", ");
        if (!sasl_is_reloadable(name) && names_credentials(name)) {
            return;
        }
    }
    struct audit_batch audit = {0};
    for (size_t i = 0; i < settings_count(loaded); i++) {
        const char *name = settings_info(loaded, i).name;
        if (sasl_is_reloadable(name) && configured_text(loaded, name) != NULL &&
            configured_text(running, name) != NULL) {
            if (strcmp(configured_text(loaded, name), configured_text(running, name)) != 0) {
                audit_add(&audit, AUDIT_THIS_NODE, "reloaded a changed value of %s", name);
            }
            copy_setting(running, loaded, name);
        }
    }
    audit_write(env, &audit, true);
}

/* A starting node has no version to compare with, so it accepts files from before a rotation. */
bool reload_is_outdated(const struct broker_settings *loaded, int64_t running_version,
                        struct err_text *why)
{
    int64_t version = settings_int(loaded->values, "credentials.version");
    if (version < running_version) {
        err_set(why,
                "the settings are from before a rotation (credentials.version is %" PRId64
                " instead of %" PRId64 "): run `barnabasd setup` with the current files",
                version, running_version);
    }
    return version < running_version;
}

const char *reload_configuration(struct os *os, const struct options *options,
                                 struct broker_settings *running, struct logger *logger)
{
    struct broker_settings *loaded = configuration_load(os, options, logger);
    struct err_text why;
    if (loaded != NULL &&
        reload_is_outdated(loaded, settings_int(running->values, "credentials.version"), &why)) {
        logger_error(logger, "%s", why.text);
        RELEASE_AND_NULL(broker_settings_free, loaded);
    }
    if (loaded == NULL) {
        logger_error(logger,
                     "cannot reload the configuration; the previous settings stay in effect. "
                     "Correct the errors above, or the next start will fail");
        return "the last reload failed";
    }
    copy_setting(running->values, loaded->values, "logger.level");
    copy_setting(running->values, loaded->values, "logger.format");
    copy_setting(running->values, loaded->values, ACCESS_AUDIT_LOGGER);
    apply_passwords(os_env(os), running->values, loaded->values);
    configuration_apply_logging(running, options, logger);
    logger_info(logger, "reloaded the configuration; the log level is %s",
                logger_level_name(logger->level));

    reload_list_restart_settings(running, loaded);
    bool needs_restart = running->restart_settings != NULL;
    if (needs_restart) {
        logger_warn(logger, "restart the node to apply these changed settings: %s",
                    running->restart_settings);
    }
    broker_settings_free(loaded);
    return needs_restart ? "changed settings need a restart" : NULL;
}
