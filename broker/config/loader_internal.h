/* The state that the stages of broker_settings_load() share. */
#pragma once

#include "broker/config/config_loader.h"

/* A setting that has not been parsed yet. */
struct config_entry {
    const char *name;
    const char *value;
    const char *origin; /* "FILE:LINE", "$KAFKA_NAME" or an option */
    enum setting_source source;
};

struct config_loader {
    struct broker_settings *settings;
    const struct config_sources *sources;
    struct config_report *report;
    struct arena arena; /* holds all strings */
    struct config_entry *entries;
    size_t count;
    size_t capacity;
    bool is_properties;
    const char *jaas_text; /* the JAAS file before its properties are replaced, or NULL */
};

/* Copies `entry` into the loader, replacing an entry of the same name. */
void loader_put(struct config_loader *loader, struct config_entry entry);
/* Returns the entry `name`, which is valid until the next loader_put(), or NULL. */
struct config_entry *loader_find(const struct config_loader *loader, const char *name);
/* Returns the contents of a text file, or NULL with a message in `text`. */
char *loader_read_text(struct config_loader *loader, const char *path, struct err_text *text);
/* Like loader_read_text, but removes the line ends at the end of the file. */
char *loader_read_secret(struct config_loader *loader, const char *path, struct err_text *text);

/* Reports a file to sources->found_secret. */
void loader_found_secret(const struct config_loader *loader, const char *path, const char *what);

/* Returns the value of an environment variable, or NULL. */
const char *loader_getenv(const struct config_loader *loader, const char *name);
const char *loader_find_variable(void *loader, const char *name); /* the same, as a callback */
void loader_add_environment(struct config_loader *loader);
/* Returns the JVM options that Kafka would get from the environment, separated by spaces. */
char *loader_java_options(struct config_loader *loader);

/* Entries are applied in passes, because leniency_is_unused() reads the earlier passes' values. */
enum { LENIENCY_PASSES = 3 };
int leniency_pass_of(const char *name);
/* Returns true if this node does not use the setting, so that its value may be invalid. */
bool leniency_is_unused(struct config_loader *loader, const char *name);
/* Kafka looks up the settings of a listener only in lower case, and ignores other spellings. */
bool leniency_has_upper_case_prefix(const char *name);
/* Returns `value`, or the valid value that has the effect which `value` has in Kafka. */
const char *leniency_adjust(struct config_loader *loader, const struct config_entry *entry,
                            const struct setting_def *def, const char *value);

/* Reports that an entry from a properties file or the environment is not a setting. */
void loader_report_unknown(struct config_loader *loader, const struct config_entry *entry);
/* Checks that the files which the rsm.config.* settings name can be read. */
void loader_check_remote_storage_files(struct config_loader *loader);
