/* Sets a broker's log levels (KIP-412). */
#include <ctype.h>

#include "console/core/text/command.h"
#include "console/features/settings/alter_configs.h"
#include "console/features/settings/kinds.h"

static const struct config_subject loggers = {
    .type = CONFIG_RESOURCE_LOGGERS,
    .title = "Set log levels of broker",
    .entity_type = "broker-loggers",
    .unknown_name = "unknown logger; see `broker describe --loggers`",
};

static enum err parse(struct action_spec *spec, struct err_text *text)
{
    struct config_spec *c = spec->data;
    struct config_list *list = &c->changes;
    c->subject = &loggers;
    list->items = arena_array(&spec->arena, (size_t)spec->arg_count, sizeof *list->items);
    for (int i = 0; i < spec->arg_count; i++) {
        char *level = arena_strdup(&spec->arena, spec->args[i]);
        const char *logger = strchr(level, '=') == NULL ? "root" : strsep(&level, "=");
        for (char *at = level; *at != '\0'; at++) {
            *at = (char)toupper((unsigned char)*at);
        }
        if (!command_list_contains("FATAL ERROR WARN INFO DEBUG TRACE", level)) {
            return ERR_FAIL(
                text, ERR_INVALID,
                "%.300s: expected [LOGGER=]LEVEL, with FATAL, ERROR, WARN, INFO, DEBUG or TRACE",
                spec->args[i]);
        }
        list->items[list->count++] = (struct config_change){logger, level};
    }
    return ERR_NONE;
}

static void poll_scope(const struct action_spec *spec, struct poll_scope *scope)
{
    scope->parts |= 1u << MODEL_SETTINGS;
    poll_scope_add_loggers(scope, spec->broker);
}

/* barnabasd has only the root logger, and treats Kafka's two outermost levels as their neighbours.
 */
static const char *effective_level(const struct model_settings *s, const char *level)
{
    bool is_barnabasd = s != NULL && s->count == 1;
    return is_barnabasd && str_equal(level, "TRACE")   ? "DEBUG"
           : is_barnabasd && str_equal(level, "FATAL") ? "ERROR"
                                                       : level;
}

static bool plan_levels(struct action_plan *plan, const struct action_spec *spec,
                        const struct model *m, struct err_text *text)
{
    const struct config_spec *c = spec->data;
    const struct model_settings *s = alter_configs_find_settings(spec, NULL, m);
    struct config_list levels;
    ITEMS_NEW(&plan->arena, levels, c->changes.count);
    for (int i = 0; i < levels.count; i++) {
        levels.items[i] = (struct config_change){c->changes.items[i].key,
                                                 effective_level(s, c->changes.items[i].value)};
    }
    bool exists = alter_configs_plan_changes(plan, spec, &levels, m, text);
    if (plan->possible) {
        text_add(plan->notice, "The levels last until the broker restarts.");
    }
    return exists;
}

static enum err undo(struct action_spec *spec, UNUSED struct err_text *text)
{
    ((struct config_spec *)spec->data)->subject = &loggers;
    return ERR_NONE;
}

const struct action_ops action_log_levels = {
    .name = "log-levels",
    .data_size = sizeof(struct config_spec),
    .arguments = {action_spec_set_broker},
    .parse = parse,
    .reads.poll_scope = poll_scope,
    .plan = plan_levels,
    .replay.undo = undo,
    ALTER_CONFIGS_OPS,
};
