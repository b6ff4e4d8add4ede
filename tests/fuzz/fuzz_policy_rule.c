/* Fuzzes the parser of policy rules, and their verdicts. The input has four lines: a rule's name,
 * its value, the value of an outer rule, and a topic's name or config. A name of one byte selects a
 * topic config. */
#include "broker/controller/security/policy_rule.h"
#include "tests/support/broker_settings.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct broker_settings *settings;
static struct image *image;

static const char *next_line(char **rest)
{
    return *rest != NULL ? strsep(rest, "\n") : "";
}

static bool parse(struct policy_rule *rule, struct arena *arena)
{
    struct err_text text = {""};
    bool is_valid = policy_rule_parse(rule, settings, arena, &text);
    ASSERT(is_valid ? rule->allowed != NULL : text.text[0] != '\0');
    return is_valid;
}

static void judge_topic(const struct policy_rule *rule, const char *value, struct arena *arena)
{
    struct image_config config = {rule->subject == POLICY_CONFIG ? rule->name : "retention.bytes",
                                  value};
    struct policy_topic absent = policy_topic_of(image, NULL);
    struct policy_topic topic = {
        .name = value, .partition_count = 1 + (uint8_t)value[0], .changes = {&config, 1}};
    policy_topic_add_factor(&topic, 3);
    policy_rule_violation(rule, image, &absent, &topic, arena);
    ASSERT(policy_rule_violation(rule, image, &topic, &topic, arena) == NULL);
    ASSERT(policy_rule_amount(rule, &topic) >= -1);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (settings == NULL) {
        struct err_text text;
        image = image_new();
        settings = broker_settings_new();
        ASSERT(broker_settings_set(settings, "node.id=1", &text) == ERR_NONE);
        ASSERT(broker_settings_set(settings, "log.dirs=/data", &text) == ERR_NONE);
        ASSERT(broker_settings_check(settings, &text) == ERR_NONE);
    }
    LOCAL_ARENA(arena);
    char *rest = memcpy(arena_alloc(&arena, size + 1), data, size);
    const char *name = next_line(&rest);
    if (strlen(name) == 1) {
        name = settings_table_at(settings->topic_table,
                                 data[0] % settings_table_count(settings->topic_table))
                   ->name;
    }
    struct policy_rule rule = {.prefix = "a.", .name = name, .value = next_line(&rest)};
    struct policy_rule outer = {.prefix = "", .name = name, .value = next_line(&rest)};
    if (!parse(&rule, &arena)) {
        return 0;
    }
    judge_topic(&rule, next_line(&rest), &arena);
    if (parse(&outer, &arena)) {
        policy_rule_contradicts(&rule, &outer);
        policy_rule_free(&outer);
    }
    policy_rule_free(&rule);
    return 0;
}
