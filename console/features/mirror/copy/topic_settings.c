#include "console/features/mirror/copy/topic_settings.h"

/* An override applies to every topic of the mirror, and the destination would refuse these for some
 * of them. Returns NULL to leave the override out. */
static const char *fit_override(const struct mirror_setting *override, const struct cleanup *wanted)
{
    if (str_equal(override->name, SETTING_TIERING) && strcasecmp(override->value, "true") == 0) {
        return (wanted->policy & POLICY_COMPACT) != 0 ? NULL : override->value;
    }
    for (enum cleanup_limit limit = CLEANUP_AGE_MS; limit <= CLEANUP_SIZE_BYTES; limit++) {
        if (starts_with(override->name, "local.") &&
            str_equal(override->name + strlen("local."), cleanup_limit_names[limit]) &&
            setting_rules_parse_limit(override->value) > wanted->limits[limit]) {
            return "-2"; /* As much as the total retention. */
        }
    }
    return override->value;
}

/* The destination refuses a maximum lag of compaction below the minimum. */
static const char *fit_max_lag(const char *value, const struct cleanup *cleanup,
                               struct arena *arena)
{
    int64_t min_ms = cleanup->limits[CLEANUP_LAG_MS];
    return setting_rules_parse_limit(value) < min_ms ? arena_printf(arena, "%" PRId64, min_ms)
                                                     : value;
}

struct mirror_settings mirror_settings_wanted(const struct mirror_topic_facts *facts,
                                              struct cleanup *cleanup, struct arena *arena)
{
    struct mirror_settings wanted = setting_rules_translate(facts->source, arena);
    FOR_EACH_ITEM(override, *facts->overrides) {
        const struct setting_rule *rule = setting_rules_find(override->name);
        if (rule != NULL) {
            struct mirror_setting setting = *override;
            /* "delete.retention.ms=-1" means the same here as on a source. */
            if (rule->type == RULE_LIMIT) {
                const char *value = setting_rules_translate_value(rule, override->value, arena);
                setting.value = value != NULL ? value : rule->unlimited;
            }
            mirror_settings_put(&wanted, setting, arena);
        }
    }
    *cleanup = cleanup_from_settings(&wanted);
    cleanup->is_size_chosen =
        mirror_settings_get(facts->overrides, cleanup_limit_names[CLEANUP_SIZE_BYTES]) != NULL;
    const char *max_lag = mirror_settings_find(&wanted, SETTING_MAX_LAG_MS);
    mirror_settings_put(&wanted,
                        (struct mirror_setting){SETTING_MAX_LAG_MS,
                                                fit_max_lag(max_lag, cleanup, arena),
                                                MIRROR_SETTING_OWN},
                        arena);
    FOR_EACH_ITEM(override, *facts->overrides) {
        const char *value = fit_override(override, cleanup);
        if (value != NULL && setting_rules_find(override->name) == NULL) {
            mirror_settings_put(
                &wanted, (struct mirror_setting){override->name, value, MIRROR_SETTING_OWN}, arena);
        }
    }
    return wanted;
}

/* Returns the value that gives the setting its part of the `safe` cleanup. */
static const char *choose_value(const struct mirror_setting *wanted, const char *current,
                                const struct cleanup *safe, struct arena *arena)
{
    int64_t amount = setting_rules_parse_limit(wanted->value);
    int limit = FIND_INDEX(i, CLEANUP_LIMIT_COUNT, str_equal(cleanup_limit_names[i], wanted->name));
    if (str_equal(wanted->name, SETTING_POLICY)) {
        return setting_rules_format_policy(safe->policy);
    }
    if (str_equal(wanted->name, SETTING_MAX_LAG_MS)) {
        return fit_max_lag(wanted->value, safe, arena);
    }
    if (limit < 0 || safe->limits[limit] == amount) {
        return wanted->value;
    }
    return current != NULL && safe->limits[limit] == setting_rules_parse_limit(current)
               ? current
               : setting_rules_find(wanted->name)->unlimited;
}

static bool needs_change(const struct mirror_setting *wanted, const char *value,
                         const struct mirror_setting *current)
{
    bool is_own = current != NULL && current->origin == MIRROR_SETTING_OWN;
    if (!is_own) {
        return wanted->origin != MIRROR_SETTING_DEFAULT;
    }
    return !setting_rules_are_equal(setting_rules_find(wanted->name), current->value, value);
}

static const struct mirror_setting *find_obstacle(const struct mirror_settings *refused,
                                                  const struct cleanup *current,
                                                  const struct cleanup *wanted)
{
    if ((current->policy & ~wanted->policy) != 0 &&
        mirror_settings_get(refused, SETTING_POLICY) != NULL) {
        return mirror_settings_get(refused, SETTING_POLICY);
    }
    /* A refusal matters if the wanted policy, with the limits that the copy has, removes too much.
     */
    struct cleanup resumed = *current;
    resumed.policy = wanted->policy;
    for (enum cleanup_limit limit = 0; limit < CLEANUP_LIMIT_COUNT; limit++) {
        const struct mirror_setting *refusal =
            mirror_settings_get(refused, cleanup_limit_names[limit]);
        if (refusal != NULL &&
            cleanup_effective_limit(&resumed, limit) < cleanup_effective_limit(wanted, limit)) {
            return refusal;
        }
    }
    return cleanup_keeps_less(current, wanted) ? mirror_settings_get(refused, SETTING_POLICY)
                                               : NULL;
}

static const char *list_left_out(const struct mirror_topic_facts *facts,
                                 const struct mirror_settings *wanted, struct arena *arena)
{
    LOCAL_BYTES(names);
    bytes_printf(&names, "%s", "");
    FOR_EACH_ITEM(setting, *facts->source) {
        if (setting_rules_is_left_out(setting) &&
            mirror_settings_get(facts->overrides, setting->name) == NULL) {
            bytes_printf(&names, "%s%s", names.size > 0 ? ", " : "", setting->name);
        }
    }
    FOR_EACH_ITEM(override, *facts->overrides) {
        if (mirror_settings_get(wanted, override->name) == NULL) {
            bytes_printf(&names, "%s%s", names.size > 0 ? ", " : "", override->name);
        }
    }
    return arena_strdup(arena, (const char *)names.data);
}

struct mirror_settings_plan mirror_settings_plan(const struct mirror_topic_facts *facts,
                                                 struct arena *arena)
{
    struct cleanup goal;
    struct mirror_settings wanted = mirror_settings_wanted(facts, &goal, arena);
    struct cleanup current = facts->copy != NULL ? cleanup_from_settings(facts->copy) : goal;
    struct cleanup safe = cleanup_choose(&current, &goal, facts->refused);
    struct mirror_settings_plan plan = {.held = "",
                                        .left_out = list_left_out(facts, &wanted, arena),
                                        .keeps_less = cleanup_keeps_less(&current, &goal),
                                        .obstacle = find_obstacle(facts->refused, &current, &goal)};
    FOR_EACH_ITEM(setting, wanted) {
        if (mirror_settings_get(facts->refused, setting->name) != NULL) {
            continue;
        }
        const struct mirror_setting *present = mirror_settings_get(facts->copy, setting->name);
        const char *value =
            choose_value(setting, present != NULL ? present->value : NULL, &safe, arena);
        if (facts->copy != NULL &&
            !setting_rules_are_equal(setting_rules_find(setting->name), value, setting->value)) {
            plan.held = arena_printf(arena, "%s%s%s=%s", plan.held, plan.held[0] != '\0' ? " " : "",
                                     setting->name, setting->value);
        }
        if (needs_change(setting, value, present)) {
            *PUSH_ITEM(arena, plan.changes) =
                (struct mirror_setting){setting->name, value, MIRROR_SETTING_OWN};
        }
    }
    return plan;
}

enum err mirror_settings_check_overrides(const struct mirror_settings *overrides,
                                         struct err_text *text)
{
    LOCAL_ARENA(arena);
    FOR_EACH_ITEM(override, *overrides) {
        const struct setting_rule *rule = setting_rules_find(override->name);
        if (rule != NULL && (rule->type == RULE_POLICY || rule->type == RULE_LIMIT) &&
            setting_rules_translate_value(rule, override->value, &arena) == NULL) {
            return ERR_FAIL(
                text, ERR_INVALID, "--config %s=%.100s: expected %s", rule->name, override->value,
                rule->type == RULE_POLICY ? "delete, compact or compact,delete" : "a number");
        }
    }
    return ERR_NONE;
}

static int64_t chosen_bit(const struct setting_rule *rule)
{
    return (int64_t)MIRROR_CHOSEN_REPLICAS << (rule - setting_rules + 1);
}

int64_t mirror_settings_to_mask(const struct mirror_settings *overrides, bool are_replicas_chosen)
{
    int64_t mask = are_replicas_chosen ? MIRROR_CHOSEN_REPLICAS : 0;
    FOR_EACH(rule, setting_rules, setting_rule_count) {
        mask |= mirror_settings_get(overrides, rule->name) != NULL ? chosen_bit(rule) : 0;
    }
    return mask;
}

struct mirror_settings mirror_settings_from_mask(int64_t mask, const struct mirror_settings *copy,
                                                 struct arena *arena)
{
    struct mirror_settings chosen = {0};
    FOR_EACH(rule, setting_rules, setting_rule_count) {
        const struct mirror_setting *setting = mirror_settings_get(copy, rule->name);
        if (setting != NULL && (mask & chosen_bit(rule)) != 0) {
            *PUSH_ITEM(arena, chosen) =
                (struct mirror_setting){setting->name, setting->value, MIRROR_SETTING_OWN};
        }
    }
    return chosen;
}
