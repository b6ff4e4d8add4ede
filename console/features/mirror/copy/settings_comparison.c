#include "console/features/mirror/copy/settings_comparison.h"

#include "console/base/text_format.h"

struct comparer {
    const struct mirror_topic_facts *facts;
    struct cleanup source;
    struct cleanup copy;
    struct mirror_settings_comparison result;
    struct arena *arena;
};

static enum mirror_difference_kind classify(const struct comparer *c, const char *name)
{
    if (str_equal(name, SETTING_POLICY)) {
        return (c->copy.policy & ~c->source.policy) != 0 ? MIRROR_DIFFERENCE_KEEPS_LESS
                                                         : MIRROR_DIFFERENCE_KEEPS_MORE;
    }
    for (enum cleanup_limit limit = 0; limit < CLEANUP_LIMIT_COUNT; limit++) {
        int64_t source = cleanup_effective_limit(&c->source, limit);
        int64_t copy = cleanup_effective_limit(&c->copy, limit);
        if (str_equal(name, cleanup_limit_names[limit]) && copy != source) {
            return copy < source ? MIRROR_DIFFERENCE_KEEPS_LESS : MIRROR_DIFFERENCE_KEEPS_MORE;
        }
    }
    return MIRROR_DIFFERENCE_OTHER;
}

/* Adds a difference unless the copy has the `source`'s value, which may be NULL. */
static void compare_setting(struct comparer *c, const char *name, const char *source)
{
    const char *copy = mirror_settings_find(c->facts->copy, name);
    if (copy == NULL || source == NULL
            ? copy != source
            : !setting_rules_are_equal(setting_rules_find(name), source, copy)) {
        *PUSH_ITEM(c->arena, c->result.differences) = (struct mirror_difference){
            arena_strdup(c->arena, name), arena_strdup_or_null(c->arena, source),
            arena_strdup_or_null(c->arena, copy), classify(c, name),
            mirror_settings_get(c->facts->overrides, name) != NULL};
    }
}

/* Returns true if every source has such a rule, even one that does not describe it. */
static bool is_universal(const char *name)
{
    return str_equal(name, SETTING_POLICY) || str_equal(name, "retention.ms") ||
           str_equal(name, "max.message.bytes") || str_equal(name, "message.timestamp.type");
}

static void compare_copied_settings(struct comparer *c, const struct mirror_settings *translated)
{
    FOR_EACH(rule, setting_rules, setting_rule_count) {
        const struct mirror_setting *described = mirror_settings_get(c->facts->source, rule->name);
        const char *value = mirror_settings_find(translated, rule->name);
        if (described != NULL && setting_rules_is_left_out(described)) {
            value = described->value;
        }
        if (described == NULL && is_universal(rule->name)) {
            compare_setting(c, rule->name, NULL);
        } else if (value != NULL) {
            compare_setting(c, rule->name, value);
        }
    }
}

/* Returns true if applications notice the setting even where the topic only inherits it. Confluent
 * and Redpanda can refuse records that have no registered schema. */
static bool is_noticed(const struct mirror_setting *setting)
{
    return str_equal(setting->name, "min.insync.replicas") ||
           str_equal(setting->name, "unclean.leader.election.enable") ||
           str_equal(setting->name, SETTING_TIERING) ||
           (ends_with(setting->name, ".validation") && !str_equal(setting->value, "false"));
}

static void compare_replicas(struct comparer *c)
{
    const struct mirror_topic_facts *facts = c->facts;
    if (facts->source_replicas > 0 && facts->copy_replicas != facts->source_replicas) {
        *PUSH_ITEM(c->arena, c->result.differences) = (struct mirror_difference){
            "replicas", arena_printf(c->arena, "%d", facts->source_replicas),
            arena_printf(c->arena, "%d", facts->copy_replicas),
            facts->copy_replicas < facts->source_replicas ? MIRROR_DIFFERENCE_FEWER_REPLICAS
                                                          : MIRROR_DIFFERENCE_OTHER,
            facts->are_replicas_chosen};
    }
}

static const char *describe_differences(const struct comparer *c)
{
    LOCAL_BYTES(text);
    bytes_printf(&text, "%s", "");
    FOR_EACH_ITEM(difference, c->result.differences) {
        const char *copy = text_or(difference->copy, " has no effect");
        const char *source = text_or(difference->source, "unknown");
        bytes_printf(&text, "%s%s%s%s (source: %s)", text.size > 0 ? ", " : "", difference->name,
                     difference->copy != NULL ? "=" : "", copy[0] != '\0' ? copy : "\"\"",
                     source[0] != '\0' ? source : "\"\"");
    }
    return arena_strdup(c->arena, (const char *)text.data);
}

struct mirror_settings_comparison mirror_settings_compare(const struct mirror_topic_facts *facts,
                                                          struct arena *arena)
{
    ASSERT(facts->copy != NULL);
    LOCAL_ARENA(scratch);
    struct cleanup wanted;
    (void)mirror_settings_wanted(facts, &wanted, &scratch);
    struct mirror_settings translated = setting_rules_translate(facts->source, &scratch);
    struct comparer c = {facts, cleanup_from_settings(&translated),
                         cleanup_from_settings(facts->copy), .arena = arena};
    compare_copied_settings(&c, &translated);
    FOR_EACH_ITEM(setting, *facts->source) {
        if (setting_rules_find(setting->name) == NULL &&
            (setting_rules_is_left_out(setting) || is_noticed(setting))) {
            compare_setting(&c, setting->name, setting->value);
        }
    }
    compare_replicas(&c);
    /* A copy that has yet to follow an override which keeps more is no worse than its source. */
    bool keeps_less = cleanup_keeps_less(&c.copy, &c.source);
    c.result.keeps_less = keeps_less && cleanup_keeps_less(&c.copy, &wanted);
    c.result.keeps_less_by_choice = keeps_less && !c.result.keeps_less;
    c.result.source_retention_ms = cleanup_effective_limit(&c.source, CLEANUP_AGE_MS);
    c.result.source_retention_bytes = cleanup_effective_limit(&c.source, CLEANUP_SIZE_BYTES);
    c.result.copy_retention_ms = cleanup_effective_limit(&c.copy, CLEANUP_AGE_MS);
    c.result.text = describe_differences(&c);
    return c.result;
}
