/* The parts of `topic alter` that other kinds share. */
#pragma once

#include "console/core/engine/action_ops.h"
#include "console/features/settings/config_list.h"

/* A type of resource that has configs. */
struct config_subject {
    enum config_resource type;
    const char *title;        /* Precedes the resource's name in the plan's title. */
    const char *entity_type;  /* In kafka-configs.sh. */
    const char *unknown_name; /* Why a name is refused, or NULL for "unknown config name". */
};

/* The spec->data of these kinds begins with this struct. */
struct config_spec {
    const struct config_subject *subject; /* NULL for the spec's topic, group, broker or cluster. */
    struct word_list words;               /* The arguments after the resource. */
    struct config_list changes;
};

/* Members of struct action_ops. */
extern const struct parameter alter_configs_parameters[];
enum err alter_configs_parse(struct action_spec *spec, struct err_text *text);
void alter_configs_poll_scope(const struct action_spec *spec, struct poll_scope *scope);
bool alter_configs_is_fresh(const struct action_spec *spec, const struct model *m, int64_t since_ms,
                            char why[TEXT_MAX]);
bool alter_configs_plan(struct action_plan *plan, const struct action_spec *spec,
                        const struct model *m, struct err_text *text);
void alter_configs_format_row(const struct action_row *r, char out[TEXT_MAX]);
void alter_configs_kafka_command(const struct action *a, struct bytes *out);
void alter_configs_send(struct admin_request *r, const struct action *a);
bool alter_configs_verify(const struct action *a, const struct model *m, char now[TEXT_MAX]);

void alter_configs_list_rights(struct right_list *out, const struct action_plan *plan,
                               const struct action_spec *spec);

#define ALTER_CONFIGS_OPS                                                                          \
    .reads.is_fresh = alter_configs_is_fresh, .preview.row = alter_configs_format_row,             \
    .preview.kafka_command = alter_configs_kafka_command, .send = alter_configs_send,              \
    .can_validate = true, .verify = alter_configs_verify, .outcome.state_label = "settings",       \
    .outcome.failed = "Config change failed", .rights.list = alter_configs_list_rights,            \
    .replay.lasting_effect = "the effects of the settings while they applied",                     \
    .replay.checks_topic_ids = true

/* Like alter_configs_plan(), for changes that depend on the snapshot. */
bool alter_configs_plan_changes(struct action_plan *plan, const struct action_spec *spec,
                                const struct config_list *list, const struct model *m,
                                struct err_text *text);
/* Returns the current configs of a topic or marked group or, if `name` is NULL, of the spec's
 * resource. Returns NULL if they have not been read. The first live broker supplies the
 * cluster-wide defaults. */
const struct model_settings *alter_configs_find_settings(const struct action_spec *spec,
                                                         const char *name, const struct model *m);
/* Returns the config's value if it is a dynamic override on this topic or broker, otherwise NULL.
 * This is the value that an undo restores. Restoring an inherited value would wrongly create an
 * override. */
const char *alter_configs_own_value(const struct action_spec *spec,
                                    const struct model_setting *now);
/* Adds and returns a row that changes the config `now` of `t`, or a default if `t` is NULL, and
 * declares its effect. Appends "OLD -> NEW" to `out`. */
struct action_row *alter_configs_add_row(struct action_plan *plan, const struct model_topic *t,
                                         const struct model_setting *now,
                                         struct config_change change, char out[TEXT_MAX]);
/* Returns true if `value` lowers any of a topic's retention limits, or gives it another cleanup
 * policy. NULL removes the override; an unknown inherited value counts as the worst case. */
bool alter_configs_changes_retention(const struct model_setting *now, const char *value);
