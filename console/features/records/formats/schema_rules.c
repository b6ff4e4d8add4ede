#include "console/features/records/formats/schema_rules.h"

#include "console/base/json_strings.h"
#include "console/base/text_format.h"

enum { MAX_LISTED_RULES = 1000 };

/* Returns a new array with the rules of all lists: domainRules, encodingRules, migrationRules, and
 * any that a later registry adds. A rule set that is not an object counts as one unknown rule. */
static json_t *collect_rules(const json_t *response)
{
    json_t *set = json_object_get(response, "ruleSet");
    json_t *rules = json_array();
    JSON_FOR_EACH_KEY(key, set) {
        json_t *list = json_object_get(set, key);
        if (json_is_array(list)) {
            json_array_extend(rules, list);
        } else if (json_is_object(list)) {
            json_array_append(rules, list);
        }
    }
    if (set != NULL && !json_is_null(set) && !json_is_object(set)) {
        json_array_append(rules, set);
    }
    return rules;
}

static bool is_disabled(const json_t *rule)
{
    return json_is_true(json_object_get(rule, "disabled"));
}

static const char *describe_rule(struct arena *arena, const json_t *rule)
{
    char text[TEXT_MAX];
    const json_t *tags = json_object_get(rule, "tags");
    text_format(text, "%.60s (%.30s on %.20s", text_or(JSON_TEXT(rule, "name"), "without a name"),
                text_or(JSON_TEXT(rule, "type"), "unknown type"),
                text_or(JSON_TEXT(rule, "mode"), "WRITEREAD"));
    JSON_FOR_EACH(tag, tags) {
        text_add(text, ", tag %.30s", text_or(json_string_value(tag), ""));
    }
    text_add(text, "%s)", is_disabled(rule) ? ", disabled" : "");
    return arena_strdup(arena, text);
}

struct field_value schema_rules_list(struct arena *arena, const json_t *response)
{
    struct field_value list = {0};
    json_auto_t *rules = collect_rules(response);
    size_t count = json_array_size(rules);
    for (size_t i = 0; i < MIN(count, MAX_LISTED_RULES); i++) {
        value_append(arena, &list)->text = describe_rule(arena, json_array_get(rules, i));
    }
    if (count > MAX_LISTED_RULES) {
        value_append(arena, &list)->text =
            arena_printf(arena, "and %zu more", count - MAX_LISTED_RULES);
    }
    return list;
}

const char *schema_rules_find_for_writing(struct arena *arena, const json_t *response)
{
    static const char *const reading_modes[] = {"READ", "UPGRADE", "DOWNGRADE", "UPDOWN"};
    json_auto_t *rules = collect_rules(response);
    JSON_FOR_EACH(rule, rules) {
        const char *mode = text_or(JSON_TEXT(rule, "mode"), "");
        if (!is_disabled(rule) &&
            !ARRAY_ANY(m, reading_modes, ARRAY_LENGTH(reading_modes), str_equal(*m, mode))) {
            return describe_rule(arena, rule);
        }
    }
    return NULL;
}
