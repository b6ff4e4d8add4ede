/* Cordons and uncordons a log directory (KIP-1066). Both change cordoned.log.dirs, whose new value
 * depends on the broker's directories. The change journal has them as config changes. */
#include "console/core/snapshot/healing.h"
#include "console/features/settings/alter_configs.h"
#include "console/features/settings/kinds.h"

struct cordon {
    struct config_spec config;
    const char *directory; /* "*" for all. */
    bool cordons;
};

static enum err set_dir(struct action_spec *spec, const char *word, UNUSED struct err_text *text)
{
    *(struct cordon *)spec->data = (struct cordon){.directory = action_spec_copy_dir(spec, word),
                                                   .cordons = spec->ops == &action_cordon};
    return ERR_NONE;
}

static void poll_scope(const struct action_spec *spec, struct poll_scope *scope)
{
    alter_configs_poll_scope(spec, scope);
    scope->parts |= 1u << MODEL_LOG_DIRS;
    scope->dir_contents[scope->dir_contents_count++] = spec->broker;
}

/* Computes the change of cordoned.log.dirs that cordons or uncordons the spec's directory. */
static bool derive_cordon(struct config_change *change, struct arena *arena,
                          const struct action_spec *spec, const struct model_broker *b,
                          const struct model_settings *s, struct err_text *text)
{
    static const char key[] = "cordoned.log.dirs";
    const struct cordon *c = spec->data;
    const struct model_setting *now = model_find_setting(s, key);
    bool all = strcmp(c->directory, "*") == 0;
    if (now == NULL) {
        return ERR_FAIL(text, false,
                        "broker %d does not support %s, which Kafka added in version 4.3",
                        (int)b->id, key);
    }
    if (!all && action_find_dir(b, c->directory, text) == NULL) {
        return false;
    }
    /* The setting is consulted too, because an offline directory is never flagged as cordoned. */
    const char *current = arena_printf(arena, ",%s,", text_or(now->value, ""));
    const char *list = all && c->cordons ? "*" : "";
    for (int i = 0; !all && i < b->dir_count; i++) {
        const struct model_dir *d = &b->dirs[i];
        bool listed = d->cordoned || strcmp(current, ",*,") == 0 ||
                      strstr(current, arena_printf(arena, ",%s,", d->path)) != NULL;
        if (strcmp(d->path, c->directory) == 0 ? c->cordons : listed) {
            list = arena_printf(arena, "%s%s%s", list, list[0] == '\0' ? "" : ",", d->path);
        }
    }
    const char *in_file = alter_configs_own_value(spec, now) != NULL ? now->fallback : now->value;
    bool deletes = list[0] == '\0' && (in_file == NULL || in_file[0] == '\0');
    *change = (struct config_change){key, deletes ? NULL : list};
    return true;
}

static bool plan_cordon(struct action_plan *plan, const struct action_spec *spec,
                        const struct model *m, struct err_text *text)
{
    const struct cordon *c = spec->data;
    const struct model_broker *b = action_find_broker(spec, m, text);
    if (b == NULL) {
        return false;
    }
    /* The drain's cordons would be copied into the config, and an uncordon would have no effect. */
    if (model_find_goal(m, HEALING_DRAIN, b->id) != NULL && model_stores_intents(m) &&
        !(c->cordons && strcmp(c->directory, "*") == 0)) {
        return ERR_FAIL(
            text, false,
            "a drain cordons all directories of broker %d; end it with `barnabas healing "
            "cancel drain %d`",
            (int)b->id, (int)b->id);
    }
    const struct model_settings *s = alter_configs_find_settings(spec, NULL, m);
    struct config_change change = {0};
    bool valid =
        action_awaits_dirs(plan, m, b) ||
        ((s == NULL || s->read_ms == 0 || derive_cordon(&change, &plan->arena, spec, b, s, text)) &&
         alter_configs_plan_changes(plan, spec, &(struct config_list){&change, 1}, m, text));
    text_format(plan->title, "%s %s on broker %d", c->cordons ? "Cordon" : "Uncordon",
                TEXT_SAFE(c->directory), (int)b->id);
    return valid;
}

#define CORDON_OPS                                                                                 \
    .name = "config", .data_size = sizeof(struct cordon),                                          \
    .arguments = {action_spec_set_broker, set_dir}, .reads.poll_scope = poll_scope,                \
    .plan = plan_cordon, .replay.undo = action_replan, ALTER_CONFIGS_OPS

const struct action_ops action_cordon = {CORDON_OPS, .rights.on_cluster = ACL_ALTER_CONFIGS};
const struct action_ops action_uncordon = {CORDON_OPS, .rights.on_cluster = ACL_ALTER_CONFIGS};
