#include "broker/config/unknown_settings.h"

#include "broker/config/config_report.h"
#include "broker/config/leniency.h"
#include "broker/config/loader_internal.h"

enum { TYPO_EDITS_MAX = 2 };

static bool is_security_setting(const char *name)
{
    static const char *const WORDS[] = {"ssl.", "sasl.",      "security.",   "auth",
                                        ".acl", "principal.", "super.users", "encryption"};
    return ARRAY_ANY(word, WORDS, ARRAY_LENGTH(WORDS), strstr(name, *word) != NULL);
}

/* Returns the setting that `name` almost certainly stands for, or NULL. A looser match would catch
 * the client, ZooKeeper and vendor settings that many files contain. */
static const char *find_intended(const struct settings_table *table, const char *name)
{
    bool has_prefix = starts_with(name, "list");
    for (const char *rest = name; rest != NULL;) {
        const char *nearest = settings_table_nearest(table, rest);
        if (nearest != NULL && setting_name_distance(rest, nearest) <= TYPO_EDITS_MAX) {
            return nearest;
        }
        const char *dot = has_prefix ? strchr(rest, '.') : NULL;
        rest = dot != NULL ? dot + 1 : NULL;
    }
    /* The name lacks its last word or has a longer one, as in authorizer.class. */
    const char *nearest = settings_table_nearest(table, name);
    if (starts_with(name, "ssl.client.auth") ||
        (starts_with(name, "tls.") && ends_with(name, ".client.auth"))) {
        return "ssl.client.auth";
    }
    return nearest != NULL && starts_with(nearest, name) ? nearest : NULL;
}

void loader_report_unknown(struct config_loader *loader, const struct config_entry *entry)
{
    const char *intended = find_intended(loader->settings->broker_table, entry->name);
    if (leniency_has_upper_case_prefix(entry->name) && strpbrk(entry->name, " \t") == NULL) {
        bool is_security = is_security_setting(entry->name);
        config_report_add(loader->report, is_security ? CONFIG_INSECURE : CONFIG_WARNING,
                          "%s: %s: Apache Kafka ignores '%.150s' too: write the name in lower case",
                          entry->origin,
                          is_security ? "SECURITY SETTING NOT APPLIED" : "setting not applied",
                          entry->name);
    } else if (intended != NULL && is_security_setting(intended)) {
        /* Kafka ignores the same name, but Bitnami's image acts on KAFKA_TLS_CLIENT_AUTH. */
        bool is_bitnami =
            entry->source == SETTING_FROM_ENVIRONMENT && starts_with(entry->name, "tls.");
        config_report_add(loader->report, is_bitnami ? CONFIG_ERROR : CONFIG_INSECURE,
                          "%s: SECURITY SETTING NOT APPLIED: '%.150s' is unknown, so this node may "
                          "be less protected than intended: did you mean '%s%s'?",
                          entry->origin, entry->name,
                          starts_with(entry->name, "list") && !starts_with(intended, "list")
                              ? "listener.name.NAME."
                              : "",
                          intended);
    } else if (intended != NULL && strcmp(intended, "listeners") == 0 &&
               loader_find(loader, "listeners") == NULL) {
        config_report_add(loader->report, CONFIG_ERROR,
                          "%s: '%.150s' is unknown, and the default listeners have no encryption "
                          "or authentication: did you mean 'listeners'?",
                          entry->origin, entry->name);
    } else if (intended != NULL) {
        config_report_add(loader->report, CONFIG_WARNING,
                          "%s: ignoring the unknown setting '%.150s': did you mean '%s'?",
                          entry->origin, entry->name, intended);
    } else if (strchr(entry->name, '.') != NULL || entry->source == SETTING_FROM_ENVIRONMENT) {
        config_report_add(loader->report, CONFIG_WARNING,
                          "%s: ignoring the unknown %ssetting '%.150s'", entry->origin,
                          is_security_setting(entry->name) ? "security " : "", entry->name);
    } else {
        /* The line is not quoted, because it may be part of a private key or a password. */
        config_report_add(loader->report, CONFIG_WARNING,
                          "%s: ignoring a line that is not a known setting; if it continues the "
                          "previous line, end that line with a backslash",
                          entry->origin);
    }
}
