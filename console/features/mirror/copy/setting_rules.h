/* The settings that a mirror copies, and their translation from any source's terms into the
 * destination's. No I/O. Results point into the arena and the arguments. */
#pragma once

#include "common/base/prelude.h"

struct mirror_setting {
    const char *name;
    const char *value;
    enum { MIRROR_SETTING_DEFAULT, MIRROR_SETTING_INHERITED, MIRROR_SETTING_OWN } origin;
};

struct mirror_settings {
    struct mirror_setting *items;
    int32_t count;
};

/* These return NULL if `settings`, which may be NULL, lacks the name. */
const struct mirror_setting *mirror_settings_get(const struct mirror_settings *settings,
                                                 const char *name);
const char *mirror_settings_find(const struct mirror_settings *settings, const char *name);
/* Adds the setting, or replaces the one of that name. */
void mirror_settings_put(struct mirror_settings *settings, struct mirror_setting setting,
                         struct arena *arena);

#define SETTING_POLICY     "cleanup.policy"
#define SETTING_MAX_LAG_MS "max.compaction.lag.ms"
#define SETTING_TIERING    "remote.storage.enable"

/* The bits of cleanup.policy. */
enum { POLICY_COMPACT = 1, POLICY_DELETE = 2 };

enum rule_type {
    RULE_POLICY,
    RULE_LIMIT, /* A lower value removes more records. */
    RULE_INTEGER,
    RULE_RATIO,
    RULE_WORD
};

struct setting_rule {
    const char *name;
    enum rule_type type;
    /* The destination's range. Older releases and other vendors accept more. */
    int64_t min;
    int64_t max;
    const char *words;     /* The destination's values for RULE_WORD, as "a|b". */
    const char *unlimited; /* Stands for a negative value, if that means "no limit". */
    const char *if_absent; /* What a source that does not describe the setting does, or NULL. */
    /* For a setting that neither refuses nor removes records: Kafka's default. If the source has
     * that, the destination's default applies. The other settings are always set, because the
     * destination's default may differ, or change. */
    const char *usual;
};

extern const struct setting_rule setting_rules[];
extern const size_t setting_rule_count;

/* Returns NULL for a setting that is not copied. */
const struct setting_rule *setting_rules_find(const char *name);
/* Returns the bits of a cleanup.policy, or -1 if it has an unknown word. */
int setting_rules_parse_policy(const char *value);
const char *setting_rules_format_policy(int policy);
/* Returns INT64_MAX for a value that sets no limit, or is no number. */
int64_t setting_rules_parse_limit(const char *value);
/* Returns true if the values have the same effect. `rule` may be NULL. */
bool setting_rules_are_equal(const struct setting_rule *rule, const char *a, const char *b);
/* Returns the value in the destination's terms, or NULL if the destination has no such value. */
const char *setting_rules_translate_value(const struct setting_rule *rule, const char *value,
                                          struct arena *arena);
/* Returns the copied settings with which the destination behaves as `source` does, in the order of
 * the rules. Where the source does not say what it removes, they remove nothing. A setting has
 * MIRROR_SETTING_DEFAULT only if the destination's default may replace it. */
struct mirror_settings setting_rules_translate(const struct mirror_settings *source,
                                               struct arena *arena);
/* Returns true if the source's operator has chosen `setting`, and no translation carries it. */
bool setting_rules_is_left_out(const struct mirror_setting *setting);
