#include "broker/controller/security/policy_rule.h"

#include <math.h>

#include "broker/metadata/held_topics.h"
#include "broker/metadata/internal_topics.h"
#include "broker/metadata/remote_data.h"
#include "common/regex/regex.h"
#include "common/wire/mirror.h"

#define EXCEPT_MARK "not:"
#define HOLD_CONFIG "deleted.topic.retention.ms"

/* A word or, if that is NULL, a number. A long double holds every int64_t exactly. */
struct policy_value {
    const char *word;
    long double number;
};

static const struct policy_value TRUE_VALUE = {.word = "true"};

static const struct setting_def subject_defs[] = {
    [POLICY_NAME] = {"name", SETTING_STRING, .unit = ""},
    [POLICY_PARTITIONS] = {"partitions", SETTING_INT, NULL, 1, INT32_MAX, .unit = ""},
    [POLICY_FACTOR] = {"replication.factor", SETTING_INT, NULL, 1, INT16_MAX, .unit = ""},
    [POLICY_MANUAL] = {"manual.assignment", SETTING_STRING, .choices = "false|true", .unit = ""},
    [POLICY_EXCEPTION] = {POLICY_EXCEPTION_NAME, SETTING_STRING, .choices = "true", .unit = ""},
    [POLICY_TOTAL_TOPICS] = {"total.topics", SETTING_LONG, NULL, 0, INT64_MAX, .unit = ""},
    [POLICY_TOTAL_PARTITIONS] = {"total.partitions", SETTING_LONG, NULL, 0, INT64_MAX, .unit = ""},
    [POLICY_TOTAL_BYTES] = {"total.retention.bytes", SETTING_LONG, NULL, 0, INT64_MAX, .unit = ""},
};

/* In these configs, a negative number means "unlimited", unless it is `mark`, which stands for the
 * value of the config `source`. */
static const struct special_config {
    const char *name;
    const char *source;
    int64_t mark;
} special_configs[] = {
    {"retention.ms", NULL, 0},
    {"retention.bytes", NULL, 0},
    {"remote.backup.target.ms", NULL, 0},
    {"local.retention.ms", "retention.ms", -2},
    {"local.retention.bytes", "retention.bytes", -2},
    {"remote.copy.lag.ms", "local.retention.ms", -1},
    {"remote.copy.lag.bytes", "local.retention.bytes", -1},
};

struct policy_topic policy_topic_of(const struct image *image, const struct image_topic *topic)
{
    if (topic == NULL) {
        return (struct policy_topic){0};
    }
    return (struct policy_topic){topic->name, topic->partition_count,
                                 .configs =
                                     image_configs(image, IMAGE_RESOURCE_TOPIC, topic->name)};
}

void policy_topic_add_factor(struct policy_topic *topic, int32_t factor)
{
    topic->min_factor = topic->min_factor == 0 ? factor : MIN(topic->min_factor, factor);
    topic->max_factor = MAX(topic->max_factor, factor);
}

bool policy_topic_is_exempt(const char *name)
{
    return internal_topic_by_name(name) != NULL || strcmp(name, REMOTE_LOG_METADATA_TOPIC) == 0;
}

static const char *find_override(const struct policy_topic *topic, const char *key)
{
    for (int32_t i = topic->changes.count - 1; i >= 0; i--) {
        if (strcmp(topic->changes.items[i].key, key) == 0) {
            return topic->changes.items[i].value;
        }
    }
    return image_configs_value(topic->configs, key);
}

/* Parses a config as a broker would apply it. Returns false if it has no value. */
static bool read_effective(const struct policy_rule *rule, const struct policy_topic *topic,
                           const char *key, struct setting_value *out)
{
    const struct setting_def *def = settings_table_find(rule->settings->topic_table, key);
    const char *text = find_override(topic, key);
    if (text != NULL && setting_parse(def, text, out, NULL) == ERR_NONE) {
        return true;
    }
    text = rule->subject == POLICY_TOTAL_BYTES ? rule->default_bytes
                                               : topic_setting_default(rule->settings, key);
    /* Topics ignore a default that is valid only for the broker setting. */
    return (text != NULL && setting_parse(def, text, out, NULL) == ERR_NONE) ||
           (def->default_text != NULL &&
            setting_parse(def, def->default_text, out, NULL) == ERR_NONE);
}

static const struct special_config *find_special(const char *name)
{
    return ARRAY_FIND(config, special_configs, ARRAY_LENGTH(special_configs),
                      strcmp(config->name, name) == 0);
}

/* Returns the config whose value applies in place of `name`, or NULL. */
static const char *find_source(const char *name, const struct setting_value *parsed)
{
    const struct special_config *special = find_special(name);
    return special != NULL && parsed->number == special->mark ? special->source : NULL;
}

static bool values_contain(struct policy_values values, struct policy_value value)
{
    return ARRAY_ANY(item, values.items, values.count,
                     str_equal(item->word, value.word) &&
                         !islessgreater(item->number, value.number));
}

/* Converts and frees a parsed value. An empty list is the word "", so that no list of allowed
 * words includes it by accident. */
static struct policy_values take_values(const struct setting_def *def, struct setting_value *parsed,
                                        struct arena *arena)
{
    struct policy_values values = {0};
    ITEMS_RESERVE(arena, values, parsed->list.count);
    for (size_t i = 0; i < MAX(parsed->list.count, 1); i++) {
        struct policy_value value = {0};
        if (def->type == SETTING_LIST) {
            value.word = parsed->list.count > 0 ? arena_strdup(arena, parsed->list.items[i]) : "";
        } else if (def->type == SETTING_STRING) {
            value.word = arena_strdup(arena, parsed->string);
        } else if (def->type == SETTING_BOOL) {
            value.word = parsed->flag ? "true" : "false";
        } else if (def->type == SETTING_DOUBLE) {
            value.number = (long double)parsed->real;
        } else {
            bool is_unlimited = parsed->number < 0 && find_special(def->name) != NULL;
            value.number = is_unlimited ? HUGE_VALL : (long double)parsed->number;
        }
        if (!values_contain(values, value)) {
            values.items[values.count++] = value;
        }
    }
    setting_value_free(parsed);
    return values;
}

/* The default of the cluster's setting depends on the release that created the cluster. */
static int64_t cluster_hold_ms(const struct policy_rule *rule, const struct image *image)
{
    const char *text = topic_setting_default(rule->settings, HOLD_CONFIG);
    return text != NULL ? strtoll(text, NULL, 10) : held_topic_default_retention_ms(image);
}

static struct policy_values read_config(const struct policy_rule *rule, const struct image *image,
                                        const struct policy_topic *topic, const char *name,
                                        struct arena *arena)
{
    struct setting_value parsed;
    const char *key = name;
    if (ends_with(name, "segment.bytes")) {
        key =
            read_effective(rule, topic, "internal.segment.bytes", &parsed) ? NULL : "segment.bytes";
    }
    for (; key != NULL; key = find_source(key, &parsed)) {
        if (!read_effective(rule, topic, key, &parsed)) {
            bool is_hold = strcmp(key, HOLD_CONFIG) == 0;
            ASSERT(is_hold || strcmp(key, "remote.backup.history.ms") == 0);
            parsed = (struct setting_value){
                .number = is_hold ? cluster_hold_ms(rule, image)
                                  : remote_data_backup_history_ms(image, NULL, -1)};
        }
    }
    return take_values(settings_table_find(rule->settings->topic_table, name), &parsed, arena);
}

bool policy_rule_needs_factors(const struct policy_rule *rule)
{
    return rule->subject == POLICY_FACTOR || strcmp(rule->name, "min.insync.replicas") == 0;
}

/* Returns the value to which a broker lowers the config, or infinity. The cluster's setting caps
 * deleted.topic.retention.ms, segment.ms caps segment.jitter.ms, max.compaction.lag.ms caps the
 * segment.ms of a compacted topic, and the replication factor caps min.insync.replicas. */
static long double read_cap(const struct policy_rule *rule, const struct image *image,
                            const struct policy_topic *topic, struct arena *arena)
{
    if (strcmp(rule->name, HOLD_CONFIG) == 0) {
        return (long double)cluster_hold_ms(rule, image);
    }
    if (strcmp(rule->name, "segment.jitter.ms") == 0) {
        return read_config(rule, image, topic, "segment.ms", arena).items[0].number;
    }
    if (strcmp(rule->name, "segment.ms") == 0 &&
        values_contain(read_config(rule, image, topic, "cleanup.policy", arena),
                       (struct policy_value){.word = "compact"})) {
        return read_config(rule, image, topic, "max.compaction.lag.ms", arena).items[0].number;
    }
    return policy_rule_needs_factors(rule) && topic->min_factor > 0 ? topic->min_factor : HUGE_VALL;
}

static struct policy_values pair_of(long double first, long double second, struct arena *arena)
{
    struct policy_value pair[] = {{.number = first}, {.number = second}};
    return (struct policy_values){arena_dup(arena, pair, sizeof pair), 2};
}

static struct policy_values read_values(const struct policy_rule *rule, const struct image *image,
                                        const struct policy_topic *topic, struct arena *arena)
{
    if (topic->partition_count == 0 || rule->subject == POLICY_EXCEPTION) {
        return (struct policy_values){0};
    }
    if (rule->subject != POLICY_CONFIG) {
        return rule->subject == POLICY_FACTOR
                   ? pair_of(topic->min_factor, topic->max_factor, arena)
                   : pair_of(topic->partition_count, topic->partition_count, arena);
    }
    struct policy_values values = read_config(rule, image, topic, rule->name, arena);
    long double cap = read_cap(rule, image, topic, arena);
    /* The uncapped value must comply too, because the cap can rise without a check. */
    return cap < values.items[0].number ? pair_of(values.items[0].number, cap, arena) : values;
}

static bool allows_value(const struct policy_rule *rule, struct policy_value value)
{
    return rule->form == POLICY_RANGE
               ? value.number >= rule->min && value.number <= rule->max
               : values_contain(rule->listed, value) == (rule->form == POLICY_ONLY);
}

bool policy_rule_allows_number(const struct policy_rule *rule, int64_t number)
{
    return allows_value(rule, (struct policy_value){.number = (long double)number});
}

/* A range of one number lists that number. */
static bool lists_allowed_values(const struct policy_rule *rule)
{
    return rule->form == POLICY_ONLY || (rule->form == POLICY_RANGE && rule->min >= rule->max);
}

bool policy_rule_contradicts(const struct policy_rule *rule, const struct policy_rule *outer)
{
    if (rule->subject == POLICY_NAME || rule->subject >= POLICY_EXCEPTION) {
        return false;
    }
    if (rule->subject == POLICY_MANUAL) {
        return allows_value(rule, TRUE_VALUE) && !allows_value(outer, TRUE_VALUE);
    }
    if (lists_allowed_values(rule)) {
        return !ARRAY_ALL(value, rule->listed.items, rule->listed.count,
                          allows_value(outer, *value));
    }
    if (lists_allowed_values(outer)) {
        return !ARRAY_ANY(value, outer->listed.items, outer->listed.count,
                          allows_value(rule, *value));
    }
    if (rule->def->type == SETTING_BOOL) { /* Each rule forbids one of the two values. */
        return allows_value(rule, TRUE_VALUE) != allows_value(outer, TRUE_VALUE);
    }
    return rule->form == POLICY_RANGE && outer->form == POLICY_RANGE &&
           (rule->min > outer->max || rule->max < outer->min);
}

static const char *format_policy_value(struct policy_value value, struct arena *arena)
{
    bool is_fraction = value.number > 0 && value.number < 1;
    return value.word != NULL    ? arena_printf(arena, "'%s'", value.word)
           : isinf(value.number) ? "unlimited"
                                 : arena_printf(arena, is_fraction ? "%Lg" : "%.0Lf", value.number);
}

policy_amount policy_rule_amount(const struct policy_rule *rule, const struct policy_topic *topic)
{
    struct setting_value bytes;
    if (rule->subject < POLICY_TOTAL_TOPICS || topic->partition_count == 0) {
        return 0;
    }
    if (rule->subject != POLICY_TOTAL_BYTES) {
        return rule->subject == POLICY_TOTAL_TOPICS ? 1 : topic->partition_count;
    }
    return read_effective(rule, topic, "retention.bytes", &bytes) && bytes.number >= 0
               ? (policy_amount)bytes.number * topic->partition_count
               : -1;
}

const char *policy_rule_violation(const struct policy_rule *rule, const struct image *image,
                                  const struct policy_topic *before,
                                  const struct policy_topic *after, struct arena *arena)
{
    if (rule->subject == POLICY_NAME) {
        return before->partition_count > 0 ||
                       regex_matches(rule->pattern, after->name, strlen(after->name))
                   ? NULL
                   : "no match";
    }
    if (rule->subject == POLICY_MANUAL) {
        return after->is_manual && !allows_value(rule, TRUE_VALUE) ? "a manual assignment" : NULL;
    }
    if (rule->subject >= POLICY_TOTAL_TOPICS) {
        bool is_old = policy_rule_amount(rule, before) < 0 &&
                      after->partition_count <= before->partition_count;
        return policy_rule_amount(rule, after) < 0 && !is_old ? "unlimited retention.bytes" : NULL;
    }
    struct policy_values old = read_values(rule, image, before, arena);
    struct policy_values values = read_values(rule, image, after, arena);
    long double min = rule->min;
    long double max = rule->max;
    FOR_EACH_ITEM(value, old) {
        min = MIN(min, value->number);
        max = MAX(max, value->number);
    }
    FOR_EACH_ITEM(value, values) {
        bool is_allowed = rule->form == POLICY_RANGE ? value->number >= min && value->number <= max
                                                     : allows_value(rule, *value);
        if (!is_allowed && !values_contain(old, *value)) {
            return format_policy_value(*value, arena);
        }
    }
    return NULL;
}

/* Adds one value to rule->listed. */
static bool parse_listed(struct policy_rule *rule, const char *word, struct arena *arena,
                         struct err_text *text)
{
    struct setting_value parsed;
    if (setting_parse(rule->def, word, &parsed, text) != ERR_NONE) {
        return false;
    }
    const char *source = find_source(rule->name, &parsed);
    rule->listed.items[rule->listed.count++] = take_values(rule->def, &parsed, arena).items[0];
    return source == NULL || ERR_FAIL(text, false, "%s: %s stands for %s; give an actual limit",
                                      rule->name, word, source);
}

/* Either bound may be empty. */
static bool parse_bounds(struct policy_rule *rule, const char *min, const char *max,
                         struct arena *arena, struct err_text *text)
{
    if ((min[0] != '\0' && !parse_listed(rule, min, arena, text)) ||
        ((max[0] != '\0' || min[0] == '\0') && !parse_listed(rule, max, arena, text))) {
        return false;
    }
    rule->min = min[0] != '\0' ? rule->listed.items[0].number : -HUGE_VALL;
    rule->max = max[0] != '\0' ? rule->listed.items[rule->listed.count - 1].number : HUGE_VALL;
    rule->allowed = min[0] == '\0'   ? arena_printf(arena, "at most %s", max)
                    : max[0] == '\0' ? arena_printf(arena, "at least %s", min)
                    : min == max     ? min
                                     : arena_printf(arena, "between %s and %s", min, max);
    return rule->min <= rule->max ||
           ERR_FAIL(text, false, "%s: the range %s is empty", rule->name, rule->value);
}

static bool parse_allowed(struct policy_rule *rule, struct arena *arena, struct err_text *text)
{
    enum setting_type type = rule->def->type;
    char *rest = arena_strdup(arena, rule->value);
    size_t commas = ARRAY_SUM(size_t, letter, rest, strlen(rule->value), *letter == ',');
    ITEMS_RESERVE(arena, rule->listed, commas + 1);
    if (rule->subject >= POLICY_TOTAL_TOPICS) {
        return parse_bounds(rule, "", rest, arena, text);
    }
    bool is_except = rule->subject == POLICY_CONFIG && starts_with(rest, EXCEPT_MARK);
    bool is_list = is_except || (rule->subject == POLICY_CONFIG && commas > 0);
    if (!is_list && (type == SETTING_INT || type == SETTING_LONG || type == SETTING_DOUBLE)) {
        char *dots = strstr(rest, "..");
        if (dots != NULL) {
            *dots = '\0';
        }
        return parse_bounds(rule, rest, dots != NULL ? dots + 2 : rest, arena, text);
    }
    rest += is_except ? strlen(EXCEPT_MARK) : 0;
    rule->form = is_except ? POLICY_EXCEPT : POLICY_ONLY;
    rule->allowed = arena_printf(arena, "%s%s",
                                 is_except ? "other than "
                                 : is_list ? "among "
                                           : "",
                                 rest);
    bool is_valid = true;
    while (is_valid && rest != NULL) {
        is_valid = parse_listed(rule, strsep(&rest, ","), arena, text);
    }
    return is_valid;
}

bool policy_rule_parse(struct policy_rule *rule, const struct broker_settings *settings,
                       struct arena *arena, struct err_text *text)
{
    int at = FIND_INDEX(i, ARRAY_LENGTH(subject_defs), str_equal(subject_defs[i].name, rule->name));
    rule->settings = settings;
    rule->subject = at < 0 ? POLICY_CONFIG : (enum policy_subject)at;
    rule->def = at < 0 ? settings_table_find(settings->topic_table, rule->name) : &subject_defs[at];
    rule->default_bytes = arena_strdup(arena, topic_setting_default(settings, "retention.bytes"));
    if (rule->def == NULL) {
        return ERR_FAIL(
            text, false,
            "unknown rule %.100s; expected a topic config, exception, name, partitions, "
            "replication.factor, manual.assignment, total.topics, total.partitions or "
            "total.retention.bytes",
            rule->name);
    }
    if (rule->def->type == SETTING_LIST && rule->def->choices == NULL) {
        return ERR_FAIL(text, false, "%s cannot have a rule, because reassignments set it",
                        rule->name);
    }
    if (str_equal(rule->name, MIRROR_SOURCE_SETTING)) {
        return ERR_FAIL(text, false,
                        "%s cannot have a rule, because mirrors set it; control them with the "
                        "Alter right on topics",
                        rule->name);
    }
    if (rule->subject != POLICY_NAME) {
        return parse_allowed(rule, arena, text);
    }
    char why[200];
    rule->allowed = arena_printf(arena, "of the form %s", rule->value);
    rule->pattern = regex_compile(rule->value, strlen(rule->value), why, sizeof why);
    return rule->pattern != NULL || ERR_FAIL(text, false, "name: invalid pattern: %s", why);
}

void policy_rule_free(struct policy_rule *rule)
{
    RELEASE_AND_NULL(regex_free, rule->pattern);
}
