#include "console/features/mirror/copy/setting_rules.h"

#include "common/wire/mirror.h"

#define NO_LIMIT "9223372036854775807"
/* The cleaner of Apache Kafka, which may take over the data, adds these durations to its clock. */
#define NEVER "4611686018427387903"
/* Before Kafka 3.6, this one setting limits timestamps in both directions (KIP-937). */
#define OLD_TIMESTAMP_LIMIT "message.timestamp.difference.max.ms"

/* Other settings describe the source's brokers, such as min.insync.replicas and remote.*, or belong
 * to its vendor. Reports store the positions of rows, so a new row goes at the end. Changes are
 * tried in this order, and max.compaction.lag.ms must rise before min.compaction.lag.ms can. */
const struct setting_rule setting_rules[] = {
    {SETTING_POLICY, RULE_POLICY, .unlimited = "", .if_absent = "delete"},
    {"retention.ms", RULE_LIMIT, 0, INT64_MAX, .unlimited = "-1", .if_absent = "-1"},
    {"retention.bytes", RULE_LIMIT, 0, INT64_MAX, .unlimited = "-1", .if_absent = "-1"},
    /* Redpanda keeps tombstones by default. It says -1 since 24.3, and nothing before. */
    {"delete.retention.ms", RULE_LIMIT, 0, INT64_MAX, .unlimited = NEVER, .if_absent = NEVER},
    {SETTING_MAX_LAG_MS, RULE_INTEGER, 1, INT64_MAX, .unlimited = NO_LIMIT, .if_absent = NO_LIMIT},
    {"min.compaction.lag.ms", RULE_LIMIT, 0, INT64_MAX, .unlimited = NEVER, .if_absent = "0"},
    {.name = "min.cleanable.dirty.ratio", .type = RULE_RATIO},
    {"segment.bytes", RULE_INTEGER, 1 << 20, INT32_MAX, .unlimited = "2147483647"},
    {"segment.ms", RULE_INTEGER, 1, INT64_MAX, .unlimited = NO_LIMIT},
    {"max.message.bytes", RULE_INTEGER, 0, INT32_MAX, .unlimited = "2147483647"},
    {"max.decompressed.message.bytes", RULE_INTEGER, 1, 2147483639, .unlimited = "2147483639",
     .if_absent = "2147483639"},
    {"message.timestamp.type", RULE_WORD, .words = "CreateTime|LogAppendTime"},
    /* Before Kafka 4.0, the default is no limit (KIP-1030). */
    {"message.timestamp.after.max.ms", RULE_INTEGER, 0, INT64_MAX, .unlimited = NO_LIMIT,
     .if_absent = NO_LIMIT},
    {"message.timestamp.before.max.ms", RULE_INTEGER, 0, INT64_MAX, .unlimited = NO_LIMIT,
     .if_absent = NO_LIMIT},
    {"errors.deadletterqueue.group.enable", RULE_WORD, .words = "true|false", .usual = "false"},
    {"compression.type", RULE_WORD, .words = "uncompressed|zstd|lz4|snappy|gzip|producer",
     .usual = "producer"},
    {"compression.gzip.level", RULE_WORD, .words = "-1|1|2|3|4|5|6|7|8|9", .usual = "-1"},
    {"compression.lz4.level", RULE_INTEGER, 1, 17, .usual = "9"},
    {"compression.zstd.level", RULE_INTEGER, -131072, 22, .usual = "3"},
    {"index.interval.bytes", RULE_INTEGER, 0, INT32_MAX, .usual = "4096"},
    {"segment.index.bytes", RULE_INTEGER, 4, INT32_MAX, .usual = "10485760"},
    {"segment.jitter.ms", RULE_INTEGER, 0, INT64_MAX, .usual = "0"},
};
const size_t setting_rule_count = ARRAY_LENGTH(setting_rules);

const struct mirror_setting *mirror_settings_get(const struct mirror_settings *settings,
                                                 const char *name)
{
    return settings == NULL ? NULL
                            : ARRAY_FIND(setting, settings->items, settings->count,
                                         strcmp(setting->name, name) == 0);
}

const char *mirror_settings_find(const struct mirror_settings *settings, const char *name)
{
    const struct mirror_setting *setting = mirror_settings_get(settings, name);
    return setting != NULL ? setting->value : NULL;
}

void mirror_settings_put(struct mirror_settings *settings, struct mirror_setting setting,
                         struct arena *arena)
{
    const struct mirror_setting *old = mirror_settings_get(settings, setting.name);
    if (old != NULL) {
        settings->items[old - settings->items] = setting;
    } else {
        *PUSH_ITEM(arena, *settings) = setting;
    }
}

const struct setting_rule *setting_rules_find(const char *name)
{
    return ARRAY_FIND(rule, setting_rules, setting_rule_count, strcmp(rule->name, name) == 0);
}

int setting_rules_parse_policy(const char *value)
{
    AUTO_FREE char *words = mem_strdup(value);
    int policy = 0;
    for (char *rest = words; rest != NULL;) {
        const char *word = strsep(&rest, ", ");
        if (strcasecmp(word, "compact") == 0) {
            policy |= POLICY_COMPACT;
        } else if (strcasecmp(word, "delete") == 0) {
            policy |= POLICY_DELETE;
        } else if (word[0] != '\0' && strcasecmp(word, "none") != 0) { /* Redpanda says "none". */
            return -1;
        }
    }
    return policy;
}

const char *setting_rules_format_policy(int policy)
{
    static const char *const values[] = {"", "compact", "delete", "compact,delete"};
    ASSERT(policy >= 0 && policy <= (POLICY_COMPACT | POLICY_DELETE));
    return values[policy];
}

/* A number beyond 64 bits becomes the nearest one within them. */
static bool parse_integer(const char *value, int64_t *out)
{
    char *end;
    *out = strtoll(value, &end, 10);
    return end != value && *end == '\0';
}

static bool parse_real(const char *value, double *out)
{
    char *end;
    *out = strtod(value, &end);
    return end != value && *end == '\0';
}

int64_t setting_rules_parse_limit(const char *value)
{
    int64_t limit;
    return parse_integer(value, &limit) && limit >= 0 && limit < INT64_MAX / 2 ? limit : INT64_MAX;
}

bool setting_rules_are_equal(const struct setting_rule *rule, const char *a, const char *b)
{
    enum rule_type type = rule != NULL ? rule->type : RULE_WORD;
    double ratios[2];
    if (type == RULE_POLICY) {
        return setting_rules_parse_policy(a) == setting_rules_parse_policy(b);
    }
    if (type == RULE_LIMIT) {
        return setting_rules_parse_limit(a) == setting_rules_parse_limit(b);
    }
    /* Brokers print 0.001 in several ways. */
    if (type == RULE_RATIO && parse_real(a, &ratios[0]) && parse_real(b, &ratios[1])) {
        return !(ratios[0] < ratios[1]) && !(ratios[0] > ratios[1]);
    }
    return strcasecmp(a, b) == 0;
}

static const char *translate_word(const struct setting_rule *rule, const char *value,
                                  struct arena *arena)
{
    /* This is Redpanda's word for a compression.type. */
    value = strcasecmp(value, "none") == 0 ? "uncompressed" : value;
    for (char *rest = arena_strdup(arena, rule->words); rest != NULL;) {
        const char *word = strsep(&rest, "|");
        if (strcasecmp(word, value) == 0) {
            return word;
        }
    }
    return NULL;
}

const char *setting_rules_translate_value(const struct setting_rule *rule, const char *value,
                                          struct arena *arena)
{
    int64_t integer;
    double ratio;
    if (rule->type == RULE_POLICY) {
        int policy = setting_rules_parse_policy(value);
        return policy >= 0 ? setting_rules_format_policy(policy) : NULL;
    }
    if (rule->type == RULE_WORD) {
        return translate_word(rule, value, arena);
    }
    if (rule->type == RULE_RATIO) {
        return parse_real(value, &ratio) && ratio >= 0 && ratio <= 1 ? value : NULL;
    }
    if (!parse_integer(value, &integer)) {
        return NULL;
    }
    return integer < 0 && rule->unlimited != NULL
               ? rule->unlimited
               : arena_printf(arena, "%" PRId64, MIN(MAX(integer, rule->min), rule->max));
}

/* Returns the setting that has the rule's effect on the source, or NULL. */
static const struct mirror_setting *find_effective(const struct setting_rule *rule,
                                                   const struct mirror_settings *source)
{
    const struct mirror_setting *setting = mirror_settings_get(source, rule->name);
    const struct mirror_setting *old = mirror_settings_get(source, OLD_TIMESTAMP_LIMIT);
    /* Kafka 3.6 to 3.9 have both, and apply the old limit where the new one is not set. */
    if (old != NULL && starts_with(rule->name, "message.timestamp.") &&
        ends_with(rule->name, ".max.ms") &&
        (setting == NULL || str_equal(setting->value, NO_LIMIT))) {
        return old;
    }
    /* Without the policy, a retention may be that of a compacted topic, and remove nothing. */
    bool is_in_doubt = starts_with(rule->name, "retention.") &&
                       mirror_settings_get(source, SETTING_POLICY) == NULL;
    return is_in_doubt ? NULL : setting;
}

struct mirror_settings setting_rules_translate(const struct mirror_settings *source,
                                               struct arena *arena)
{
    struct mirror_settings out = {0};
    FOR_EACH(rule, setting_rules, setting_rule_count) {
        const struct mirror_setting *setting = find_effective(rule, source);
        const char *value = setting != NULL
                                ? setting_rules_translate_value(rule, setting->value, arena)
                                : rule->if_absent;
        if (value == NULL && rule->if_absent != NULL) {
            value = rule->unlimited;
        }
        /* The origin alone does not do, because Redpanda calls its cluster's values defaults. */
        bool is_usual = setting != NULL && setting->origin == MIRROR_SETTING_DEFAULT &&
                        str_equal(value, rule->usual);
        if (value != NULL) {
            *PUSH_ITEM(arena, out) = (struct mirror_setting){
                rule->name, value, is_usual ? MIRROR_SETTING_DEFAULT : MIRROR_SETTING_OWN};
        }
    }
    return out;
}

bool setting_rules_is_left_out(const struct mirror_setting *setting)
{
    LOCAL_ARENA(arena);
    const struct setting_rule *rule = setting_rules_find(setting->name);
    if (rule != NULL) {
        return setting_rules_translate_value(rule, setting->value, &arena) == NULL;
    }
    /* The lists of throttled replicas name the source's brokers. */
    return setting->origin == MIRROR_SETTING_OWN &&
           !str_equal(setting->name, OLD_TIMESTAMP_LIMIT) &&
           !str_equal(setting->name, MIRROR_SOURCE_SETTING) &&
           !ends_with(setting->name, ".throttled.replicas");
}
