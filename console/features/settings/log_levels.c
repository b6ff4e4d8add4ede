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

/* Returns the level of a word [LOGGER=]LEVEL in capitals, or NULL if it is unknown. */
static const char *level_of(const char *word)
{
    static const char *const levels[] = {"FATAL", "ERROR", "WARN", "INFO", "DEBUG", "TRACE"};
    const char *equals = strchr(word, '=');
    int at = FIND_INDEX(i, ARRAY_LENGTH(levels),
                        strcasecmp(levels[i], equals != NULL ? equals + 1 : word) == 0);
    return at >= 0 ? levels[at] : NULL;
}

static const char *check_level(UNUSED void *member, const char *word)
{
    return level_of(word) != NULL ? NULL
                                  : "[LOGGER=]LEVEL, with FATAL, ERROR, WARN, INFO, DEBUG or TRACE";
}

static const struct parameter parameters[] = {
    {PARAMETER_ARGUMENT, STORED_IN(struct config_spec, words), .parse = check_level},
    {.name = nullptr},
};

static enum err set_subject(struct action_spec *spec, UNUSED struct err_text *text)
{
    ((struct config_spec *)spec->data)->subject = &loggers;
    return ERR_NONE;
}

static void poll_scope(const struct action_spec *spec, struct poll_scope *scope)
{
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
    struct config_list levels = {0};
    FOR_EACH_ITEM(word, c->words) {
        char *level = arena_strdup(&plan->arena, *word);
        const char *logger = strchr(level, '=') == NULL ? "root" : strsep(&level, "=");
        *PUSH_ITEM(&plan->arena, levels) =
            (struct config_change){logger, effective_level(s, level_of(*word))};
    }
    bool exists = alter_configs_plan_changes(plan, spec, &levels, m, text);
    if (plan->possible) {
        text_add(plan->notice, "The levels last until the broker restarts.");
    }
    return exists;
}

const struct action_ops action_log_levels = {
    .name = "log-levels",
    .sharing = SHARES_PLAN,
    .arguments = {action_spec_set_broker},
    .parameters = parameters,
    .parse = set_subject,
    .reads.poll_scope = poll_scope,
    .rights.on_cluster = ACL_ALTER_CONFIGS,
    .plan = plan_levels,
    .replay.undo = set_subject,
    ALTER_CONFIGS_OPS,
};
