/* Declarations private to the config module. */
#pragma once

#include "broker/config/group_config.h"
#include "common/sasl/mechanism.h"

struct config_loader;
struct config_report;

#define JAAS_FILE_SETTING "java.security.auth.login.config"

/* Parses a controller's address. As in Kafka, a prefix such as CONTROLLER:// is ignored. */
bool peer_address_parse(const char *text, char host[ENDPOINT_HOST_BYTES], uint16_t *port);
/* Returns the mechanism in the name listener.name.LISTENER.MECHANISM.sasl.jaas.config. */
enum sasl_mechanism sasl_mechanism_in_name(const char *name);

/* Returns true if `error` is ERR_NONE. Otherwise adds `text` to the report, unless it is there. */
bool config_report_check(struct config_report *report, enum err error, const struct err_text *text);
/* If the node is only being formatted, turns the errors from index `first` on into warnings. */
void config_report_defer(struct config_report *report, size_t first);
/* Validates the static configuration and fills the parsed fields. May be called repeatedly. Reports
 * all errors that do not follow from another, and returns ERR_UNSUPPORTED for a non-default value
 * of an unsupported setting or else ERR_INVALID. The roles, listeners and voters are checked only
 * if `has_topology`. */
enum err broker_settings_check_all(struct broker_settings *bs, bool has_topology,
                                   struct config_report *report);
/* Validates the static value of setting `def`, whose full name is `name`. */
enum err broker_setting_check_static(const struct setting_def *def, const char *name,
                                     const char *value, struct err_text *text);
/* Validates each static value on its own, and returns the first error. */
enum err broker_settings_check_values(const struct broker_settings *bs,
                                      struct config_report *report);
/* Checks that every SASL listener can authenticate clients and that this node can log in to other
 * nodes. The listeners must have been parsed. */
void sasl_check_settings(const struct broker_settings *bs, struct config_report *report);
/* Checks the rsm.config.* settings, if this node uses them. The roles must have been parsed. */
void remote_storage_check_settings(const struct broker_settings *bs, struct config_report *report);

/* Checks authorizer.class.name, super.users and early.start.listeners. */
void authorizer_check_settings(const struct broker_settings *bs, struct config_report *report);

/* Returns the name of an invalid group.* setting, with a message in `text`, or else NULL. */
const char *broker_settings_check_groups(const struct broker_settings *bs, struct err_text *text);
/* Checks a group's or broker's setting against its group.*.min.* and max.* limits, if any. */
enum err group_limits_check(const struct broker_settings *bs, const char *name, const char *value,
                            struct err_text *text);
/* Returns the broker setting that provides the default of the group setting `name`, or NULL. */
const char *group_broker_synonym(const struct broker_settings *bs, const char *name);
/* Stores a value of share.auto.offset.reset in `out`. An invalid one is stored as "latest". */
bool share_offset_reset_parse(const char *text, struct share_group_settings *out);

/* Returns a copy whose items are allocated from `arena`. */
struct setting_list setting_list_copy(struct setting_list list, struct arena *arena);
/* Returns the config value `text` in normalized form, allocated from `arena`. Returns `text`
 * unchanged if it cannot be parsed. */
const char *setting_canonical(const struct setting_def *def, const char *text, struct arena *arena);

/* Fills topic_defs and synonym_defs. */
void topic_defs_create(struct broker_settings *bs);
/* Returns the broker settings that provide the default of topic setting `name`, which must exist.
 * The array is in order of precedence, ends with NULL, and may be empty. */
const char *const *topic_synonyms(const char *name);
/* Returns the broker setting `name` followed by its lower-precedence synonyms, for example
 * log.roll.ms and log.roll.hours. Returns NULL if `name` is not the default for any topic
 * setting. */
const char *const *broker_synonyms(const char *name);
void topic_defaults_free(struct broker_settings *bs);

/* Checks that the files which the rsm.config.* settings name can be read. */
void loader_check_remote_storage_files(struct config_loader *loader);
