#include "console/features/security/policy_syntax.h"

#include "console/base/config_value.h"
#include "console/base/units.h"
#include "console/features/security/syntax.h"

/* Adds or removes the unit of each number in a rule's value. The controller judges the rest. */
static const char *convert_units(struct arena *arena, const char *rule, const char *value,
                                 bool adds)
{
    enum config_unit unit = config_value_unit(rule);
    char out[TEXT_MAX] = "";
    if (unit == CONFIG_UNIT_NONE || strlen(value) >= TEXT_MAX) {
        return value;
    }
    while (*value != '\0') {
        const char *dots = strstr(value, "..");
        int size = (int)MIN(strcspn(value, ",:"), dots != NULL ? (size_t)(dots - value) : SIZE_MAX);
        int separator = (int)strspn(value + size, ".,:");
        const char *word = arena_printf(arena, "%.*s", size, value);
        char readable[TEXT_MAX] = "";
        int64_t n = config_value_number(word);
        if (adds && n > 0 && config_value_format(rule, n, readable)) {
            word = readable;
        } else if (!adds &&
                   (unit == CONFIG_UNIT_MS ? text_parse_duration : text_parse_size)(word, &n)) {
            word = arena_printf(arena, "%lld", (long long)n);
        }
        text_add(out, "%s%.*s", word, separator, value + size);
        value += size + separator;
    }
    return arena_strdup(arena, out);
}

const char *policy_format(struct arena *arena, const char *rule, const char *value)
{
    return convert_units(arena, rule, value, true);
}

static bool parse_policy(const struct security_parser *p)
{
    struct security_entry e = {0};
    if (p->count > 0) {
        int size = (int)strlen(p->words[0]) - ends_with(p->words[0], "*");
        e.prefix = arena_printf(p->arena, "%.*s", size, p->words[0]);
    }
    if (p->count <= 1) {
        syntax_add_entry(p, e);
    }
    for (int i = 1; i < p->count; i++) {
        char *value = p->words[i];
        e.quota = strsep(&value, "=");
        if (syntax_is_filter(p) != (value == NULL)) {
            return syntax_reject(p, e.quota,
                                 syntax_is_filter(p)
                                     ? "expected only the name of the rule"
                                     : "expected RULE=VALUE, as in partitions=1..12");
        }
        if (ARRAY_ANY(other, p->command->entries.items, i - 1, str_equal(other->quota, e.quota))) {
            return syntax_reject(p, e.quota, "the rule is named twice");
        }
        e.value = value == NULL
                      ? NULL
                      : convert_units(p->arena, e.quota, security_unescape(p->arena, value), false);
        syntax_add_entry(p, e);
    }
    return true;
}

static bool selects_policy(const struct security_command *c, const struct security_entry *filter,
                           const struct security_entry *e)
{
    if (c->verb == SECURITY_LIST) {
        return filter->prefix == NULL || starts_with(filter->prefix, e->prefix) ||
               starts_with(e->prefix, filter->prefix);
    }
    return str_equal(filter->prefix, e->prefix) &&
           (filter->quota == NULL || str_equal(filter->quota, e->quota));
}

const struct security_syntax policy_syntax = {parse_policy, selects_policy};
